/** Prepares the `?filter` of a read. Rights come first: a caller's filter costs only what it may read. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { ObjectNumbers } from '../../base/object-numbers.ts';
import type { ObjectShape } from '../../model/filter/fields.ts';
import { compileFilterInSteps, type Predicate } from '../../model/filter/filter.ts';
import type { RpcOrigin } from '../../rpc/method.ts';
import { importRights } from '../../rpc/peer-reads.ts';
import { after } from '../../world/maybe-promise.ts';
import { atOnceOrInTurns } from '../../world/turns.ts';
import type { Needs } from './deps.ts';

export interface Filterable<Row> {
  /** The fields that a filter may use. */
  readonly fields: ObjectShape;
  /** May be false only for a row that the `needs` of the method remove from its reply. */
  readonly sees: (may: Authorizer, row: Row) => boolean;
}

export interface ReadFilter<Row> {
  /**
   * `null` without a filter. It may pause, so apply it with `collected`. A hidden row passes untested:
   * the guard removes it, and so learns that the reply depends on the caller's rights.
   */
  readonly passes: Predicate<Row> | null;
  /** Equal for filters that let the same rows pass; for the keys of caches. */
  readonly key: string;
}

interface FilteredRequest {
  readonly Filter: string;
  readonly PeerName?: string | undefined;
}

export const NO_FILTER = { passes: null, key: '' };
const RIGHTS_NUMBERS = new ObjectNumbers();

/** Throws or rejects with a `FilterError` if the filter is invalid. */
export function prepareFilter<Row>(
  { clock }: Needs<'clock'>,
  { Filter, PeerName }: FilteredRequest,
  origin: RpcOrigin,
  { fields, sees }: Filterable<Row>,
): ReadFilter<Row> | Promise<ReadFilter<Row>> {
  if (Filter === '') return NO_FILTER;
  const compiled = atOnceOrInTurns(compileFilterInSteps<Row>(Filter, fields), clock, origin);
  return after(compiled, ({ passes, isTrivial }): ReadFilter<Row> => {
    const { rights } = origin;
    // A trivial filter costs less than a look at the rights, and all callers share its result.
    if (rights === undefined || isTrivial) return { passes, key: `all ${Filter}` };
    const may = PeerName ? importRights(rights) : rights;
    return {
      passes: (row) => !sees(may, row) || passes(row),
      key: `${RIGHTS_NUMBERS.of(may)} ${Filter}`,
    };
  });
}

/** The same for nodes, services and checks. All tokens that may read the whole catalog share one result. */
export function prepareCatalogFilter<Row>(
  deps: Needs<'clock'>,
  request: FilteredRequest,
  origin: RpcOrigin,
  rows: Filterable<Row>,
): ReadFilter<Row> | Promise<ReadFilter<Row>> {
  const { rights } = origin;
  const seesAll = rights?.allows('service:read-all') && rights.allows('node:read-all');
  return prepareFilter(
    deps,
    request,
    seesAll ? { remote: origin.remote, signal: origin.signal } : origin,
    rows,
  );
}
