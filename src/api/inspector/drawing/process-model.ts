/** The page's model of the process, built from the stream. Independent of how it is displayed. */

import type {
  ActorAppeared,
  ActorSnapshot,
  Census,
  Chart,
  EventReceived,
  ForPage,
  Hello,
  Json,
  MessageSent,
  SnapshotChanged,
  StateEntered,
  SupervisedChild,
  Supervision,
  TakenTransition,
  Totals,
} from '../stream.ts';
import { eventWords, stateWords, wordsOf } from '../words.ts';
import { SiblingNames } from './sibling-names.ts';
import { troubleIn } from './states.ts';

/** Maximum number of entries that the page keeps of each kind. */
export const SHOWN_EVENTS_MAX = 1000;
/** Of a larger pool, the children in trouble and those that changed last are listed, the others counted. */
const LISTED_CHILDREN_MAX = 12;

/** Changes of state that follow each other within this time are drawn as one trail. */
const TRAIL_MS = 10_000;
export const TRAIL_MAX = 8;

export interface KnownActor {
  readonly sessionId: string;
  /** Its name in the actor system, or else one that none of its siblings has. */
  readonly name: string;
  readonly systemId: string | null;
  readonly parentId: string | null;
  readonly machine: string | null;
  readonly snapshot: ActorSnapshot;
  readonly lastEvent: string;
  /** Number of its latest change of state; 0 if the page has seen none. */
  readonly movedAt: number;
  /** The transitions of its latest run of changes, oldest first: the way to its present state. */
  readonly trail: readonly { readonly at: number; readonly taken: TakenTransition }[];
}

export interface SeenEvent {
  readonly id: string;
  /** Position in the order of all events and messages. */
  readonly number: number;
  /** Wall clock of the process, in ms. */
  readonly at: number;
  /** A message of the route table, a change of state, or an event within the actor system. */
  readonly kind: 'message' | 'state' | 'event';
  readonly from: string;
  readonly to: string;
  readonly type: string;
  /** The type in words. */
  readonly says: string;
  readonly body: { readonly [key: string]: Json };
  /** In lower case, for the filter. */
  readonly text: string;
}

export interface RouteTraffic {
  count: number;
  /** Number of messages in the latest batch. */
  recent: number;
  /** Messages per second, smoothed. */
  rate: number;
}

/** Weight of the previous rate in the smoothed one, for each batch. */
const RATE_MEMORY = 0.85;
const BATCHES_A_SECOND = 10;

export class ProcessModel {
  hello: Hello | null = null;
  totals: Totals | null = null;
  readonly actors = new Map<string, KnownActor>();
  readonly supervisions = new Map<string, Supervision>();
  readonly censuses = new Map<string, Census['counts']>();
  traffic: RouteTraffic[] = [];
  /** Oldest first. */
  messages: SeenEvent[] = [];
  states: SeenEvent[] = [];
  /** Messages and changes of state that repeat while nothing happens. */
  routine: SeenEvent[] = [];
  innerEvents: SeenEvent[] = [];
  /** Messages per second on all routes. */
  rate = 0;
  /** The words that the charts have for XState's own events, by event type. */
  #triggers = new Map<string, string>();
  #charts = new Map<string | null, Chart>();
  readonly #names = new SiblingNames<string>();

  apply(batch: readonly ForPage[]): void {
    for (const route of this.traffic) route.recent = 0;
    // A batch lists the ends last, and a restarted actor must get the name of its predecessor.
    for (const one of batch) if (one.type === '@mobius.ended') this.#names.release(one.sessionId);
    for (const one of batch) this.#applyOne(one);
    for (const route of this.traffic) {
      route.rate = route.rate * RATE_MEMORY + route.recent * BATCHES_A_SECOND * (1 - RATE_MEMORY);
    }
    this.rate = this.traffic.reduce((sum, route) => sum + route.rate, 0);
    this.messages = this.messages.slice(-SHOWN_EVENTS_MAX);
    this.states = this.states.slice(-SHOWN_EVENTS_MAX);
    this.routine = this.routine.slice(-SHOWN_EVENTS_MAX);
    this.innerEvents = this.innerEvents.slice(-SHOWN_EVENTS_MAX);
  }

