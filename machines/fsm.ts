/**
 * The replicated state machine as an actor. It applies committed batches at once and answers each;
 * readers then see the new version of the state. Snapshots are frozen views that are read without
 * blocking it. A restore replaces the whole state; batches that raft commits during a restore wait.
 *
 * A costly batch is applied in slices, with pauses for other work. Raft names a snapshot after the last
 * entry that it has handed over, so a snapshot waits until the batch is complete.
 */

import { type SnapshotFrom, setup } from 'xstate';
import type { FastStep } from './fast-path.ts';
import type { Handle } from './handle.ts';
import type { Message, Reply } from './messages.ts';
import type { CommittedEntry, StateSnapshot } from './routes/raft.ts';

/** Batches that wait for a restore. Raft has only one under way at a time; more is a bug. */
export const WAITING_BATCHES_MAX = 16;

export interface Batch {
  readonly entries: readonly CommittedEntry[];
  readonly throughIndex: number;
}

interface RestoreRequest {
  readonly index: number;
  readonly chunks: Handle<AsyncIterable<Uint8Array>>;
  readonly reply: Reply<null>;
}

/** How a slice of entries, a pause or a restore ended. */
type FsmInternalEvent =
  | { readonly type: 'slice.ended'; readonly rest: readonly Batch[] }
  | { readonly type: 'pause.ended' }
  | { readonly type: 'restore.done' }
  | { readonly type: 'restore.failed'; readonly error: Error };

export type FsmEvent =
  | Message<'entries.committed'>
  | Message<'state.freeze'>
  | Message<'state.restore'>
  | Message<'state.adopt'>
  | FsmInternalEvent;

export interface FsmContext {
  /** The entries that wait for the end of a pause or of a restore. */
  readonly waiting: readonly Batch[];
  /** The snapshots that wait for the end of a batch. */
  readonly freezes: readonly Reply<StateSnapshot>[];
  readonly restoring: RestoreRequest | null;
}

/** Adds a batch to those that wait. Throws beyond the limit. */
function withWaiting(waiting: readonly Batch[], batch: Batch): readonly Batch[] {
  if (waiting.length >= WAITING_BATCHES_MAX) {
    throw new RangeError(`more than ${WAITING_BATCHES_MAX} batches committed during a restore`);
  }
  return [...waiting, batch];
}

const s = setup({
  types: { context: {} as FsmContext, events: {} as FsmEvent },
  guards: {
    isBatchComplete: ({ event }) => event.type === 'slice.ended' && event.rest.length === 0,
  },
  actions: {
    /** Clears the state of an earlier run: raft sends all entries again. */
    startEmpty: () => {},
    /** Apply the batches in order, and answer each. If time runs out, send `slice.ended`. */
    applyBatches: (_, _params: { readonly batches: readonly Batch[] }) => {},
    /** The same, but send `slice.ended` also if nothing is left. */
    resumeBatches: (_, _params: { readonly batches: readonly Batch[] }) => {},
    /** Apply the batches without a pause. */
    finishBatches: (_, _params: { readonly batches: readonly Batch[] }) => {},
    /** Send `pause.ended` when other work has run. */
    pause: () => {},
    /** Answer with the current state. */
    freeze: (_, _params: { readonly replies: readonly Reply<StateSnapshot>[] }) => {},
    refuseFreeze: (_, _params: { readonly reply: Reply<StateSnapshot> }) => {},
    /** Read the chunks, then send `restore.done` or `restore.failed`. */
    restore: (
      _,
      _params: { readonly index: number; readonly chunks: Handle<AsyncIterable<Uint8Array>> },
    ) => {},
    /** Exchange the state for that of another server, and answer. */
    adopt: (_, _params: Message<'state.adopt'>) => {},
    refuseRestore: (_, _params: { readonly reply: Reply<null> }) => {},
    answerRestore: (_, _params: { readonly reply: Reply<null> | undefined }) => {},
    failRestore: (
      _,
      _params: { readonly reply: Reply<null> | undefined; readonly error: Error },
    ) => {},
  },
});

const keepWaiting = s.assign(({ context, event }) =>
  event.type === 'entries.committed'
    ? { waiting: withWaiting(context.waiting, batchOf(event)) }
    : {},
);
const begin = s.assign(({ event }) =>
  event.type === 'state.restore' ? { restoring: restoreOf(event) } : {},
);
const end = s.assign(() => ({ restoring: null, waiting: [] }));
const keepRest = s.assign(({ event }) =>
  event.type === 'slice.ended' ? { waiting: event.rest } : {},
);
const postponeFreeze = s.assign(({ context, event }) =>
  event.type === 'state.freeze' ? { freezes: [...context.freezes, event.reply] } : {},
);
const forgetBatch = s.assign(() => ({ waiting: [], freezes: [] }));

