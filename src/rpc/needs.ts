/**
 * The rights that a method requires of its caller, as data beside the method: which right on which
 * name, and whether the call is rejected without it or the reply is filtered. `guard.ts` checks
 * them where methods are served, so that no handler can omit the check.
 */

import type { Authorizer, Right } from '../acl/authorizer.ts';
import { PERMISSION_DENIED } from '../acl/errors.ts';
import { itemMemoOf, withItemMemo } from '../base/item-memo.ts';
import { memoize, memoized } from '../base/memoize.ts';
import { type Aggregate, aggregated } from '../state/store/list-changes.ts';
import type { StoreReader } from '../state/store/view.ts';
import type { Sequence } from '../wire/msgpack/sequence.ts';
import type { Steps } from '../world/turns.ts';
import { RpcError } from './errors.ts';

/** A right, with a name if its resource has names. */
export type Demand = readonly [right: Right, name?: string];

/** Settings of the server that answers. */
export interface NeedsSettings {
  /** `acl.enable_key_list_policy`: lists of keys need the right to list. */
  readonly keyListPolicy: boolean;
}

export interface Needs<Request, Reply> {
  /** The call is rejected unless the token has all of these. `null`: the token is ignored. */
  rights?(request: Request, settings: NeedsSettings): readonly Demand[] | null;
  /** For checks that also depend on the store. May throw an `RpcError` of its own. */
  permits?(request: Request, may: Authorizer, stored: StoreReader): boolean;
  /** For methods whose reply lists refusals: such a reply, or `null` if nothing is refused. */
  refused?(request: Request, may: Authorizer, stored: StoreReader): Reply | null;
  /** The reply without what the caller may not see. May throw `denied()`. */
  shown?(reply: Reply, may: Authorizer, request: Request): Reply | Steps<Reply>;
  /** The error text of a refusal, if it is not the usual one. */
  refusal?(request: Request): string;
}

/** For methods that may be called without a token, or with an invalid one. */
export const NOTHING: Needs<unknown, never> = { rights: () => null };

export function denied(): RpcError {
  return new RpcError(PERMISSION_DENIED);
}

type RowOf<Rows> = NonNullable<Rows> extends Iterable<infer Row> ? Row : never;

const REFERENCE_BYTES = 8;

/**
 * Filters the rows of a field. Rows of a cached answer are filtered once for all callers with the
 * same rights. `passAll` may show that no row has to be looked at.
 */
export function rowsOf<Request, Reply, Name extends keyof Reply>(
  name: Name,
  passes: (may: Authorizer, row: RowOf<Reply[Name]>, request: Request) => boolean,
  passAll?: (may: Authorizer, request: Request) => boolean | undefined,
): (reply: Reply, may: Authorizer, request: Request) => Reply | Steps<Reply> {
  type Rows = Sequence<RowOf<Reply[Name]>>;
  const withRows = (reply: Reply, rows: Rows | null): Reply =>
    reply[name] === rows ? reply : { ...reply, [name]: rows };

  function* filtered(reply: Reply, may: Authorizer, request: Request): Steps<Reply> {
    const rows = reply[name] as Rows | null;
    const seen = yield* followedRows(rows, may, request, passes);
    if (rows && seen) memoize(rows, may, seen, (seen.length ?? 0) * REFERENCE_BYTES);
    return withRows(reply, seen);
  }

  return (reply, may, request) => {
    if (passAll?.(may, request) === true) return reply;
    const rows = reply[name] as Rows | null;
    if (isFew(rows) && rows.every((row) => passes(may, row, request))) return reply;
    // Cached rows answer a single question, so the result depends on the rights alone.
    const seen = rows && (memoized(rows, may) as Rows | undefined);
    return seen ? withRows(reply, seen) : filtered(reply, may, request);
  };
}

/** Checking so few rows takes less time than caching the result for each set of rights. */
const FEW_ROWS_MAX = 4;

function isFew<Row>(rows: Sequence<Row> | null): rows is readonly Row[] {
  return Array.isArray(rows) && rows.length <= FEW_ROWS_MAX;
}

/** Checking so many rows again takes less time than finding those that have changed. */
const UNFOLLOWED_ROWS_MAX = 16;

type RowTest<Row, Request> = (may: Authorizer, row: Row, request: Request) => boolean;

/** Of a list that is kept up to date, only new rows are checked. It answers a single question. */
function* followedRows<Row, Request>(
  rows: Sequence<Row> | null,
  may: Authorizer,
  request: Request,
  passes: RowTest<Row, Request>,
): Steps<Sequence<Row> | null> {
  if (!Array.isArray(rows) || rows.length <= UNFOLLOWED_ROWS_MAX || !itemMemoOf(rows)) {
    return yield* shownRows(rows, (row) => passes(may, row, request));
  }
  const empty = () => new HiddenRows(may, request, passes);
  const { hidden } = yield* aggregated(rows, { maker: may, key: '', family: 'rights', empty });
  if (hidden.size === 0) return rows;
  return withItemMemo(
    rows.filter((row) => !hidden.has(row)),
    itemMemoOf(rows),
  );
}

/** Size of a row in the kept version of its list, and in a set. */
const CHECKED_ROW_BYTES = 40;

class HiddenRows<Row, Request> implements Aggregate<Row> {
  readonly hidden = new Set<Row>();
  bytes = 0;
  /** The list must not keep the rights of deleted tokens. A read that adds rows holds them itself. */
  readonly #may: WeakRef<Authorizer>;
  readonly #request: Request;
  readonly #passes: RowTest<Row, Request>;

  constructor(may: Authorizer, request: Request, passes: RowTest<Row, Request>) {
    this.#may = new WeakRef(may);
    this.#request = request;
    this.#passes = passes;
  }

  add(row: Row): void {
    this.bytes += CHECKED_ROW_BYTES;
    const may = this.#may.deref();
    if (may === undefined || !this.#passes(may, row, this.#request)) this.hidden.add(row);
  }

  remove(row: Row): void {
    this.bytes -= CHECKED_ROW_BYTES;
    this.hidden.delete(row);
  }
}

/** Rows that are generated during iteration are not collected: there may be a million. */
export function* shownRows<Row>(
  rows: Sequence<Row> | null,
  passes: (row: Row) => boolean,
): Steps<Sequence<Row> | null> {
  if (rows === null) return null;
  if (!Array.isArray(rows)) {
    for (const row of rows) {
      if (passes(row)) return { [Symbol.iterator]: () => passing(rows, passes) };
      yield;
    }
    return [];
  }
  const kept: Row[] = [];
  for (const row of rows as readonly Row[]) {
    if (passes(row)) kept.push(row);
    yield;
  }
  return kept.length === rows.length ? rows : withItemMemo(kept, itemMemoOf(rows));
}

function* passing<Row>(rows: Iterable<Row>, passes: (row: Row) => boolean): IterableIterator<Row> {
  for (const row of rows) if (passes(row)) yield row;
}