  /** An event type in the words of the charts. */
  says(type: string): string {
    return this.#triggers.get(type) ?? eventWords(type);
  }

  nameOf(sessionId: string | null): string {
    if (sessionId === null) return '';
    return this.actors.get(sessionId)?.name ?? sessionId;
  }

  byName(name: string): KnownActor | undefined {
    for (const actor of this.actors.values()) if (actor.name === name) return actor;
    return undefined;
  }

  chartOf(actor: KnownActor | undefined): Chart | undefined {
    return this.#charts.get(actor?.machine ?? null);
  }

  /** Whether the actor has failed, or is in a state that its chart marks as trouble. */
  isInTrouble(actor: KnownActor): boolean {
    const { status, value } = actor.snapshot;
    return status === 'error' || troubleIn(this.chartOf(actor), value).length > 0;
  }

  /** The actors in trouble first, and then those whose state has changed last. */
  byUrgency(actors: readonly KnownActor[]): readonly KnownActor[] {
    const troubled = new Set(actors.filter((actor) => this.isInTrouble(actor)));
    const rank = (actor: KnownActor): number => Number(troubled.has(actor));
    return actors.toSorted((a, b) => rank(b) - rank(a) || b.movedAt - a.movedAt);
  }

  #applyOne(one: ForPage): void {
    switch (one.type) {
      case '@mobius.hello':
        this.#begin(one);
        break;
      case '@xstate.actor':
        this.actors.set(one.sessionId, knownActor(one, this.#names));
        break;
      case '@xstate.snapshot':
        this.#change(one);
        break;
      case '@xstate.event':
        this.innerEvents.push(
          seenEvent(
            one,
            this.nameOf(one.sourceId),
            this.nameOf(one.sessionId),
            this.says(one.event.type),
          ),
        );
        break;
      case '@mobius.message':
        (one.routine ? this.routine : this.messages).push(seenMessage(one));
        break;
      case '@mobius.state':
        this.#enter(one);
        break;
      case '@mobius.supervision':
        this.supervisions.set(one.sessionId, one);
        break;
      case '@mobius.census':
        this.censuses.set(one.sessionId, one.counts);
        break;
      case '@mobius.ended':
        this.censuses.delete(one.sessionId);
        this.actors.delete(one.sessionId);
        this.supervisions.delete(one.sessionId);
        break;
      case '@mobius.traffic':
        for (const [index, count] of one.counts) this.#count(index, count);
        break;
      case '@mobius.totals':
        this.totals = one;
        break;
      default:
        one satisfies never;
    }
  }

  #begin(hello: Hello): void {
    this.hello = hello;
    this.actors.clear();
    this.#names.keepOnly([]);
    this.supervisions.clear();
    this.censuses.clear();
    this.messages = [];
    this.states = [];
    this.routine = [];
    this.innerEvents = [];
    this.totals = null;
    this.#charts = new Map(hello.charts.map((chart) => [chart.id, chart]));
    const transitions = hello.charts.flatMap((chart) => chart.transitions);
    this.#triggers = new Map(transitions.map(({ event, trigger }) => [event, trigger]));
    this.traffic = hello.routes.map(() => ({ count: 0, recent: 0, rate: 0 }));
  }

  #change({ sessionId, snapshot, event }: SnapshotChanged): void {
    const actor = this.actors.get(sessionId);
    if (actor) this.actors.set(sessionId, { ...actor, snapshot, lastEvent: event.type });
  }

  #enter(one: StateEntered): void {
    const actor = this.actors.get(one.sessionId);
    if (actor) {
      const at = Number(one.createdAt);
      const { taken: news = [] } = one;
      const again = new Set(news.map(String));
      const trail = [
        ...actor.trail.filter((step) => at - step.at < TRAIL_MS && !again.has(String(step.taken))),
        ...news.map((taken) => ({ at, taken })),
      ].slice(-TRAIL_MAX);
      this.actors.set(one.sessionId, { ...actor, movedAt: numberOf(one.id), trail });
    }
    const seen = seenState({ ...one, name: actor?.name ?? one.name }, this.says(one.cause));
    (one.routine ? this.routine : this.states).push(seen);
  }

  #count(index: number, count: number): void {
    const route = this.traffic[index];
    if (!route) return;
    // Messages from before the page was opened do not count as current traffic.
    route.recent = this.totals === null ? 0 : count - route.count;
    route.count = count;
  }
}

