/** `KVS.*` on a server. */

import { searchedKeys } from '../../model/kv/key-search.ts';
import { type DirEntry, type KVOp, KVSRequest } from '../../model/kv/kv.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/kvs.ts';
import { showsItem } from '../../rpc/permits/key-lists.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { kvGet, kvKeys, kvList, type StoreReader, sessionById } from '../../state/store/index.ts';
import { isEmpty } from '../../wire/msgpack/sequence.ts';
import { inTurns } from '../../world/turns.ts';
import { applyFor } from '../history/authors.ts';
import type { Needs, WriteDeps } from './deps.ts';
import {
  admitRecipients,
  isFleetWrite,
  listWrittenRecipients,
  requireFleetRight,
} from './fleet-writes.ts';
import { answerRead, leadingCurrent } from './read.ts';
import { mayLackClaims, refuseReplica } from './replica-writes.ts';
import { validSessionId } from './session.ts';

type KvDeps = WriteDeps & Needs<'acls' | 'lockDelayMs'>;

export function kvsEndpoints(deps: KvDeps): readonly ServedMethod[] {
  return [
    serve(method.KVS_APPLY, async (request, origin) => {
      if (request.Op === 'lock' || mayLackClaims(deps)) await leadingCurrent(deps);
      if (isFleetWrite(deps.store.view(), request.Op, request.DirEnt)) {
        await requireFleetRight(deps, request.Token);
      }
      const recipients = listWrittenRecipients([request.DirEnt]);
      if (recipients.length > 0) await admitRecipients(deps, request.Token, recipients);
      if (!mayApply(deps, request)) return false;
      const raftApply = applyFor(deps, request, origin);
      const response = await raftApply(COMMAND_TYPES.KVS, KVSRequest, request);
      return response === true;
    }),

    serve(method.KVS_GET, (request, origin) => {
      const { Key } = request;
      const read = (reader: StoreReader) => {
        const { index, result } = kvGet(reader, Key);
        return { index, result: { Entries: result === null ? null : [ownCopy(result)] } };
      };
      const question = `key ${Key}`;
      return answerRead(deps, request, origin, read, { question, bytesOf: entriesBytes });
    }),

    serve(method.KVS_LIST, async (request, origin) => {
      const indexOf = await listIndexFor(deps, request.Token, request.Key);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = kvList(reader, request.Key);
        return {
          index: indexOf(reader, index),
          result: { Entries: result.length === 0 ? null : result },
        };
      });
    }),

    serve(method.KVS_LIST_KEYS, async (request, origin) => {
      const indexOf = await listIndexFor(deps, request.Token, request.Prefix);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = kvKeys(reader, request.Prefix, request.Seperator);
        return { index: indexOf(reader, index), result: { Keys: isEmpty(result) ? null : result } };
      });
    }),

    serve(method.KVS_SEARCH_KEYS, async (request, origin) => {
      const indexOf = await listIndexFor(deps, request.Token, request.Prefix);
      const all = await answerRead(deps, request, origin, (reader) => {
        const { index, result } = kvKeys(reader, request.Prefix, request.Seperator, request.After);
        return { index: indexOf(reader, index), result: { Keys: result } };
      });
      const may = await deps.acls?.resolve(request.Token);
      const found = searchedKeys(all.Keys, request, (key) => !may || showsItem(may, all.Keys, key));
      return { ...all, Keys: await inTurns(found, deps.clock, origin.signal) };
    }),
  ];
}

/**
 * The index of a list tells whether there are keys under its prefix, and by trying prefixes a caller could
 * spell out their names. So a token that may read none of them gets the index of all keys.
 */
async function listIndexFor({ acls }: KvDeps, token: string, prefix: string) {
  const isHidden = (await acls?.resolve(token))?.readsNoKeyUnder?.(prefix) === true;
  return (reader: StoreReader, index: number) => (isHidden ? kvList(reader, '').index : index);
}

/** Copies the value: it is part of a large buffer, which a cached response would keep in memory. */
function ownCopy(entry: DirEntry): DirEntry {
  return entry.Value === null ? entry : { ...entry, Value: Buffer.from(entry.Value) };
}

function entriesBytes({ Entries }: { readonly Entries: readonly DirEntry[] | null }): number {
  return Entries?.[0]?.Value?.length ?? 0;
}

/**
 * Checks what only the leader can check. Returns false if a lock is refused because of the key's
 * lock delay, which is kept in the leader's memory, or because its holder has one. Throws for
 * requests that would fail anyway.
 */
function mayApply(deps: KvDeps, { Op, DirEnt }: KVSRequest): boolean {
  const op = Op as KVOp;
  if (DirEnt.Key === '' && op !== 'delete-tree') throw new RpcError('Must provide key');
  refuseReplica(deps, op, DirEnt.Key);
  if (op !== 'lock') return true;
  if (deps.lockDelayMs(DirEnt.Key) > 0) return false;
  if (DirEnt.Session === '') throw new RpcError('missing session');
  validSessionId(DirEnt.Session);
  const { result } = sessionById(deps.store.view(), DirEnt.Session);
  if (result === null) throw new RpcError(`invalid session ${JSON.stringify(DirEnt.Session)}`);
  return !isHeldWithDelay(deps.store.view(), DirEnt);
}

/**
 * Whether another session holds the key, and has a lock delay. Such a lock must not go into the log:
 * the end of that session may be there already, and the state machine knows no lock delays.
 */
export function isHeldWithDelay(reader: StoreReader, { Key, Session }: DirEntry): boolean {
  const holder = kvGet(reader, Key).result?.Session ?? '';
  if (holder === '' || holder === Session) return false;
  return (sessionById(reader, holder).result?.LockDelay ?? 0) > 0;
}
