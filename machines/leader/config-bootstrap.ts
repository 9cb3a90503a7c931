/**
 * Writes the config entries of this server's configuration files while it leads the primary
 * datacenter: once, and only those that do not exist yet. Failed writes are retried, as an entry
 * may depend on another one that is written later.
 */

import { fromPromise, setup } from 'xstate';
import { doubledPauseMs } from '../../src/base/time.ts';

/** Pause after a failure: doubled each time, up to the maximum. */
const PAUSE_FIRST_MS = 1000;
const PAUSE_MOST_MS = 120_000;

const s = setup({
  types: { context: {} as { readonly failures: number } },
  actors: {
    /** Writes the missing entries. Rejects with the text to log. */
    write: fromPromise<void>(async () => {}),
  },
  actions: { announceRetry: (_, _params: { readonly error: unknown }) => {} },
  delays: {
    backoff: ({ context }) => doubledPauseMs(context.failures, PAUSE_FIRST_MS, PAUSE_MOST_MS),
  },
});

export const configBootstrapMachine = s.createMachine({
  id: 'config-bootstrap',
  description:
    'Writes the config entries of the configuration files to the store, unless they already exist.',
  options: { maxIterations: 1000 },
  context: { failures: 0 },
  initial: 'writing',
  states: {
    writing: {
      description: 'Writes the entries that the store lacks.',
      invoke: {
        src: 'write',
        onDone: 'written',
        onError: {
          target: 'backingOff',
          actions: [
            s.assign(({ context }) => ({ failures: context.failures + 1 })),
            { type: 'announceRetry', params: ({ event }) => ({ error: event.error }) },
          ],
        },
      },
    },
    backingOff: {
      description: 'An entry was refused, and is tried again after a pause.',
      tags: 'trouble',
      after: { backoff: 'writing' },
    },
    written: {
      description: 'All entries exist, and this leader does not write them again.',
    },
  },
});