function knownActor(one: ActorAppeared, names: SiblingNames<string>): KnownActor {
  const { sessionId, name, systemId, parentId, machine, snapshot } = one;
  return {
    sessionId,
    name: systemId ?? (snapshot.status === 'active' ? names.give(sessionId, parentId, name) : name),
    systemId,
    parentId,
    machine,
    snapshot,
    lastEvent: '',
    movedAt: 0,
    trail: [],
  };
}

/** Extracts the number from an entry's ID, `e<number>`. */
function numberOf(id: string): number {
  return Number(id.slice(1));
}

function seenEvent(one: EventReceived, from: string, to: string, says: string): SeenEvent {
  const { type } = one.event;
  return {
    id: one.id,
    number: numberOf(one.id),
    at: Number(one.createdAt),
    kind: 'event',
    from,
    to,
    type,
    says,
    body: one.event,
    text: `${from} ${says} ${to}`.toLowerCase(),
  };
}

function seenMessage({ id, createdAt, from, to, event }: MessageSent): SeenEvent {
  return {
    id,
    number: numberOf(id),
    at: Number(createdAt),
    kind: 'message',
    from,
    to,
    type: event.type,
    says: wordsOf(event.type),
    body: event,
    text: `${from} ${event.type} ${to}`.toLowerCase(),
  };
}

function seenState({ id, createdAt, name, state, cause }: StateEntered, says: string): SeenEvent {
  return {
    id,
    number: numberOf(id),
    at: Number(createdAt),
    kind: 'state',
    from: name,
    to: state,
    type: cause,
    says,
    body: { state, cause },
    text: `${name} ${says} ${state}`.toLowerCase(),
  };
}

/** A run of equal events, represented by the latest one. */
export interface EventRow {
  readonly event: SeenEvent;
  readonly times: number;
}

/** Newest first; a run of equal events is one row. */
export function eventRows(events: readonly SeenEvent[]): readonly EventRow[] {
  const rows: { event: SeenEvent; times: number }[] = [];
  for (const event of [...events].reverse()) {
    const last = rows.at(-1);
    if (last && last.event.text === event.text && last.event.kind === event.kind) last.times += 1;
    else rows.push({ event, times: 1 });
  }
  return rows;
}

/** Whether the event contains every word of the filter; `-word` excludes events with that word. */
export function eventMatches(event: SeenEvent, words: readonly string[]): boolean {
  // A word is found as the page shows it, and as the source writes it.
  const has = (word: string): boolean =>
    event.text.includes(word) || event.says.toLowerCase().includes(word) || event.type === word;
  return words.every((word) =>
    word.startsWith('-') && word.length > 1 ? !has(word.slice(1)) : has(word),
  );
}

/** A state value as one line: `present.alone`, parallel regions joined by ` | `. */
export function stateText(value: Json | undefined): string {
  if (value === undefined || value === null) return '';
  if (typeof value !== 'object') return String(value);
  return Object.entries(value)
    .map(([key, inner]) => {
      const text = stateText(inner);
      return text === '' ? key : `${key}.${text}`;
    })
    .join(' | ');
}

/** One row of the supervisor tree. */
export interface TreeRow {
  /** Session ID; for a child that is not running, the supervisor's ID and the child's name. */
  readonly id: string;
  readonly depth: number;
  readonly name: string;
  /** The state of its machine, or its status if it has none. */
  readonly state: string;
  readonly tone: 'live' | 'waiting' | 'failed' | 'quiet';
  readonly restarts: number;
  /** Machine ID, a supervisor's strategy and the latest failure, as far as they apply. */
  readonly note: string;
}

