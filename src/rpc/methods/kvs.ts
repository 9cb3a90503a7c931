/** `KVS.*`: the key/value store. */

import type { Authorizer } from '../../acl/authorizer.ts';
import {
  IndexedDirEntries,
  IndexedDirEntryList,
  IndexedKeyList,
  KeyListRequest,
  KeyRequest,
  KeySearchRequest,
  KVSRequest,
} from '../../model/kv/kv.ts';
import type { CutKeys } from '../../state/store/read/kv.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import type { Steps } from '../../world/turns.ts';
import { NOT_APPLIED } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { rowsOf } from '../needs.ts';
import { isCut, shownItems } from '../permits/key-lists.ts';

/** The result is meaningful for `cas`, `delete-cas`, `lock` and `unlock`; otherwise it is true. */
export const KVS_APPLY: RpcMethod<KVSRequest, boolean> = {
  name: 'KVS.Apply',
  request: KVSRequest,
  reply: bool,
  effect: {
    does: 'change',
    object: ({ DirEnt }) => DirEnt.Key,
    op: ({ Op }) => Op,
    failure: ({ Op }, isApplied) => (isApplied || !/cas$|lock$/.test(Op) ? undefined : NOT_APPLIED),
  },
  needs: {
    rights: ({ Op, DirEnt }) => [
      [Op === 'delete-tree' ? 'key:write-prefix' : 'key:write', DirEnt.Key],
    ],
  },
};

export const KVS_GET: RpcMethod<KeyRequest, IndexedDirEntries> = {
  name: 'KVS.Get',
  request: KeyRequest,
  reply: IndexedDirEntries,
  effect: { does: 'read', object: ({ Key }) => Key },
  needs: { rights: ({ Key }) => [['key:read', Key]] },
};

export const KVS_LIST: RpcMethod<KeyRequest, IndexedDirEntryList> = {
  name: 'KVS.List',
  request: KeyRequest,
  reply: IndexedDirEntryList,
  effect: { does: 'read', object: ({ Key }) => Key },
  needs: {
    rights: ({ Key }, { keyListPolicy }) => (keyListPolicy ? [['key:list', Key]] : []),
    shown: rowsOf(
      'Entries',
      (may, { Key }) => may.allows('key:read', Key),
      (may, { Key }) => may.readsKeysUnder?.(Key),
    ),
  },
};

export const KVS_LIST_KEYS: RpcMethod<KeyListRequest, IndexedKeyList> = {
  name: 'KVS.ListKeys',
  request: KeyListRequest,
  reply: IndexedKeyList,
  effect: { does: 'read', object: ({ Prefix }) => Prefix },
  needs: {
    rights: ({ Prefix }, { keyListPolicy }) => (keyListPolicy ? [['key:list', Prefix]] : []),
    shown: (reply, may, request) => {
      if (may.readsKeysUnder?.(request.Prefix) === true) return reply;
      const { Keys } = reply;
      return request.Seperator !== '' && isCut(Keys)
        ? withShownItems(reply, may, Keys)
        : shownKeys(reply, may, request);
    },
  },
};

const shownKeys = rowsOf<KeyListRequest, IndexedKeyList, 'Keys'>('Keys', (may, key) =>
  may.allows('key:read', key),
);

function* withShownItems(
  reply: IndexedKeyList,
  may: Authorizer,
  all: CutKeys,
): Steps<IndexedKeyList> {
  const Keys = yield* shownItems(may, all);
  return Keys === all ? reply : { ...reply, Keys };
}

/** Its handler leaves out keys that the token may not read, because they must not fill the page. */
export const KVS_SEARCH_KEYS: RpcMethod<KeySearchRequest, IndexedKeyList> = {
  name: 'KVS.SearchKeys',
  request: KeySearchRequest,
  reply: IndexedKeyList,
  effect: { does: 'read', object: ({ Prefix }) => Prefix },
  needs: {
    rights: ({ Prefix }, { keyListPolicy }) => (keyListPolicy ? [['key:list', Prefix]] : []),
  },
};
