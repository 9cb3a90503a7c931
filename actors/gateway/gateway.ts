/**
 * Binds the chart `gateway` to its listeners, and to the proxy that forwards their connections. If
 * the gateway has a certificate for tunnels, this also starts its children `paths` and `site-tunnels`.
 */

import type { AnyActorRef } from 'xstate';
import { gatewayMachine } from '../../machines/gateway/gateway.ts';
import type { Post } from '../../machines/routes.ts';
import { toError } from '../../src/base/errors/text.ts';
import type { GatewayCounters } from '../../src/federation/gateway/counters.ts';
import { FormerPorts } from '../../src/federation/gateway/former-ports.ts';
import type { Address } from '../../src/federation/gateway/instances.ts';
import type { MeshClient } from '../../src/federation/gateway/mesh-reads.ts';
import type { PathFinder } from '../../src/federation/gateway/onward.ts';
import { PeopleGate } from '../../src/federation/gateway/people.ts';
import { GatewayProxy } from '../../src/federation/gateway/proxy.ts';
import type { RecordRelay } from '../../src/federation/gateway/relay-records.ts';
import { buildRoutes, knownNames } from '../../src/federation/gateway/routes.ts';
import { ServiceRoutes } from '../../src/federation/gateway/service-routes.ts';
import type { SitePaths } from '../../src/federation/gateway/site-calls.ts';
import type { GatewaySnapshot } from '../../src/federation/gateway/snapshot.ts';
import type { TrafficCounts } from '../../src/federation/gateway/traffic.ts';
import { LineCounts } from '../../src/federation/lines/counts.ts';
import type { Tunnel } from '../../src/federation/paths/tunnel.ts';
import { createWindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import type { GatewayTrouble } from '../../src/wire/wanfed/inquiry.ts';
import { isIpv4Loopback } from '../../src/world/addresses.ts';
import { addressTest } from '../../src/world/filtered-network.ts';
import type { JoinCores } from '../../src/world/join-types.ts';
import type { Log } from '../../src/world/log/log.ts';
import { trafficCores } from '../../src/world/traffic-cores.ts';
import type { Listener, Network, ProxyLogin, World } from '../../src/world/world.ts';
import { tell } from '../tell.ts';
import { Paths, type TunnelSettings } from './paths.ts';
import { type SiteSettings, SiteTunnels } from './site-tunnels.ts';

/**
 * Makes dials to loopback come from the gateway's own loopback address. Where several datacenters
 * share one host, the other end tells them apart by that.
 */
function fromOwnLoopback(
  world: TunnelSettings['world'],
  own: readonly Address[],
): TunnelSettings['world'] {
  const sourceAddress = own.find(({ host }) => isIpv4Loopback(host))?.host;
  if (sourceAddress === undefined) return world;
  const connectTcp: Network['connectTcp'] = (to) =>
    world.network.connectTcp(isIpv4Loopback(to.host) ? { ...to, sourceAddress } : to);
  return { ...world, network: { ...world.network, connectTcp } };
}

export interface GatewayDeps {
  readonly world: Pick<World, 'network' | 'clock' | 'hostCores'>;
  readonly post: Post<'gateway'>;
  readonly log: Log;
  readonly proxyLogin: ProxyLogin;
  readonly listenAt: readonly Address[];
  /** The gateway's own addresses: a route that leads to one of them is a loop. */
  readonly own: readonly Address[];
  /** The networks whose connections may begin with a PROXY header. */
  readonly proxySenders: readonly string[];
  readonly mesh: MeshClient;
  /** How many cores may carry bytes, if a flag says so. */
  readonly cores?: number | undefined;
  /** Why the agent cannot be read now. */
  readonly trouble: () => GatewayTrouble;
  /** Absent: the gateway has no certificate, and dials the published addresses as an Envoy does. */
  readonly tunnels?: TunnelSettings | undefined;
  /** Absent: the servers carry the calls of untrusted sites. */
  readonly sites?: SiteSettings | undefined;
  readonly recordRelay?: RecordRelay | undefined;
}

/** Maximum number of names in one log line. */
const NAMES_SHOWN_MAX = 20;

/**
 * Logic of the gateway. `counters` returns its statistics; an instance of the logic belongs to one
 * actor at a time.
 */
export function createGatewayActor(deps: GatewayDeps): {
  readonly logic: typeof gatewayMachine;
  readonly counters: () => GatewayCounters;
  readonly traffic: Pick<TrafficCounts, 'all'>;
  readonly paths: () => Paths | undefined;
  readonly siteTunnels: () => readonly Tunnel[];
} {
  const { world, log } = deps;
  const services = new ServiceRoutes(deps.mesh, world.clock);
  const cores = trafficCores(world, log, deps.cores);
  const people = createPeopleGate(deps);
  const parts = { services, cores, people };
  let proxy = createProxy(deps, parts, undefined);
  let paths: Paths | undefined;
  let sites: SiteTunnels | undefined;
  let latest: GatewaySnapshot | undefined;
  const followPaths = (self: AnyActorRef, snapshot: GatewaySnapshot, tunnels: TunnelSettings) => {
    const isSame =
      snapshot.federationGateways === latest?.federationGateways &&
      snapshot.shape === latest.shape &&
      snapshot.servers === latest.servers;
    latest = snapshot;
    if (paths !== undefined && isSame) return;
    if (paths !== undefined) return paths.update(snapshot);
    const common = {
      ...tunnels,
      world: fromOwnLoopback(tunnels.world, deps.own),
      parent: self,
      proxyLogin: deps.proxyLogin,
      lines: new LineCounts(world.clock, 'gateway'),
      windows: createWindowBudget(tunnels.world.hostCores?.().memoryBytes),
    };
    const forSites =
      deps.sites &&
      new SiteTunnels(
        {
          ...common,
          hasLeader: deps.sites.hasLeader,
          post: deps.post,
          log: log.child('sites'),
          proxy: () => made.proxy,
        },
        snapshot,
      );
    const made: Paths = new Paths(
      {
        ...common,
        log: log.child('paths'),
        own: deps.own,
        cores,
        createProxy: (finder) => createProxy(deps, parts, finder, forSites),
      },
      snapshot,
    );
    const end = (): void => {
      made.close();
      forSites?.close();
      people?.close();
      paths = undefined;
      sites = undefined;
    };
    self.subscribe({ complete: end, error: end });
    paths = made;
    sites = forSites;
    proxy = made.proxy;
  };
  let listeners: readonly Listener[] = [];
  const former = new FormerPorts(world.network, log, (stream) => proxy.accept(stream));
  let shown = '';
  const logic = gatewayMachine.provide({
    actions: {
      applyRoutes: ({ self }, { snapshot }) => {
        if (deps.tunnels !== undefined) followPaths(self, snapshot, deps.tunnels);
        const routes = buildRoutes(snapshot, deps.own, paths === undefined ? 'none' : 'tunnels');
        proxy.update(routes, snapshot);
        services.update(snapshot);
        sites?.update(snapshot);
        const names = knownNames(routes, NAMES_SHOWN_MAX);
        if (names.join() === shown) return;
        shown = names.join();
        log.info('routes changed', { names });
      },
      announceWaiting: () => {
        const trouble = deps.trouble();
        if (trouble !== 'no-servers' && trouble !== 'token-denied') return;
        deps.post.send('gateway-registration', { type: 'gateway.blocked' });
      },
      openListeners: ({ self }) => {
        void openAll(deps, world.network, (stream) => proxy.accept(stream)).then((opened) => {
          if (opened instanceof Error) {
            tell(self, { type: 'listeners.failed', error: opened });
            return;
          }
          if (self.getSnapshot().status !== 'active' || self.getSnapshot().matches('draining')) {
            for (const listener of opened) void listener.close();
            return;
          }
          listeners = opened;
          const reason = opened[0]?.slowBecause;
          if (reason)
            log.info('forwards with plain sockets on one core, which is slower', { reason });
          const endpoints = opened.map((listener) => listener.endpoint);
          tell(self, { type: 'listeners.opened', endpoints });
        });
      },
      announce: (_, { endpoints }) => {
        log.info('mesh gateway listens', { endpoints });
        deps.post.send('gateway-registration', { type: 'gateway.opened', endpoints });
      },
      announceRelay: (_, { address }) =>
        deps.post.send('gateway-registration', { type: 'relay.changed', address }),
      listenAtFormer: (_, { listenAt }) => former.listenAt(listenAt),
      probeTunnels: () => {
        const tunnels = [...(paths?.tunnels ?? []), ...(sites?.working ?? [])];
        for (const { session } of tunnels) session.probe();
      },
      closeListeners: () => {
        for (const listener of listeners) void listener.close();
        listeners = [];
        paths?.leave();
        sites?.leave();
      },
      drain: ({ self }, { timeoutMs }) => {
        const { active } = proxy.counters;
        if (active > 0) log.info('waits for open connections', { active, timeoutMs });
        void proxy.drain(timeoutMs).then(() => {
          paths?.close();
          sites?.close();
          proxy = createProxy(deps, parts, undefined);
          tell(self, { type: 'drain.finished' });
        });
      },
      fail: (_, { error }) => {
        throw error;
      },
    },
  });
  return {
    logic,
    traffic: services.traffic,
    counters: () => proxy.counters,
    paths: () => paths,
    siteTunnels: () => sites?.working ?? [],
  };
}

function createPeopleGate({ world, log, tunnels, mesh }: GatewayDeps): PeopleGate | undefined {
  const { readRoots, withdrawnMarks: watchMarks } = mesh;
  if (tunnels === undefined || readRoots === undefined || watchMarks === undefined)
    return undefined;
  const ownIdentity = async () => (await tunnels.trust.material()).identity;
  return new PeopleGate({ world, log, readRoots, watchMarks, ownIdentity });
}

/** What outlasts a proxy. */
interface ProxyParts {
  readonly services: ServiceRoutes;
  readonly cores: JoinCores;
  readonly people: PeopleGate | undefined;
}

function createProxy(
  { world, log, own, trouble, proxySenders, recordRelay }: GatewayDeps,
  { services, cores, people }: ProxyParts,
  paths: PathFinder | undefined,
  sites?: SitePaths,
): GatewayProxy {
  const loopback = own.find(({ host }) => isIpv4Loopback(host))?.host;
  return new GatewayProxy({
    people,
    network: world.network,
    clock: world.clock,
    log,
    trouble,
    isProxySender: addressTest(proxySenders),
    services,
    cores,
    recordRelay,
    ...(paths && { paths }),
    ...(sites && { sites }),
    // The system uses this one by itself, and finds a port faster if it may also choose the address.
    ...(loopback === undefined || loopback === '127.0.0.1' ? {} : { loopback }),
  });
}

/** Opens all listeners or none. */
async function openAll(
  { listenAt }: GatewayDeps,
  network: Network,
  accept: Parameters<Network['listenTcp']>[1],
): Promise<readonly Listener[] | Error> {
  const opened: Listener[] = [];
  try {
    for (const { host, port } of listenAt) {
      opened.push(await network.listenTcp({ address: host, port }, accept, 'join'));
    }
    return opened;
  } catch (error) {
    for (const listener of opened) void listener.close();
    return toError(error);
  }
}