function batchOf({ entries, throughIndex }: Message<'entries.committed'>): Batch {
  return { entries, throughIndex };
}

function restoreOf({ index, chunks, reply }: Message<'state.restore'>): RestoreRequest {
  return { index, chunks, reply };
}

const applyWaiting = {
  type: 'applyBatches',
  params: ({ context }: { readonly context: FsmContext }) => ({ batches: context.waiting }),
} as const;

const finishWaiting = { type: 'finishBatches', params: applyWaiting.params } as const;

const freezePostponed = {
  type: 'freeze',
  params: ({ context }: { readonly context: FsmContext }) => ({ replies: context.freezes }),
} as const;

export const fsmMachine = s.createMachine({
  id: 'fsm',
  description:
    'Applies the entries that raft has committed to the store, and makes and restores snapshots of it.',
  options: { maxIterations: 1000 },
  context: { waiting: [], freezes: [], restoring: null },
  entry: 'startEmpty',
  initial: 'serving',
  states: {
    serving: {
      description: 'It applies each committed batch of entries at once.',
      on: {
        'entries.committed': {
          actions: {
            type: 'applyBatches',
            params: ({ event }) => ({ batches: [batchOf(event)] }),
          },
        },
        'slice.ended': { target: 'pausing', actions: [keepRest, 'pause'] },
        'state.freeze': {
          actions: { type: 'freeze', params: ({ event }) => ({ replies: [event.reply] }) },
        },
        'state.adopt': { actions: { type: 'adopt', params: ({ event }) => event } },
        'state.restore': {
          target: 'restoring',
          actions: [begin, { type: 'restore', params: ({ event }) => restoreOf(event) }],
        },
      },
    },
    pausing: {
      description:
        'It lets other work run between the entries of a costly batch, while snapshots wait.',
      tags: ['routine'],
      on: {
        'pause.ended': { actions: { type: 'resumeBatches', params: applyWaiting.params } },
        'slice.ended': [
          { guard: 'isBatchComplete', target: 'serving', actions: [freezePostponed, forgetBatch] },
          { actions: [keepRest, 'pause'] },
        ],
        'state.freeze': { actions: postponeFreeze },
        // The other state is brought up to the last applied entry, and the rest of the batch follows.
        'state.adopt': { actions: { type: 'adopt', params: ({ event }) => event } },
        // Only a recovery from peers.json sends a batch before the last one is answered.
        'entries.committed': {
          target: 'serving',
          actions: [
            finishWaiting,
            freezePostponed,
            forgetBatch,
            { type: 'applyBatches', params: ({ event }) => ({ batches: [batchOf(event)] }) },
          ],
        },
        'state.restore': {
          target: 'restoring',
          actions: [
            finishWaiting,
            freezePostponed,
            forgetBatch,
            begin,
            { type: 'restore', params: ({ event }) => restoreOf(event) },
          ],
        },
      },
    },
    restoring: {
      description:
        'It replaces the whole store with a snapshot, while newly committed entries wait.',
      on: {
        'entries.committed': { actions: keepWaiting },
        'state.freeze': {
          actions: { type: 'refuseFreeze', params: ({ event }) => ({ reply: event.reply }) },
        },
        'state.restore': {
          actions: { type: 'refuseRestore', params: ({ event }) => ({ reply: event.reply }) },
        },
        'state.adopt': {
          actions: { type: 'refuseRestore', params: ({ event }) => ({ reply: event.reply }) },
        },
        'restore.done': {
          target: 'serving',
          actions: [
            {
              type: 'answerRestore',
              params: ({ context }) => ({ reply: context.restoring?.reply }),
            },
            applyWaiting,
            end,
          ],
        },
        'restore.failed': {
          target: 'serving',
          actions: [
            {
              type: 'failRestore',
              params: ({ context, event }) => ({
                reply: context.restoring?.reply,
                error: event.error,
              }),
            },
            applyWaiting,
            end,
          ],
        },
      },
    },
  },
});

/** The fast path for a batch while no restore is under way: the chart stays in `serving`. */
export function fsmFastPath(
  { status, value, context }: SnapshotFrom<typeof fsmMachine>,
  event: FsmEvent,
): FastStep<FsmContext> | undefined {
  if (status !== 'active' || value !== 'serving') return undefined;
  if (event.type !== 'entries.committed') return undefined;
  const batches = [batchOf(event)];
  return { context, orders: [{ type: 'applyBatches', params: { batches } }] };
}
