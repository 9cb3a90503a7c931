/** Binds a link to the connections of the RPC pool, and publishes and logs its state. */

import type { AnyActorRef } from 'xstate';
import { linkMachine, PING_EVERY_MS } from '../../machines/federation/link.ts';
import type { LinkContext, LinkEvent, Overlap } from '../../machines/federation/link.types.ts';
import { type Post, receiversOf } from '../../machines/routes.ts';
import { goDurationText } from '../../src/base/go/duration.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import { NS_PER_SECOND, SECOND_MS } from '../../src/base/time.ts';
import type { Publish } from '../../src/base/views.ts';
import { type Dialed, faultOfDial } from '../../src/federation/diagnosis/fault.ts';
import { anyServerEntry } from '../../src/federation/join-addresses.ts';
import {
  noServersFault,
  notJoinedFault,
  withoutGateways,
} from '../../src/federation/links/faults.ts';
import { ProbeRound } from '../../src/federation/links/probe-round.ts';
import { Prober } from '../../src/federation/links/prober.ts';
import type { Link, LinksView } from '../../src/federation/links/view.ts';
import { SETTLING_MS, SPOKE_HEARTBEAT_MS } from '../../src/federation/paths/resting.ts';
import type { Fault } from '../../src/federation/problems/found.ts';
import type { RpcPool } from '../../src/rpc/client/pool.ts';
import type { RouterView, RpcServerEntry } from '../../src/rpc/router-view.ts';
import { endpointText } from '../../src/world/errors.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { Metrics } from '../../src/world/metrics/metrics.ts';
import { soon } from '../../src/world/microtask.ts';
import { untilNextBeat } from '../../src/world/pause.ts';
import type { Clock } from '../../src/world/world.ts';
import { tell } from '../tell.ts';

export interface LinkDeps {
  readonly post: Post<'links'>;
  readonly log: Log;
  readonly clock: Clock;
  readonly metrics: Metrics;
  readonly pool: RpcPool;
  readonly router: () => RouterView;
  /** The view that was published last. */
  readonly links: () => LinksView;
  readonly publish: Publish<LinksView>;
  /** The name of the present primary. */
  readonly primary: () => string;
  /** Why the primary has refused this datacenter's name; `null` if it has not. */
  readonly refusal: () => Fault | null;
  /** Why the certificate of this server is not valid now, if it is not. */
  readonly ownFault: () => Fault | undefined;
  /** Whether this server renews its certificate by itself; remedies depend on it. */
  readonly renews: boolean;
  /** Gives a fault on the way to `to` the remedy for how its datacenter was started. */
  readonly fitted: (fault: Fault, to: string) => Fault;
  /** Whether the line of a spoke lies between here and `to`, and no Consul runs there. */
  readonly isMetered?: (to: string) => boolean;
  /** Whether calls to `to` pass a tunnel, which notices by itself that one of them gets no answer. */
  readonly isTunneled?: (to: string) => boolean;
  /** The gateways on the way to a datacenter; absent in a federation without gateways. */
  readonly gateways?: (to: string) => Dialed;
}

const RECOVERY_RECEIVERS = receiversOf('links', 'datacenter.recovered');
const PRIMARY_RECEIVERS = receiversOf('links', 'primary.recovered');
/** While a datacenter answers but is not joined, only every n-th probe makes a handshake. */
const UNJOINED_PROBES = 5;
/** Of all links together. Beyond it, each link has one probe at a time. */
const PROBES_MAX = 10;
/** With one way only, a second probe helps if the first has lost a packet. */
const PROBES_OF_ONE_WAY = 2;

type Args = { readonly context: LinkContext; readonly self: AnyActorRef };

