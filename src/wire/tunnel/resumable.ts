/**
 * Keeps the connections of one gateway, or of one leader with sites, that outlive their tunnels.
 * They are sorted by the other end, under a name that the caller has proven. Only a tunnel to the same
 * name can continue a connection, and only with the random ID that was sent when it was opened.
 *
 * The end that has opened a connection also resumes it, whichever end has dialed the tunnel.
 */

import { cutError } from '../../world/cuts.ts';
import { discard } from '../../world/join.ts';
import type { ByteStream, Clock, Random } from '../../world/world.ts';
import { ResumableConnection, type ResumeAccount } from './resumable-connection.ts';
import { decodePreface, ID_BYTES, PREFACE_BYTES } from './resumable-frames.ts';
import type { TunnelSession } from './session.ts';
import { createWindowBudget, GATEWAY_WINDOW_BYTES, WindowBudget } from './window-budget.ts';

const MIB = 1024 * 1024;

/** The limits for each other end. */
export interface ResumeLimits {
  /**
   * How long after the last byte of its tunnel a connection ends. That is an outage of 30 s, and the
   * longest that the next dial can take to succeed afterwards.
   */
  readonly waitMs: number;
  readonly connections: number;
  /** Bytes that were sent and are not acknowledged. Beyond it, senders are paused. */
  readonly keptBytes: number;
  /** Its part of the budget for windows, and so the most bytes that readers can leave unread. */
  readonly heldBytes: number;
  /** The name under which several other ends share these limits. By default, each has its own. */
  readonly accountOf?: (peer: string) => string;
  /** The part of an account whose tunnels draw on it too. By default, it gets a new one of `heldBytes`. */
  readonly budgetOf?: (account: string) => WindowBudget;
}

export const GATEWAY_RESUMPTION: ResumeLimits = {
  waitMs: 40_000,
  connections: 20_000,
  keptBytes: 32 * MIB,
  heldBytes: GATEWAY_WINDOW_BYTES,
};
/** The limit of kept bytes for all other ends together. */
const ALL_KEPT_BYTES_MAX = 128 * MIB;
/** An end that has not resumed a connection this long after its new tunnel has lost that connection. */
const RESUMED_WITHIN_MS = 10_000;

interface Totals {
  kept: number;
  readonly windows: WindowBudget;
}

/** The connections with one other end, or with all that share an account. */
class OtherEnd implements ResumeAccount {
  readonly clock: Clock;
  readonly connections = new Map<string, ResumableConnection>();
  readonly #limits: ResumeLimits;
  readonly windows: WindowBudget;
  #keptBytes = 0;
  readonly #all: Totals;
  readonly #emptied: () => void;

  constructor(name: string, clock: Clock, limits: ResumeLimits, all: Totals, emptied: () => void) {
    this.clock = clock;
    this.#limits = limits;
    this.#all = all;
    this.windows = limits.budgetOf?.(name) ?? new WindowBudget(limits.heldBytes, all.windows);
    this.#emptied = emptied;
  }

  get waitMs(): number {
    return this.#limits.waitMs;
  }

  get room(): number {
    const { keptBytes } = this.#limits;
    return Math.min(keptBytes - this.#keptBytes, ALL_KEPT_BYTES_MAX - this.#all.kept);
  }

  kept(delta: number): void {
    this.#keptBytes += delta;
    this.#all.kept += delta;
  }

  forget({ id }: ResumableConnection): void {
    this.connections.delete(id);
    if (this.connections.size === 0) this.#emptied();
  }
}

export class ResumableStreams {
  readonly #world: { readonly clock: Clock; readonly random: Random };
  readonly #limits: ResumeLimits;
  readonly #ends = new Map<string, OtherEnd>();
  readonly #all: Totals;
  /** The budget of the process. */
  readonly windows: WindowBudget;

  constructor(
    world: { readonly clock: Clock; readonly random: Random },
    limits = GATEWAY_RESUMPTION,
    windows = createWindowBudget(),
  ) {
    this.windows = windows;
    this.#all = { kept: 0, windows };
    this.#world = world;
    this.#limits = limits;
  }

