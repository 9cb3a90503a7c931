/**
 * The shared connections to one instance, or to all instances behind a set of gateways. It chooses the
 * connection for each call, or lets the call dial.
 *
 * A gateway picks the instance of a new connection, so the pool keeps one connection for each instance
 * and takes them in turns. The turn of an instance that it lacks is a dial. Only a call dials: a sidecar
 * that shares no connections calls its service after every handshake. The chart `connection-pool` decides
 * when such dials pause.
 */

import { SECOND_MS } from '../../../base/time.ts';
import { GOLDEN_RATIO } from '../../../federation/gateway/candidates.ts';
import { addressText } from '../../../federation/gateway/routes.ts';
import { CALLS_ALPN, RECALL_ALPN } from '../../../wire/calls/messages.ts';
import { TlsError } from '../../../world/errors.ts';
import { discard } from '../../../world/join.ts';
import { pauseUnless } from '../../../world/pause.ts';
import type { Winner } from '../../../world/race-hops.ts';
import { WaitController } from '../../../world/signals.ts';
import type { Clock } from '../../../world/world.ts';
import type { ProxyIdentity } from '../agent-client.ts';
import type { Destination, Hop } from '../destinations.ts';
import type { Carrier } from './call.ts';
import { Detours } from './detours.ts';
import { DialedConnection } from './dialed.ts';
import type { Pauses } from './pauses.ts';

/** A call waits for another call's dial until that is so old. It may then be stuck in an outage that is over. */
const FOLLOW_MS = 2 * SECOND_MS;
/** The most dials of one pool at a time. */
const DIALS_MAX = 8;
/** The most dials in search of the process of a silent connection. */
const SEARCHES_MAX = 6;

/** After a pause of this length, a call first waits for a ping: on a near connection, and on a far one. */
const PAUSE_MS = { near: 100, far: 10 * SECOND_MS } as const;

/**
 * The extra time of a second dial on a line whose delay no connection has measured. A caller that has
 * chosen a limit below `usualMs` prefers a quick failure.
 */
const UNMEASURED = { slackMs: 25 * SECOND_MS, usualMs: 5 * SECOND_MS } as const;

const ENDED = new Error('the dial has ended');
const ALONE = { weight: 1, count: 1, totalWeight: 1 };

/** How one call would dial. */
export interface Dialing {
  readonly destination: Destination;
  readonly identity: ProxyIdentity;
  /** The addresses to try, best first. */
  readonly hops: readonly Hop[];
  /** Whether the resolver names another target for the case that this one fails. */
  readonly hasFailover: boolean;
  /** Whether a failed call would go on to another datacenter of its upstream. */
  readonly hasFartherPlace: boolean;
  /** The time limit of a dial. */
  readonly timeoutMs: number;
  /** Dials with an offer of these protocols. Never rejects. */
  race(dialing: Dialing, alpn: readonly string[]): Promise<Winner<Hop> | Error[]>;
}

interface Member {
  readonly connection: DialedConnection;
  readonly hop: Hop;
}

export interface PoolDeps {
  readonly clock: Clock;
  readonly pauses: Pauses;
  /** Whether the hops are gateways, which choose among the instances. */
  readonly isBehindGateways: boolean;
  /** Starts a shared connection, and adds it to the pool of its hop. */
  adopt(winner: Winner<Hop>, dialing: Dialing): DialedConnection;
}

interface Flight {
  readonly beganAtMs: number;
  /** Aborts when the dial has failed or got a connection of its own, or after the greeting. */
  readonly over: WaitController;
  outcome?: Carrier | Error[];
}

export class ConnectionPool {
  readonly members = new Set<Member>();
  readonly #deps: PoolDeps;
  readonly #flights = new Set<Flight>();
  readonly #detours = new Detours();
  #turn: number;

  /** `turn` differs between callers, so that their first calls do not all go the same way. */
  constructor(deps: PoolDeps, turn: number) {
    this.#deps = deps;
    this.#turn = turn;
  }

  /** Whether a call would find an open connection. */
  get isReady(): boolean {
    return this.#deps.pauses.view.shares && this.#usable().length > 0;
  }

  /** Whether it has nothing that a new pool would lack for long. */
  get isUnused(): boolean {
    return this.members.size + this.#flights.size === 0 && !this.#deps.pauses.view.isWorthKeeping;
  }

