/**
 * Lets a gateway's connections outlive their tunnels. `src/wire/tunnel/resumable.ts` keeps their bytes;
 * this file says which tunnel may continue which connections, and which connections must not wait.
 */

import type { ResumableStreams } from '../../wire/tunnel/resumable.ts';
import { sessionOf } from '../../wire/tunnel/resumable-connection.ts';
import type { TunnelSession } from '../../wire/tunnel/session.ts';
import type { ByteStream, Clock } from '../../world/world.ts';
import type { ForwardedConnection, Visited } from '../gateway/onward.ts';
import { isForbidden, mustEnd, workingHops } from './choice.ts';
import type { PathTable } from './table.ts';
import type { Tunnel } from './tunnel.ts';

/**
 * An outage is over for a connection when its own tunnel has worked for this long. Right after one, an
 * old tunnel is often heard once more and then closed, and the next dial may take seconds.
 */
const SETTLED_MS = 10_000;

/** One process of another gateway: the ID of its greeting, and the key that TLS has proven. */
export function processOf({ peer, holder }: Tunnel): string {
  return `${peer.id} ${holder.key}`;
}

/** Whether `next` leads to a later process on the host of `before`. Under `start`, a key is one host's. */
export function isRestarted(before: Tunnel, next: Tunnel): boolean {
  const isSameHost = next.peer.host !== undefined && before.holder.key === next.holder.key;
  return isSameHost && before.peer.id !== next.peer.id;
}

export class Resumptions {
  readonly #streams: ResumableStreams;
  readonly #clock: Clock;
  readonly #numberOf: (tunnel: Tunnel) => number;
  /** The open tunnels to each process, the newest last. */
  readonly #open = new Map<string, Set<Tunnel>>();
  readonly #tunnels = new WeakMap<TunnelSession, Tunnel>();
  /** The connections that have seen every path to their datacenter fail, and since when their own is back. */
  readonly #outages = new WeakMap<ForwardedConnection, { backAtMs: number | undefined }>();

  constructor(clock: Clock, streams: ResumableStreams, numberOf: (tunnel: Tunnel) => number) {
    this.#clock = clock;
    this.#streams = streams;
    this.#numberOf = numberOf;
  }

  open(tunnel: Tunnel, visited: Visited): ByteStream | Error {
    return this.#streams.open(processOf(tunnel), tunnel.session, visited);
  }

  accept(tunnel: Tunnel, carrier: ByteStream, opened: (stream: ByteStream) => void): void {
    this.#streams.accept(processOf(tunnel), tunnel.session, carrier, opened);
  }

  /** Must be called when a tunnel is admitted, falls silent, is heard again, or closes. */
  changed(tunnel: Tunnel): void {
    if (tunnel.peer.resumes !== true) return;
    const name = processOf(tunnel);
    const open = this.#open.get(name) ?? new Set();
    if (tunnel.error !== undefined) open.delete(tunnel);
    else if (!open.has(tunnel)) this.#begin(tunnel, open);
    if (open.size === 0) this.#open.delete(name);
    else this.#open.set(name, open);
    const working = [...open].findLast(({ session }) => !session.isSilent && !session.isOver);
    if (working !== undefined) this.#streams.resume(name, working.session);
  }

  abort({ session }: Tunnel, reason: string): void {
    this.#streams.abort(reason, (carrying) => carrying === session);
  }

  abortAll(reason: string): void {
    this.#streams.abort(reason, () => true);
  }

  /** The tunnel that carries a resumable connection, or has done so last. */
  tunnelOf(stream: ByteStream): Tunnel | undefined {
    return this.#tunnelOf(sessionOf(stream));
  }

  /**
   * Like `mustEnd` of `choice.ts`: a connection whose path is down while another works is ended, so
   * that its caller can fail over. But after an outage of all paths, a resumable one goes on waiting
   * for its own, because the tunnels do not all come back at the same moment. `tunnel` is that of
   * a resumable connection.
   */
  mustEnd(table: PathTable, forwarded: ForwardedConnection, tunnel: Tunnel | undefined): boolean {
    if (!this.#isReplaced(table, forwarded, tunnel)) return false;
    return isForbidden(table, forwarded) || !this.#mayBeOutage(table, forwarded);
  }

  /** A tunnel on a full line falls silent later than others, so it may only seem to work. */
  #mayBeOutage(table: PathTable, forwarded: ForwardedConnection): boolean {
    const working = new Set(workingHops(table, forwarded).map(({ via }) => via));
    const isOnTheWay = (one: Tunnel): boolean =>
      one.datacenter === forwarded.to || working.has(this.#numberOf(one));
    return [...this.#open.values()].some((all) =>
      [...all].some((one) => one.session.isOverdue && isOnTheWay(one)),
    );
  }

  #isReplaced(
    table: PathTable,
    forwarded: ForwardedConnection,
    tunnel: Tunnel | undefined,
  ): boolean {
    if (tunnel === undefined || !('tunnel' in forwarded.hop)) return mustEnd(table, forwarded);
    const hop = { ...forwarded.hop, tunnel: this.#numberOf(tunnel) };
    const working = workingHops(table, forwarded);
    if (working.length === 0) this.#outages.set(forwarded, { backAtMs: undefined });
    const isBack = working.some(({ via }) => via === hop.tunnel);
    if (this.#isInOutage(forwarded, isBack)) return isForbidden(table, forwarded);
    return mustEnd(table, { ...forwarded, hop });
  }

  #isInOutage(forwarded: ForwardedConnection, isBack: boolean): boolean {
    const [outage, nowMs] = [this.#outages.get(forwarded), this.#clock.monotonic()];
    if (outage === undefined) return false;
    if (nowMs - (outage.backAtMs ?? nowMs) >= SETTLED_MS) {
      this.#outages.delete(forwarded);
      return false;
    }
    outage.backAtMs = isBack ? (outage.backAtMs ?? nowMs) : undefined;
    return true;
  }

  #begin(tunnel: Tunnel, open: Set<Tunnel>): void {
    open.add(tunnel);
    this.#tunnels.set(tunnel.session, tunnel);
    this.#streams.abort('the other gateway has restarted', (session) => {
      const before = session.isOver || session.isSilent ? this.#tunnelOf(session) : undefined;
      return before !== undefined && isRestarted(before, tunnel);
    });
  }

  #tunnelOf(session: TunnelSession | undefined): Tunnel | undefined {
    return session && this.#tunnels.get(session);
  }
}
