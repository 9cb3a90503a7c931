/** Goal: `ACL.Explain` judges a call as the guard would, writes nothing, and tells nothing hidden. */

import { describe, expect, it, vi } from 'vitest';
import { MANAGE_ALL } from '../../../../src/acl/authorizer.ts';
import { type ACLExplainRequest, ACLExplanation } from '../../../../src/model/acl/rpc.ts';
import { ServiceSpecificRequest } from '../../../../src/model/catalog/catalog.ts';
import { DirEntry, KeyListRequest, KeyRequest } from '../../../../src/model/kv/kv.ts';
import { TxnOp, TxnReadRequest } from '../../../../src/model/kv/txn.ts';
import { type RpcCaller, type RpcMethod, serve } from '../../../../src/rpc/method.ts';
import { ACL_EXPLAIN } from '../../../../src/rpc/methods/acl.ts';
import { type Needs, NOTHING, rowsOf } from '../../../../src/rpc/needs.ts';
import { explainEndpoints } from '../../../../src/server/endpoints/acl/explain.ts';
import { healthEndpoints } from '../../../../src/server/endpoints/health.ts';
import { kvsEndpoints } from '../../../../src/server/endpoints/kvs.ts';
import { txnEndpoints } from '../../../../src/server/endpoints/txn.ts';
import {
  bool,
  bytes,
  encode,
  i64,
  slice,
  str,
  struct,
} from '../../../../src/wire/msgpack/schema.ts';
import { links, uuid } from '../../../acl/builders.ts';
import { aclServer } from './acl-server.ts';

const WRITE = { Key: str, Inner: struct({ Name: str }), Tags: slice(str), Value: bytes };
const UNNAMED = {
  Datacenter: str,
  Token: str,
  Op: str,
  Filter: str,
  Kind: str,
  TokenIDType: str,
  State: str,
};
const Write = struct({ ...WRITE, ...UNNAMED });
const Read = struct({ ...WRITE, AllowStale: bool, MinQueryIndex: i64 });

type Call = ReturnType<typeof Write.zero>;
type Reply = { readonly Keys: readonly string[] };

const RULES =
  'key_prefix "a" { policy = "read" } event_prefix "a" { policy = "read" } service "web" { policy = "read" }';
const ADMIN = 'acl = "read" key "hidden" { policy = "read" } event "hidden" { policy = "read" }';
const CATALOG = 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }';
const filtering = (): Needs<Call, Reply> => ({
  shown: rowsOf('Keys', (may, name) => may.allows('event:read', name)),
});

/** Serves `Test.Read` and `Test.Write` with these needs. The token `s1` has `RULES`, by a role. */
function server(
  needs: Needs<Call, Reply> = {},
  Keys: readonly string[] = [],
  keyListPolicy = false,
) {
  const rpc: RpcCaller = { call: (method, request) => made.call(method, request) };
  const made = aclServer({ rpc, acls: { settings: { keyListPolicy } } });
  const { state, deps, methods } = made;
  state.policy(1, RULES).role(1, { Policies: links(1) });
  state.token(1, { Description: 'shop', Roles: links(1, 9), Policies: links(9) });
  state.policy(2, ADMIN).token(2, { Policies: links(2) });
  state.policy(3, CATALOG).token(3, { Policies: links(2, 3) });
  const handled: unknown[] = [];
  const tried = Object.entries({ Read, Write }).map(([name, request]) => {
    const method = { name: `Test.${name}`, request, reply: ACLExplanation, needs };
    return serve(method as unknown as RpcMethod<Call, Reply>, (call) => {
      handled.push(call);
      return { Keys };
    });
  });
  const real = [...healthEndpoints(deps), ...kvsEndpoints(deps), ...txnEndpoints(deps)];
  methods.push(...explainEndpoints(deps, [...tried, ...real]));
  const explain = (request: Partial<ACLExplainRequest>) =>
    made.call(ACL_EXPLAIN, { Token: 's1', ...request });
  /** The verdict, each reason, and the number of the refusals that are not listed. */
  const summary = async (request: Partial<ACLExplainRequest>) => {
    const { Refused, Reasons, Unnamed } = await explain(request);
    const reasons = Reasons?.map(({ Allowed, Name }) => `${Allowed ? '+' : '-'}${Name}`) ?? [];
    return [Refused ? 'refused' : 'allowed', ...reasons, Unnamed].join(' ');
  };
  return { ...made, handled, explain, summary };
}

