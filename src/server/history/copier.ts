/** Decides when a server copies history, and from which other server. `copy.ts` does the copying. */

import { textOf } from '../../base/errors/text.ts';
import { HOUR_MS, SECOND_MS } from '../../base/time.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { HISTORY_COPY } from '../../rpc/methods/history.ts';
import type { RpcServerEntry } from '../../rpc/router-view.ts';
import type { Copy } from './capture.ts';
import { copyFrom } from './copy.ts';
import type { HistoryAccess } from './read.ts';

/** The pause after a failure doubles, because a copy may have cost the whole history in traffic. */
const RETRY = { firstMs: 5 * SECOND_MS, maxMs: HOUR_MS };
/** A server that has just started or stopped fails once or twice, and that is no news. */
const FAILURES_UNTIL_WARNING = 3;

const NOTHING_MORE = { files: [], spans: [], removed: [], newestMs: 0, isLast: true };

/** A server has given all that it has of the writes up to `through`, or has failed to. */
type Attempt =
  | { readonly log: number; readonly through: number }
  | { readonly failures: number; readonly nextMs: number };

export class HistoryCopier {
  readonly #access: HistoryAccess;
  readonly #attempts = new Map<string, Attempt>();

  constructor(access: HistoryAccess) {
    this.#access = access;
  }

  /** Asks one server that has not been asked for what is missing now. */
  async run(signal: AbortSignal): Promise<void> {
    const { own, pool, router } = this.#access;
    const { capture, deps } = own;
    const { covered, log } = capture.progress;
    const through = covered.at(-1)?.After ?? 0;
    if (through === 0 && !own.lacksEarlierEvents) return;
    // While the log is applied again after a start, it may bring what is missing.
    if (capture.copies.length > 0 || deps.stored().appliedIndex < through) return;
    const others = (router().datacenters[0]?.servers ?? []).filter(
      (one) => one.node !== deps.node && !pool.lacks(one, HISTORY_COPY),
    );
    const open = others.filter(({ node }) => {
      const last = this.#attempts.get(node);
      return !(last && 'through' in last && last.log === log && last.through >= through);
    });
    if (open.length === 0 && others.length > 0 && own.lacksEarlierEvents)
      capture.offer({ log, ...NOTHING_MORE });
    const next = open.find(({ node }) => this.#failureOf(node).nextMs <= deps.clock.monotonic());
    if (next === undefined) return;
    try {
      const copy = await this.#copyOf(next, signal);
      if (copy !== undefined) capture.offer(copy);
      if (copy?.files.length) deps.log.info('earlier history was copied', { from: next.node });
      this.#attempts.set(next.node, { log, through });
    } catch (error) {
      if (!signal.aborted) this.#failed(next.node, error);
    }
  }

  #copyOf(server: RpcServerEntry, signal: AbortSignal): Promise<Copy | undefined> {
    const { own, pool } = this.#access;
    return copyFrom(
      own,
      { node: server.node, ask: (asked) => pool.call(server, HISTORY_COPY, asked, { signal }) },
      signal,
    ).catch((error: unknown) => {
      if (isUnknownMethod(textOf(error))) return undefined;
      throw error;
    });
  }

  #failureOf(node: string) {
    const last = this.#attempts.get(node);
    return last && 'failures' in last ? last : { failures: 0, nextMs: -Infinity };
  }

  #failed(from: string, error: unknown): void {
    const { clock, log } = this.#access.own.deps;
    const failures = this.#failureOf(from).failures + 1;
    const pauseMs = Math.min(RETRY.maxMs, RETRY.firstMs * 2 ** (failures - 1));
    this.#attempts.set(from, { failures, nextMs: clock.monotonic() + pauseMs });
    if (failures !== FAILURES_UNTIL_WARNING) return;
    log.warn('earlier history cannot be copied, and is lost with the last server that has it', {
      from,
      error,
    });
  }
}
