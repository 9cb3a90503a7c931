/**
 * Binds the chart `site-tunnels` to the gateway's tunnels for untrusted sites. They have the frames and
 * the greeting of all tunnels, but nothing in common with `paths`: a site is offered no path, sends no
 * message but `leaving` and `subflows`, and its connections get only what `SiteBoundary` allows.
 */

import { type Actor, type AnyActorRef, createActor, fromPromise } from 'xstate';
import {
  type SiteDuties,
  type SiteTunnelsEvent,
  siteTunnelsMachine,
} from '../../machines/gateway/site-tunnels.ts';
import type { Post } from '../../machines/routes.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { FairShare } from '../../src/base/fair-share.ts';
import { splitHostPort } from '../../src/base/text/host-port.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { ClientHello } from '../../src/federation/gateway/client-hello.ts';
import { FailingHops } from '../../src/federation/gateway/failing-hops.ts';
import { streamUseOf } from '../../src/federation/gateway/onward.ts';
import type { GatewayProxy } from '../../src/federation/gateway/proxy.ts';
import type { Route } from '../../src/federation/gateway/routes.ts';
import type { SiteHop, SitePaths } from '../../src/federation/gateway/site-calls.ts';
import type { GatewaySnapshot } from '../../src/federation/gateway/snapshot.ts';
import type { LineCounts } from '../../src/federation/lines/counts.ts';
import { withProxy } from '../../src/federation/paths/far-dial.ts';
import type { GatewayEndpoint } from '../../src/federation/paths/topology.ts';
import {
  acceptTunnel,
  dialTunnel,
  type Greeting,
  type Tunnel,
  type TunnelOwner,
} from '../../src/federation/paths/tunnel.ts';
import { STRANGERS_MAX } from '../../src/federation/sites/limits.ts';
import { OpenSiteTunnels } from '../../src/federation/sites/tunnels/open.ts';
import {
  acceptSiteGateway,
  acceptSiteTunnel,
  createGatewayKey,
  dialHubGateway,
  dialSiteTunnel,
  type GatewayKey,
  type Stranger,
} from '../../src/federation/sites/tunnels/opening.ts';
import { PassedTunnels } from '../../src/federation/sites/tunnels/passing.ts';
import {
  NO_SITE_RULES,
  type SiteArrival,
  SiteBoundary,
  type SiteCall,
  siteGatewayId,
} from '../../src/federation/sites/tunnels/rules.ts';
import { senderOf } from '../../src/model/ip.ts';
import { datacenterOf } from '../../src/wire/tunnel/gateway-id.ts';
import { GREETING_BYTES_MAX } from '../../src/wire/tunnel/limits.ts';
import { SIBLING_ALPN, SITE_TUNNEL_ALPN, SUBFLOW_ALPN } from '../../src/wire/tunnel/messages.ts';
import type { WindowBudget } from '../../src/wire/tunnel/window-budget.ts';
import type { Log } from '../../src/world/log/log.ts';
import { type LimitedWarnings, limitedWarnings } from '../../src/world/log/repeats.ts';
import { soon } from '../../src/world/microtask.ts';
import type { ByteStream, Network, ProxyLogin } from '../../src/world/world.ts';
import { mayOutliveParent } from '../ended-parent.ts';
import type { TunnelSettings } from './paths.ts';
import { Subflows } from './subflows.ts';
import { TunnelTable } from './tunnel.ts';

/** Short enough for a NAT that forgets a flow after a minute, even if one ping is delayed. */
const HEARTBEAT_MS = 40 * SECOND_MS;
/**
 * How long a call waits for a tunnel while the link already works. A sidecar gives a lone gateway five
 * seconds, and divides them among several.
 */
const PATIENCE_MS = { alone: 3 * SECOND_MS, withSiblings: SECOND_MS };

export interface SiteSettings {
  /** Whether the agent knows a leader. Rejects if the agent does not answer. */
  readonly hasLeader: () => Promise<boolean>;
}

