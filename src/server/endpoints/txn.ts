/** `Txn.*` on a server. */

import { GET_OR_EMPTY } from '../../model/config-entry/server-versions.ts';
import {
  isTxnWrite,
  peerOfOp,
  TXN_TREE_KEYS_MAX,
  type TxnError,
  type TxnKVOp,
  type TxnOp,
  TxnRequest,
  type TxnResponse,
} from '../../model/kv/txn.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/txn.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { readTxn } from '../../state/store/index.ts';
import { kvsTable } from '../../state/store/tables.ts';
import { applyTxn, TxnFailure } from '../../state/store/write/txn.ts';
import { applyFor } from '../history/authors.ts';
import {
  preparedService,
  refuseBadNode,
  refusePeer,
  requireKnownCheck,
  withCheckId,
} from './catalog-write.ts';
import { requireFeature } from './config-entry-write.ts';
import type { Needs, WriteDeps } from './deps.ts';
import {
  admitRecipients,
  isFleetWrite,
  listWrittenRecipients,
  requireFleetRight,
} from './fleet-writes.ts';
import { isHeldWithDelay } from './kvs.ts';
import { leadingCurrent, queryMeta, readable } from './read.ts';
import { mayLackClaims, refuseReplica } from './replica-writes.ts';

type TxnDeps = WriteDeps & Needs<'acls' | 'lockDelayMs' | 'lanMembers'>;

const TOO_MANY_KEYS =
  `the get-tree operations of a transaction may read at most ${TXN_TREE_KEYS_MAX} keys together: ` +
  'name longer prefixes, or read each with GET /v1/kv/PREFIX?recurse';

export function txnEndpoints(deps: TxnDeps): readonly ServedMethod[] {
  return [
    serve(method.TXN_APPLY, async (request, origin) => {
      const locks = request.Ops?.some(({ KV }) => KV?.Verb === 'lock');
      if (locks || mayLackClaims(deps)) await leadingCurrent(deps);
      if (request.Ops?.some(({ KV }) => KV?.Verb === 'get-or-empty')) {
        requireFeature(deps, GET_OR_EMPTY);
      }
      const changesFleet = request.Ops?.some(
        (op) =>
          op.KV && isTxnWrite(op) && isFleetWrite(deps.store.view(), op.KV.Verb, op.KV.DirEnt),
      );
      if (changesFleet) await requireFleetRight(deps, request.Token);
      const recipients = listWrittenRecipients(
        request.Ops?.flatMap(({ KV }) => KV?.DirEnt ?? []) ?? [],
      );
      if (recipients.length > 0) await admitRecipients(deps, request.Token, recipients);
      const { ops, errors } = preparedOps(deps, request.Ops ?? []);
      if (errors.length > 0) return { Results: null, Errors: errors };
      const failures = locks ? heldLockErrors(deps, ops) : [];
      if (failures.length > 0) return { Results: null, Errors: failures };
      const prepared = { ...request, Ops: ops };
      // The state machine answers a transaction with its results or with its failures.
      const raftApply = applyFor(deps, request, origin);
      return (await raftApply(COMMAND_TYPES.Txn, TxnRequest, prepared)) as TxnResponse;
    }),

    serve(method.TXN_READ, async (request) => {
      await readable(deps, request);
      const meta = queryMeta(deps, 0);
      const { ops, errors } = preparedOps(deps, request.Ops ?? []);
      if (errors.length > 0) return { Results: null, Errors: errors, ...meta };
      return { ...readTxn(deps.store.view(), ops), ...meta };
    }),
  ];
}

/**
 * The errors of a transaction that would wait in the log for the end of another session: see
 * `isHeldWithDelay`. It is tried, since one of its own operations may free the key.
 */
function heldLockErrors({ store }: TxnDeps, ops: readonly TxnOp[]): readonly TxnError[] {
  const view = store.view();
  if (!ops.some(({ KV }) => KV?.Verb === 'lock' && isHeldWithDelay(view, KV.DirEnt))) return [];
  const outcome = store.dryRun?.((tx) => applyTxn(tx, ops));
  return outcome instanceof TxnFailure ? outcome.errors : [];
}

interface PreparedOps {
  readonly ops: readonly TxnOp[];
  readonly errors: readonly TxnError[];
}

/** Checks and completes each operation like the method for its kind. */
function preparedOps(deps: TxnDeps, ops: readonly TxnOp[]): PreparedOps {
  const prepared: TxnOp[] = [];
  const errors: TxnError[] = [];
  let treeKeys = 0;
  ops.forEach((op, OpIndex) => {
    try {
      if (op.KV?.Verb === 'get-tree' && treeKeys <= TXN_TREE_KEYS_MAX) {
        treeKeys += deps.store.view().range(kvsTable, op.KV.DirEnt.Key).length;
        if (treeKeys > TXN_TREE_KEYS_MAX) throw new RpcError(TOO_MANY_KEYS);
      }
      prepared.push(preparedOp(deps, op));
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      errors.push({ OpIndex, What: error.message });
    }
  });
  return { ops: prepared, errors };
}

function preparedOp(deps: TxnDeps, op: TxnOp): TxnOp {
  const kinds: string[] = [];
  for (const kind in op) if (op[kind as keyof TxnOp] !== null) kinds.push(kind);
  if (kinds.length > 1) {
    throw new RpcError(`an operation has ${kinds.join(' and ')}: give each its own operation`);
  }
  refusePeer({ PeerName: peerOfOp(op) });
  if (op.KV !== null) {
    refuseKV(deps, op.KV);
    if (isTxnWrite(op)) refuseReplica(deps, op.KV.Verb, op.KV.DirEnt.Key);
  } else if (op.Node !== null) {
    if (op.Node.Verb !== 'get') refuseBadNode(op.Node.Node);
  } else if (op.Service !== null && op.Service.Verb !== 'get') {
    return { ...op, Service: { ...op.Service, Service: preparedService(op.Service.Service) } };
  } else if (op.Check !== null && op.Check.Verb !== 'get') {
    requireKnownCheck(deps, op.Check.Check);
    return { ...op, Check: { ...op.Check, Check: withCheckId(op.Check.Check) } };
  }
  return op;
}

/** Lock delays are kept in the leader's memory, so the state machine cannot check them. */
function refuseKV(deps: TxnDeps, { Verb, DirEnt }: TxnKVOp): void {
  if (DirEnt.Key === '' && Verb !== 'delete-tree') throw new RpcError('Must provide key');
  if (Verb === 'lock' && deps.lockDelayMs(DirEnt.Key) > 0) {
    throw new RpcError(`failed to lock key ${JSON.stringify(DirEnt.Key)} due to lock delay`);
  }
}
