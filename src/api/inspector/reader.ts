/** Computes what has changed since a viewer's last batch, as objects to send. */

import type { AnyStateMachine } from 'xstate';
import { countCrowdRows, crowdOf } from '../../agent/recording/crowd.ts';
import type { Declaration } from '../../agent/recording/declared.ts';
import { boundedFields, boundedJson, CONTEXT_BOUNDS, EVENT_BOUNDS } from './bounded-json.ts';
import { configJson, pathOf } from './chart.ts';
import {
  type ActorLike,
  type ActorRecord,
  type Entry,
  EVENTS_MAX,
  type Recorder,
  type SafeFields,
} from './recorder.ts';
import {
  type ActorAppeared,
  type ActorEnded,
  type ActorSnapshot,
  type Census,
  type EventReceived,
  type ForPage,
  type Json,
  type MessageSent,
  PROTOCOL_VERSION,
  type SnapshotChanged,
  type StateEntered,
  type Supervision,
  type Traffic,
} from './stream.ts';

/** Maximum number of events per batch. Beyond it, the newest are sent, the others counted. */
const BATCH_EVENTS_MAX = 250;
/** Maximum number of changed actors per batch; the others follow in the next ones. */
const BATCH_ACTORS_MAX = 50;

/** The end of a path. The error that has ended an actor is shown, as it is in a recording. */
const WHOLE: Declaration = new Map();