it('is not served without ACLs', () => {
  expect(explainEndpoints(aclServer({ acls: null }).deps, [])).toEqual([]);
});

it('answers each question once, refusals first', async () => {
  const Questions = ['a', 'b', 'a'].map((Name) => ({ Right: 'key:read', Name }));
  expect(await server().explain({ Questions })).toMatchObject({
    ...{ AccessorID: uuid(1), Description: 'shop', Refused: false, Unnamed: 0, KnownLeader: true },
    Reasons: [
      {
        ...{ Right: 'key:read', Name: 'b', Allowed: false, Source: 'default policy (deny)' },
        ...{ Rule: '', Remedy: 'key "b" { policy = "read" }' },
      },
      {
        ...{ Right: 'key:read', Name: 'a', Allowed: true, Source: 'policy "p1" of role "r1"' },
        ...{ Rule: 'key_prefix "a" { policy = "read" }', Remedy: '' },
      },
    ],
  });
});

it.each<[Partial<ACLExplainRequest>, string]>([
  [{ Questions: [{ Right: 'key:eat', Name: '' }] }, 'there is no right "key:eat"'],
  [{ Method: 'No.Such' }, "rpc: can't find method No.Such"],
  [{ Token: 's9' }, 'ACL not found'],
  [{ AccessorID: uuid(9) }, 'ACL not found'],
])('refuses %j', async (request, text) => {
  const { explain, refusal } = server();
  expect(await refusal(() => explain(request))).toBe(text);
});

describe('a write', () => {
  const reads = (...names: string[]) => names.map((name) => ['key:read', name] as const);

  it.each<[string, Needs<Call, Reply>, string]>([
    ['that ignores tokens', { ...NOTHING, permits: () => false }, 'allowed 0'],
    ['with its right', { rights: () => reads('a'), refused: () => null }, 'allowed +a 0'],
    ['that lacks one of its rights', { rights: () => reads('b', 'a') }, 'refused -b +a 0'],
    ['that lacks a right without a name', { rights: () => [['mesh:read']] }, 'refused - 0'],
    [
      'that stored data permit',
      { permits: (_, may) => may.allows('key:read', 'a') },
      'allowed +a 0',
    ],
    [
      'that stored data forbid',
      { permits: (_, may) => may.allows('key:read', 'hidden') && may.allows('mesh:read') },
      'refused - 1',
    ],
    ['whose reply would list refusals', { refused: () => ({ Keys: [] }) }, 'refused 0'],
    ['whose reply is filtered', filtering(), 'allowed 0'],
  ])('%s is judged without being made', async (_, needs, expected) => {
    const { summary, handled } = server(needs, ['hidden']);
    expect([await summary({ Method: 'Test.Write', Name: 'b' }), handled]).toEqual([expected, []]);
  });

  it.each([null, Buffer.alloc(0)])(
    'without a body has the name in each field for names',
    async (Body) => {
      const calls: Call[] = [];
      const { explain } = server({ permits: (call) => calls.push(call) > 0 });
      await explain({ Method: 'Test.Write', Name: 'x', Body });
      expect(calls[0]).toEqual({ ...Write.zero(), Key: 'x', Inner: { Name: 'x' } });
    },
  );

  it('with a body names what is in that body', async () => {
    const { summary } = server({ rights: () => reads('tag', 'x', 'bytes') });
    const Body = encode(Write, Write.of({ Tags: ['tag'], Value: Buffer.from('bytes') }));
    expect(await summary({ Method: 'Test.Write', Name: 'x', Body })).toBe('refused -tag 2');
  });

  it('with a body of too many values is refused', async () => {
    const Body = encode(Write, Write.of({ Tags: Array(70_000).fill('t') }));
    await expect(server().explain({ Method: 'Test.Write', Body })).rejects.toThrow(/values/);
  });
});

