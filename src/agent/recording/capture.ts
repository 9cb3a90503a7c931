/**
 * The part of the flight recorder that runs inside the actors' transitions. It only compares, counts
 * and queues references; `encoder.ts` turns them into text later.
 *
 * Each machine, each type of message and each writer of log lines has a rate of its own. So a flood
 * from one of them costs little time, and does not push the others out of the ring.
 */

import type { AnyStateNode } from 'xstate';
import { sameValue } from '../../base/same-value.ts';
import type { LogLine } from '../../world/log/log.ts';
import type { Clock } from '../../world/world.ts';
import { countCrowdRows, type LogicLike } from './crowd.ts';
import { isNews, withoutRounds } from './rounds.ts';
import { enteredStates, FOUND_AT_PING, isFailure, Loop, type Routine } from './routine.ts';

/** Entries a second in the long run, and at once. */
const RATES = {
  news: { perSecond: 20, burst: 1000 },
  routine: { perSecond: 4, burst: 40 },
} as const;
/** Beyond this many queued entries, new ones are counted as skipped. */
const QUEUE_MAX = 20_000;
/** So many entries are written without waiting for news, which keeps the queue far from its limit. */
const WAITING_MAX = 2_000;
/** Beyond this many subjects of one kind, the further ones share a rate. */
const SUBJECTS_MAX = 500;
/** Beyond this many actors, further ones without a name are not recorded. */
const ACTORS_MAX = 5000;

export interface SnapshotLike {
  readonly status: string;
  readonly value?: unknown;
  readonly context?: unknown;
  readonly error?: unknown;
  readonly _nodes?: readonly AnyStateNode[];
}

export interface ActorLike {
  readonly id: string;
  readonly sessionId: string;
  readonly systemId?: string | undefined;
  readonly _parent?: ActorLike | undefined;
  readonly logic?: LogicLike;
  readonly src?: unknown;
  getSnapshot(): SnapshotLike | undefined;
}

export interface Letter {
  readonly from: string;
  readonly to: string;
  readonly message: { readonly type: string };
}

export interface Tracked {
  readonly id: number;
  readonly actor: ActorLike;
  readonly machine: string | undefined;
  readonly parent: Tracked | undefined;
  readonly rates: { readonly news: Rate; readonly routine: Rate };
  readonly loop: Loop;
  /** Its active states at its latest change. The stand-in for an actor of a child has only a value. */
  states: unknown;
  /** What was last queued of it; `undefined` before its first entry. */
  queued: SnapshotLike | undefined;
  /** Whether news of it were skipped since then. */
  isBehind: boolean;
  /** Whether any of its entries was news. Otherwise its end is none either. */
  hasNews: boolean;
  /** The counts of its crowd at the last sample. */
  crowd?: ReturnType<typeof countCrowdRows>;
}

/** `at` is the monotonic clock. */
export type Captured = { readonly at: number } & (
  | {
      readonly kind: 'news' | 'routine';
      readonly tracked: Tracked;
      readonly snapshot: SnapshotLike;
      readonly cause: string;
      readonly isFirst: boolean;
    }
  | { readonly kind: 'end'; readonly tracked: Tracked; readonly error: unknown }
  | { readonly kind: 'message'; readonly letter: Letter }
  | { readonly kind: 'log'; readonly line: LogLine }
  | { readonly kind: 'traffic'; readonly counts: Readonly<Record<string, number>> }
  | { readonly kind: 'skipped'; readonly subject: string; readonly count: number }
);

class Rate {
  skipped = 0;
  readonly #limits: (typeof RATES)[keyof typeof RATES];
  #left: number;
  #atMs: number | undefined;

  constructor(kind: keyof typeof RATES) {
    this.#limits = RATES[kind];
    this.#left = this.#limits.burst;
  }

  allows(nowMs: number): boolean {
    const { perSecond, burst } = this.#limits;
    this.#left = Math.min(burst, this.#left + ((nowMs - (this.#atMs ?? nowMs)) * perSecond) / 1000);
    this.#atMs = nowMs;
    if (this.#left < 1) return false;
    this.#left -= 1;
    return true;
  }
}

interface RouteCount {
  readonly from: string;
  readonly to: string;
  count: number;
}

/** Counts the crowd of an actor again, and says whether the counts have changed, as when a member has failed. */
function recount(tracked: Tracked, { context }: SnapshotLike): boolean {
  const before = tracked.crowd;
  tracked.crowd = countCrowdRows(tracked.actor.logic, context);
  return !sameValue(tracked.crowd, before);
}

export class Capture {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #routine: Routine;
  readonly #wake: () => void;
  readonly #actors = new Map<ActorLike, Tracked>();
  readonly #rates = { news: new Map<string, Rate>(), routine: new Map<string, Rate>() };
  readonly #types = new Map<string, { readonly rate?: Rate; readonly routes: RouteCount[] }>();
  #queue: Captured[] = [];
  #lastId = 0;
  #hasNews = false;
  /** The recorded message that is being delivered: what it does to a context is recorded too. */
  #delivered: object | undefined;

