/** Transactions: the body of `PUT /v1/txn` and its answer. */

import { NodeService } from '../../../model/catalog/catalog.ts';
import {
  base64,
  bigUint,
  into,
  type JsonInput,
  list,
  object,
  pointer,
  str,
} from '../../../model/json/input.ts';
import { inputFields, inputOf } from '../../../model/json/record-input.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import {
  TxnCheckOp,
  type TxnKVOp,
  TxnNodeOp,
  type TxnOp,
  TxnReadResponse,
  TxnResponse,
} from '../../../model/kv/txn.ts';

/** An index to compare with. Beyond 2^53 it becomes the largest exact number, which equals none. */
const indexInput: JsonInput<number> = into(bigUint, (index) =>
  Math.min(Number(index), Number.MAX_SAFE_INTEGER),
);

const kvInput = into(
  object(
    {
      Verb: str,
      Key: str,
      Value: base64,
      Flags: bigUint,
      Index: indexInput,
      Session: str,
    },
    { name: 'KVTxnOp', unknown: 'refuse' },
  ),
  ({ Verb, Key, Value, Flags, Index, Session }): TxnKVOp => ({
    Verb,
    DirEnt: { LockIndex: 0, Key, Flags, Value, Session, CreateIndex: 0, ModifyIndex: Index },
  }),
);

/** Clients send back services as agents return them; hash and datacenter are ignored. */
const serviceInput = into(
  object(
    { ...inputFields(NodeService), ContentHash: str, Datacenter: str },
    { name: 'AgentService', unknown: 'refuse' },
  ),
  ({ ContentHash: _hash, Datacenter: _datacenter, ...service }) => NodeService.of(service),
);

/**
 * Operations as clients send them: each has one kind, and an empty object is ignored. Session
 * operations are reserved for servers, because they leave the keys of the session locked.
 */
export const txnInput = list(
  into(
    object(
      {
        KV: pointer(kvInput),
        Node: pointer(inputOf(TxnNodeOp)),
        Service: pointer(
          object(
            { Verb: str, Node: str, Service: serviceInput },
            { name: 'ServiceTxnOp', unknown: 'refuse' },
          ),
        ),
        Check: pointer(inputOf(TxnCheckOp)),
      },
      { name: 'TxnOp', unknown: 'refuse' },
    ),
    ({ KV, Node, Service, Check }): TxnOp => {
      return { KV, Node, Service, Check, Session: null, Intention: null };
    },
  ),
  'api.TxnOps',
);

export const txnResponseJson = jsonOf(TxnResponse, 'stored');
export const txnReadResponseJson = jsonOf(TxnReadResponse, 'stored');
