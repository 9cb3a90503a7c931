/**
 * Moves records from memory to their files: those of the history of changes, and the lines of the audit
 * stream. Nothing waits for this actor. While the disk fails or hangs, the records stay in memory up to
 * a limit, and what is lost beyond it is a marked gap.
 */

import { fromCallback, setup } from 'xstate';

const RETRY_MS = 5_000;

export type BufferedWriterEvent =
  /** There are records to write. */
  | { readonly type: 'work.due' }
  | { readonly type: 'files.opened' }
  | { readonly type: 'files.written' }
  | { readonly type: 'files.failed'; readonly error: Error }
  | { readonly type: 'shutdown' };

export interface BufferedWriterContext {
  readonly isOpen: boolean;
  /** Records have come that the running write does not have. */
  readonly isDue: boolean;
  readonly isFailing: boolean;
  readonly isStopping: boolean;
}

const writerSetup = setup({
  types: { context: {} as BufferedWriterContext, events: {} as BufferedWriterEvent },
  actors: {
    /** Sends `work.due` each second while there are records, and at once if there are many. */
    watchRecords: fromCallback(() => {}),
  },
  actions: {
    /** Answered by `files.opened` or `files.failed`. */
    open: () => {},
    /** Answered by `files.written` or `files.failed`. */
    write: () => {},
    /** Adds the last record, which says that the agent has stopped in order. */
    noteStop: () => {},
    announceFailure: (_, _params: { readonly error: Error }) => {},
    announceRecovery: () => {},
  },
  guards: {
    isOpen: ({ context }) => context.isOpen,
    isDue: ({ context }) => context.isDue,
    isFailing: ({ context }) => context.isFailing,
    isStopping: ({ context }) => context.isStopping,
  },
  delays: { retry: RETRY_MS },
});

const noteOpen = writerSetup.assign({ isOpen: true });
const noteDue = writerSetup.assign({ isDue: true });
const takeDue = writerSetup.assign({ isDue: false });
const noteStopping = writerSetup.assign({ isStopping: true, isDue: true });
const noteFailing = writerSetup.assign({ isFailing: true, isDue: true });
const noteRecovery = writerSetup.assign({ isFailing: false });

export const bufferedWriterMachine = writerSetup.createMachine({
  id: 'buffered-writer',
  description:
    'Writes the records of the history or of the audit stream from memory to the disk, and tries again while that fails.',
  context: { isOpen: false, isDue: false, isFailing: false, isStopping: false },
  initial: 'opening',
  options: { maxIterations: 1000 },
  invoke: { src: 'watchRecords' },
  on: {
    'work.due': { actions: noteDue },
    shutdown: { actions: ['noteStop', noteStopping] },
    'files.failed': [
      { guard: 'isStopping', target: '.stopped' },
      { guard: 'isFailing', target: '.failing', actions: noteFailing },
      {
        target: '.failing',
        actions: [
          noteFailing,
          { type: 'announceFailure', params: ({ event }) => ({ error: event.error }) },
        ],
      },
    ],
  },
  states: {
    opening: {
      description: 'It reads where the files end, so that it continues there.',
      entry: 'open',
      on: { 'files.opened': { target: 'idle', actions: noteOpen } },
    },
    idle: {
      description: 'No record is due to be written.',
      tags: 'routine',
      always: [
        { guard: 'isDue', target: 'writing' },
        { guard: 'isStopping', target: 'stopped' },
      ],
    },
    writing: {
      description:
        'It writes the records that have come since the last write, and makes them durable.',
      tags: 'routine',
      entry: [takeDue, 'write'],
      on: {
        'files.written': [
          { guard: 'isFailing', target: 'idle', actions: [noteRecovery, 'announceRecovery'] },
          { target: 'idle' },
        ],
      },
    },
    failing: {
      description:
        'The disk is full, fails or hangs, so the records stay in memory until the next attempt.',
      tags: 'trouble',
      always: { guard: 'isStopping', target: 'retrying' },
      after: { retry: 'retrying' },
    },
    retrying: {
      description: 'It repeats the step that has failed.',
      tags: 'trouble',
      always: [{ guard: 'isOpen', target: 'writing' }, { target: 'opening' }],
    },
    stopped: { description: 'The agent has stopped, and nothing more is written.', type: 'final' },
  },
});
