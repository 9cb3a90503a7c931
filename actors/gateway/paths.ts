/**
 * Binds the chart `paths` to the gateway's tunnels and forwarded connections. What happens in a tunnel
 * becomes an event for the charts. A connection sends no event: it reads the published path table.
 */

import { type Actor, type AnyActorRef, createActor } from 'xstate';
import type { AdmissionEvent } from '../../machines/gateway/admission.ts';
import { firstTable, pathsMachine } from '../../machines/gateway/paths.ts';
import type { PathsEvent, PathsInput } from '../../machines/gateway/paths.types.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { FairShare } from '../../src/base/fair-share.ts';
import type { Address } from '../../src/federation/gateway/instances.ts';
import type {
  ForwardedConnection,
  Hop,
  PathFinder,
  PathRefusal,
  Visited,
} from '../../src/federation/gateway/onward.ts';
import type { GatewayProxy } from '../../src/federation/gateway/proxy.ts';
import { addressText } from '../../src/federation/gateway/routes.ts';
import type { GatewaySnapshot } from '../../src/federation/gateway/snapshot.ts';
import {
  createDirectCounter,
  createLaneCounter,
  type LineCounter,
  listSenders,
} from '../../src/federation/lines/beside-tunnels.ts';
import type { LineCounts } from '../../src/federation/lines/counts.ts';
import { Announcements } from '../../src/federation/paths/announcements.ts';
import {
  chooseHops,
  isStillAllowed,
  mayArrive,
  originOf,
} from '../../src/federation/paths/choice.ts';
import { Destinations } from '../../src/federation/paths/destinations.ts';
import { withCheckedNames, withProxy } from '../../src/federation/paths/far-dial.ts';
import { ConnectionObserver } from '../../src/federation/paths/observed-connections.ts';
import { RelayLimits, type RelaySlot } from '../../src/federation/paths/relay-limits.ts';
import {
  RestingTunnels,
  SETTLING_MS,
  SPOKE_HEARTBEAT_MS,
} from '../../src/federation/paths/resting.ts';
import { Resumptions } from '../../src/federation/paths/resumptions.ts';
import type { PathTable } from '../../src/federation/paths/table.ts';
import { type GatewayEndpoint, topologyOf } from '../../src/federation/paths/topology.ts';
import {
  acceptGateway,
  acceptTunnel,
  dialGateway,
  dialTunnel,
  type Greeting,
  type Tunnel,
  type TunnelOwner,
  type TunnelTrust,
} from '../../src/federation/paths/tunnel.ts';
import { senderOf } from '../../src/model/ip.ts';
import { datacenterOf } from '../../src/wire/tunnel/gateway-id.ts';
import { LANE_RESUMPTION } from '../../src/wire/tunnel/lane.ts';
import {
  LANE_ALPN,
  type PathReport,
  SUBFLOW_ALPN,
  type TunnelMessage,
} from '../../src/wire/tunnel/messages.ts';
import { GATEWAY_RESUMPTION, ResumableStreams } from '../../src/wire/tunnel/resumable.ts';
import type { StreamUse } from '../../src/wire/tunnel/session.ts';
import type { WindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import { discard } from '../../src/world/join.ts';
import type { JoinCores } from '../../src/world/join-types.ts';
import type { Log } from '../../src/world/log/log.ts';
import { type LimitedWarnings, limitedWarnings } from '../../src/world/log/repeats.ts';
import { soon } from '../../src/world/microtask.ts';
import type { ByteStream, Network, ProxyLogin, World } from '../../src/world/world.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import {
  type AdmissionDeps,
  circumstancesOf,
  createAdmissionActor,
  greetingEvent,
} from './admission.ts';
import { Lanes } from './lanes.ts';
import { Subflows } from './subflows.ts';
import { changeOf, failureOfDial, TunnelTable } from './tunnel.ts';

/**
 * The most TLS handshakes of tunnels at one time. Any client can begin one, so beyond this number the
 * sender that has the most loses its oldest.
 */
const HANDSHAKES_MAX = 256;

export interface TunnelSettings {
  readonly world: Pick<World, 'network' | 'clock' | 'random' | 'disk' | 'proxies' | 'hostCores'>;
  readonly trust: TunnelTrust;
  /** The gateway accepts no connections from other datacenters. */
  readonly dialsOut: boolean;
}

