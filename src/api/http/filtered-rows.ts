/** Applies `?filter` to a list that the agent has at hand, in turns of the caller. */

import type { ObjectShape } from '../../model/filter/fields.ts';
import { compileFilterInSteps } from '../../model/filter/filter.ts';
import { Selection } from '../../state/store/selection.ts';
import { atOnceOrInTurns, type Steps } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import type { HttpRequest } from './message.ts';

/** `rows` must be only those that the caller may read. Rejects with a `FilterError`. */
export async function filterRows<Row>(
  http: HttpRequest,
  clock: Clock,
  rows: readonly Row[],
  fields: ObjectShape,
): Promise<readonly Row[]> {
  const expression = http.query.get('filter');
  return expression === ''
    ? rows
    : atOnceOrInTurns(keepPassing(expression, rows, fields), clock, http);
}

function* keepPassing<Row>(
  expression: string,
  rows: readonly Row[],
  fields: ObjectShape,
): Steps<readonly Row[]> {
  const { passes } = yield* compileFilterInSteps<Row>(expression, fields);
  return yield* Selection.of(rows).filter(passes).collect();
}