describe('a read', () => {
  const READ = { Method: 'Test.Read' };
  const many = (prefix: string, count: number) =>
    Array.from({ length: count }, (_, at) => prefix + at);

  it('is made only if its reply is filtered, and never waits', async () => {
    const Body = encode(Read, Read.of({ MinQueryIndex: 7 }));
    const [plain, filtered] = [server(), server(filtering())];
    for (const { explain } of [plain, filtered]) await explain({ ...READ, Body });
    expect([plain.handled, filtered.handled]).toMatchObject([[], [{ MinQueryIndex: 0 }]]);
  });

  it.each([null, 'text', {}])('may be filtered without steps, to %j', async (reply) => {
    expect(await server({ shown: () => reply as Reply }).summary(READ)).toBe('allowed 0');
  });

  it('without a body keeps the zero of numbers and flags', async () => {
    const { explain, handled } = server(filtering());
    await explain({ ...READ, Name: 'x' });
    expect(handled).toMatchObject([{ Key: 'x', AllowStale: false, MinQueryIndex: 0 }]);
  });

  it('names hidden rows only to a caller that may read them', async () => {
    const { summary } = server(filtering(), ['a', 'secret', 'hidden']);
    expect(await summary(READ)).toBe('allowed +a 2');
    expect(await summary({ ...READ, Token: 's2', AccessorID: uuid(1) })).toBe(
      'allowed -hidden +a 1',
    );
  });

  it.each([
    [60, 0, 0],
    [60, 3, 3],
    [0, 10_001, 10_000],
  ])(
    'with %i readable and %i hidden rows counts %i refusals',
    async (readable, hidden, counted) => {
      const { explain } = server(filtering(), [...many('a', readable), ...many('b', hidden)]);
      const { Reasons, Unnamed } = await explain(READ);
      expect([Reasons?.length, Unnamed]).toEqual([Math.min(readable, 50), counted]);
    },
  );

  it.each<Partial<ServiceSpecificRequest>>([
    { Filter: 'Node.Meta.rack == b' },
    { NodeMetaFilters: { rack: 'b' } },
    { TagFilter: true, ServiceTags: ['b'] },
    { HealthFilterType: 2 },
  ])('tells by %j nothing about rows that the caller may not read', async (selection) => {
    const { state, summary } = server();
    state.node('n1', { NodeMeta: { rack: 'a' } });
    state.service('n1', { Service: 'web', Tags: ['a'] });
    state.check('n1', { CheckID: 'disk', Status: 'critical' });
    const request = ServiceSpecificRequest.of({ ServiceName: 'web', ...selection });
    const asked = { Method: 'Health.ServiceNodes', Body: encode(ServiceSpecificRequest, request) };
    expect(await summary(asked)).toBe('allowed 1');
    expect(await summary({ ...asked, Token: 's3', AccessorID: uuid(1) })).toBe('allowed 0');
  });
});

