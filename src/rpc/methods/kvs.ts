/** `KVS.*`: the key/value store. */

import {
  IndexedDirEntries,
  IndexedDirEntryList,
  IndexedKeyList,
  KeyListRequest,
  KeyRequest,
  KeySearchRequest,
  KVSRequest,
} from '../../model/kv.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import type { RpcMethod } from '../method.ts';
import { rowsOf } from '../needs.ts';

/** The result is meaningful for `cas`, `delete-cas`, `lock` and `unlock`; otherwise it is true. */
export const KVS_APPLY: RpcMethod<KVSRequest, boolean> = {
  name: 'KVS.Apply',
  request: KVSRequest,
  reply: bool,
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
  needs: { rights: ({ Key }) => [['key:read', Key]] },
};

export const KVS_LIST: RpcMethod<KeyRequest, IndexedDirEntryList> = {
  name: 'KVS.List',
  request: KeyRequest,
  reply: IndexedDirEntryList,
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
  needs: {
    rights: ({ Prefix }, { keyListPolicy }) => (keyListPolicy ? [['key:list', Prefix]] : []),
    shown: rowsOf(
      'Keys',
      (may, key) => may.allows('key:read', key),
      (may, { Prefix }) => may.readsKeysUnder?.(Prefix),
    ),
  },
};

/** Its handler leaves out keys that the token may not read, because they must not fill the page. */
export const KVS_SEARCH_KEYS: RpcMethod<KeySearchRequest, IndexedKeyList> = {
  name: 'KVS.SearchKeys',
  request: KeySearchRequest,
  reply: IndexedKeyList,
  needs: {
    rights: ({ Prefix }, { keyListPolicy }) => (keyListPolicy ? [['key:list', Prefix]] : []),
  },
};