export interface SiteTunnelsDeps extends SiteSettings, Pick<TunnelSettings, 'world' | 'trust'> {
  readonly parent: AnyActorRef;
  readonly post: Post<'gateway'>;
  readonly log: Log;
  readonly proxyLogin: ProxyLogin;
  readonly windows: WindowBudget;
  readonly lines: Pick<LineCounts, 'countSession'>;
  proxy(): Pick<GatewayProxy, 'accept' | 'dropSiteCalls' | 'countLimit'>;
}

export class SiteTunnels implements SitePaths {
  readonly failing: FailingHops<SiteHop>;
  readonly #deps: SiteTunnelsDeps;
  readonly #datacenter: string;
  readonly #domain: string;
  readonly #open: OpenSiteTunnels;
  readonly #dialed: TunnelTable;
  readonly #subflows: Subflows;
  readonly #passed: PassedTunnels;
  readonly #strangers = new FairShare<Stranger>(STRANGERS_MAX);
  readonly #warn: LimitedWarnings;
  /** The places for whose tunnels a call has waited in vain, until one carries a call. */
  readonly #throughServers = new Set<string>();
  /** For each tunnel, the unanswered streams that were opened after a rest, and when it was heard before. */
  readonly #doubtful = new WeakMap<Tunnel, Map<ByteStream, number>>();
  /** The calls that wait for a tunnel, by the function that wakes each. */
  readonly #waiting = new Map<() => void, SiteCall>();
  /** Made when it is first needed. The ID of this gateway follows from it. */
  #key: GatewayKey | undefined;
  #boundary: SiteBoundary;
  #latest: GatewaySnapshot | undefined;
  #admits = false;
  #phase: 'unneeded' | 'needed' | 'closed' = 'unneeded';
  #actor: Actor<typeof siteTunnelsMachine> | undefined;

