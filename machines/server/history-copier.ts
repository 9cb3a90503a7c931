/**
 * Runs on each server that keeps a history, and decides when it copies the part that it lacks, and from
 * which other server. Each of them is asked once for each hole, one after the other, because any one may
 * have only a part. One that fails is asked again after a pause.
 */

import { assign, fromCallback, fromPromise, setup } from 'xstate';
import { HOUR_MS, SECOND_MS } from '../../src/base/time.ts';
import { outputOf } from '../invoked.ts';

/** The pause after a failure doubles, because a copy may have cost the whole history in traffic. */
const RETRY = { firstMs: 5 * SECOND_MS, maxMs: HOUR_MS };
/** A server that has just started or stopped fails once or twice, and that is no news. */
const FAILURES_UNTIL_WARNING = 3;

/** What the history of this server lacks. */
export interface HistoryGaps {
  /** Counts the Raft logs that the history has recorded. */
  readonly log: number;
  /** The index at which the last hole ends; 0 if there is none. */
  readonly through: number;
  /** It lacks the events from before the first start of this server. */
  readonly lacksEvents: boolean;
  /** The other servers that keep a history. */
  readonly servers: readonly string[];
}

export interface CopyOutcome {
  /** Absent if the server has given all that it has. */
  readonly error?: string;
  /** The monotonic time at its end. */
  readonly nowMs: number;
}

/** `lack` is `null` if nothing is missing, or if it is too early to tell. */
export interface CopierEvent {
  readonly type: 'history.examined';
  readonly lack: HistoryGaps | null;
  readonly nowMs: number;
}

/** A server has given all that it has of the writes up to `through`, or has failed to. */
type Attempt =
  Pick<HistoryGaps, 'log' | 'through'> | { readonly failures: number; readonly nextMs: number };

interface CopierContext {
  readonly lack: HistoryGaps | null;
  readonly nowMs: number;
  /** The last one with each server, by its name. */
  readonly attempts: ReadonlyMap<string, Attempt>;
  /** The server that is being asked, or was asked last. */
  readonly source: string;
}

function failureWith({ attempts }: CopierContext, server: string) {
  const last = attempts.get(server);
  return last && 'failures' in last ? last : { failures: 0, nextMs: 0 };
}

/** The servers that have not yet given what is missing now. */
function openServers({ lack, attempts }: CopierContext): readonly string[] {
  return (lack?.servers ?? []).filter((server) => {
    const last = attempts.get(server);
    return !(last && 'through' in last && last.log === lack?.log && last.through >= lack.through);
  });
}

function dueServer(context: CopierContext): string | undefined {
  return openServers(context).find((one) => failureWith(context, one).nextMs <= context.nowMs);
}

function endOfPauseMs(context: CopierContext): number {
  return Math.min(...openServers(context).map((one) => failureWith(context, one).nextMs));
}

function afterCopy(context: CopierContext, { error, nowMs }: CopyOutcome): Partial<CopierContext> {
  const { lack, source } = context;
  const failures = failureWith(context, source).failures + 1;
  const pauseMs = Math.min(RETRY.maxMs, RETRY.firstMs * 2 ** (failures - 1));
  const attempt =
    error === undefined
      ? { log: lack?.log ?? 0, through: lack?.through ?? 0 }
      : { failures, nextMs: nowMs + pauseMs };
  return { nowMs, attempts: new Map(context.attempts).set(source, attempt) };
}

const s = setup({
  types: { context: {} as CopierContext, events: {} as CopierEvent },
  actors: {
    /** Sends `history.examined` within a few seconds, and then whenever the result differs. */
    examine: fromCallback(() => {}),
    /** Hands what it has copied to the writer of the history. It never rejects. */
    copy: fromPromise<CopyOutcome, { readonly source: string }>(() => new Promise(() => {})),
  },
  actions: {
    /** Tells the history that no server has more of the earlier events. */
    endSearchForEvents: (_, _params: { readonly log: number }) => {},
    announceFailure: (_, _params: { readonly source: string; readonly error: string }) => {},
    noteLack: assign(({ event: { lack, nowMs } }) => ({ lack, nowMs })),
    chooseSource: assign({ source: ({ context }) => dueServer(context) ?? '' }),
    noteOutcome: assign(({ context, event }) => afterCopy(context, outputOf<CopyOutcome>(event))),
    noteEndOfPause: assign({ nowMs: ({ context }) => endOfPauseMs(context) }),
  },
  guards: {
    lacksNothing: ({ context }) => context.lack === null,
    isServerDue: ({ context }) => dueServer(context) !== undefined,
    isServerOpen: ({ context }) => openServers(context).length > 0,
    haveAllGivenEvents: ({ context: { lack } }) =>
      lack?.lacksEvents === true && lack.servers.length > 0,
    isFailureLasting: ({ context, event }) =>
      outputOf<CopyOutcome>(event).error !== undefined &&
      failureWith(context, context.source).failures + 1 === FAILURES_UNTIL_WARNING,
  },
  delays: { pause: ({ context }) => endOfPauseMs(context) - context.nowMs },
});

export const historyCopierMachine = s.createMachine({
  id: 'history-copier',
  description: 'Copies from the other servers the part of the history that this server lacks.',
  options: { maxIterations: 1000 },
  context: { lack: null, nowMs: 0, attempts: new Map(), source: '' },
  initial: 'watching',
  states: {
    watching: {
      description: 'No copy is running, and the history is examined for holes every few seconds.',
      invoke: { src: 'examine' },
      on: { 'history.examined': { target: '.choosing', actions: 'noteLack' } },
      initial: 'idle',
      states: {
        idle: {
          description: 'Nothing is known to be missing, or the last copy is still being stored.',
        },
        choosing: {
          description: 'It looks for a server that has not been asked for what is missing.',
          always: [
            { guard: 'lacksNothing', target: 'idle' },
            { guard: 'isServerDue', target: '#history-copier.copying', actions: 'chooseSource' },
            { guard: 'isServerOpen', target: 'pausing' },
            {
              guard: 'haveAllGivenEvents',
              target: 'exhausted',
              actions: {
                type: 'endSearchForEvents',
                params: ({ context }) => ({ log: context.lack?.log ?? 0 }),
              },
            },
            { target: 'exhausted' },
          ],
        },
        pausing: {
          description: 'The servers that may have more have failed, and are asked again later.',
          after: { pause: { target: 'choosing', actions: 'noteEndOfPause' } },
        },
        exhausted: {
          description: 'All other servers have given what they have, so only a new one can help.',
        },
      },
    },
    copying: {
      description:
        'It fetches the files of one server, and keeps the records that are missing here.',
      invoke: {
        src: 'copy',
        input: ({ context: { source } }) => ({ source }),
        onDone: [
          {
            guard: 'isFailureLasting',
            target: 'watching',
            actions: [
              {
                type: 'announceFailure',
                params: ({ context: { source }, event }) => ({
                  source,
                  error: event.output.error ?? '',
                }),
              },
              'noteOutcome',
            ],
          },
          { target: 'watching', actions: 'noteOutcome' },
        ],
      },
    },
  },
});
