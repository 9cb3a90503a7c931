/**
 * Common handling of all lists. What a blocking query has to watch is read at once. Then the rows
 * are completed, filtered, and sorted by distance if requested, in several turns of the event loop.
 */

import { itemMemoOf, withItemMemo } from '../../base/item-memo.ts';
import type { QueryMeta, QueryOptions, QuerySource } from '../../model/blocks.ts';
import type { Predicate } from '../../model/filter/filter.ts';
import type { OfPeer } from '../../model/peering/peer-name.ts';
import type { RpcOrigin } from '../../rpc/method.ts';
import type { Indexed } from '../../state/store/blocking-query.ts';
import { followedLists, ITEM_BYTES, type ListQuestion } from '../../state/store/followed-lists.ts';
import { partedByNode } from '../../state/store/parts.ts';
import { Selection } from '../../state/store/selection.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { after } from '../../world/maybe-promise.ts';
import type { Steps } from '../../world/turns.ts';
import type { ReadDeps } from './deps.ts';
import { sortNear } from './near.ts';
import { answerRead, type Keeping, questionOf } from './read.ts';
import { type Filterable, prepareCatalogFilter, type ReadFilter } from './read-filter.ts';

export interface ListRead<Name extends string, Row> extends Filterable<Row> {
  /** The field of the response that contains the list. */
  readonly as: Name;
  /** The node of a row, if the list can be sorted by distance and kept up to date by node. */
  readonly nodeOf?: (row: Row) => string;
  /** The cache key of the rows before they are filtered; absent: responses are not cached. */
  readonly question?: string;
  /**
   * Must be cheap for any number of rows: they are iterated only after a blocking query has ended.
   * A list that leaves rows out must be a `Selection`.
   */
  rows(reader: StoreReader): Indexed<Iterable<Row>>;
}

type ListReply<Name extends string, Row> = { readonly [N in Name]: readonly Row[] };

export function answerList<Name extends string, Row>(
  deps: ReadDeps,
  request: OfPeer<QueryOptions> & { readonly Source?: QuerySource },
  origin: RpcOrigin,
  list: ListRead<Name, Row>,
): (ListReply<Name, Row> & QueryMeta) | Promise<ListReply<Name, Row> & QueryMeta> {
  return after<ReadFilter<Row>, ListReply<Name, Row> & QueryMeta>(
    prepareCatalogFilter(deps, request, origin, list),
    (filter) => answerFiltered(deps, request, origin, list, filter),
  );
}

function answerFiltered<Name extends string, Row>(
  deps: ReadDeps,
  request: OfPeer<QueryOptions> & { readonly Source?: QuerySource },
  origin: RpcOrigin,
  list: ListRead<Name, Row>,
  { passes, key }: ReadFilter<Row>,
): (ListReply<Name, Row> & QueryMeta) | Promise<ListReply<Name, Row> & QueryMeta> {
  const { nodeOf } = list;
  const { Source, Filter, PeerName: peer = '' } = request;
  const question =
    list.question === undefined || Filter === ''
      ? list.question
      : questionOf('filtered', list.question, key);
  const read = (reader: StoreReader): Indexed<Steps<ListReply<Name, Row>>> => {
    const { index, result: rows } = list.rows(reader);
    const found =
      question === undefined || nodeOf === undefined
        ? collected(rows, passes)
        : followed(deps, { question, peer, view: deps.store.view() }, { rows, passes, nodeOf });
    const near =
      nodeOf && Source?.Node
        ? (all: readonly Row[]) => sortNear(reader, Source, deps.datacenter, all, nodeOf)
        : undefined;
    return { index, result: replyWith(list.as, found, near) };
  };
  return answerRead(deps, request, origin, read, keepingOf(question, Source, list));
}

function* replyWith<Name extends string, Row>(
  name: Name,
  found: Steps<readonly Row[]>,
  sort: ((rows: readonly Row[]) => Steps<readonly Row[]>) | undefined,
): Steps<ListReply<Name, Row>> {
  const rows = yield* found;
  const sorted = sort === undefined ? rows : withItemMemo(yield* sort(rows), itemMemoOf(rows));
  return { [name]: sorted } as ListReply<Name, Row>;
}

/** Distances change at any time, so lists that are sorted by them are not cached. */
function keepingOf<Name extends string, Row>(
  question: string | undefined,
  Source: QuerySource | undefined,
  { as, nodeOf }: ListRead<Name, Row>,
): Keeping<ListReply<Name, Row>> | undefined {
  const sorted = nodeOf !== undefined && Source !== undefined && Source.Node !== '';
  if (question === undefined || sorted) return undefined;
  return { question, bytesOf: (reply) => reply[as].length * ITEM_BYTES };
}

interface FilteredRows<Row> {
  readonly rows: Iterable<Row>;
  readonly passes: Predicate<Row> | null;
  readonly nodeOf: (row: Row) => string;
}

/** Like `collected`. If the rows allow it, only the nodes that have changed are read again. */
export function* followed<Row>(
  { store }: Pick<ReadDeps, 'store'>,
  { question, peer, view }: Omit<ListQuestion<Row>, 'list'>,
  { rows, passes, nodeOf }: FilteredRows<Row>,
): Steps<readonly Row[]> {
  const all = Selection.of(rows);
  const list = partedByNode(passes === null ? all : all.filter(passes), nodeOf);
  if (list === undefined) return yield* collected(rows, passes);
  return yield* followedLists(store).read({ question, peer, view, list });
}

/** The items that pass; `null` lets all pass. */
export function* collected<T>(
  items: Iterable<T>,
  passes: Predicate<T> | null,
): Steps<readonly T[]> {
  if (passes === null && Array.isArray(items)) return items;
  const all = Selection.of(items);
  return yield* (passes === null ? all : all.filter(passes)).collect();
}
