/**
 * Keeps a gateway's open tunnels for untrusted sites, and the connections in them. All tunnels of one
 * site share that site's limits, however many gateways it has. A connection outlives its tunnel if
 * another one leads to the same process.
 */

import { datacenterOf } from '../../../wire/tunnel/gateway-id.ts';
import { ResumableStreams } from '../../../wire/tunnel/resumable.ts';
import type { StreamUse, TunnelSession } from '../../../wire/tunnel/session.ts';
import { WindowBudget } from '../../../wire/tunnel/window-budget.ts';
import { turnAway } from '../../../world/join.ts';
import { fullBucket, takeToken } from '../../../world/token-bucket.ts';
import type { ByteStream, Clock, World } from '../../../world/world.ts';
import type { Visited } from '../../gateway/onward.ts';
import type { SiteHop } from '../../gateway/site-calls.ts';
import { processOf } from '../../paths/resumptions.ts';
import type { GatewayEndpoint } from '../../paths/topology.ts';
import type { Tunnel } from '../../paths/tunnel.ts';
import { LINK_LIMITS, LINK_RESUMPTION, NEW_STREAMS, RELAYED, STRANDED_MS } from '../limits.ts';
import type { SiteArrival } from './rules.ts';

/** One process dials again while its old tunnel lingers, and may know two addresses of this gateway. */
const TUNNELS_OF_PROCESS_MAX = 4;

interface Kept {
  readonly tunnel: Tunnel;
  readonly admittedAtMs: number;
  /** When it has last begun or ceased to work. */
  changedAtMs: number;
  isLeaving: boolean;
}

/** What one site, or the hub, has at this gateway. Its rates outlast its tunnels. */
class Account {
  /** The open tunnels, the oldest first. */
  tunnels: readonly Kept[] = [];
  newStreams = fullBucket(NEW_STREAMS);
  newRelayed = fullBucket(RELAYED);
  /** The open connections to each other site. */
  readonly relayed = new Map<string, number>();
  turn = 0;
  /** For its connections, and for the pieces of all its tunnels. */
  readonly windows: WindowBudget;

  constructor(whole: WindowBudget) {
    this.windows = new WindowBudget(LINK_LIMITS.unreadBytes, whole);
  }
}

function works({ tunnel: { session } }: Kept): boolean {
  return !session.isSilent && !session.isOver;
}

/**
 * The tunnel for the connections to one process. An old one that still answers stays in use, so a
 * clone of a running host cannot draw the calls to itself.
 */
function preferred(ofProcess: readonly Kept[]): Kept | undefined {
  const working = ofProcess.filter(works);
  const newest = working.at(-1);
  return working.find(
    (one) => one === newest || one.tunnel.session.heardAtMs > (newest?.admittedAtMs ?? 0),
  );
}

export class OpenSiteTunnels {
  readonly #clock: Clock;
  readonly #datacenter: string;
  readonly #streams: ResumableStreams;
  /** Called with the limit that has refused a connection. */
  readonly #limited: (limit: string) => void;
  readonly #accounts = new Map<string, Account>();
  readonly #kept = new WeakMap<TunnelSession, Kept>();
  /** At a site: the latest tunnel to each address of the hub. */
  readonly #lastDialed = new Map<string, Tunnel>();

  constructor(
    world: Pick<World, 'clock' | 'random'>,
    datacenter: string,
    windows: WindowBudget,
    limited: (limit: string) => void,
  ) {
    this.#limited = limited;
    this.#clock = world.clock;
    this.#datacenter = datacenter;
    const budgetOf = (place: string) => this.budgetOf(place);
    const limits = { ...LINK_RESUMPTION, accountOf: datacenterOf, budgetOf };
    this.#streams = new ResumableStreams(world, limits, windows);
  }

