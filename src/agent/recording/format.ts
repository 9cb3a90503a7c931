/**
 * The format of the flight recorder's files: one JSON object a line, in the order of events. Each
 * file starts with a `begin` entry that holds all actors, so it can be read without the files before
 * it. The inspector's page uses this file too, so it needs nothing of Node.
 */

export const RECORDING_FORMAT = 1;

export type Recorded =
  null | boolean | number | string | readonly Recorded[] | { readonly [key: string]: Recorded };

export type RecordedFields = { readonly [key: string]: Recorded };

/** The process that a recording is of. */
export interface Origin {
  readonly node: string;
  readonly datacenter: string;
  readonly release: string;
  readonly commit: string;
}

export interface RecordedActor {
  /** Unique within one run of the process. */
  readonly id: number;
  readonly name: string;
  /** Present if `name` is the one to which messages are sent. */
  readonly isNamed?: true;
  readonly parent?: number;
  readonly machine?: string;
  readonly value?: Recorded;
  /** Its declared fields, and in `crowd` the counts of `countCrowdRows`. */
  readonly context?: RecordedFields;
}

interface Bodies {
  /** `run` is the time at which the process began to record. A new value means a restart. */
  begin: Origin & {
    readonly format: number;
    readonly run: number;
    readonly actors: readonly RecordedActor[];
  };
  actor: RecordedActor;
  /** `context` is absent if it is the same as before. `cause` is the type of the event. */
  state: {
    readonly id: number;
    readonly value: Recorded;
    readonly cause: string;
    readonly context?: RecordedFields;
    readonly routine?: true;
  };
  /** The context has changed, and the state has not. */
  context: { readonly id: number; readonly cause: string; readonly context: RecordedFields };
  end: { readonly id: number; readonly error?: string };
  message: {
    readonly from: string;
    readonly to: string;
    readonly type: string;
    readonly fields: RecordedFields;
  };
  log: {
    readonly level: string;
    readonly actor: string;
    readonly text: string;
    readonly fields: RecordedFields;
  };
  /** All messages since the last such entry, also the routine ones, by `from type to`. */
  traffic: { readonly counts: { readonly [route: string]: number } };
  /** A machine, a type of message or a writer of log lines has exceeded its rate. */
  skipped: { readonly subject: string; readonly count: number };
  /** The entries from `since` on could not be written. */
  gap: { readonly since: number; readonly count: number; readonly reason: string };
  /** The wall clock was set. Earlier entries have the times of the old setting. */
  clock: { readonly stepMs: number };
  /** The process has ended by itself. A run without this entry was killed, or lost its disk. */
  stop: object;
}

/** `at` is the wall clock of the node, in ms. */
export type Entry<Kind extends keyof Bodies = keyof Bodies> = {
  [K in Kind]: { readonly at: number; readonly kind: K } & Bodies[K];
}[Kind];

type Shape = Readonly<Record<string, 'string' | 'number' | 'object' | 'string?' | 'object?'>>;

const ACTOR: Shape = { id: 'number', name: 'string', machine: 'string?', context: 'object?' };
const SHAPES: Readonly<Record<keyof Bodies, Shape>> = {
  begin: {
    ...{ node: 'string', datacenter: 'string', release: 'string', commit: 'string' },
    ...{ format: 'number', run: 'number', actors: 'object' },
  },
  actor: ACTOR,
  state: { id: 'number', cause: 'string', context: 'object?' },
  context: { id: 'number', cause: 'string', context: 'object' },
  end: { id: 'number', error: 'string?' },
  message: { from: 'string', to: 'string', type: 'string', fields: 'object' },
  log: { level: 'string', actor: 'string', text: 'string', fields: 'object' },
  traffic: { counts: 'object' },
  skipped: { subject: 'string', count: 'number' },
  gap: { since: 'number', count: 'number', reason: 'string' },
  clock: { stepMs: 'number' },
  stop: {},
};

/** The largest time that a `Date` can hold is some 30 times this. */
const TIME_MAX_MS = 2 ** 48;

function fits(value: unknown, shape: Shape): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(shape).every(([name, type]) => {
    const field: unknown = Reflect.get(value, name);
    if (field === undefined) return type.endsWith('?');
    return field !== null && type.startsWith(typeof field);
  });
}

function isEntry(value: unknown): value is Entry {
  if (!fits(value, { at: 'number', kind: 'string' })) return false;
  const { at, kind, actors } = value;
  if (Math.abs(Number(at)) > TIME_MAX_MS || !Object.hasOwn(SHAPES, String(kind))) return false;
  if (!fits(value, SHAPES[kind as keyof Bodies])) return false;
  return kind !== 'begin' || (Array.isArray(actors) && actors.every((one) => fits(one, ACTOR)));
}

export interface ReadEntries {
  readonly entries: readonly Entry[];
  /** Lines that are no entries, such as the last one before a loss of power. */
  readonly unreadable: number;
}

/** Never throws. */
export function entriesIn(text: string): ReadEntries {
  const entries: Entry[] = [];
  let unreadable = 0;
  for (const line of text.split('\n')) {
    if (line.trim() === '') continue;
    const value = parsedOrNull(line);
    if (isEntry(value)) entries.push(value);
    else unreadable += 1;
  }
  return { entries, unreadable };
}

function parsedOrNull(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return null;
  }
}
