/** Goal: each operation of a transaction needs the rights that it would need alone. */

import { expect, it } from 'vitest';
import { Node, NodeService } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { Intention, IntentionRequest } from '../../../src/model/intention/intention.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { Session } from '../../../src/model/kv/session.ts';
import { TxnOp, TxnResponse, TxnResult } from '../../../src/model/kv/txn.ts';
import { refusedOps, shownResults } from '../../../src/rpc/permits/transaction.ts';
import { atOnce, type Steps } from '../../../src/world/turns.ts';
import { expectNeeds, granted, uuid } from '../../acl/builders.ts';
import { catalog } from './catalog-store.ts';

const [NODE, WEB, DB] = ['node:write n1', 'service:write web', 'service:write db'];

const kv = (Verb: string, Key = 'k') => TxnOp.of({ KV: { Verb, DirEnt: DirEntry.of({ Key }) } });
const node = (Verb: string, given: Partial<Node>) =>
  TxnOp.of({ Node: { Verb, Node: Node.of(given) } });
const service = (Verb: string, ID: string) =>
  TxnOp.of({ Service: { Verb, Node: 'n1', Service: NodeService.of({ ID, Service: 'web' }) } });
const check = (Verb: string, given: Partial<HealthCheck>) =>
  TxnOp.of({ Check: { Verb, Check: HealthCheck.of({ Node: 'n1', ...given }) } });
const session = (ID: string) =>
  TxnOp.of({ Session: { Verb: 'delete', Session: Session.of({ ID, Node: 'claimed' }) } });
const intention = (given: Intention | null) =>
  TxnOp.of({ Intention: IntentionRequest.of({ Intention: given }) });
const OF_WEB = { ServiceID: 'web', ServiceName: 'web' };

it.each<[string, TxnOp, string[]]>([
  ['get a key', kv('get'), []],
  ['get a key that may be missing', kv('get-or-empty'), []],
  ['get a tree', kv('get-tree'), []],
  ['check a lock', kv('check-session'), ['key:read k']],
  ['check an index', kv('check-index'), ['key:read k']],
  ['check that a key is missing', kv('check-not-exists'), ['key:write k']],
  ['set a key', kv('set'), ['key:write k']],
  ['delete a tree', kv('delete-tree'), ['key:write-prefix k']],
  ['get a node', node('get', { Node: 'n1' }), []],
  ['set a node', node('set', { Node: 'n2' }), ['node:write n2']],
  ['rename a node', node('set', { Node: 'n2', ID: uuid(1) }), ['node:write n2', NODE]],
  ['get a service', service('get', 'db-1'), []],
  ['set a service', service('set', 'web'), [WEB]],
  ['delete a service under another name', service('delete', 'db-1'), [WEB, DB]],
  ['get a check', check('get', { CheckID: 'disk' }), []],
  ['set a check of the node', check('set', { CheckID: 'new' }), [NODE]],
  ['set a check of a new service', check('set', { CheckID: 'new', ...OF_WEB }), [WEB]],
  [
    'misname the service',
    check('set', { CheckID: 'new', ...OF_WEB, ServiceID: 'db-1' }),
    [WEB, DB],
  ],
  ["replace another's check", check('set', { CheckID: 'db-up', ...OF_WEB }), [WEB, DB]],
  ['replace it as the node', check('set', { CheckID: 'db-up' }), [NODE]],
  ['replace a check by its name', check('set', { Name: 'disk', ...OF_WEB }), [WEB, NODE]],
  ['delete a session', session(uuid(5)), ['session:write n1']],
  ['delete an unknown session', session(uuid(6)), []],
  ['set an intention', intention(Intention.of({ DestinationName: 'db' })), ['intention:write db']],
  ['send no intention', intention(null), []],
  ['do nothing', TxnOp.zero(), []],
])('to %s', (_, op, rights) => {
  const store = catalog();
  store.session('create', { ID: uuid(5), Node: 'n1' });
  expectNeeds(rights, (may) => refusedOps([op], may, store.view).length === 0);
});

it('lists each refused operation by its index', () => {
  const [may, { view }] = [granted('key:write b'), catalog()];
  expect(refusedOps([kv('set', 'a'), kv('set', 'b'), kv('set', 'c')], may, view)).toEqual([
    { OpIndex: 0, What: 'Permission denied' },
    { OpIndex: 2, What: 'Permission denied' },
  ]);
  expect(refusedOps(null, may, view)).toEqual([]);
});

const replyOf = (...results: Partial<TxnResult>[]) =>
  TxnResponse.of({ Results: results.map((one) => TxnResult.of(one)) });

it.each<[Partial<TxnResult>, string[]]>([
  [{ KV: DirEntry.of({ Key: 'k' }) }, ['key:read k']],
  [{ Node: Node.of({ Node: 'n1' }) }, ['node:read n1']],
  [{ Service: NodeService.of({ Service: 'web' }) }, ['service:read web']],
  [{ Check: HealthCheck.of({ Node: 'n1' }) }, ['node:read n1']],
  [{ Check: HealthCheck.of({ Node: 'n1', ...OF_WEB }) }, ['service:read web']],
  [{}, []],
])('shows the result %# to a caller with the right to read it', (result, rights) => {
  const reply = replyOf(result);
  expectNeeds(rights, (may) => shownResults(reply, may) === reply);
});

it('leaves the other results out, and has nil if none is left', () => {
  const [a, b] = [{ KV: DirEntry.of({ Key: 'a' }) }, { KV: DirEntry.of({ Key: 'b' }) }];
  expect(shownResults(replyOf(a, b), granted('key:read b'))).toEqual(replyOf(b));
  for (const reply of [replyOf(a, b), TxnResponse.zero()]) {
    expect(shownResults(reply, granted())).toEqual({ Results: null, Errors: null });
  }
});

it('filters results that are created while they are sent, in steps', () => {
  const { Results: all } = replyOf(...['a', 'b'].map((Key) => ({ KV: DirEntry.of({ Key }) })));
  const reply = TxnResponse.of({
    Results: { [Symbol.iterator]: () => [...(all ?? [])].values() },
  });
  const shown = (...rights: readonly string[]) =>
    atOnce(shownResults(reply, granted(...rights)) as Steps<TxnResponse>).Results;
  expect([...(shown('key:read b') ?? [])].map(({ KV }) => KV?.Key)).toEqual(['b']);
  expect(shown()).toBeNull();
});
