/** Binds the state machine to its store: the store is written only from here. */

import { withFastPath } from '../machines/fast-path.ts';
import { type Batch, fsmFastPath, fsmMachine } from '../machines/fsm.ts';
import type { Message } from '../machines/messages.ts';
import type { Post } from '../machines/routes.ts';
import { isFatal } from '../src/base/errors/fatal.ts';
import { toError } from '../src/base/errors/text.ts';
import type { Fsm } from '../src/state/fsm/fsm.ts';
import type { LockDelays } from '../src/state/store/lock-delays.ts';
import { paced, TURN_MS } from '../src/world/turns.ts';
import type { Clock } from '../src/world/world.ts';
import { objectOf } from './handles.ts';
import { answer, refuse } from './replies.ts';
import { tell } from './tell.ts';

export interface FsmDeps {
  readonly post: Post<'fsm'>;
  readonly fsm: Fsm;
  /**
   * Records the keys whose sessions ended; the leader checks it before it allows a key to be
   * locked.
   */
  readonly lockDelays: LockDelays;
  readonly clock: Clock;
}

/** After applying entries for this long, the state machine lets other work run. */
export const SLICE_MS = 10;

/** A frozen state is only checksummed and written, which is quick for so many bytes. */
const FROZEN_PIECE_BYTES = 256 * 1024;

const RESTORING = 'the state is being restored';

/**
 * Start it with the systemId `fsm`, before raft. Whenever it restarts, raft must restart too: the
 * raft node keeps the applied index only in memory. Fails when a command is unknown.
 */
export function createFsmActor(deps: FsmDeps): typeof fsmMachine {
  const { post, fsm, lockDelays, clock } = deps;
  let startedBefore = false;
  let workedMs = 0;
  /**
   * Raft sends its next batch as soon as it has the answer. After some time of continuous work, the
   * answer is delayed so that other events are processed first.
   */
  const report = (message: Message<'entries.applied'>): void => {
    if (workedMs < TURN_MS) {
      post.send('raft', message);
      return;
    }
    workedMs = 0;
    clock.setTimeout(() => post.send('raft', message), 0);
  };
  /** `ended` gets what is left. It is called before raft hears of the entries, and can send more. */
  const applySlice = (
    batches: readonly Batch[],
    limitMs: number,
    ended?: (rest: readonly Batch[]) => void,
  ): void => {
    const beganMs = clock.monotonic();
    const shouldPause = (): boolean => clock.monotonic() - beganMs >= limitMs;
    const { reports, rest } = applyUntilPause(deps, batches, shouldPause);
    // A pause lets other events in anyway, and a delayed report could be overtaken by the next one.
    const isFinal = rest.length === 0 && reports.length === 1 && Number.isFinite(limitMs);
    workedMs = isFinal ? workedMs + clock.monotonic() - beganMs : 0;
    ended?.(rest);
    for (const message of reports) report(message);
  };
  const machine = fsmMachine.provide({
    actions: {
      startEmpty: () => {
        if (startedBefore) fsm.reset();
        startedBefore = true;
      },
      applyBatches: ({ self }, { batches }) =>
        applySlice(batches, SLICE_MS, (rest) => {
          if (rest.length > 0) tell(self, { type: 'slice.ended', rest });
        }),
      resumeBatches: ({ self }, { batches }) =>
        applySlice(batches, SLICE_MS, (rest) => tell(self, { type: 'slice.ended', rest })),
      finishBatches: (_, { batches }) => applySlice(batches, Number.POSITIVE_INFINITY),
      pause: ({ self }) => void clock.setTimeout(() => tell(self, { type: 'pause.ended' }), 0),
      freeze: (_, { replies }) => {
        for (const reply of replies) {
          const { index, chunks } = fsm.freeze();
          answer(reply, {
            index,
            chunks: paced(chunks, clock, 'raft or gossip', FROZEN_PIECE_BYTES),
            release: () => {},
          });
        }
      },
      refuseFreeze: (_, { reply }) => refuse(reply, new Error(RESTORING)),
      restore: ({ self }, { index, chunks }) => {
        fsm.restore(paced(objectOf(chunks), clock, 'raft or gossip'), index).then(
          () => tell(self, { type: 'restore.done' }),
          (error: unknown) => tell(self, { type: 'restore.failed', error: toError(error) }),
        );
      },
      adopt: (_, { replacement, reply }) => {
        try {
          fsm.adopt(objectOf(replacement));
          answer(reply, null);
        } catch (error) {
          refuse(reply, toError(error));
        }
      },
      refuseRestore: (_, { reply }) => refuse(reply, new Error(RESTORING)),
      answerRestore: (_, { reply }) => {
        lockDelays.clear();
        if (reply) answer(reply, null);
      },
      failRestore: (_, { reply, error }) => {
        const text = `failed to restore snapshot: ${error.message}`;
        if (reply) refuse(reply, isFatal(error) ? error : new Error(text, { cause: error }));
      },
    },
  });
  return withFastPath(machine, fsmFastPath);
}

/** Returns the messages for raft, and the entries that are left. */
function applyUntilPause(
  { fsm, lockDelays }: FsmDeps,
  batches: readonly Batch[],
  shouldPause: () => boolean,
): { readonly reports: readonly Message<'entries.applied'>[]; readonly rest: readonly Batch[] } {
  const reports: Message<'entries.applied'>[] = [];
  for (const { entries, throughIndex } of batches) {
    const { responses, effects } = fsm.apply(entries, throughIndex, shouldPause);
    for (const delay of effects.lockDelays) lockDelays.begin(delay);
    const pausedAfter =
      responses.length < entries.length ? entries[responses.length - 1] : undefined;
    reports.push({
      type: 'entries.applied',
      throughIndex: pausedAfter?.index ?? throughIndex,
      responses,
    });
    if (pausedAfter === undefined) continue;
    const left = { entries: entries.slice(responses.length), throughIndex };
    return { reports, rest: [left, ...batches.slice(reports.length)] };
  }
  return { reports, rest: [] };
}
