/** Binds the copier of the history to this server's history, the other servers and the log. */

import { fromCallback, fromPromise } from 'xstate';
import {
  type CopierEvent,
  type CopyOutcome,
  type HistoryGaps,
  historyCopierMachine,
} from '../../machines/server/history-copier.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { isUnknownMethod } from '../../src/rpc/errors.ts';
import { HISTORY_COPY } from '../../src/rpc/methods/history.ts';
import { copyFrom } from '../../src/server/history/copy.ts';
import type { HistoryAccess } from '../../src/server/history/read.ts';
import { onBeats } from '../../src/world/beats.ts';

const EXAMINE_EVERY_MS = 5 * SECOND_MS;
const NOTHING_MORE = { files: [], spans: [], removed: [], newestMs: 0, isLast: true };

export function createHistoryCopierActor(access: HistoryAccess) {
  const { clock, log } = access.own.deps;
  return historyCopierMachine.provide({
    actors: {
      // An unchanged result is not sent, so that an idle server makes no transition.
      examine: fromCallback(({ sendBack }) => {
        let last: HistoryGaps | null = null;
        const run = (): void => {
          const lack = lackOf(access);
          if (sameValue(lack, last)) return;
          last = lack;
          const event: CopierEvent = { type: 'history.examined', lack, nowMs: clock.monotonic() };
          sendBack(event);
        };
        const failed = (error: unknown) =>
          log.error('failed to look for earlier history', { error });
        return onBeats(clock, { intervalMs: EXAMINE_EVERY_MS, run, failed }, 'next beat');
      }),
      copy: fromPromise(({ input, signal }) =>
        copy(access, input.source, signal).then(
          (): CopyOutcome => ({ nowMs: clock.monotonic() }),
          (cause: unknown): CopyOutcome => {
            const [error, nowMs] = [textOf(cause), clock.monotonic()];
            // A server that keeps no history has nothing to give.
            return isUnknownMethod(error) ? { nowMs } : { error, nowMs };
          },
        ),
      ),
    },
    actions: {
      endSearchForEvents: (_, found) => access.own.capture.offer({ ...found, ...NOTHING_MORE }),
      announceFailure: (_, { source: from, error }) => {
        const text =
          'earlier history cannot be copied, and is lost with the last server that has it';
        log.warn(text, { from, error });
      },
    },
  });
}

function otherServers({ own, pool, router }: HistoryAccess) {
  return (router().datacenters[0]?.servers ?? []).filter(
    (one) => one.node !== own.deps.node && !pool.lacks(one, HISTORY_COPY),
  );
}

function lackOf(access: HistoryAccess): HistoryGaps | null {
  const { capture, deps, lacksEarlierEvents: lacksEvents } = access.own;
  const { covered, log } = capture.progress;
  const through = covered.at(-1)?.After ?? 0;
  if (through === 0 && !lacksEvents) return null;
  // The last copy, or the log that is applied again after a start, may bring what is missing.
  if (capture.copies.length > 0 || deps.stored().appliedIndex < through) return null;
  // The router shuffles its servers.
  const servers = otherServers(access)
    .map(({ node }) => node)
    .sort();
  return { log, through, lacksEvents, servers };
}

async function copy(access: HistoryAccess, node: string, signal: AbortSignal): Promise<void> {
  const { own, pool } = access;
  const server = otherServers(access).find((one) => one.node === node);
  if (server === undefined) throw new Error('it is no longer alive');
  const copied = await copyFrom(
    own,
    { node, ask: (asked) => pool.call(server, HISTORY_COPY, asked, { signal }) },
    signal,
  );
  if (copied !== undefined) own.capture.offer(copied);
  if (copied?.files.length) own.deps.log.info('earlier history was copied', { from: node });
}
