/**
 * Tells a spoke's gateway when the Raft log has grown since the last report. It polls the log, because
 * a watch of the store fires only for the rows that it has read.
 */

import { sameValue } from '../../src/base/same-value.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { TrustReport } from '../../src/federation/paths/trust-report.ts';
import type { LogProgress } from '../../src/wire/tunnel/messages.ts';
import { onBeats } from '../../src/world/beats.ts';
import type { Clock } from '../../src/world/world.ts';

/** The pause between two looks at the log. The gateway passes the result on as often. */
const LOOK_MS = 5 * SECOND_MS;

/** Returns the function that ends the watch. */
export function watchProgress(
  clock: Clock,
  progress: () => LogProgress | undefined,
  told: () => TrustReport | undefined,
  changed: () => void,
): () => void {
  const run = (): void => {
    const report = told();
    if (report && 'host' in report && !sameValue(progress(), report.host.progress)) changed();
  };
  return onBeats(clock, { intervalMs: LOOK_MS, run, failed: changed }, 'next beat');
}