  /** The connection for one call, or the errors of its dial. */
  async obtain(wanted: Dialing): Promise<Carrier | Error[]> {
    const outcome = await this.#find(wanted);
    if (!Array.isArray(outcome) || this.hasOtherWay(wanted)) return outcome;
    // A gateway whose line is dead finds that out by now, and refuses the next dial. A full line needs more time.
    const mayBeFull = wanted.timeoutMs >= UNMEASURED.usualMs && outcome.every(isLateHandshake);
    if (mayBeFull && this.members.size === 0) {
      const race: Dialing['race'] = (dialing, alpn) =>
        wanted.race({ ...dialing, timeoutMs: dialing.timeoutMs + UNMEASURED.slackMs }, alpn);
      return this.#find({ ...wanted, race });
    }
    // A line that has suddenly become slow looks like a dead one, until its first answer arrives.
    await Promise.all([...this.members].map(({ connection }) => connection.doubt));
    return this.#usable()[0]?.connection ?? outcome;
  }

  /** Whether a call that fails on this line could succeed elsewhere. */
  hasOtherWay({ hasFailover, hasFartherPlace }: Dialing): boolean {
    const hasInstances = [...this.members].some(
      ({ connection }) => (connection.counts?.count ?? 1) > 1,
    );
    return hasFailover || hasFartherPlace || hasInstances || !this.#deps.isBehindGateways;
  }

  async #find(wanted: Dialing): Promise<Carrier | Error[]> {
    const arrivedAtMs = this.#nowMs;
    let dialing = wanted;
    for (;;) {
      if (!this.#deps.pauses.view.shares) return dialOwn(this.#withSlack(dialing));
      const member = this.#choose();
      if (member !== undefined) {
        const { connection, hop } = member;
        if (this.#flights.size === 0 && this.#isToReplace(connection)) {
          return this.#replace(connection, dialing);
        }
        const probe = this.#isSuspect(connection, dialing)
          ? connection.probe()
          : connection.probing;
        if (probe !== undefined) await probe;
        if (takesCalls(member)) return connection;
        // The wait for the ping is a part of the call's time limit.
        const leftMs = wanted.timeoutMs - (this.#nowMs - arrivedAtMs);
        const timeoutMs = Math.max(leftMs, wanted.timeoutMs / 2);
        dialing = { ...dialing, hops: lastOf(dialing.hops, hop), timeoutMs };
        continue;
      }
      const flight = this.#flightToFollow(arrivedAtMs);
      if (flight === undefined) return this.#orUsable(await this.#dial(dialing));
      // The last dial found a sidecar that does not share, so waiting for this one is probably in vain.
      if (this.#deps.pauses.view.wasDeclined) return dialOwn(dialing);
      const outcome = await this.#follow(flight, arrivedAtMs);
      if (outcome !== undefined) return this.#orUsable(outcome);
    }
  }

  /** Gives each call a connection of its own for a while, so that workers can carry them. */
  noteCrowded(): void {
    this.#deps.pauses.tell({ type: 'connection.crowded' });
  }

  /** An instance may have failed that cannot say so itself. Its connection is found before a call takes it. */
  noteRecounted(reporter: DialedConnection): void {
    for (const { connection } of this.#usable()) {
      if (connection.counts?.count !== reporter.counts?.count) void connection.probe();
    }
  }

  /** Keeps one connection to each process: the newest. */
  noteGreeted(connection: DialedConnection): void {
    const twins = this.#usable().filter((one) => isSibling(one.connection, connection));
    for (const twin of twins) twin.connection.retire('a newer one leads to the same sidecar');
    this.#observeRoundTrips();
    const usable = this.#usable();
    const { count } = this.#counts(usable);
    this.#noteCount(count);
    const [isKnown, isComplete] = [twins.length > 0, usable.length >= count];
    this.#deps.pauses.tell({ type: 'instance.greeted', isKnown, isComplete });
  }

  /** Ends the chart. The connections are closed by their owner. */
  close(): void {
    this.#deps.pauses.tell({ type: 'close' });
  }

  /** Another connection to the process of `lost`, which is found only by chance behind a gateway. */
  async findSibling(lost: Member, dialing: Dialing): Promise<DialedConnection | Error | undefined> {
    const hops = this.#deps.isBehindGateways ? lastOf(dialing.hops, lost.hop) : [lost.hop];
    const count = this.#deps.isBehindGateways ? (lost.connection.counts?.count ?? 1) : 1;
    const known = this.#usable().find((one) => isSibling(one.connection, lost.connection));
    if (known !== undefined) return known.connection;
    for (let left = Math.min(2 * count - 1, SEARCHES_MAX); left > 0; left -= 1) {
      if (!lost.connection.isInDoubt) break;
      const found = await this.#dial({ ...dialing, hops }, RECALL_ALPN);
      if (Array.isArray(found)) return new Error(found.map(({ message }) => message).join('; '));
      if (!(found instanceof DialedConnection)) {
        discard(found);
        break;
      }
      await found.greeting;
      if (isSibling(found, lost.connection)) return found;
    }
    return undefined;
  }

  get #nowMs(): number {
    return this.#deps.clock.monotonic();
  }

  /** On a full line a dial takes longer, and a call without a failover waits for it. */
  #withSlack(dialing: Dialing): Dialing {
    const slackMs = Math.max(0, ...[...this.members].map(({ connection }) => connection.slackMs));
    if (slackMs === 0 || dialing.hasFailover) return dialing;
    return { ...dialing, timeoutMs: dialing.timeoutMs + slackMs * dialing.hops.length };
  }

