/** `Operator.Changes` on a server. */

import { NS_PER_MS } from '../../base/time.ts';
import type { ChangeLog } from '../../federation/changes/log.ts';
import { type ServedMethod, serve } from '../../rpc/method.ts';
import { OPERATOR_CHANGES } from '../../rpc/methods/change-log.ts';
import { queryTimeMs } from '../../state/store/blocking-query.ts';
import type { ReadDeps } from './deps.ts';
import { queryMeta } from './read.ts';

interface ChangeLogDeps extends ReadDeps {
  /** Absent: the last changes are not served. */
  readonly changes?: ChangeLog;
}

export function changeLogEndpoints(deps: ChangeLogDeps): readonly ServedMethod[] {
  const { changes } = deps;
  if (changes === undefined) return [];
  return [
    serve(OPERATOR_CHANGES, async ({ MinQueryIndex, MaxQueryTime }, { signal }) => {
      await changes.wait(MinQueryIndex, queryTimeMs(MaxQueryTime / NS_PER_MS, deps), signal);
      return { Changes: changes.all(), ...queryMeta(deps, changes.index) };
    }),
  ];
}