  get all(): readonly Tunnel[] {
    return [...this.#accounts.values()].flatMap(({ tunnels }) => tunnels.map((one) => one.tunnel));
  }

  budgetOf(place: string): WindowBudget {
    return this.#accountOf(place).windows;
  }

  kindOf({ datacenter, endpoint }: Tunnel): SiteArrival['kind'] {
    if (datacenter === this.#datacenter) return 'sibling';
    return endpoint === undefined ? 'site' : 'hub';
  }

  /** Makes room for one more tunnel of this gateway, at the cost of its silent ones. */
  makeRoomFor(gateway: string): boolean {
    const own = (): readonly Kept[] =>
      this.#tunnelsTo(datacenterOf(gateway)).filter(({ tunnel }) => tunnel.peer.id === gateway);
    for (const one of own()) {
      if (works(one)) one.tunnel.session.probe();
      else one.tunnel.retire('a new tunnel replaces it');
    }
    return own().length < TUNNELS_OF_PROCESS_MAX;
  }

  /**
   * Must be called when a tunnel is admitted, falls silent, is heard again, or closes. Returns whether
   * its place has connections, which that change may strand.
   */
  changed(tunnel: Tunnel): boolean {
    const [account, process] = [this.#accountOf(tunnel.datacenter), processOf(tunnel)];
    const kept = this.#kept.get(tunnel.session) ?? this.#add(account, tunnel);
    // A silent tunnel that closes has been down since it fell silent.
    if (!tunnel.session.isOver || !tunnel.session.isSilent)
      kept.changedAtMs = this.#clock.monotonic();
    if (tunnel.session.isOver) account.tunnels = account.tunnels.filter((one) => one !== kept);
    if (!works(kept)) for (const other of account.tunnels) other.tunnel.session.probe();
    const next = preferred(account.tunnels.filter((one) => processOf(one.tunnel) === process));
    if (next !== undefined) this.#streams.resume(process, next.tunnel.session);
    return this.#streams.has(process);
  }

  noteLeaving({ session }: Tunnel): void {
    const kept = this.#kept.get(session);
    if (kept !== undefined) kept.isLeaving = true;
  }

  /** The tunnels to `place` that work, and whose gateways are not shutting down. */
  usableTo(place: string): readonly Tunnel[] {
    return this.#tunnelsTo(place).flatMap((one) =>
      works(one) && !one.isLeaving ? one.tunnel : [],
    );
  }

  /** At a site: the ID of the gateway that has last answered at this endpoint, if connections may wait for it. */
  findAwaitedAt({ text }: GatewayEndpoint): string | undefined {
    const last = this.#lastDialed.get(text);
    return last && this.#streams.has(processOf(last)) ? last.peer.id : undefined;
  }

  /** One working tunnel for each gateway of `place`, in rotation. */
  hopsTo(place: string): readonly SiteHop[] {
    const account = this.#accounts.get(place);
    if (account === undefined) return [];
    const usable = account.tunnels.filter(({ isLeaving }) => !isLeaving);
    const hops = [...new Set(usable.map(({ tunnel }) => tunnel.peer.id))].flatMap((gateway) => {
      const tunnel = preferred(usable.filter((one) => one.tunnel.peer.id === gateway))?.tunnel;
      return tunnel ? { gateway, tunnel } : [];
    });
    account.turn += 1;
    const first = account.turn % Math.max(hops.length, 1);
    return [...hops.slice(first), ...hops.slice(0, first)];
  }

  /** Between siblings a stream is plain, since no NAT and no metered line lies between them. */
  open(tunnel: Tunnel, visited: Visited): ByteStream | Error {
    const path = [...visited, tunnel.own.id];
    if (this.kindOf(tunnel) === 'sibling') return tunnel.session.open(path);
    const stream = this.#streams.open(processOf(tunnel), tunnel.session, path);
    if (stream instanceof Error && !tunnel.session.isOver) this.#noteFull(tunnel.datacenter);
    return stream;
  }

  /** Takes a stream within the limits of its sender. `opened` is called only for a new connection. */
  accept(tunnel: Tunnel, stream: ByteStream, use: StreamUse, opened: (one: ByteStream) => void) {
    const isSibling = this.kindOf(tunnel) === 'sibling';
    if (isSibling && use === 'plain') opened(stream);
    else if (isSibling || use === 'plain' || !this.#hasRoom(tunnel.datacenter)) turnAway(stream);
    else this.#streams.accept(processOf(tunnel), tunnel.session, stream, opened);
  }

  /** Counts a call between two sites. Returns what ends the count, or `undefined` above the limits. */
  countRelayed(from: string, to: string): (() => void) | undefined {
    const account = this.#accountOf(from);
    const { bucket } = takeToken(account.newRelayed, RELAYED, this.#clock.monotonic());
    const count = (more: number): void =>
      void account.relayed.set(to, (account.relayed.get(to) ?? 0) + more);
    if (bucket.tokens < 0 || (account.relayed.get(to) ?? 0) >= RELAYED.burst) return undefined;
    account.newRelayed = bucket;
    count(1);
    return () => count(-1);
  }

  /** Ends the connections of a tunnel that is about to be closed for good. */
  abort(tunnel: Tunnel, reason: string): void {
    this.#streams.abortWith(processOf(tunnel), reason, (session) => session === tunnel.session);
  }

  /** Closes these tunnels, and ends their connections, also those that wait for a next tunnel. */
  end(reason: string, isMeant: (tunnel: Tunnel) => boolean): void {
    const meant = new Map<TunnelSession, boolean>();
    this.#streams.abort(reason, (session) => {
      const tunnel = this.#kept.get(session)?.tunnel;
      if (!meant.has(session)) meant.set(session, tunnel === undefined || isMeant(tunnel));
      return meant.get(session) === true;
    });
    for (const tunnel of this.all.filter(isMeant)) tunnel.close(reason);
  }

  /** Ends the connections that wait for one gateway of `place` while another one works. */
  endStranded(place: string): void {
    // The review comes exactly this long after a change, and rounding must not make it too early.
    const beforeMs = this.#clock.monotonic() - STRANDED_MS + 1;
    const steady = this.#tunnelsTo(place).filter(
      (one) => works(one) && one.changedAtMs <= beforeMs,
    );
    if (steady.length === 0) return;
    this.#streams.abortWith(
      `${place}/`,
      'its gateway is lost, and another one works',
      (session) => {
        const own = this.#kept.get(session);
        if (own === undefined || works(own) || own.changedAtMs > beforeMs) return false;
        return steady.some(({ tunnel }) => tunnel.session.heardAtMs >= own.changedAtMs);
      },
    );
  }