  /** Opens a connection in the tunnel to `peer`. Bytes may be written to it at once. */
  open(peer: string, session: TunnelSession, visited: readonly string[]): ByteStream | Error {
    if (this.#isFull(peer)) {
      return new Error(`the tunnel carries ${this.#limits.connections} connections`);
    }
    const carrier = session.open(visited, 'resumable');
    if (carrier instanceof Error) return carrier;
    const id = Buffer.from(this.#world.random.bytes(ID_BYTES)).toString('hex');
    const connection = this.#add(session, { id, peer, visited });
    connection.sendOver(session, carrier, 'first');
    return connection.stream;
  }

  /** Takes a resumable stream that `peer` has opened. `opened` is called only for a new connection. */
  accept(
    peer: string,
    session: TunnelSession,
    carrier: ByteStream,
    opened: (stream: ByteStream) => void,
  ): void {
    let first = Buffer.alloc(0);
    const data = (chunk: Uint8Array): void => {
      first = Buffer.concat([first, chunk]);
      if (first.length < PREFACE_BYTES) return;
      const [preface, rest] = [decodePreface(first), first.subarray(PREFACE_BYTES)];
      const known = this.#endOf(peer)?.connections.get(preface.id);
      // The first carrier may have gone into a dead line. An opener that has received nothing has
      // sent only its ClientHello, which does no harm if it arrives twice.
      const isUnanswered = preface.attempt === 0 || preface.position === 0;
      const isNew = known === undefined && isUnanswered && !this.#isFull(peer);
      if (isNew) {
        const connection = this.#add(session, { id: preface.id, peer, visited: undefined });
        connection.receiveOver(session, carrier, preface, rest);
        opened(connection.stream);
      } else if (known?.peer !== peer || known.visited !== undefined) discard(carrier);
      else known.receiveOver(session, carrier, preface, rest);
    };
    carrier.listen({ data, end: () => carrier.destroy() });
  }

  /** Moves the connections to `peer` whose tunnel is closed or silent into one that works. */
  resume(peer: string, session: TunnelSession): void {
    const all = this.#connectionsOf(peer).filter((one) => one.peer === peer);
    const theirs = all.filter((one) => one.visited === undefined && one.session.isOver);
    if (theirs.length > 0) this.#expect(theirs, session);
    for (const connection of all) {
      const { visited, session: present } = connection;
      if (visited === undefined || !(present.isOver || present.isSilent)) continue;
      const carrier = present === session ? undefined : session.open(visited, 'resumable');
      if (carrier instanceof Error) connection.abort(cutError(carrier.message));
      else if (carrier !== undefined) connection.sendOver(session, carrier, 'next');
    }
  }

  has(peer: string): boolean {
    return this.#endOf(peer) !== undefined;
  }

  /** Ends the connections that must not wait. `isMeant` gets the tunnel that has carried each last. */
  abort(reason: string, isMeant: (session: TunnelSession, peer: string) => boolean): void {
    for (const { connections } of [...this.#ends.values()]) {
      for (const connection of [...connections.values()]) {
        if (isMeant(connection.session, connection.peer)) connection.abort(cutError(reason));
      }
    }
  }

  /** The same, but looks only at the account of `peer`. */
  abortWith(peer: string, reason: string, isMeant: (session: TunnelSession) => boolean): void {
    for (const connection of this.#connectionsOf(peer)) {
      if (isMeant(connection.session)) connection.abort(cutError(reason));
    }
  }

  #accountOf(peer: string): string {
    return this.#limits.accountOf?.(peer) ?? peer;
  }

  #endOf(peer: string): OtherEnd | undefined {
    return this.#ends.get(this.#accountOf(peer));
  }

  #connectionsOf(peer: string): readonly ResumableConnection[] {
    return [...(this.#endOf(peer)?.connections.values() ?? [])];
  }

  #expect(connections: readonly ResumableConnection[], session: TunnelSession): void {
    const lost = new Set(connections.map((one) => one.session));
    this.#world.clock.setTimeout(() => {
      if (session.isOver || session.isSilent) return;
      for (const one of connections) {
        if (lost.has(one.session)) one.abort(cutError('the other side has lost the connection'));
      }
    }, RESUMED_WITHIN_MS);
  }

  #isFull(peer: string): boolean {
    return (this.#endOf(peer)?.connections.size ?? 0) >= this.#limits.connections;
  }

  #add(session: TunnelSession, named: Pick<ResumableConnection, 'id' | 'peer' | 'visited'>) {
    const account = this.#accountOf(named.peer);
    const end =
      this.#ends.get(account) ??
      new OtherEnd(account, this.#world.clock, this.#limits, this.#all, () =>
        this.#ends.delete(account),
      );
    this.#ends.set(account, end);
    const connection = new ResumableConnection(end, session, named);
    end.connections.set(named.id, connection);
    return connection;
  }
}