  constructor(deps: SiteTunnelsDeps, snapshot: GatewaySnapshot) {
    const { world, log, windows } = deps;
    const { datacenter, domain } = snapshot;
    this.#deps = deps;
    this.#datacenter = datacenter;
    this.#domain = domain;
    this.#boundary = new SiteBoundary(NO_SITE_RULES, snapshot);
    this.#open = new OpenSiteTunnels(world, datacenter, windows, (limit) =>
      deps.proxy().countLimit(limit),
    );
    this.#passed = new PassedTunnels(world.network);
    this.#warn = limitedWarnings(log, world.clock);
    this.failing = new FailingHops<SiteHop>(world.clock, ({ gateway }) => gateway);
    this.#subflows = new Subflows({
      ...{ world, log, parent: deps.parent },
      dial: async ({ peer }, endpoint) => {
        const far = withProxy(world, deps.proxyLogin);
        return dialHubGateway(far, this.#ownSite, { endpoint, gateway: peer.id }, [SUBFLOW_ALPN]);
      },
    });
    this.#dialed = new TunnelTable({
      networkFor: (to) =>
        (to.datacenter === datacenter ? world : withProxy(world, deps.proxyLogin)).network,
      open: (network, endpoint) => this.#dial(network, endpoint),
    });
  }

  /** The working tunnels to sites, or to the hub. */
  get working(): readonly Tunnel[] {
    return this.#open.all.filter(
      (one) => one.datacenter !== this.#datacenter && !one.session.isSilent,
    );
  }

  /** Ends at once what the new rules no longer allow. */
  update(snapshot: GatewaySnapshot): void {
    const { sites, peerTargets, trustDomain } = snapshot;
    const known = this.#latest;
    this.#latest = snapshot;
    if (this.#phase === 'closed' || (this.#phase === 'unneeded' && sites === undefined)) return;
    const isSame = sites === known?.sites && peerTargets === known?.peerTargets;
    if (isSame && trustDomain === known?.trustDomain) return;
    const boundary = new SiteBoundary(sites ?? NO_SITE_RULES, snapshot);
    this.#boundary = boundary;
    this.#deps.proxy().dropSiteCalls((call) => !boundary.mayGoOn(call));
    for (const wake of this.#waiting.keys()) wake();
    if (sites === known?.sites) return;
    if (sites?.hub !== undefined && known?.sites?.hub === undefined) {
      const { publicKey } = this.#ownKey;
      this.#deps.post.send('gateway-registration', { type: 'gateway-key.made', publicKey });
    }
    this.#endUnadmitted('its gateway is no longer admitted');
    for (const tunnel of this.#open.all) tunnel.checkCertificate();
    // The gateway calls this in an action, during which XState allows no actor to start.
    if (this.#phase === 'unneeded') soon(() => this.#start());
    else this.#post({ type: 'duties.changed', duties: this.#duties() });
    this.#phase = 'needed';
  }

  /** The open tunnels keep their connections, but get no new ones. */
  leave(): void {
    for (const { session } of this.#open.all) session.send({ type: 'leaving' });
  }

  close(): void {
    this.#phase = 'closed';
    this.#post({ type: 'close' });
    this.#open.end('the gateway stops', () => true);
    this.#dialed.close('the gateway stops');
  }

  // What the proxy calls for its connections.

  acceptTunnel(stream: ByteStream, from: string, protocols: readonly string[]): void {
    const [sender, stranger] = [senderOf(from), { stream, from }];
    for (const oldest of this.#strangers.add(sender, stranger)) oldest.stream.destroy();
    void this.#accept(stranger, protocols)
      .catch((error) => this.#warn('tunnel refused', from, { from, reason: textOf(error) }))
      .then(() => this.#strangers.remove(sender, stranger));
  }

  findCall({ leads }: Route, { serverName, alpn }: ClientHello): SiteCall | undefined {
    if (leads !== 'to all servers' || serverName === null) return undefined;
    const to = this.#boundary.ownerOf(serverName)?.name;
    if (to === undefined || streamUseOf(alpn) === 'plain') return undefined;
    return { from: this.#datacenter, to, serverName, visited: [], mayPassSibling: true };
  }

  findLinkCall(serverName: string): SiteCall | undefined {
    return this.#boundary.findLinkCall(serverName);
  }

  findCallToSite(hello: ClientHello): SiteCall | undefined {
    return this.#boundary.findCallToSite(hello);
  }

  mayGoOn(call: SiteCall): boolean {
    return this.#boundary.mayGoOn(call);
  }

  judge(arrival: SiteArrival, hello: ClientHello): SiteCall | string {
    return this.#boundary.judge(arrival, hello);
  }

  countRelayed({ from, to = '' }: SiteCall): (() => void) | undefined {
    return from === this.#datacenter ? () => {} : this.#open.countRelayed(from, to);
  }

  hopsFor({ to = '', mayPassSibling }: SiteCall): readonly SiteHop[] {
    const own = this.#open.hopsTo(this.#boundary.nextPlaceTo(to));
    const asksSiblings = own.length === 0 && mayPassSibling;
    if (!asksSiblings || !this.#boundary.placeNamed(to)?.hasTunnels) return own;
    return this.#open.hopsTo(this.#datacenter);
  }

  followHops(call: SiteCall, changed: () => void): () => void {
    this.#waiting.set(changed, call);
    return () => void this.#waiting.delete(changed);
  }

  unheardForMs({ to = '' }: SiteCall): number | undefined {
    const wokeAtMs = this.#open
      .usableTo(this.#boundary.nextPlaceTo(to))
      .flatMap(({ session: { workedAtMs, heardAtMs } }) =>
        workedAtMs === heardAtMs ? [] : workedAtMs,
      );
    if (wokeAtMs.length === 0) return undefined;
    return this.#deps.world.clock.monotonic() - Math.min(...wokeAtMs);
  }

  probeLine({ to = '' }: SiteCall): void {
    for (const { session } of this.#open.usableTo(this.#boundary.nextPlaceTo(to))) session.probe();
  }

  openStream({ tunnel }: SiteHop, { visited }: SiteCall, answered: AbortSignal) {
    const stream = this.#open.open(tunnel, visited);
    const { workedAtMs, heardAtMs } = tunnel.session;
    if (stream instanceof Error || workedAtMs === heardAtMs) return stream;
    const doubtful = this.#doubtful.get(tunnel) ?? new Map<ByteStream, number>();
    this.#doubtful.set(tunnel, doubtful.set(stream, heardAtMs));
    answered.addEventListener('abort', () => doubtful.delete(stream));
    return stream;
  }

  patienceMs({ to = '' }: SiteCall): number {
    if (!this.#boundary.placeNamed(to)?.hasTunnels || this.#throughServers.has(to)) return 0;
    return this.#boundary.rules.siblings.length === 0
      ? PATIENCE_MS.alone
      : PATIENCE_MS.withSiblings;
  }

  noteCarrier({ to = '' }: SiteCall, carrier: 'tunnel' | 'servers'): void {
    if (carrier === 'tunnel') {
      this.#throughServers.delete(to);
      return;
    }
    this.#throughServers.add(to);
    this.#warn('no tunnel delivers calls, so the servers carry them until an election', to, { to });
  }

  // The actions of the chart.

  #start(): void {
    if (this.#phase === 'closed') return;
    const { parent, log, post, world, hasLeader } = this.#deps;
    const logic = siteTunnelsMachine.provide({
      actors: {
        tunnel: this.#dialed.bind(),
        askForLeader: fromPromise(() => hasLeader().catch(() => false)),
      },
      actions: {
        setAdmissions: (_, { are }) => {
          this.#admits = are === 'honoured';
          this.#endUnadmitted('the gateway no longer admits sites');
        },
        announceLapse: () =>
          log.error('refuses all sites, since its server has had no leader for an hour'),
        announceFailure: (_, { failure }) => {
          if (this.#phase !== 'closed')
            post.send('gateway-registration', { type: 'hub-tunnels.changed', failure });
        },
        retire: (_, { endpoint }) => {
          for (const tunnel of this.#open.all.filter((one) => one.endpoint?.text === endpoint.text))
            tunnel.retire('it is no longer needed');
        },
        probe: () => {
          for (const { session } of this.#open.all) session.probe();
        },
        endStranded: (_, { place }) => this.#open.endStranded(place),
        logEndpoint: (_, { status: { endpoint, isUp, error } }) => {
          const { datacenter, text: address } = endpoint;
          if (isUp) log.info('reaches a gateway', { datacenter, address });
          else log.info('waits for a gateway', { datacenter, address, error });
        },
      },
    });
    const input = { datacenter: this.#datacenter, spread: world.random.float() };
    this.#actor = createActor(logic, { parent, id: 'site-tunnels', input });
    mayOutliveParent(this.#actor);
    this.#actor.start();
    this.#post({ type: 'duties.changed', duties: this.#duties() });
  }

  #duties(): SiteDuties {
    const { hub, places, siblings } = this.#boundary.rules;
    const endpointsIn = (datacenter: string, addresses: readonly string[]) =>
      [...new Set(addresses)].map((text) => ({
        datacenter,
        text,
        address: splitHostPort(text),
        takesTunnels: true,
      }));
    const isAdmitted = hub?.admitted.includes(this.#ownKey.publicKey);
    return {
      endpoints: [
        ...(hub && isAdmitted ? endpointsIn(hub.name, hub.addresses) : []),
        ...endpointsIn(this.#datacenter, siblings),
      ],
      isHub: hub === undefined && places.length > 0,
      linkedAtMs: hub?.linkedAtMs ?? 0,
    };
  }

  #endUnadmitted(reason: string): void {
    this.#open.end(reason, (one) => !this.#mayStay(this.#open.kindOf(one), one.peer));
  }

  #mayStay(kind: SiteArrival['kind'], { id, role }: Greeting): boolean {
    if (this.#phase === 'closed' || role !== 'gateway') return false;
    if (kind === 'site') return this.#admits && this.#boundary.isAdmitted(id);
    return (
      datacenterOf(id) === (kind === 'hub' ? this.#boundary.rules.hub?.name : this.#datacenter)
    );
  }

  // What happens in the tunnels.

  async #accept(stranger: Stranger, protocols: readonly string[]): Promise<void> {
    const { world } = this.#deps;
    const { stream, from } = stranger;
    if (!protocols.includes(SITE_TUNNEL_ALPN)) {
      await acceptTunnel(world.network, this.#ownerFor('sibling'), stream, from);
      return;
    }
    if (await this.#passed.pass(stream, protocols, this.#open.usableTo(this.#datacenter))) return;
    const keysOf = (site: string) => (this.#admits && this.#boundary.placeNamed(site)?.keys) || [];
    const owner = this.#ownerFor('site');
    if (!protocols.includes(SUBFLOW_ALPN)) await acceptSiteTunnel(world, owner, stranger, keysOf);
    else
      await this.#subflows.accept((await acceptSiteGateway(world, owner, stranger, keysOf)).secure);
  }

  async #dial(network: Network, endpoint: GatewayEndpoint): Promise<Tunnel> {
    const { world } = this.#deps;
    if (endpoint.datacenter === this.#datacenter)
      return dialTunnel(network, this.#ownerFor('sibling'), endpoint);
    const own = this.#ownSite;
    const to = { endpoint, gateway: this.#open.findAwaitedAt(endpoint) };
    return dialSiteTunnel({ network, clock: world.clock }, this.#ownerFor('hub'), own, to);
  }

  /** The owner of the tunnels whose other end is of this kind. */
  #ownerFor(kind: SiteArrival['kind']): TunnelOwner {
    const { world, trust, windows, proxy } = this.#deps;
    const id = siteGatewayId(this.#datacenter, this.#ownKey.publicKey);
    return {
      ...{ trust, windows, clock: world.clock, domain: this.#domain },
      greeting: { id, role: 'gateway', resumes: true, heartbeatMs: HEARTBEAT_MS },
      ...(kind === 'sibling'
        ? { protocol: SIBLING_ALPN }
        : {
            limitsOf: (place) => ({
              part: this.#open.budgetOf(place),
              messageBytesMax: GREETING_BYTES_MAX,
            }),
          }),
      objection: (peer) => {
        if (!this.#mayStay(kind, peer)) return 'it is not admitted';
        return this.#open.makeRoomFor(peer.id) ? undefined : 'it has too many tunnels';
      },
      message: (tunnel, message) => {
        const { type } = message;
        if (type === 'leaving') this.#open.noteLeaving(tunnel);
        else if (type === 'subflows') this.#subflows.ask(tunnel, message);
        else
          tunnel.close(`the other side has sent ${type}, which a tunnel for sites does not have`);
      },
      opened: (tunnel, stream, visited, use) => {
        const arrival = { kind, place: tunnel.datacenter, visited };
        this.#open.accept(tunnel, stream, use, (one) => proxy().accept(one, visited, arrival));
      },
      ending: (tunnel, reason) => this.#open.abort(tunnel, reason),
      changed: (tunnel) => this.#changed(tunnel),
    };
  }

  #changed(tunnel: Tunnel): void {
    const { session, datacenter: place, endpoint } = tunnel;
    if (place !== this.#datacenter) this.#deps.lines.countSession(place, session.meter);
    if (session.isSilent || session.isOver) {
      // The line may have been dead for a whole heartbeat, so these callers should not wait for it.
      for (const [stream, heardAtMs] of [...(this.#doubtful.get(tunnel) ?? [])])
        if (heardAtMs === session.heardAtMs) stream.reset();
    } else this.#throughServers.delete(place);
    if (place !== this.#datacenter) this.#subflows.changed(tunnel);
    this.#passed.changed(tunnel);
    if (endpoint !== undefined) this.#dialed.changed(tunnel);
    if (this.#open.changed(tunnel)) this.#post({ type: 'tunnel.changed', place });
    for (const [wake, { to = '' }] of this.#waiting)
      if (place === this.#datacenter || place === this.#boundary.nextPlaceTo(to)) wake();
  }

  get #ownSite() {
    const { hub } = this.#boundary.rules;
    if (hub === undefined) throw new Error('this is not a gateway of a site');
    return { site: this.#datacenter, keyPem: this.#ownKey.keyPem, authority: hub.authority };
  }

  get #ownKey(): GatewayKey {
    this.#key ??= createGatewayKey(this.#deps.world.random);
    return this.#key;
  }

  #post(event: SiteTunnelsEvent): void {
    this.#dialed.post(this.#actor, event);
  }
}