export interface PathsDeps extends TunnelSettings {
  /** The actor of the gateway. It gets `relay.changed`. */
  readonly parent: AnyActorRef;
  readonly log: Log;
  readonly proxyLogin: ProxyLogin;
  /** The addresses of this gateway. */
  readonly own: readonly Address[];
  readonly cores: JoinCores;
  /** The budget of the process for the windows of its tunnels. */
  readonly windows: WindowBudget;
  readonly lines: LineCounts;
  /** Makes the proxy that forwards connections by these paths. */
  createProxy(paths: PathFinder): GatewayProxy;
}

export class Paths implements PathFinder {
  readonly network: Network;
  readonly limits: RelayLimits;
  readonly proxy: GatewayProxy;
  readonly #deps: PathsDeps;
  readonly #owner: TunnelOwner;
  readonly #tunnels: TunnelTable;
  readonly #resting = new RestingTunnels(
    () => this.#table,
    () => this.#tunnels.open,
  );
  readonly #resumptions: Resumptions;
  readonly #lanes: Lanes;
  readonly #subflows: Subflows;
  readonly #warn: LimitedWarnings;
  readonly #handshakes = new FairShare<ByteStream>(HANDSHAKES_MAX);
  /** Counts the connections to each datacenter, so that equally good tunnels are used in rotation. */
  readonly #rotations = new Map<string, number>();
  /** The accepted tunnels whose opening has been logged. */
  readonly #logged = new WeakSet<Tunnel>();
  /** The events that arrive before the chart has started. */
  readonly #early: PathsEvent[] = [];
  #actor: Actor<typeof pathsMachine> | undefined;
  #table: PathTable;
  /** Made when it is needed after a change of the tunnels. */
  #senders: ReadonlyMap<string, string> | undefined;
  #destinations: Destinations;

  constructor(deps: PathsDeps, snapshot: GatewaySnapshot) {
    const { world, trust, dialsOut, log, parent, windows } = deps;
    const { clock, random } = world;
    const { datacenter } = snapshot;
    const input: PathsInput = {
      id: `${datacenter}/${Buffer.from(random.bytes(5)).toString('hex')}`,
      dialsOut,
      isCopy: trust.host?.isCopy() ?? false,
      topology: topologyOf(snapshot, deps),
      spread: random.float(),
    };
    this.#deps = deps;
    this.#table = firstTable(input);
    this.#destinations = new Destinations(snapshot, deps.own);
    this.#warn = limitedWarnings(log, clock);
    const checked = withCheckedNames(world, () => this.#destinations);
    // Behind an HTTP proxy, the address that a name leads to is not visible, and cannot be checked.
    this.network = (
      dialsOut && world.proxies?.https ? withProxy(world, deps.proxyLogin) : checked
    ).network;
    this.limits = new RelayLimits(clock, () => this.#table.topology.shape);
    this.proxy = deps.createProxy(this);
    const networkFor = (endpoint: GatewayEndpoint): Network =>
      endpoint.datacenter === datacenter ? world.network : this.network;
    const tunnels = new TunnelTable({
      networkFor,
      open: (network, endpoint) => dialTunnel(network, this.#owner, endpoint),
    });
    const admission = { clock, log, trust, tunnels, announcements: new Announcements() };
    this.#tunnels = tunnels;
    const streams = new ResumableStreams(world, GATEWAY_RESUMPTION, windows);
    this.#resumptions = new Resumptions(streams);
    this.#owner = this.#ownerOf(admission, windows);
    this.#subflows = new Subflows({
      ...{ world, parent, log },
      dial: (_, to) => dialGateway(networkFor(to), this.#owner, to, [SUBFLOW_ALPN]),
    });
    this.#lanes = new Lanes({
      ...{ parent, log, clock, tunnels, networkFor },
      streams: new ResumableStreams(world, LANE_RESUMPTION, windows),
      network: world.network,
      owner: this.#owner,
      workers: () => world.network.workers?.(deps.cores),
      opened: (tunnel, stream, visited) => {
        if (!mayArrive(this.#table, tunnels.numberOf(tunnel), visited)) discard(stream);
        else this.proxy.accept(stream, visited);
      },
    });
    // The gateway makes this object in an action, during which XState allows no actor to start.
    soon(() => this.#start(admission, input, parent));
  }

  /** The admitted tunnels, to gateways and to servers. */
  get tunnels(): readonly Tunnel[] {
    return this.#tunnels.open;
  }

  get lines(): Pick<LineCounts, 'listGauges'> {
    return this.#deps.lines;
  }

  reportOf(datacenter: string): PathReport | undefined {
    return this.#table.paths.get(datacenter)?.report;
  }

  update(snapshot: GatewaySnapshot): void {
    this.#destinations = new Destinations(snapshot, this.#deps.own);
    this.#post({ type: 'topology.changed', topology: topologyOf(snapshot, this.#deps) });
  }

  /** The open tunnels keep their connections, but get no new ones. */
  leave(): void {
    this.#post({ type: 'leave' });
  }

  close(): void {
    this.#post({ type: 'close' });
    this.#lanes.close('the gateway stops');
    this.#tunnels.flush();
    this.#resumptions.abortAll('the gateway stops');
    this.#tunnels.close('the gateway stops');
  }

  // What the proxy calls for its connections.

  hopsTo(
    to: string,
    visited: Visited,
    addresses: readonly Address[],
    use: 'carry' | 'ask',
  ): readonly Hop[] | PathRefusal {
    const table = this.#table;
    const isRelayFull = visited.length > 0 && this.limits.isFull(originOf(table.topology, visited));
    const rotation = (this.#rotations.get(to) ?? 0) + 1;
    this.#rotations.set(to, rotation);
    return chooseHops(table, { to, visited, addresses, use, rotation, isRelayFull });
  }

  openStream(number: number, to: string, visited: Visited, use: StreamUse): ByteStream | Error {
    const tunnel = this.#tunnels.get(number);
    if (tunnel === undefined) return new Error('the tunnel was closed');
    const path = [...visited, this.#table.id];
    if (use === 'plain' || tunnel.peer.resumes !== true) return tunnel.session.open(path);
    // A worker can join a lane only with a socket, and not with another tunnel.
    const isWholePath = visited.length === 0 && tunnel.datacenter === to;
    const inLane = isWholePath ? this.#lanes.open(tunnel, path) : undefined;
    return inLane ?? this.#resumptions.open(tunnel, path);
  }

  overloaded(stream: ByteStream, cores: number): void {
    const tunnel = this.#tunnelOf(stream);
    if (tunnel !== undefined) this.#lanes.widen(tunnel, cores);
  }

  findLaneCounter(stream: ByteStream): LineCounter | undefined {
    const place = this.#lanes.tunnelOf(stream)?.datacenter;
    return place === undefined ? undefined : createLaneCounter(this.#deps.lines, place);
  }

  createDirectCounter(from: string): LineCounter {
    return createDirectCounter(this.#deps.lines, () => {
      this.#senders ??= listSenders(this.#tunnels.open, this.#table.topology.datacenter);
      return this.#senders.get(from);
    });
  }

  mayCall(from: string, address: Address): boolean {
    return this.#destinations.mayCall(from, address);
  }

  slotFor(visited: Visited): RelaySlot | undefined {
    const { topology } = this.#table;
    const from = originOf(topology, visited);
    return from === topology.datacenter ? undefined : this.limits.take(from);
  }

  isAllowed(forwarded: ForwardedConnection): boolean {
    return isStillAllowed(this.#table, forwarded);
  }

  dialFailed(to: string, address: Address, error: Error): void {
    if (!this.#table.endpoints.has(to)) return;
    const failure = failureOfDial(error);
    this.#post({ type: 'connection.failed', to, address: addressText(address), failure });
  }

  acceptTunnel(stream: ByteStream, from: string, protocols: readonly string[]): void {
    const sender = senderOf(from);
    for (const evicted of this.#handshakes.add(sender, stream)) evicted.destroy();
    void this.#accept(stream, from, protocols).then(
      () => this.#handshakes.remove(sender, stream),
      (error) => {
        const isEvicted = !this.#handshakes.remove(sender, stream);
        const reason = isEvicted ? `${HANDSHAKES_MAX} others are being opened` : textOf(error);
        this.#warn('tunnel refused', from, { from, reason });
      },
    );
  }

  #accept(stream: ByteStream, from: string, protocols: readonly string[]): Promise<unknown> {
    const { network } = this.#deps.world;
    if (protocols.includes(LANE_ALPN)) return this.#lanes.accept(stream, protocols);
    if (!protocols.includes(SUBFLOW_ALPN)) return acceptTunnel(network, this.#owner, stream, from);
    return acceptGateway(network, this.#owner, stream).then((one) => this.#subflows.accept(one));
  }

  /** The tunnel in or beside which a resumable connection is carried. */
  #tunnelOf(stream: ByteStream): Tunnel | undefined {
    return this.#resumptions.tunnelOf(stream) ?? this.#lanes.tunnelOf(stream);
  }

  // The actions of the chart.

  #start(admission: AdmissionDeps, input: PathsInput, parent: AnyActorRef): void {
    const { log, clock, tunnels, announcements } = admission;
    const observer = new ConnectionObserver({
      findCarrier: ({ far }) => {
        const tunnel = this.#tunnelOf(far);
        return tunnel && tunnels.numberOf(tunnel);
      },
      roundTripMs: (number) => tunnels.get(number)?.session.roundTripMs,
      mayHaveRested: (to) => this.#resting.mayHideOutage(to),
      hasOverdue: (to, working) =>
        this.#resumptions.overdue.some(
          (one) => one.datacenter === to || working.has(tunnels.numberOf(one)),
        ),
    });
    const logic = pathsMachine.provide({
      actors: { admission: createAdmissionActor(admission), tunnel: tunnels.bind() },
      actions: {
        publish: (_, { table }) => {
          this.#table = table;
        },
        announce: () => announcements.sendPaths(this.#table, tunnels.open),
        announceLeaving: () => {
          for (const { session } of tunnels.open) session.send({ type: 'leaving' });
        },
        observe: ({ self }, { watched, marked }) => {
          const connections = observer.observe(this.#table, this.proxy.forwarded(), watched);
          if (connections.length + watched.length === 0) return;
          self.send({ type: 'connections.observed', atMs: clock.monotonic(), connections, marked });
        },
        drop: (_, { numbers }) => {
          const ending = new Set<number | undefined>(numbers);
          this.proxy.drop((one) => ending.has(observer.numberOf(one)));
        },
        dropAll: () => this.proxy.drop(() => true),
        closeIfIdle: (_, { tunnels: numbers }) => {
          for (const tunnel of numbers.map((number) => tunnels.get(number))) {
            if (tunnel?.session.streamCount === 0 && !this.#lanes.has(tunnel))
              tunnel.close('it is no longer needed');
          }
        },
        logEndpoint: (_, { status: { endpoint, isUp, error } }) => {
          const { datacenter, text: address } = endpoint;
          if (isUp) log.info('reaches a gateway', { datacenter, address });
          else log.info('waits for a gateway', { datacenter, address, error });
        },
        logPath: (_, { before, report }) => logPath(log, before, report),
      },
    });
    this.#actor = createActor(logic, { parent, id: 'paths', input });
    mayOutliveParent(this.#actor);
    this.#actor.start();
    for (const event of this.#early.splice(0)) this.#post(event);
  }

  // What happens in the tunnels.

  #ownerOf(admission: AdmissionDeps, windows: WindowBudget): TunnelOwner {
    const { trust, clock, tunnels } = admission;
    const { id, topology } = this.#table;
    return {
      trust,
      clock,
      windows,
      domain: topology.domain,
      get greeting(): Greeting {
        return {
          id,
          role: 'gateway',
          host: trust.host?.report(),
          refusesCopies: true,
          resumes: true,
          lanes: true,
          heartbeatMs: SPOKE_HEARTBEAT_MS,
        };
      },
      resting: { afterMs: SETTLING_MS, mayRest: (tunnel) => this.#resting.isMetered(tunnel) },
      greeted: (tunnel, peer) => {
        // A copy of a host is found out only if its rival is heard meanwhile.
        this.#resting.probe([datacenterOf(peer.id)]);
        // The answer must be there before the next frame, which may be in the same chunk.
        tunnels.flush();
        if (this.#actor?.getSnapshot().status !== 'active') tunnel.refuse('the gateway stops');
        else this.#postToAdmission(greetingEvent(admission, tunnel, peer));
        tunnels.flush();
      },
      refusedAsCopy: ({ endpoint, holder }, gap) => {
        if (endpoint === undefined) return;
        const now = circumstancesOf(admission, []);
        this.#postToAdmission({ type: 'host.accused', endpoint, accuser: holder.key, gap, now });
      },
      message: (tunnel, message) => {
        const from = { tunnel: tunnels.numberOf(tunnel), datacenter: tunnel.datacenter };
        if (message.type === 'progress')
          this.#postToAdmission({ type: 'log.grown', progress: message.progress, ...from });
        else if (message.type === 'subflows') this.#subflows.ask(tunnel, message);
        else if (message.type !== 'lanes') this.#received(from.tunnel, message);
        else if (tunnel.peer.role === 'gateway') this.#lanes.want(tunnel, message.cores);
      },
      opened: (tunnel, stream, visited, use) => {
        const accept = (opened: ByteStream): void => this.proxy.accept(opened, visited);
        if (!mayArrive(this.#table, tunnels.numberOf(tunnel), visited)) discard(stream);
        else if (use === 'resumable') this.#resumptions.accept(tunnel, stream, accept);
        else accept(stream);
      },
      ending: (tunnel, reason) => {
        this.#resumptions.abort(tunnel, reason);
        this.#lanes.ending(tunnel, reason);
      },
      changed: (tunnel) => this.#changed(tunnel),
    };
  }

  #received(tunnel: number, message: TunnelMessage): void {
    if (message.type === 'leaving') this.#post({ type: 'tunnel.leaving', tunnel });
    if (message.type !== 'offers') return;
    const { set, gone } = message;
    // A spoke has the offers of its hub about all other spokes, and they say nothing about its own line.
    if (!this.#table.dialsOut) this.#resting.probe([...gone, ...set.map(([to]) => to)]);
    this.#post({ type: 'offers.received', tunnel, offers: { set, gone } });
  }

  #changed(tunnel: Tunnel): void {
    const { datacenter, error, endpoint, peer, session } = tunnel;
    const isNew = !this.#logged.has(tunnel);
    this.#logged.add(tunnel);
    if (datacenter !== this.#table.topology.datacenter) {
      this.#deps.lines.countSession(datacenter, session.meter);
      this.#subflows.changed(tunnel);
    }
    if (!isNew || error !== undefined) {
      const number = this.#tunnels.numberOf(tunnel);
      this.#postToAdmission({ type: changeOf(tunnel), tunnel: number, datacenter });
    }
    if (session.isSilent || error !== undefined) this.#resting.probe([datacenter]);
    this.#tunnels.changed(tunnel);
    this.#senders = undefined;
    this.#resumptions.changed(tunnel);
    this.#lanes.changed(tunnel);
    const isServing = this.#actor?.getSnapshot().matches({ running: { dialing: 'active' } });
    if (endpoint !== undefined || peer.role !== 'gateway' || !isServing) return;
    const fields = { datacenter, from: session.remote.address };
    if (isNew) this.#deps.log.info('tunnel accepted', fields);
    else if (error !== undefined) this.#deps.log.info('tunnel closed', { ...fields, error });
  }

  #post(event: PathsEvent): void {
    if (this.#actor === undefined) this.#early.push(event);
    else this.#tunnels.post(this.#actor, event);
  }

  #postToAdmission(event: AdmissionEvent): void {
    this.#tunnels.post(this.#actor?.getSnapshot().children['admission'], event);
  }
}

/**
 * Only a detour is a warning: a relay stands in for a direct path that has failed. If a datacenter
 * does not answer at all, the servers warn of that themselves.
 */
function logPath(log: Log, before: PathReport['kind'], report: PathReport): void {
  const { to: datacenter, kind, relays, problem } = report;
  const isDetour = kind === 'relayed' && problem !== '' && before !== 'none';
  log[isDetour ? 'warn' : 'info']('the way to a datacenter has changed', {
    datacenter,
    way: kind,
    ...(relays.length > 0 && { relays }),
    ...(problem && { problem }),
  });
}
