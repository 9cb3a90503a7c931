/** Transactions: several operations at one index, all or nothing. */

import { i64, pointer, slice, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { sequence } from '../../wire/msgpack/sequence.ts';
import { QueryMeta, QueryOptions, WriteRequest } from '../blocks.ts';
import { Node, NodeService } from '../catalog/catalog.ts';
import { HealthCheck } from '../catalog/health-check.ts';
import { IntentionRequest } from '../intention/intention.ts';
import { limitedIf } from '../limits/limits.ts';
import { optional, record } from '../record.ts';
import { createsKey, DirEntry } from './kv.ts';
import { Session } from './session.ts';

/** Most operations in one transaction, as in Consul since 1.14; the HTTP API refuses more. */
export const TXN_OPS_MAX = 128;
/** Most keys that the `get-tree` operations of one transaction read together. */
export const TXN_TREE_KEYS_MAX = 1_000_000;

const isSet = ({ Verb }: { readonly Verb: string }): boolean => Verb === 'set' || Verb === 'cas';

export const TxnKVOp = limitedIf(struct({ Verb: str, DirEnt: DirEntry }), ({ Verb }) =>
  createsKey(Verb),
);
export type TxnKVOp = TypeOf<typeof TxnKVOp>;

export const TxnNodeOp = limitedIf(record('NodeTxnOp', { Verb: str, Node }), isSet);
export type TxnNodeOp = TypeOf<typeof TxnNodeOp>;

export const TxnServiceOp = limitedIf(
  struct({ Verb: str, Node: str, Service: NodeService }),
  isSet,
);
export type TxnServiceOp = TypeOf<typeof TxnServiceOp>;

export const TxnCheckOp = limitedIf(record('CheckTxnOp', { Verb: str, Check: HealthCheck }), isSet);
export type TxnCheckOp = TypeOf<typeof TxnCheckOp>;

export const TxnSessionOp = struct({ Verb: str, Session });
export type TxnSessionOp = TypeOf<typeof TxnSessionOp>;

/** Exactly one field is set. */
export const TxnOp = struct({
  KV: pointer(TxnKVOp),
  Node: pointer(TxnNodeOp),
  Service: pointer(TxnServiceOp),
  Check: pointer(TxnCheckOp),
  Session: pointer(TxnSessionOp),
  Intention: pointer(IntentionRequest),
});
export type TxnOp = TypeOf<typeof TxnOp>;

const KV_WRITE_VERBS: ReadonlySet<string> = new Set([
  'set',
  'delete',
  'delete-cas',
  'delete-tree',
  'cas',
  'lock',
  'unlock',
]);

/**
 * Whether an operation changes the store. As in Consul, unknown verbs count as reads for keys, but
 * as writes for everything else.
 */
export function isTxnWrite({ KV, Node, Service, Check, Session, Intention }: TxnOp): boolean {
  if (KV !== null) return KV_WRITE_VERBS.has(KV.Verb);
  const other = Node ?? Service ?? Check;
  if (other !== null) return other.Verb !== 'get';
  return Session !== null || Intention !== null;
}

/** The peer whose imports an operation is about; empty for all others. */
export function peerOfOp({ KV, Node, Service, Check }: TxnOp): string {
  return KV === null ? ((Node?.Node ?? Service?.Service ?? Check?.Check)?.PeerName ?? '') : '';
}

export const TxnRequest = struct({
  Datacenter: str,
  Ops: slice(TxnOp),
  ...WriteRequest.fields,
});
export type TxnRequest = TypeOf<typeof TxnRequest>;

export const TxnReadRequest = struct({
  Datacenter: str,
  Ops: slice(TxnOp),
  ...QueryOptions.fields,
});
export type TxnReadRequest = TypeOf<typeof TxnReadRequest>;

/** Only the field for the kind of the operation is set. */
export const TxnResult = record('TxnResult', {
  KV: optional(pointer(DirEntry)),
  Node: optional(pointer(Node)),
  Service: optional(pointer(NodeService)),
  Check: optional(pointer(HealthCheck)),
});
export type TxnResult = TypeOf<typeof TxnResult>;

export const TxnError = record('TxnError', { OpIndex: i64, What: str });
export type TxnError = TypeOf<typeof TxnError>;

export const TxnResponse = record('TxnResponse', {
  Results: sequence(TxnResult),
  Errors: slice(TxnError),
});
export type TxnResponse = TypeOf<typeof TxnResponse>;

export const TxnReadResponse = record('TxnReadResponse', {
  ...TxnResponse.fields,
  ...QueryMeta.fields,
});
export type TxnReadResponse = TypeOf<typeof TxnReadResponse>;