  #usable(): Member[] {
    return [...this.members].filter(takesCalls);
  }

  /** Whether a new connection may find a better path. */
  #isToReplace(connection: DialedConnection): boolean {
    // A full line would delay the call for its handshake, and says nothing of the path.
    if (connection.slackMs > 0 || !this.#deps.pauses.view.replaces) return false;
    this.#observeRoundTrips();
    return connection.intake === 'aged' || this.#detours.isDue(connection, this.#nowMs);
  }

  #observeRoundTrips(): void {
    if (!this.#deps.isBehindGateways) return;
    const connections = this.#usable().map(({ connection }) => connection);
    this.#detours.observe(connections, this.#nowMs);
  }

  /**
   * Whether a call should wait for a ping. On a long line that doubles its time, and is worth it only if
   * the call could go elsewhere, and no other connection would have reported a failure of this instance.
   */
  #isSuspect(connection: DialedConnection, { hasFailover }: Dialing): boolean {
    const { isNear, quietMs, counts } = connection;
    if (quietMs < PAUSE_MS[isNear ? 'near' : 'far']) return false;
    if (isNear) return true;
    // A caller that dials the instances itself has just read their health.
    if (!this.#deps.isBehindGateways) return false;
    return this.#usable().length === 1 && (hasFailover || (counts?.count ?? 1) > 1);
  }

  /** The numbers of instances that were reported last. */
  #counts(usable: readonly Member[]) {
    let newest: DialedConnection | undefined;
    for (const { connection } of usable) {
      if (connection.countedAtMs >= (newest?.countedAtMs ?? 0)) newest = connection;
    }
    return (this.#deps.isBehindGateways && newest?.counts) || ALONE;
  }

  #noteCount(count: number): void {
    const { pauses } = this.#deps;
    if (count !== pauses.view.count) pauses.tell({ type: 'instances.counted', count });
  }

  /** The connection whose turn it is; `undefined` if that is an instance without one. */
  #choose(): Member | undefined {
    const usable = this.#usable();
    const { count, totalWeight } = this.#counts(usable);
    this.#noteCount(count);
    if (usable.length === 0 || (usable.length === 1 && count <= 1)) return usable[0];
    const known = usable.reduce((sum, one) => sum + weightOf(one), 0);
    const lacksOne = usable.length < count && this.#deps.pauses.view.searches;
    this.#turn = (this.#turn + GOLDEN_RATIO) % 1;
    let rest = this.#turn * (lacksOne ? Math.max(totalWeight, known) : known);
    const chosen = usable.find((one) => {
      rest -= weightOf(one);
      return rest < 0;
    });
    return chosen ?? (lacksOne ? undefined : usable[0]);
  }

  /** There is at most one young dial for each instance that the pool lacks. */
  #flightToFollow(arrivedAtMs: number): Flight | undefined {
    const young = [...this.#flights].filter(
      ({ beganAtMs }) => beganAtMs >= arrivedAtMs || this.#nowMs - beganAtMs < FOLLOW_MS,
    );
    const usable = this.#usable();
    const lacking = Math.max(this.#counts(usable).count - usable.length, 1);
    if (young.length < Math.min(lacking, DIALS_MAX)) return undefined;
    return young[Math.floor(((this.#turn * DIALS_MAX) % 1) * young.length)];
  }

  /** Waits for the dial of another call. Returns `undefined` if this call must choose again. */
  async #follow(flight: Flight, arrivedAtMs: number): Promise<Carrier | Error[] | undefined> {
    const { beganAtMs, over } = flight;
    const isOwnAge = beganAtMs >= arrivedAtMs;
    const wasEmpty = this.#usable().length === 0;
    if (isOwnAge) await new Promise((resolve) => over.signal.addEventListener('abort', resolve));
    else await pauseUnless(over.signal, this.#deps.clock, beganAtMs + FOLLOW_MS - this.#nowMs + 1);
    const { outcome } = flight;
    // A dial that began earlier may have failed in an outage that this call would not have met.
    if (Array.isArray(outcome)) return isOwnAge ? outcome : undefined;
    if (!(outcome instanceof DialedConnection) || !over.signal.aborted) return undefined;
    if (outcome.hello === undefined) {
      return isOwnAge
        ? [new Error('the other sidecar has not accepted the connection')]
        : undefined;
    }
    // The first greeting says how many instances there are, and the calls that have waited spread.
    return wasEmpty && this.#usable().length > 0 ? undefined : outcome;
  }

  /** After a failed dial, an instance that is known takes the call. */
  #orUsable(outcome: Carrier | Error[]): Carrier | Error[] {
    if (!Array.isArray(outcome)) return outcome;
    const [usable] = this.#usable();
    if (usable !== undefined) this.#deps.pauses.tell({ type: 'search.failed' });
    return usable?.connection ?? outcome;
  }

  async #replace(aged: DialedConnection, dialing: Dialing) {
    const outcome = await this.#dial(dialing);
    if (Array.isArray(outcome)) this.#deps.pauses.tell({ type: 'replacement.failed' });
    else aged.retire('it is old');
    return this.#orUsable(outcome);
  }

  async #dial(dialing: Dialing, alpn = CALLS_ALPN) {
    const flight: Flight = { beganAtMs: this.#nowMs, over: new WaitController() };
    this.#flights.add(flight);
    const end = (): void => {
      this.#flights.delete(flight);
      flight.over.abort(ENDED);
    };
    const won = await dialing.race(this.#withSlack(dialing), [alpn]);
    const isShared = !Array.isArray(won) && won.stream.tls?.alpn === alpn;
    const outcome = Array.isArray(won)
      ? won
      : isShared
        ? this.#deps.adopt(won, dialing)
        : won.stream;
    flight.outcome = outcome;
    if (!isShared && !Array.isArray(won)) this.#deps.pauses.tell({ type: 'offer.declined' });
    if (outcome instanceof DialedConnection) void outcome.greeting.then(end);
    else end();
    return outcome;
  }
}

/** Dials a connection that carries one call. */
export async function dialOwn(dialing: Dialing): Promise<Carrier | Error[]> {
  const outcome = await dialing.race(dialing, []);
  return Array.isArray(outcome) ? outcome : outcome.stream;
}

/** Until its greeting, a connection carries only the call that has dialed it. */
function takesCalls({ connection }: Member): boolean {
  const { intake, counts } = connection;
  return counts !== undefined && (intake === 'open' || intake === 'aged');
}

function isLateHandshake({ cause }: Error): boolean {
  return cause instanceof TlsError && cause.failure === 'timeout';
}

function weightOf({ connection }: Member): number {
  return connection.counts?.weight ?? 0;
}

function isSibling(one: DialedConnection, other: DialedConnection): boolean {
  return one !== other && one.hello !== undefined && one.hello.process === other.hello?.process;
}

/** Moves an address that has just failed to the end. */
function lastOf(hops: readonly Hop[], failed: Hop): readonly Hop[] {
  const isFailed = (hop: Hop): boolean => addressText(hop) === addressText(failed);
  return [...hops.filter((hop) => !isFailed(hop)), ...hops.filter(isFailed)];
}
