/**
 * Records events and messages of the process at low cost: references in ring buffers, counters for
 * the routes, and a table of actors. Nothing is converted to text here, but only when a viewer is
 * connected.
 */

import {
  type AnyStateMachine,
  type AnyStateNode,
  type AnyTransitionDefinition,
  type InspectionEvent,
  StateMachine,
} from 'xstate';
import { crowdOf } from '../../agent/recording/crowd.ts';
import { type Declaration, declarationOf } from '../../agent/recording/declared.ts';
import type { Declarations } from '../../agent/recording/encoder.ts';
import { enteredStates, isFailure, Loop, type Routine } from '../../agent/recording/routine.ts';
import { namedCause, pathOf } from './chart.ts';
import type { RouteLine } from './stream.ts';

/**
 * Maximum number of recorded messages, of changes of state, of routine ones of both, and of events
 * inside the actor system; the oldest are overwritten. They have separate buffers, since gossip or
 * the ticks of one actor would displace everything else.
 */
export const EVENTS_MAX = 1000;
/** Maximum number of tracked actors; further children of pools are only counted. */
export const ACTORS_MAX = 5000;
/** While the table is full, ended actors are looked for once in this many new ones. */
const SWEEP_EVERY = 100;

const NONE_TAKEN: readonly AnyTransitionDefinition[] = [];

/** A message on the bus. */
export interface Letter {
  readonly from: string;
  readonly to: string;
  readonly message: { readonly type: string };
}

export interface ActorSnapshotLike {
  readonly status: string;
  readonly value?: unknown;
  readonly context?: unknown;
  readonly output?: unknown;
  readonly error?: unknown;
  /** The active states of a machine, at all levels. */
  readonly _nodes?: readonly AnyStateNode[];
}

/** The parts of an actor that the recorder reads. */
export interface ActorLike {
  readonly id: string;
  readonly sessionId: string;
  readonly systemId?: string | undefined;
  /** Has the `systemId` already while the actor is being created. */
  readonly options?: { readonly systemId?: string | undefined };
  readonly _parent?: ActorLike | undefined;
  readonly logic?: unknown;
  /** Its name in the parent machine, or its logic. */
  readonly src?: unknown;
  getSnapshot(): ActorSnapshotLike;
}

export interface ActorRecord {
  readonly actor: ActorLike;
  readonly rootId: string;
  readonly machine: AnyStateMachine | null;
  /** The value of `Recorder.moment` at its latest change. */
  changed: number;
  /** Type of the latest event that it received. */
  lastEvent: string;
  /** Its active states at its latest change. */
  nodes: readonly AnyStateNode[] | undefined;
  readonly loop: Loop;
  /** The changes of state of the event that it is handling. */
  taken: readonly AnyTransitionDefinition[];
  /** By the ID of a final state, how many children of its crowd have ended there. */
  ended?: Record<string, number>;
}

/** A recorded event or message. Entries are reused, so they must be read immediately. */
export interface Entry {
  /** Counts from 1. */
  number: number;
  /** Wall clock, ms. */
  at: number;
  /** Null for events inside the actor system. */
  letter: Letter | null;
  /** The actor that received it; null if none did. */
  actor: ActorLike | null;
  source: ActorLike | null;
  event: { readonly type: string } | null;
  /** For a change of state: the states that `actor` has entered because of `event`. */
  entered: string | null;
  taken: readonly AnyTransitionDefinition[];
  isRoutine: boolean;
}

export interface RouteCounter {
  readonly index: number;
  readonly line: RouteLine;
  count: number;
}

interface Ring {
  readonly entries: Entry[];
  count: number;
}

/** The paths at which texts may be shown, by the ID of a machine and by the type of a message. */
export type SafeFields = Readonly<Record<keyof Declarations, ReadonlyMap<string, Declaration>>>;

function treesOf(paths: Declarations[keyof Declarations]): ReadonlyMap<string, Declaration> {
  return new Map(Object.entries(paths).map(([name, all = []]) => [name, declarationOf(all)]));
}

export interface RecorderOptions {
  /** What the flight recorder may keep is also all that the inspector shows of texts. */
  readonly declarations?: Declarations;
  readonly now: () => number;
  readonly routes: readonly RouteLine[];
  readonly routine?: Routine;
}

