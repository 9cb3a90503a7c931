/**
 * Records events and messages of the process at low cost: references in ring buffers, counters for
 * the routes, and a table of actors. Nothing is converted to text here, but only when a viewer is
 * connected.
 */

import { type AnyStateMachine, type InspectionEvent, StateMachine } from 'xstate';
import type { RouteLine } from './stream.ts';

/**
 * Maximum number of recorded messages, and of events inside the actor system; the oldest are
 * overwritten. They have separate buffers, since the ticks of one actor would displace all
 * messages.
 */
export const EVENTS_MAX = 1000;
/** Maximum number of tracked actors; further ones are only counted. */
export const ACTORS_MAX = 5000;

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
}

/** The parts of an actor that the recorder reads. */
export interface ActorLike {
  readonly id: string;
  readonly sessionId: string;
  readonly systemId?: string | undefined;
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
}

export interface RouteCounter {
  readonly index: number;
  readonly line: RouteLine;
  count: number;
}

export class Recorder {
  readonly actors = new Map<string, ActorRecord>();
  readonly counters: readonly RouteCounter[];
  /** Increases with every change of an actor. */
  moment = 0;
  /** Total number of events and messages, and of messages alone. */
  entries = 0;
  messages = 0;
  untracked = 0;
  unlisted = 0;

  /** Wall clock, ms. */
  readonly now: () => number;
  readonly #messageRing: Entry[] = [];
  readonly #eventRing: Entry[] = [];
  readonly #countersByType = new Map<string, RouteCounter[]>();
  /** The message being delivered. The next event with the same object is its arrival. */
  #delivered: Entry | null = null;

  constructor(options: { readonly now: () => number; readonly routes: readonly RouteLine[] }) {
    this.now = options.now;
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
      case '@xstate.snapshot':
        this.#change(happened.actorRef.sessionId, happened.event.type);
        break;
    }
  };

  /** Receives every message that the bus delivers. */
  readonly observe = (letter: Letter): void => {
    this.messages += 1;
    this.#count(letter);
    this.#delivered = this.#add(letter, null, null, letter.message);
  };

  /** Recorded entries after number `after`, oldest first; at most the newest `max`. */
  entriesAfter(after: number, max: number): readonly Entry[] {
    const found: Entry[] = [];
    for (const ring of [this.#messageRing, this.#eventRing]) {
      for (const entry of ring) if (entry.number > after) found.push(entry);
    }
    return found.sort((a, b) => a.number - b.number).slice(-max);
  }

  /** Removes the actors that have ended. */
  sweep(): void {
    for (const [sessionId, { actor }] of this.actors) {
      if (actor.getSnapshot()?.status !== 'active') this.actors.delete(sessionId);
    }
  }

  #appear(actor: ActorLike, rootId: string): void {
    if (this.actors.size >= ACTORS_MAX) this.sweep();
    if (this.actors.size >= ACTORS_MAX) {
      this.untracked += 1;
      return;
    }
    this.moment += 1;
    const machine = actor.logic instanceof StateMachine ? (actor.logic as AnyStateMachine) : null;
    const changed = this.moment;
    this.actors.set(actor.sessionId, { actor, rootId, machine, changed, lastEvent: '' });
  }

  #receive(actor: ActorLike, source: ActorLike | null, event: { readonly type: string }): void {
    const delivered = this.#delivered;
    this.#delivered = null;
    if (delivered !== null && delivered.event === event) {
      delivered.actor = actor;
      return;
    }
    this.#add(null, actor, source, event);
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

  #count(letter: Letter): void {
    for (const counter of this.#countersByType.get(letter.message.type) ?? []) {
      if (counter.line.from !== letter.from || counter.line.to !== letter.to) continue;
      counter.count += 1;
      return;
    }
    this.unlisted += 1;
  }

  #add(
    letter: Letter | null,
    actor: ActorLike | null,
    source: ActorLike | null,
    event: { readonly type: string },
  ): Entry {
    this.entries += 1;
    const ring = letter ? this.#messageRing : this.#eventRing;
    // The index begins at 0, so that the ring has no holes while it fills.
    const place = ((letter ? this.messages : this.entries - this.messages) - 1) % EVENTS_MAX;
    const entry = ring[place] ?? { number: 0, at: 0, letter, actor, source, event };
    ring[place] = entry;
    entry.number = this.entries;
    entry.at = this.now();
    entry.letter = letter;
    entry.actor = actor;
    entry.source = source;
    entry.event = event;
    return entry;
  }
}

/** XState's type for inspected actors lacks some of their fields. */
function asActor(actor: unknown): ActorLike {
  return actor as ActorLike;
}