/** The supervisor tree from the root down. Supervised children are in their start order. */
export function treeRows(model: ProcessModel): readonly TreeRow[] {
  const children = new Map<string | null, KnownActor[]>();
  for (const actor of model.actors.values()) {
    const parent =
      actor.parentId !== null && model.actors.has(actor.parentId) ? actor.parentId : null;
    const siblings = children.get(parent);
    if (siblings) siblings.push(actor);
    else children.set(parent, [actor]);
  }
  const rows: TreeRow[] = [];
  const add = (actor: KnownActor, depth: number, child: SupervisedChild | undefined): void => {
    const supervision = model.supervisions.get(actor.sessionId);
    rows.push(liveRow(model, actor, depth, child));
    const below = children.get(actor.sessionId) ?? [];
    const supervised = supervision?.children ?? [];
    for (const spec of supervised) {
      const live = below.find(({ systemId, name }) => systemId === spec.id || name === spec.id);
      if (live) add(live, depth + 1, spec);
      else rows.push(ghostRow(actor.sessionId, spec, depth + 1));
    }
    const pool = below.filter(({ name }) => !supervised.some(({ id }) => id === name));
    const others = pool.length > LISTED_CHILDREN_MAX ? model.byUrgency(pool) : pool;
    for (const other of others.slice(0, LISTED_CHILDREN_MAX)) add(other, depth + 1, undefined);
    const hidden = others.slice(LISTED_CHILDREN_MAX);
    if (hidden.length > 0) rows.push(moreRow(actor.sessionId, hidden, depth + 1));
  };
  for (const root of children.get(null) ?? []) add(root, 0, undefined);
  return rows;
}

function liveRow(
  model: ProcessModel,
  actor: KnownActor,
  depth: number,
  child: SupervisedChild | undefined,
): TreeRow {
  const supervision = model.supervisions.get(actor.sessionId);
  const { status } = actor.snapshot;
  const value = stateText(actor.snapshot.value);
  const notes = [
    supervision ? supervision.strategy : (actor.machine ?? ''),
    child?.lastError === undefined ? '' : `last failure: ${child.lastError}`,
  ];
  return {
    id: actor.sessionId,
    depth,
    name: actor.name,
    state: value === '' ? status : value,
    tone: model.isInTrouble(actor) ? 'failed' : status === 'active' ? 'live' : 'quiet',
    restarts: child?.restarts ?? 0,
    note: notes.filter((note) => note !== '').join(' · '),
  };
}

function ghostRow(parent: string, child: SupervisedChild, depth: number): TreeRow {
  return {
    id: `${parent}/${child.id}`,
    depth,
    name: child.id,
    state: child.status,
    tone: child.status === 'failed' ? 'failed' : child.status === 'finished' ? 'quiet' : 'waiting',
    restarts: child.restarts,
    note: child.lastError === undefined ? '' : `last failure: ${child.lastError}`,
  };
}

function moreRow(parent: string, hidden: readonly KnownActor[], depth: number): TreeRow {
  return {
    id: `${parent}/…`,
    depth,
    name: `… ${hidden.length} more`,
    state: stateCounts(hidden),
    tone: 'quiet',
    restarts: 0,
    note: '',
  };
}

/** `2 health.critical, 986 health.passing`: the rarest first, as they tell the most. */
function stateCounts(actors: readonly KnownActor[]): string {
  const counts = new Map<string, number>();
  for (const { snapshot } of actors) {
    for (const state of stateText(snapshot.value).split(' | ')) {
      if (state !== '') counts.set(state, (counts.get(state) ?? 0) + 1);
    }
  }
  const sorted = [...counts].sort(([, a], [, b]) => a - b);
  return sorted.map(([state, count]) => `${count} ${stateWords(state)}`).join(', ');
}

/** Shortens a count for the drawing: 1234 → `1.2k`. */
export function shortCount(count: number): string {
  if (count < 1000) return String(Math.round(count));
  if (count < 1_000_000) return `${(count / 1000).toFixed(count < 10_000 ? 1 : 0)}k`;
  return `${(count / 1_000_000).toFixed(1)}M`;
}