/** `forget` must be called when the link to a datacenter was stopped. */
export function createLinkActor(deps: LinkDeps) {
  const bindings = new Map<string, LinkBinding>();
  const bound = ({ context, self }: Args): LinkBinding => {
    const known = bindings.get(context.to);
    if (known?.self === self) return known;
    known?.prober.stop();
    const binding = new LinkBinding(deps, context, self);
    bindings.set(context.to, binding);
    return binding;
  };
  const watched = new Set<string>();
  const tellGossip = (datacenter: string): void => {
    const isUp = deps.links().get(datacenter)?.state === 'up';
    const isWatched = isUp && deps.isMetered?.(datacenter) === true;
    if (isWatched === watched.has(datacenter)) return;
    if (!watched.delete(datacenter)) watched.add(datacenter);
    deps.post.send('gossip.wan', { type: 'members.watched', datacenters: [...watched] });
  };
  const pauseMs = (to: string): number => {
    const ageMs = deps.clock.now() - (deps.links().get(to)?.sinceMs ?? 0);
    const mayRest = watched.has(to) && ageMs >= SETTLING_MS && deps.isTunneled?.(to);
    const everyMs = mayRest ? SPOKE_HEARTBEAT_MS : PING_EVERY_MS;
    return Math.min(untilNextBeat(deps.clock, everyMs), everyMs);
  };
  const logic = linkMachine.provide({
    // All links ping in one wake-up, and none later than it would alone.
    delays: { pause: ({ context }) => pauseMs(context.to) },
    actions: {
      publish: (_, { link }) => {
        publishLink(deps, link);
        tellGossip(link.datacenter);
      },
      ping: (args) => bound(args).ping(),
      lookForBytes: (args) => bound(args).lookForBytes(),
      probe: (args, { turn, overlap }) => {
        const binding = bound(args);
        const all = [...bindings.values()].reduce((sum, { probes }) => sum + probes, 0);
        const mayOverlap = all < PROBES_MAX && binding.gainsBy(overlap);
        if (binding.probes === 0 || mayOverlap) void binding.probe(turn);
      },
      audit: (args) => void bound(args).audit(),
      dropSilent: (args) => bound(args).prober.dropSilent(),
      announceRecovery: (args) => bound(args).announceRecovery(args.context.answer?.server),
    },
  });
  const forget = (datacenter: string): void => {
    bindings.get(datacenter)?.prober.stop();
    bindings.delete(datacenter);
    deps.publish(new Map([...deps.links()].filter(([name]) => name !== datacenter)));
    deps.post.send('rpc-router', { type: 'links.changed', links: deps.links() });
    tellGossip(datacenter);
  };
  const publishPassive = (reports: readonly Omit<Link, 'sinceMs'>[]): void => {
    for (const report of reports) {
      const { state, fault } = deps.links().get(report.datacenter) ?? {};
      if (state === report.state && fault?.cause === report.fault?.cause) continue;
      publishLink(deps, report);
      tellGossip(report.datacenter);
      if (state !== 'down' || report.state === 'down') continue;
      const { datacenter } = report;
      for (const to of RECOVERY_RECEIVERS)
        deps.post.send(to, { type: 'datacenter.recovered', datacenter });
    }
  };
  return { logic, forget, publishPassive };
}

function publishLink(deps: LinkDeps, report: Omit<Link, 'sinceMs'>): void {
  const { links, publish, clock, post, log, metrics, fitted } = deps;
  const { datacenter, state } = report;
  const fault = report.fault && fitted(report.fault, datacenter);
  const before = links().get(datacenter);
  const link = {
    ...report,
    fault,
    sinceMs: before?.state === state ? before.sinceMs : clock.now(),
  };
  publish(new Map(links()).set(datacenter, link));
  if (before?.state === state && before.fault?.cause === fault?.cause) return;
  post.send('rpc-router', { type: 'links.changed', links: links() });
  if (before?.state === state) return;
  post.send('federation-checks', { type: 'link.switched', datacenter });
  if (state === 'down') metrics.count('federation.link.failures', { datacenter });
  logChange(log, before, link);
}

class LinkBinding {
  readonly self: AnyActorRef;
  readonly prober: Prober;
  readonly #deps: LinkDeps;
  readonly #ends: Pick<Dialed, 'from' | 'to'>;
  #answersUnjoined = false;
  #round = new ProbeRound();

  constructor(deps: LinkDeps, { from, to }: LinkContext, self: AnyActorRef) {
    this.self = self;
    this.#deps = deps;
    this.#ends = { from, to };
    this.prober = new Prober({
      datacenter: to,
      pool: deps.pool,
      clock: deps.clock,
      answered: (answer) => {
        this.#round = new ProbeRound();
        this.#tell({ type: 'answered', answer });
      },
      lost: () => this.#tell({ type: 'connection.lost' }),
    });
  }

