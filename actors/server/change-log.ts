/** Every second on each server: notes what has changed, for `/v1/federation/changes`. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { Comparison } from '../../src/federation/changes/compare.ts';
import type { ChangeLog } from '../../src/federation/changes/log.ts';
import { type ChangeSources, subjectsOf } from '../../src/federation/changes/subjects.ts';
import type { Log } from '../../src/world/log/log.ts';
import { atOnceOrInTurns } from '../../src/world/turns.ts';
import { child } from '../assembly/child.ts';
import { everyBeat } from '../every-beat.ts';

export function changeLogSpec(log: Log, sources: ChangeSources, changes: ChangeLog): ChildSpec {
  const comparisons = subjectsOf(sources).map((subject) => new Comparison(subject));
  function* compareAll() {
    for (const comparison of comparisons) changes.add(yield* comparison.changes());
  }
  const logic = everyBeat(sources.clock, {
    intervalMs: SECOND_MS,
    run: (signal) => atOnceOrInTurns(compareAll(), sources.clock, signal),
    failed: (error) => log.error('failed to note the changes', { error }),
  });
  return child('change-log', logic);
}
