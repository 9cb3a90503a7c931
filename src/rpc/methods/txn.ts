/** `Txn.*`: several operations that are applied atomically, at one index. */

import {
  TXN_OPS_MAX,
  type TxnOp,
  TxnReadRequest,
  TxnReadResponse,
  TxnRequest,
  TxnResponse,
} from '../../model/kv/txn.ts';
import { idBeginning, phrase } from '../effect.ts';
import { RpcError } from '../errors.ts';
import type { RpcMethod } from '../method.ts';
import { refusedOps, shownResults } from '../permits/transaction.ts';

/** The HTTP API allows 128. A caller of the server port could send hundreds of thousands. */
const OPS_MAX = 16_384;

function requireFew(ops: TxnRequest['Ops']): void {
  if ((ops?.length ?? 0) <= OPS_MAX) return;
  throw new RpcError(`a transaction may have at most ${OPS_MAX} operations`);
}

function objectOf({ KV, Node, Service, Check, Session, Intention }: TxnOp): string {
  if (KV) return phrase(KV.Verb, 'key', KV.DirEnt.Key);
  if (Node) return phrase(Node.Verb, 'node', Node.Node.Node);
  if (Service) return phrase(Service.Verb, 'service', Service.Service.ID, 'on', Service.Node);
  if (Check) return phrase(Check.Verb, 'check', Check.Check.CheckID, 'on', Check.Check.Node);
  if (Session) return phrase(Session.Verb, 'session', idBeginning(Session.Session.ID));
  return phrase(Intention?.Op, 'intention', Intention?.Intention?.DestinationName);
}

function objectsOf({ Ops }: Pick<TxnRequest, 'Ops'>): string {
  const all = Ops ?? [];
  const rest = all.length > TXN_OPS_MAX ? [`${all.length - TXN_OPS_MAX} more`] : [];
  return [...all.slice(0, TXN_OPS_MAX).map(objectOf), ...rest].join(', ');
}

/** Failed operations are part of the answer, not an error of the call. */
export const TXN_APPLY: RpcMethod<TxnRequest, TxnResponse> = {
  name: 'Txn.Apply',
  request: TxnRequest,
  reply: TxnResponse,
  effect: {
    does: 'change',
    object: objectsOf,
    failure: (_, { Errors }) => Errors?.[0]?.What,
  },
  needs: {
    refused: ({ Ops }, may, stored) => {
      requireFew(Ops);
      const Errors = refusedOps(Ops, may, stored);
      return Errors.length === 0 ? null : { Results: null, Errors };
    },
    shown: shownResults,
  },
};

export const TXN_READ: RpcMethod<TxnReadRequest, TxnReadResponse> = {
  name: 'Txn.Read',
  request: TxnReadRequest,
  reply: TxnReadResponse,
  effect: { does: 'read', object: objectsOf },
  needs: {
    refused: ({ Ops }, may, stored) => {
      requireFew(Ops);
      const Errors = refusedOps(Ops, may, stored);
      return Errors.length === 0 ? null : TxnReadResponse.of({ Errors, KnownLeader: true });
    },
    shown: shownResults,
  },
};