export class Recorder {
  readonly actors = new Map<string, ActorRecord>();
  readonly counters: readonly RouteCounter[];
  /** Increases with every change of an actor. */
  moment = 0;
  /** Total number of entries, and of messages alone. */
  entries = 0;
  messages = 0;
  untracked = 0;
  unlisted = 0;

  /** Wall clock, ms. */
  readonly now: () => number;
  readonly safe: SafeFields;
  readonly #messageRing: Ring = { entries: [], count: 0 };
  readonly #stateRing: Ring = { entries: [], count: 0 };
  readonly #routineRing: Ring = { entries: [], count: 0 };
  readonly #routine: Routine;
  readonly #eventRing: Ring = { entries: [], count: 0 };
  readonly #countersByType = new Map<string, RouteCounter[]>();
  /** The message being delivered. The next event with the same object is its arrival. */
  #delivered: Entry | null = null;

  constructor(options: RecorderOptions) {
    this.#routine = options.routine ?? { messages: new Set(), machines: new Set() };
    this.now = options.now;
    const { contexts = {}, messages = {} } = options.declarations ?? {};
    this.safe = { contexts: treesOf(contexts), messages: treesOf(messages) };
    this.counters = options.routes.map((line, index) => ({ index, line, count: 0 }));
    for (const counter of this.counters) {
      const { type } = counter.line;
      const same = this.#countersByType.get(type);
      if (same) same.push(counter);
      else this.#countersByType.set(type, [counter]);
    }
  }