  /** `wake` is called when the queue gets its first news. */
  constructor(clock: Pick<Clock, 'monotonic'>, routine: Routine, wake: () => void) {
    this.#clock = clock;
    this.#routine = routine;
    this.#wake = wake;
  }

  get queued(): number {
    return this.#queue.length;
  }

  /** Removes the oldest entries from the queue. */
  take(max: number): readonly Captured[] {
    const taken = this.#queue.splice(0, max);
    this.#hasNews &&= this.#queue.length > 0;
    return taken;
  }

  /** Forgets the routine rounds from before `untilMs`, unless news waits to be written with them. */
  dropRounds(untilMs: number): void {
    if (this.#hasNews) return;
    const count = this.#queue.findLastIndex(({ at }) => at < untilMs) + 1;
    this.#queue = [...withoutRounds(this.#queue.slice(0, count)), ...this.#queue.slice(count)];
  }

  /** An actor has handled an event. Most calls end after one look-up and two comparisons. */
  changed(actor: ActorLike, snapshot: SnapshotLike, event: { readonly type: string }): void {
    // Promises and callbacks come in thousands, and have no state.
    if (snapshot.value === undefined && actor.systemId === undefined) return;
    if (snapshot.status !== 'active') {
      this.ended(actor, snapshot, event.type);
      return;
    }
    const tracked = this.#actors.get(actor) ?? this.#track(actor);
    if (tracked === undefined) return;
    if ((snapshot._nodes ?? snapshot.value) !== tracked.states) {
      this.#entered(tracked, snapshot, event.type);
    } else if (event === this.#delivered && snapshot.context !== tracked.queued?.context) {
      this.#offer('news', tracked, snapshot, event.type);
    }
  }

  /** An actor has finished, has failed or was stopped. */
  ended(actor: ActorLike, snapshot: SnapshotLike, cause: string): void {
    const tracked = this.#actors.get(actor);
    if (tracked === undefined) return;
    this.#actors.delete(actor);
    if (snapshot.status === 'done') this.#entered(tracked, snapshot, cause);
    if (tracked.queued === undefined) return;
    // It needs no rate, since each actor ends once, and its first entry was within one.
    this.#push({ at: this.#clock.monotonic(), kind: 'end', tracked, error: snapshot.error });
  }

  readonly delivered = (letter: Letter): void => {
    const { from, to, message } = letter;
    const { rate, routes } = this.#types.get(message.type) ?? this.#addType(message.type);
    let route: RouteCount | undefined;
    for (const one of routes) if (one.from === from && one.to === to) route = one;
    if (route === undefined) routes.push({ from, to, count: 1 });
    else route.count += 1;
    if (rate === undefined) return;
    const at = this.#clock.monotonic();
    if (!this.#admits(rate, at)) return;
    this.#delivered = message;
    this.#push({ at, kind: 'message', letter });
  };

  readonly logged = (line: LogLine): void => {
    const at = this.#clock.monotonic();
    const kind = line.level === 'debug' ? 'debug log' : 'log';
    const rate = this.#rate('news', `the ${kind} of ${line.actor || 'the process'}`);
    if (this.#admits(rate, at)) this.#push({ at, kind: 'log', line });
  };

  /** Queues what has not been queued as it happened: contexts, skipped states, and the counts. */
  sample(): void {
    this.#delivered = undefined;
    const changed: Tracked[] = [];
    for (const [actor, tracked] of this.#actors) {
      const snapshot = actor.getSnapshot();
      if (snapshot === undefined || snapshot === tracked.queued) continue;
      if (snapshot.status !== 'active') this.ended(actor, snapshot, '');
      else if (recount(tracked, snapshot) || tracked.isBehind)
        this.#offer('news', tracked, snapshot, '');
      else if (this.#offer('routine', tracked, snapshot, '')) changed.push(tracked);
    }
    // They go to the end of the table, so that the other members of a large pool come next.
    for (const tracked of changed) {
      if (this.#actors.delete(tracked.actor)) this.#actors.set(tracked.actor, tracked);
    }
    const at = this.#clock.monotonic();
    for (const [subject, rate] of this.#rates.news) {
      if (rate.skipped > 0) this.#push({ at, kind: 'skipped', subject, count: rate.skipped });
      rate.skipped = 0;
    }
    const counts: Record<string, number> = {};
    for (const [type, { routes }] of this.#types) {
      for (const route of routes) {
        if (route.count > 0) counts[`${route.from} ${type} ${route.to}`] = route.count;
        route.count = 0;
      }
    }
    this.#push({ at, kind: 'traffic', counts });
  }

  #track(actor: ActorLike): Tracked | undefined {
    const machine = actor.logic?.id;
    const subject = `the states of ${machine ?? 'actors without a chart'}`;
    const news = this.#rate('news', subject);
    if (this.#actors.size >= ACTORS_MAX && actor.systemId === undefined) {
      this.#rate('news', `the events of actors beyond the first ${ACTORS_MAX}`).skipped += 1;
      return undefined;
    }
    let above = actor._parent;
    // Only actors with a chart or a name report their end, so others are passed over.
    while (above && above.logic?.id === undefined && !above.systemId) above = above._parent;
    const parent = above && (this.#actors.get(above) ?? this.#track(above));
    this.#lastId += 1;
    const tracked: Tracked = {
      id: this.#lastId,
      actor,
      machine,
      parent,
      rates: { news, routine: this.#rate('routine', subject) },
      loop: new Loop(),
      states: null,
      queued: undefined,
      isBehind: false,
      hasNews: false,
    };
    this.#actors.set(actor, tracked);
    return tracked;
  }

  #entered(tracked: Tracked, snapshot: SnapshotLike, cause: string): void {
    const before = tracked.states;
    const { _nodes: nodes } = snapshot;
    tracked.states = nodes ?? snapshot.value;
    let isRoutine = this.#routine.machines.has(tracked.machine ?? '');
    isRoutine ||= nodes === undefined && before !== null && cause === FOUND_AT_PING;
    if (!isRoutine && nodes !== undefined && Array.isArray(before)) {
      const entered = enteredStates(before, nodes);
      isRoutine = entered === '' || tracked.loop.repeats(entered, cause);
    }
    this.#offer(isRoutine && !isFailure(cause) ? 'routine' : 'news', tracked, snapshot, cause);
  }

  #offer(kind: 'news' | 'routine', tracked: Tracked, snapshot: SnapshotLike, cause: string) {
    const at = this.#clock.monotonic();
    if (!this.#admits(tracked.rates[kind], at)) {
      tracked.isBehind ||= kind === 'news';
      return false;
    }
    // A child starts within the first step of its parent, and so before the parent reports.
    const { parent } = tracked;
    const above = parent?.queued === undefined ? parent?.actor.getSnapshot() : undefined;
    if (parent && above) this.#offer('news', parent, above, 'xstate.init');
    const isFirst = tracked.queued === undefined;
    tracked.queued = snapshot;
    tracked.isBehind = false;
    tracked.hasNews ||= kind === 'news';
    this.#push({ at, kind, tracked, snapshot, cause, isFirst });
    return true;
  }

  #admits(rate: Rate, nowMs: number): boolean {
    if (this.#queue.length < QUEUE_MAX && rate.allows(nowMs)) return true;
    rate.skipped += 1;
    return false;
  }

  #addType(type: string) {
    const isRoutine = this.#routine.messages.has(type);
    const known = {
      routes: [] as RouteCount[],
      ...(!isRoutine && { rate: this.#rate('news', `the messages ${type}`) }),
    };
    this.#types.set(type, known);
    return known;
  }

  #rate(kind: keyof typeof RATES, wanted: string): Rate {
    const rates = this.#rates[kind];
    const subject = rates.size < SUBJECTS_MAX || rates.has(wanted) ? wanted : 'other entries';
    const rate = rates.get(subject) ?? new Rate(kind);
    rates.set(subject, rate);
    return rate;
  }

  #push(captured: Captured): void {
    this.#queue.push(captured);
    if (this.#hasNews || (!isNews(captured) && this.#queue.length < WAITING_MAX)) return;
    this.#hasNews = true;
    this.#wake();
  }
}