  ping(): void {
    this.prober.ping(this.#servers()[0]);
  }

  lookForBytes(): void {
    if (this.prober.busy) this.#tell({ type: 'connection.busy' });
  }

  get probes(): number {
    return this.#round.runningCount;
  }

  gainsBy(overlap: Overlap): boolean {
    if (overlap === 'to notice a return') return true;
    if (overlap === 'to try another server') return this.#round.hasIdleServer(this.#servers());
    const { local = [], remote = [] } = this.#deps.gateways?.(this.#ends.to) ?? {};
    const hasChoice = [this.#servers(), local, remote].some(({ length }) => length > 1);
    return hasChoice || this.probes < PROBES_OF_ONE_WAY;
  }

  async probe(turn: number): Promise<void> {
    const round = this.#round;
    const server = round.chooseServer(this.#servers());
    round.begin(server?.node);
    try {
      if (server === undefined) await this.#probeUnjoined(turn);
      else await this.prober.probe(server);
    } catch (error) {
      this.#answersUnjoined = false;
      this.#tell({ type: 'probe.failed', fault: this.#faultOf(error, server) });
    } finally {
      round.end(server?.node);
    }
  }

  async audit(): Promise<void> {
    let fault: Fault | null = null;
    for (const server of this.#servers()) {
      try {
        await this.prober.tryNew(server);
        fault = null;
        break;
      } catch (error) {
        fault = this.#faultOf(error, server);
      }
    }
    this.#tell({ type: 'audit.finished', fault });
  }

  announceRecovery(node?: string): void {
    const { post } = this.#deps;
    const datacenter = this.#ends.to;
    if (node !== undefined) post.send('rpc-router', { type: 'link.answered', datacenter, node });
    for (const to of RECOVERY_RECEIVERS)
      post.send(to, { type: 'datacenter.recovered', datacenter });
    if (datacenter !== this.#deps.primary()) return;
    // After the new state of the link, which this transition publishes: until then calls fail at once.
    soon(() => {
      for (const to of PRIMARY_RECEIVERS) post.send(to, { type: 'primary.recovered' });
    });
  }

  /** Gateways route to any server of a datacenter. An answer means that a join can succeed now. */
  async #probeUnjoined(turn: number): Promise<void> {
    const { gateways, refusal } = this.#deps;
    if (gateways === undefined) {
      this.#tell({ type: 'probe.failed', fault: noServersFault(this.#ends) });
      return;
    }
    if (!this.#answersUnjoined || turn % UNJOINED_PROBES === 0) {
      await this.prober.tryNew(anyServerEntry(this.#ends.to));
    }
    if (!this.#answersUnjoined) this.announceRecovery();
    this.#answersUnjoined = true;
    if (this.#servers().length > 0) return;
    this.#tell({ type: 'probe.failed', fault: refusal() ?? notJoinedFault(this.#ends) });
  }

  #faultOf(error: unknown, server: RpcServerEntry | undefined): Fault {
    const { gateways, ownFault, renews } = this.#deps;
    const dialed = gateways?.(this.#ends.to) ?? { ...this.#ends, local: [], remote: [] };
    const fault = faultOfDial(error, { ...dialed, renews });
    // A peer that refuses this server's certificate may only close the connection.
    const own = fault.hop === 'tls' || fault.hop === 'call' ? ownFault() : undefined;
    if (own !== undefined) return own;
    if (gateways !== undefined || server === undefined) return fault;
    return withoutGateways(fault, this.#ends, endpointText(server.address));
  }

  #servers(): readonly RpcServerEntry[] {
    const { datacenters } = this.#deps.router();
    return datacenters.find(({ name }) => name === this.#ends.to)?.servers ?? [];
  }

  #tell(event: LinkEvent): void {
    tell(this.self, event);
  }
}

function logChange(log: Log, before: Link | undefined, link: Link): void {
  const { datacenter, state, fault, via } = link;
  const why = {
    datacenter,
    cause: fault?.cause,
    remedy: fault ? remedyText(fault.remedy) : undefined,
  };
  if (state === 'down') log.error('the link to a datacenter is down', why);
  else if (state === 'degraded') log.warn('the link to a datacenter is degraded', why);
  else if (state === 'unknown' || state === 'apart') return;
  else if (before === undefined || before.state === 'unknown') {
    log.info('the link to a datacenter is up', { datacenter, via });
  } else {
    const seconds = Math.round((link.sinceMs - before.sinceMs) / SECOND_MS);
    const after = goDurationText(seconds * NS_PER_SECOND);
    log.info('the link to a datacenter is up again', { datacenter, via, after });
  }
}