  #add(account: Account, tunnel: Tunnel): Kept {
    const nowMs = this.#clock.monotonic();
    const kept = { tunnel, admittedAtMs: nowMs, changedAtMs: nowMs, isLeaving: false };
    this.#kept.set(tunnel.session, kept);
    account.tunnels = [...account.tunnels, kept];
    if (this.kindOf(tunnel) !== 'hub') return kept;
    this.#lastDialed.set(tunnel.endpoint?.text ?? '', tunnel);
    // A hub learns that a gateway of the site has restarted from the new key in the site's report.
    this.#streams.abortWith(processOf(tunnel), 'the other gateway has restarted', (session) => {
      const before = this.#kept.get(session);
      if (before === undefined || works(before)) return false;
      const { holder, peer } = before.tunnel;
      return holder.key === tunnel.holder.key && peer.id !== tunnel.peer.id;
    });
    return kept;
  }

  #hasRoom(place: string): boolean {
    const account = this.#accountOf(place);
    const { bucket } = takeToken(account.newStreams, NEW_STREAMS, this.#clock.monotonic());
    if (bucket.tokens < 0) {
      this.#limited(`${NEW_STREAMS.rate} new connections a second from ${place}`);
      return false;
    }
    account.newStreams = bucket;
    const count = account.tunnels.reduce((sum, one) => sum + one.tunnel.session.streamCount, 0);
    if (count > LINK_LIMITS.streams) this.#noteFull(place);
    return count <= LINK_LIMITS.streams;
  }

  #noteFull(place: string): void {
    this.#limited(`${LINK_LIMITS.streams} connections with ${place}`);
  }

  #tunnelsTo(place: string): readonly Kept[] {
    return this.#accounts.get(place)?.tunnels ?? [];
  }

  #accountOf(place: string): Account {
    const account = this.#accounts.get(place) ?? new Account(this.#streams.windows);
    this.#accounts.set(place, account);
    return account;
  }
}
