/** Binds the buffered writer to the files of the history or of the audit stream. */

import { fromCallback } from 'xstate';
import {
  type BufferedWriterEvent,
  bufferedWriterMachine,
} from '../../machines/agent/buffered-writer.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { toError } from '../../src/base/errors/text.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { onBeats } from '../../src/world/beats.ts';
import type { Clock } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import { tell } from '../tell.ts';

/** The last write may take this long. A disk that hangs does not keep the agent from stopping. */
const SHUTDOWN_MS = 2 * SECOND_MS;

export interface BufferedFiles {
  open(): Promise<void>;
  write(): Promise<void>;
  /** Asked every second. */
  hasWork(): boolean;
  /** Calls `wake` when records must not wait for the next second. Returns the function that ends this. */
  watch(wake: () => void): () => void;
  noteStop(): void;
  /** Called once when writes begin to fail, and with `undefined` when they work again. */
  report(failure: Error | undefined): void;
}

export function bufferedWriterSpec(id: string, clock: Clock, files: BufferedFiles): ChildSpec {
  type Self = { send(event: BufferedWriterEvent): void; getSnapshot(): { status: string } };
  const run = (self: Self, work: Promise<void>, type: 'files.opened' | 'files.written'): void => {
    work.then(
      () => tell(self, { type }),
      (error: unknown) => tell(self, { type: 'files.failed', error: toError(error) }),
    );
  };
  const logic = bufferedWriterMachine.provide({
    actors: {
      watchRecords: fromCallback(({ sendBack }) => {
        let isWoken = false;
        const due = (): void => {
          isWoken = false;
          sendBack({ type: 'work.due' });
        };
        // The state machine calls it, and must not wait even for a transition.
        const unwatch = files.watch(() => {
          if (!isWoken) clock.setTimeout(due, 0);
          isWoken = true;
        });
        const look = (): void => void (files.hasWork() && due());
        const failed = (error: unknown) => files.report(toError(error));
        const stop = onBeats(clock, { intervalMs: SECOND_MS, run: look, failed }, 'next beat');
        return () => {
          unwatch();
          stop();
        };
      }),
    },
    actions: {
      open: ({ self }) => run(self, files.open(), 'files.opened'),
      write: ({ self }) => run(self, files.write(), 'files.written'),
      noteStop: () => files.noteStop(),
      announceFailure: (_, { error }) => files.report(error),
      announceRecovery: () => files.report(undefined),
    },
  });
  return child(id, logic, { shutdownMs: SHUTDOWN_MS });
}
