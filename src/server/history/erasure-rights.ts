/**
 * An erasure reaches the values of a config entry in every letter case that it has ever had. The store
 * knows only the present spelling, so the earlier ones are looked up in the history.
 */

import { refusalText } from '../../acl/refusal.ts';
import { HistoryQuery } from '../../model/history/change.ts';
import { entryNamed } from '../../model/history/names.ts';
import type { RuleRequest } from '../../model/history/undo.ts';
import { RpcError, type RpcOrigin } from '../../rpc/method.ts';
import { nameWriteRights } from '../../rpc/permits/config-entry.ts';
import { nameKey } from '../../state/store/table.ts';
import type { ServerHistory } from './history.ts';
import { ownPage } from './own-page.ts';
import type { Reader } from './visible.ts';

const PAGE_LIMIT = 10_000;
/** The caller may not even see the spelling that it must not erase. */
const SEES_ALL: Reader = { may: null, accessor: '', mustList: false };

/** Throws an `RpcError` unless the caller may write the entry under each name that this server has recorded. */
export async function requireErasable(
  history: ServerHistory,
  { Name }: RuleRequest,
  { may, accessor }: Reader,
  { signal }: RpcOrigin,
): Promise<void> {
  if (may === null) return;
  const kind = entryNamed(Name).Kind;
  const query = HistoryQuery.of({
    Kinds: ['config', 'intention'],
    Name,
    All: true,
    Limit: PAGE_LIMIT,
  });
  for (let { Before } = query; ;) {
    const { Changes, Next } = await ownPage(history, { ...query, Before }, SEES_ALL, signal);
    const names = Changes.map((one) =>
      one.Kind === 'config' ? entryNamed(one.Name).Name : one.Service,
    );
    const lacked = [...new Set(names)]
      .filter((name) => nameKey(name) === nameKey(entryNamed(Name).Name))
      .flatMap((name) => nameWriteRights(kind, name))
      .find(([right, name]) => !may.allows(right, name));
    // The refusal does not reveal the other spelling.
    if (lacked) throw new RpcError(refusalText(accessor, lacked[0]));
    if (Next === null) return;
    Before = Next;
  }
}
