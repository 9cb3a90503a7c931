/**
 * Transactions: rights are checked for each operation, and the response lists the refused ones. A
 * service or check requires rights to the name in the request and to the stored name. Otherwise an
 * instance of another service could be changed by sending a different name.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { PERMISSION_DENIED } from '../../acl/errors.ts';
import type {
  TxnCheckOp,
  TxnError,
  TxnKVOp,
  TxnNodeOp,
  TxnOp,
  TxnResponse,
  TxnResult,
  TxnServiceOp,
} from '../../model/kv/txn.ts';
import { serviceOn } from '../../state/store/read/on-node.ts';
import { sessionById } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { atOnce, type Steps } from '../../world/turns.ts';
import { shownRows } from '../needs.ts';
import { seesNode, seesService } from '../visible.ts';
import { mayReplaceCheck, mayUseNodeId, mayWriteNode, mayWriteService } from './catalog-rows.ts';

/** Errors for the refused operations; empty if all are permitted. */
export function refusedOps(
  ops: readonly TxnOp[] | null,
  may: Authorizer,
  stored: StoreReader,
): readonly TxnError[] {
  return (ops ?? []).flatMap((op, OpIndex) =>
    mayDo(op, may, stored) ? [] : [{ OpIndex, What: PERMISSION_DENIED }],
  );
}

function mayDo(op: TxnOp, may: Authorizer, stored: StoreReader): boolean {
  if (op.KV !== null) return mayDoKV(op.KV, may);
  if (op.Node !== null) return mayDoNode(op.Node, may, stored);
  if (op.Service !== null) return mayDoService(op.Service, may, stored);
  if (op.Check !== null) return mayDoCheck(op.Check, may, stored);
  if (op.Session !== null) {
    const session = sessionById(stored, op.Session.Session.ID).result;
    return session === null || may.allows('session:write', session.Node);
  }
  const intention = op.Intention?.Intention;
  return intention == null || may.allows('intention:write', intention.DestinationName);
}

function mayDoKV({ Verb, DirEnt }: TxnKVOp, may: Authorizer): boolean {
  switch (Verb) {
    case 'get':
    case 'get-or-empty':
    case 'get-tree':
      return true;
    case 'check-session':
    case 'check-index':
      return may.allows('key:read', DirEnt.Key);
    case 'delete-tree':
      return may.allows('key:write-prefix', DirEnt.Key);
    default:
      return may.allows('key:write', DirEnt.Key);
  }
}

function mayDoService(
  { Verb, Node, Service }: TxnServiceOp,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  return Verb === 'get' || mayWriteService(Node, Service, may, stored);
}

function mayDoNode({ Verb, Node }: TxnNodeOp, may: Authorizer, stored: StoreReader): boolean {
  if (Verb === 'get') return true;
  return mayWriteNode(Node.Node, may, stored) && mayUseNodeId(Node.ID, may, stored);
}

function mayDoCheck({ Verb, Check }: TxnCheckOp, may: Authorizer, stored: StoreReader): boolean {
  if (Verb === 'get') return true;
  if (!mayReplaceCheck(Check.Node, Check.CheckID || Check.Name, may, stored)) return false;
  if (Check.ServiceID === '') return mayWriteNode(Check.Node, may, stored);
  const service = serviceOn(stored, Check.Node, Check.ServiceID);
  const names = service === undefined ? [Check.ServiceName] : [Check.ServiceName, service.Service];
  return names.every((name) => may.allows('service:write', name));
}

/** The answer without the results that the token may not read. */
export function shownResults<Reply extends TxnResponse>(
  reply: Reply,
  may: Authorizer,
): Reply | Steps<Reply> {
  const { Results } = reply;
  if (Results === null) return reply;
  const steps = withShownResults(reply, may);
  return Array.isArray(Results) ? atOnce(steps) : steps;
}

function* withShownResults<Reply extends TxnResponse>(reply: Reply, may: Authorizer): Steps<Reply> {
  const Results = yield* shownRows(reply.Results, (result) => sees(may, result));
  if (Results === reply.Results) return reply;
  return { ...reply, Results: Results?.length === 0 ? null : Results };
}

function sees(may: Authorizer, { KV, Node, Service, Check }: TxnResult): boolean {
  if (KV !== null) return may.allows('key:read', KV.Key);
  if (Node !== null) return seesNode(may, Node);
  if (Service !== null) return seesService(may, Service.Service);
  if (Check === null) return true;
  return Check.ServiceID === '' ? seesNode(may, Check) : seesService(may, Check.ServiceName);
}