  /** Receives the inspection events of the actor system. */
  readonly inspect = (happened: InspectionEvent): void => {
    switch (happened.type) {
      case '@xstate.actor':
        this.#appear(asActor(happened.actorRef), happened.rootId);
        break;
      case '@xstate.event':
        this.#receive(
          asActor(happened.actorRef),
          happened.sourceRef ? asActor(happened.sourceRef) : null,
          happened.event,
        );
        break;
      case '@xstate.microstep':
        this.#noteTaken(happened.actorRef.sessionId, happened._transitions);
        break;
      case '@xstate.snapshot':
        this.#change(happened.actorRef.sessionId, happened.event.type);
        this.#noteStates(happened.actorRef.sessionId, happened.snapshot, happened.event);
        break;
    }
  };

  /** Receives every message that the bus delivers. */
  readonly observe = (letter: Letter): void => {
    this.messages += 1;
    this.#count(letter);
    const ring = this.#routine.messages.has(letter.message.type)
      ? this.#routineRing
      : this.#messageRing;
    this.#delivered = this.#add(ring, null, letter.message);
    this.#delivered.letter = letter;
  };

  /**
   * Recorded entries after number `after`, oldest first. Of more than `max`, the newest are kept,
   * and routine ones and events inside the actor system only if room is left.
   */
  entriesAfter(after: number, max: number): readonly Entry[] {
    const byNumber = (a: Entry, b: Entry): number => a.number - b.number;
    const newIn = (...rings: Ring[]): Entry[] =>
      rings.flatMap(({ entries }) => entries.filter(({ number }) => number > after)).sort(byNumber);
    const found = [
      ...newIn(this.#eventRing),
      ...newIn(this.#routineRing),
      ...newIn(this.#messageRing, this.#stateRing),
    ];
    return found.slice(-max).sort(byNumber);
  }

  /** Removes the actors that have ended. */
  sweep(): void {
    for (const [sessionId, { actor }] of this.actors) {
      if (actor.getSnapshot()?.status !== 'active') this.actors.delete(sessionId);
    }
  }

  #appear(actor: ActorLike, rootId: string): void {
    if (this.actors.size >= ACTORS_MAX && this.untracked % SWEEP_EVERY === 0) this.sweep();
    if (this.actors.size >= ACTORS_MAX && actor.options?.systemId === undefined) {
      this.untracked += 1;
      return;
    }
    this.moment += 1;
    const machine = actor.logic instanceof StateMachine ? (actor.logic as AnyStateMachine) : null;
    const changed = this.moment;
    const record = {
      actor,
      rootId,
      machine,
      changed,
      lastEvent: '',
      nodes: undefined,
      loop: new Loop(),
      taken: NONE_TAKEN,
    };
    this.actors.set(actor.sessionId, record);
  }

  #receive(actor: ActorLike, source: ActorLike | null, event: { readonly type: string }): void {
    const delivered = this.#delivered;
    this.#delivered = null;
    if (delivered !== null && delivered.event === event) {
      delivered.actor = actor;
      return;
    }
    this.#add(this.#eventRing, actor, event).source = source;
    // A failed actor emits no snapshot event; only its parent receives an error event.
    if (source !== null && event.type.startsWith('xstate.error.actor.')) {
      this.#change(source.sessionId, event.type);
    }
  }

  #change(sessionId: string, eventType: string): void {
    const record = this.actors.get(sessionId);
    if (!record) return;
    this.moment += 1;
    record.changed = this.moment;
    record.lastEvent = eventType;
  }

  #noteTaken(sessionId: string, transitions: readonly AnyTransitionDefinition[]): void {
    const record = this.actors.get(sessionId);
    if (record === undefined) return;
    for (const one of transitions) if (one.target) record.taken = [...record.taken, one];
  }

  /** Viewers get snapshots only at intervals, and would miss the states in between. */
  #noteStates(sessionId: string, snapshot: ActorSnapshotLike, event: Letter['message']): void {
    const record = this.actors.get(sessionId);
    if (record === undefined) return;
    const { _nodes: nodes } = snapshot;
    const { nodes: before, taken } = record;
    record.nodes = nodes;
    record.taken = NONE_TAKEN;
    if (nodes === undefined || nodes === before || before === undefined) return;
    if (snapshot.status === 'done') this.#countEnded(record, nodes);
    if (taken.length > 0 && taken.every((one) => namedCause(one) !== undefined)) {
      this.#noteCauses(record, taken);
      return;
    }
    const text = enteredStates(before, nodes);
    if (text === '') return;
    const repeats =
      record.loop.repeats(text, event.type) || this.#routine.machines.has(record.machine?.id ?? '');
    const ring = repeats && !isFailure(event.type) ? this.#routineRing : this.#stateRing;
    const entry = this.#add(ring, record.actor, event);
    entry.entered = text;
    entry.taken = taken;
  }

  /** Each arrow that names its cause gets an entry, also if one event leads along several. */
  #noteCauses({ actor }: ActorRecord, taken: readonly AnyTransitionDefinition[]): void {
    for (const one of taken) {
      const entry = this.#add(this.#stateRing, actor, { type: namedCause(one) ?? '' });
      entry.entered = one.target?.[0]?.path.join('.') ?? '';
      entry.taken = [one];
    }
  }

  /** A connection is sorted within milliseconds, so only the totals say something about them. */
  #countEnded({ actor, machine }: ActorRecord, nodes: readonly AnyStateNode[]): void {
    for (let above = actor._parent; above !== undefined; above = above._parent) {
      const owner = this.actors.get(above.sessionId);
      if (owner === undefined || crowdOf(owner.machine)?.machine !== machine?.id) continue;
      owner.ended ??= {};
      for (const id of nodes.filter(({ type }) => type === 'final').map(pathOf)) {
        owner.ended[id] = (owner.ended[id] ?? 0) + 1;
      }
      this.#change(above.sessionId, owner.lastEvent);
      return;
    }
  }

  #count(letter: Letter): void {
    for (const counter of this.#countersByType.get(letter.message.type) ?? []) {
      if (counter.line.from !== letter.from || counter.line.to !== letter.to) continue;
      counter.count += 1;
      return;
    }
    this.unlisted += 1;
  }

  #add(ring: Ring, actor: ActorLike | null, event: { readonly type: string }): Entry {
    this.entries += 1;
    // The index begins at 0, so that the ring has no holes while it fills.
    const place = ring.count % EVENTS_MAX;
    ring.count += 1;
    const entry = ring.entries[place] ?? unusedEntry();
    ring.entries[place] = entry;
    entry.number = this.entries;
    entry.at = this.now();
    entry.actor = actor;
    entry.event = event;
    entry.letter = null;
    entry.entered = null;
    entry.isRoutine = ring === this.#routineRing;
    return entry;
  }
}

function unusedEntry(): Entry {
  return {
    number: 0,
    at: 0,
    letter: null,
    actor: null,
    source: null,
    event: null,
    entered: null,
    taken: NONE_TAKEN,
    isRoutine: false,
  };
}

/** XState's type for inspected actors lacks some of their fields. */
function asActor(actor: unknown): ActorLike {
  return actor as ActorLike;
}