describe('`acl.enable_key_list_policy`', () => {
  type Asked = Partial<ACLExplainRequest>;
  const list = (Key: string): Asked => ({
    Method: 'KVS.List',
    Body: encode(KeyRequest, KeyRequest.of({ Key })),
  });
  const keys = (Prefix: string): Asked => ({
    Method: 'KVS.ListKeys',
    Body: encode(KeyListRequest, KeyListRequest.of({ Prefix })),
  });
  const transaction = (Verb: string, Key: string): Asked => {
    const Ops = [TxnOp.of({ KV: { Verb, DirEnt: DirEntry.of({ Key }) } })];
    return { Method: 'Txn.Read', Body: encode(TxnReadRequest, TxnReadRequest.of({ Ops })) };
  };
  /** The token `s4` may list all keys. */
  const ask = (asked: Asked, keyListPolicy: boolean, stored: readonly string[]) => {
    const { state, summary } = server({}, [], keyListPolicy);
    state.policy(4, 'key_prefix "" { policy = "list" }').token(4, { Policies: links(4) });
    for (const key of stored) state.kv('set', key);
    return summary(asked);
  };
  const OF_ANOTHER = { Token: 's2', AccessorID: uuid(4) };

  it.each<[string, Asked, string]>([
    ['a list', list('sec'), 'refused -sec 0'],
    ['a list of names', keys('sec'), 'refused -sec 0'],
    ['a tree in a transaction', transaction('get-tree', 'sec'), 'allowed 0'],
    ['a list of another token', { ...keys('sec'), ...OF_ANOTHER }, 'allowed +sec 0'],
  ])('keeps %s from telling whether there are hidden keys', async (_, asked, answer) => {
    expect(await ask(asked, false, ['secret'])).toBe(await ask(asked, false, []));
    expect([await ask(asked, true, ['secret']), await ask(asked, true, [])]).toEqual([
      answer,
      answer,
    ]);
  });

  it('is not needed to say why a list is empty', async () => {
    expect(await ask(list('sec'), false, ['secret'])).toBe('allowed -sec 0');
  });

  it('leaves the checks of other rights, with a name or without', async () => {
    const needs: Needs<Call, Reply> = {
      shown: rowsOf(
        'Keys',
        (may, name) => may.allows('node:read', name) || may.allows('mesh:read'),
      ),
    };
    const { summary } = server(needs, ['secret'], true);
    expect(await summary({ Method: 'Test.Read' })).toBe('allowed - 1');
  });

  it('leaves the keys that the caller has named or may read', async () => {
    expect(await ask(transaction('get', 'secret'), true, ['secret'])).toBe('allowed -secret 0');
    expect(await ask({ ...list(''), ...OF_ANOTHER }, true, ['hidden', 'secret'])).toBe(
      'allowed + +hidden 0',
    );
  });
});

it('a right without a name is listed also if the call has no empty text', async () => {
  const { summary } = server({ rights: () => [['mesh:read']] });
  const Body = encode(Read, Read.of({ Key: 'k', Inner: { Name: 'n' } }));
  expect(await summary({ Method: 'Test.Read', Body })).toBe('refused - 0');
});

it.each(['node_prefix', 'service_prefix'])(
  'a caller that reads everything only by %s cannot select rows',
  async (resource) => {
    const { state, explain, handled } = server(filtering());
    state.policy(4, `${resource} "" { policy = "read" }`).token(4, { Policies: links(2, 4) });
    await explain({ Method: 'Test.Read', Name: 'x', Token: 's4', AccessorID: uuid(1) });
    expect(handled).toMatchObject([{ Filter: '', ServiceAddress: '' }]);
  },
);

it('the token of another caller is read from any server, so that no leader is needed', async () => {
  const { deps, explain } = server();
  const calls = vi.spyOn(deps.rpc, 'call');
  await explain({ Token: 's2', AccessorID: uuid(1) });
  expect(calls.mock.calls.map(([, request]) => request)).toMatchObject([{ AllowStale: true }]);
});

it('a caller that asks about itself is shown names by the rules that are explained', async () => {
  const { deps, summary } = server(filtering(), ['a', 'secret']);
  if (deps.acls !== null) vi.spyOn(deps.acls, 'resolve').mockReturnValue(MANAGE_ALL);
  expect(await summary({ Method: 'Test.Read' })).toBe('allowed +a 1');
});
