/**
 * Turns what `capture.ts` has queued into the lines of a recording. Only declared fields pass. It
 * remembers the last entry of each actor, from which it writes the beginning of each file.
 */

import type { Clock } from '../../world/world.ts';
import type { Captured, Tracked } from './capture.ts';
import { countCrowdRows } from './crowd.ts';
import { type Declaration, declarationOf, declaredFields, plainValue } from './declared.ts';
import {
  type Entry,
  type Origin,
  RECORDING_FORMAT,
  type Recorded,
  type RecordedActor,
} from './format.ts';
import { recordedLine } from './log-fields.ts';
import { scrubbed } from './scrub.ts';

/** A smaller difference between the two clocks comes from reading them one after the other. */
const CLOCK_STEP_MIN_MS = 100;

/** The paths that may be recorded, by the ID of a machine and by the type of a message. */
export interface Declarations {
  readonly contexts: Readonly<Record<string, readonly string[] | undefined>>;
  readonly messages: Readonly<Record<string, readonly string[] | undefined>>;
}

interface Written {
  actor: RecordedActor;
  valueText: string;
  contextText: string;
}

type Change = Extract<Captured, { readonly kind: 'news' | 'routine' }>;

const NO_PATHS: readonly string[] = [];

export class Encoder {
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>;
  readonly #declarations: Declarations;
  readonly #origin: Origin;
  readonly #run: number;
  readonly #trees = new Map<readonly string[], Declaration>();
  readonly #written = new Map<number, Written>();
  /** The wall clock minus the monotonic one. */
  #wallMs: number;
  /** The time of the latest entry. */
  #atMs: number;

  constructor(clock: Pick<Clock, 'now' | 'monotonic'>, declarations: Declarations, origin: Origin) {
    this.#clock = clock;
    this.#declarations = declarations;
    this.#origin = origin;
    this.#run = Math.round(clock.now());
    this.#atMs = this.#run;
    this.#wallMs = this.#run - clock.monotonic();
  }

  get atMs(): number {
    return this.#atMs;
  }

  /** The first line of a file: all actors as the lines so far have left them. */
  beginning(): string {
    const actors = Array.from(this.#written.values(), ({ actor }) => actor);
    const run = { format: RECORDING_FORMAT, run: this.#run, actors };
    return lineOf({ at: this.#atMs, kind: 'begin', ...this.#origin, ...run });
  }

  lines(queued: readonly Captured[]): readonly string[] {
    const lines = this.#clockLines();
    for (const captured of queued) {
      const at = Math.round(captured.at + this.#wallMs);
      this.#atMs = at;
      try {
        const entry = this.#entryOf(captured, at);
        if (entry !== undefined) lines.push(lineOf(entry));
      } catch {
        // One odd value must not end the recording.
        lines.push(lineOf({ at, kind: 'skipped', subject: 'unreadable values', count: 1 }));
      }
    }
    return lines;
  }

  #clockLines(): string[] {
    const before = this.#clock.monotonic();
    const wallMs = this.#clock.now() - before;
    const stepMs = Math.round(wallMs - this.#wallMs);
    // A process that was paused between the two readings would take the pause for a step.
    const wasPaused = this.#clock.monotonic() - before >= CLOCK_STEP_MIN_MS / 2;
    if (Math.abs(stepMs) < CLOCK_STEP_MIN_MS || wasPaused) return [];
    this.#wallMs = wallMs;
    this.#atMs += stepMs;
    return [lineOf({ at: this.#atMs, kind: 'clock', stepMs })];
  }

  #entryOf(captured: Captured, at: number): Entry | undefined {
    switch (captured.kind) {
      case 'news':
      case 'routine':
        return this.#change(captured, at);
      case 'end': {
        const { id } = captured.tracked;
        if (!this.#written.delete(id)) return undefined;
        if (captured.error === undefined) return { at, kind: 'end', id };
        return { at, kind: 'end', id, error: String(plainValue(captured.error) ?? 'it failed') };
      }
      case 'message': {
        const { from, to, message } = captured.letter;
        const fields = this.#fields(message, this.#declarations.messages[message.type]);
        return { at, kind: 'message', from, to, type: message.type, fields };
      }
      case 'log':
        return { at, kind: 'log', ...recordedLine(captured.line) };
      case 'traffic':
        return { at, kind: 'traffic', counts: captured.counts };
      case 'skipped':
        return { at, kind: 'skipped', subject: scrubbed(captured.subject), count: captured.count };
    }
  }

  #change({ kind, tracked, snapshot, cause: type }: Change, at: number): Entry | undefined {
    const { id, machine = '' } = tracked;
    // The value of a machine consists of the names of its states.
    const value = (snapshot.value ?? null) as Recorded;
    const declared = this.#fields(snapshot.context, this.#declarations.contexts[machine]);
    const crowd = countCrowdRows(tracked.actor.logic, snapshot.context);
    const context = crowd ? { crowd, ...declared } : declared;
    const [valueText, contextText] = [JSON.stringify(value), JSON.stringify(context)];
    const before = this.#written.get(id);
    const actor = { ...(before?.actor ?? identityOf(tracked)), value, context };
    this.#written.set(id, { actor, valueText, contextText });
    if (before === undefined) return { at, kind: 'actor', ...actor };
    // The types of XState's own events end with the ID of a child, which may be a user's text.
    const cause = type.startsWith('xstate.after.') ? type : scrubbed(type);
    const isSameContext = contextText === before.contextText;
    if (valueText === before.valueText) {
      return isSameContext ? undefined : { at, kind: 'context', id, cause, context };
    }
    const more = { ...(!isSameContext && { context }), ...(kind === 'routine' && ROUTINE) };
    return { at, kind: 'state', id, value, cause, ...more };
  }

  #fields(value: unknown, paths = NO_PATHS) {
    const tree = this.#trees.get(paths) ?? declarationOf(paths);
    this.#trees.set(paths, tree);
    return declaredFields(value, tree);
  }
}

const ROUTINE = { routine: true } as const;

function identityOf({ id, actor, machine, parent }: Tracked): RecordedActor {
  const { systemId, sessionId, src } = actor;
  // XState makes up the IDs of actors that were given none.
  const invoked = typeof src === 'string' && /^\d+\./.test(actor.id) ? src : actor.id;
  const name = systemId ?? (actor.id === sessionId ? (machine ?? sessionId) : invoked);
  return {
    id,
    name: scrubbed(name),
    ...(systemId !== undefined && { isNamed: true }),
    ...(parent !== undefined && { parent: parent.id }),
    ...(machine !== undefined && { machine }),
  };
}

export function lineOf(entry: Entry): string {
  return `${JSON.stringify(entry)}\n`;
}