export class Reader {
  dropped = 0;
  readonly #recorder: Recorder;
  readonly #seen = new Map<ActorRecord, number>();
  readonly #counts: number[];
  #lastEntry = 0;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
    this.#counts = recorder.counters.map(() => 0);
  }

  /** Returns the changes since the last call. Actors come first, since events refer to them. */
  take(): ForPage[] {
    const news: ForPage[] = [];
    this.#takeActors(news);
    this.#takeEntries(news);
    this.#takeTraffic(news);
    return news;
  }

  #takeActors(news: ForPage[]): void {
    const [now, safe] = [this.#recorder.now(), this.#recorder.safe];
    const changed = [...this.#recorder.actors.values()].filter(
      (record) => record.changed > (this.#seen.get(record) ?? 0),
    );
    // The actors that have waited longest come first; new ones are in order of creation.
    changed.sort((a, b) => (this.#seen.get(a) ?? 0) - (this.#seen.get(b) ?? 0));
    const fresh = changed.filter((record) => !this.#seen.has(record));
    const known = changed.filter((record) => this.#seen.has(record));
    for (const record of fresh) news.push(actorAppeared(record, now, safe));
    for (const record of known.slice(0, BATCH_ACTORS_MAX))
      news.push(snapshotChanged(record, now, safe));
    for (const record of [...fresh, ...known.slice(0, BATCH_ACTORS_MAX)]) {
      const supervision = supervisionOf(record);
      if (supervision) news.push(supervision);
      const census = censusOf(record);
      if (census) news.push(census);
      this.#seen.set(record, record.changed);
    }
    this.#recorder.sweep();
    for (const record of this.#seen.keys()) {
      const { sessionId } = record.actor;
      if (this.#recorder.actors.get(sessionId) === record) continue;
      this.#seen.delete(record);
      news.push({ type: '@mobius.ended', sessionId } satisfies ActorEnded);
    }
  }

  #takeEntries(news: ForPage[]): void {
    const { safe } = this.#recorder;
    const happened = this.#recorder.entries - this.#lastEntry;
    // The first batch contains all recorded entries.
    const max = this.#lastEntry === 0 ? 4 * EVENTS_MAX : BATCH_EVENTS_MAX;
    const entries = happened === 0 ? [] : this.#recorder.entriesAfter(this.#lastEntry, max);
    for (const entry of entries) {
      const told = messageSent(entry, safe) ?? stateEntered(entry) ?? eventReceived(entry, safe);
      if (told) news.push(told);
    }
    if (this.#lastEntry > 0) this.dropped += happened - entries.length;
    this.#lastEntry = this.#recorder.entries;
  }

  #takeTraffic(news: ForPage[]): void {
    const counts: [number, number][] = [];
    for (const { index, count } of this.#recorder.counters) {
      if (this.#counts[index] === count) continue;
      this.#counts[index] = count;
      counts.push([index, count]);
    }
    if (counts.length > 0) news.push({ type: '@mobius.traffic', counts } satisfies Traffic);
  }
}

/** Converts the changes to the protocol of Stately's inspector. */
export function forStately(news: readonly ForPage[], recorder: Recorder): readonly ForPage[] {
  const byName = new Map<string, ActorLike>();
  for (const { actor } of recorder.actors.values()) {
    if (actor.systemId !== undefined) byName.set(actor.systemId, actor);
  }
  return news.flatMap((one): readonly ForPage[] => {
    switch (one.type) {
      case '@xstate.actor': {
        const record = recorder.actors.get(one.sessionId);
        return [{ ...one, definition: definitionOf(record?.machine ?? null, one.name) }];
      }
      case '@xstate.event':
        return [{ ...one, rootId: recorder.actors.get(one.sessionId)?.rootId ?? one.rootId }];
      case '@xstate.snapshot':
        return [one];
      case '@mobius.message': {
        const { sessionId, event, id, createdAt } = one;
        if (sessionId === null) return [];
        const rootId = recorder.actors.get(sessionId)?.rootId ?? sessionId;
        const sourceId = byName.get(one.from)?.sessionId ?? null;
        const base = { sessionId, rootId, createdAt, id, _version: PROTOCOL_VERSION };
        return [{ type: '@xstate.event', event, sourceId, ...base } satisfies EventReceived];
      }
      default:
        return [];
    }
  });
}

function definitionOf(machine: AnyStateMachine | null, name: string): string {
  return machine ? configJson(machine) : JSON.stringify({ id: name });
}

function actorAppeared(record: ActorRecord, now: number, safe: SafeFields): ActorAppeared {
  const { actor, machine } = record;
  return {
    type: '@xstate.actor',
    name: nameOf(actor, machine),
    parentId: actor._parent?.sessionId ?? null,
    snapshot: snapshotOf(record, safe),
    systemId: actor.systemId ?? null,
    machine: machine?.id ?? null,
    ...identity(record, now),
  };
}

/** Replaces IDs generated by XState with the machine's ID or the name of the invocation. */
function nameOf({ id, sessionId, src }: ActorLike, machine: AnyStateMachine | null): string {
  if (id === sessionId && machine) return machine.id;
  return typeof src === 'string' && /^\d+\./.test(id) ? src : id;
}

function snapshotChanged(record: ActorRecord, now: number, safe: SafeFields): SnapshotChanged {
  return {
    type: '@xstate.snapshot',
    event: { type: record.lastEvent },
    snapshot: snapshotOf(record, safe),
    ...identity(record, now),
  };
}

function identity(record: ActorRecord, now: number) {
  return {
    sessionId: record.actor.sessionId,
    rootId: record.rootId,
    createdAt: String(now),
    id: `s${record.changed}`,
    _version: PROTOCOL_VERSION,
  };
}

function snapshotOf({ actor, machine }: ActorRecord, safe: SafeFields): ActorSnapshot {
  const snapshot = actor.getSnapshot();
  if (!snapshot) return { status: 'active' };
  const { status, value, context, output, error } = snapshot;
  const json = (part: unknown, paths?: Declaration): Json =>
    boundedJson(part, CONTEXT_BOUNDS, paths);
  return {
    status,
    // The value of a machine consists of the names of its states.
    ...(value !== undefined && { value: machine ? (value as Json) : json(value) }),
    ...(context !== undefined && { context: json(context, safe.contexts.get(machine?.id ?? '')) }),
    ...(output !== undefined && { output: json(output) }),
    ...(error !== undefined && { error: json(error, WHOLE) }),
  };
}

function eventReceived(entry: Entry, safe: SafeFields): EventReceived | undefined {
  if (!entry.actor || !entry.event) return undefined;
  const { sessionId } = entry.actor;
  return {
    type: '@xstate.event',
    event: eventJson(entry.event, safe),
    sourceId: entry.source?.sessionId ?? null,
    sessionId,
    rootId: sessionId,
    createdAt: String(entry.at),
    id: `e${entry.number}`,
    _version: PROTOCOL_VERSION,
  };
}

function messageSent(entry: Entry, safe: SafeFields): MessageSent | undefined {
  if (!entry.letter) return undefined;
  return {
    type: '@mobius.message',
    id: `e${entry.number}`,
    createdAt: String(entry.at),
    from: entry.letter.from,
    to: entry.letter.to,
    event: eventJson(entry.letter.message, safe),
    sessionId: entry.actor?.sessionId ?? null,
    ...(entry.isRoutine && { routine: true }),
  };
}

function stateEntered(entry: Entry): StateEntered | undefined {
  const { actor, entered, event, number, at } = entry;
  if (actor === null || entered === null) return undefined;
  return {
    type: '@mobius.state',
    id: `e${number}`,
    createdAt: String(at),
    sessionId: actor.sessionId,
    name: actor.systemId ?? actor.id,
    state: entered,
    cause: event?.type ?? '',
    taken: entry.taken.flatMap(({ source, target = [] }) =>
      target.map((state) => [pathOf(source), pathOf(state)] as const),
    ),
    ...(entry.isRoutine && { routine: true }),
  };
}

function eventJson(event: { readonly type: string }, safe: SafeFields): MessageSent['event'] {
  const { type, ...rest } = event;
  const fields = boundedFields(rest, EVENT_BOUNDS, safe.messages.get(type));
  return { ...fields, ...('reply' in rest && { reply: 'awaited' }), type };
}

function censusOf({ actor, machine, ended = {} }: ActorRecord): Census | undefined {
  const context = actor.getSnapshot()?.context;
  if (crowdOf(machine) === undefined || context === undefined) return undefined;
  const counts = countCrowdRows(machine, context);
  return { type: '@mobius.census', sessionId: actor.sessionId, counts: { ...counts, ...ended } };
}

interface SupervisorContextLike {
  readonly strategy: string;
  readonly intensity: number;
  readonly recentRestarts: number;
  readonly view: Supervision['children'];
}

function supervisionOf({ actor, machine }: ActorRecord): Supervision | undefined {
  if (machine?.id !== 'supervisor') return undefined;
  const context = actor.getSnapshot()?.context as SupervisorContextLike | undefined;
  if (!context) return undefined;
  return {
    type: '@mobius.supervision',
    sessionId: actor.sessionId,
    strategy: context.strategy,
    intensity: context.intensity,
    recentRestarts: context.recentRestarts,
    children: context.view,
  };
}
