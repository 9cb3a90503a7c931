/** Goal: limits of transactions, and cases that are not in the recorded exchanges. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  KV_VALUE_BYTES_DEFAULT_MAX,
  TXN_BYTES_DEFAULT_MAX,
} from '../../../src/api/http/context.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { TxnKVOp, TxnOp, TxnReadRequest, TxnRequest } from '../../../src/model/kv/txn.ts';
import { TXN_APPLY, TXN_READ } from '../../../src/rpc/methods/txn.ts';
import { type Answer, sendRequest } from '../../replay/client.ts';
import { type BoxedServer, startBoxedServer } from '../../replay/in-process.ts';

let server: BoxedServer;
beforeAll(async () => {
  server = await startBoxedServer();
});
afterAll(() => server.close());

function send(
  path: string,
  body: string,
  framing: 'length' | 'chunked' = 'length',
): Promise<Answer> {
  const bytes = Buffer.from(body);
  return sendRequest(server.target.baseUrl, {
    method: 'PUT',
    path,
    headers: {},
    body: bytes,
    framing,
  });
}

const txn = (ops: unknown): Promise<Answer> => send('/v1/txn', JSON.stringify(ops));

it('rejects a body above the limit, by its header or while it arrives', async () => {
  const large = JSON.stringify([{ KV: { Verb: 'set', Key: 'k', Value: 'A'.repeat(600_000) } }]);
  const link = 'See https://www.consul.io/docs/agent/options.html#txn_max_req_len.';
  const known = await send('/v1/txn', large);
  expect([known.status, known.body.toString()]).toEqual([
    413,
    `Request body(${large.length} bytes) too large, max size: ${TXN_BYTES_DEFAULT_MAX} bytes. ${link}`,
  ]);
  const chunked = await send('/v1/txn', large, 'chunked');
  expect([chunked.status, chunked.body.toString()]).toEqual([
    413,
    `Request body too large, max size: ${TXN_BYTES_DEFAULT_MAX} bytes. ${link}`,
  ]);
  expect(KV_VALUE_BYTES_DEFAULT_MAX).toBe(TXN_BYTES_DEFAULT_MAX);
});

it('reports a lock delay together with the other errors', async () => {
  const create = async (): Promise<string> =>
    ((await send('/v1/session/create', '{"LockDelay":"60s"}')).json as { readonly ID: string }).ID;
  const [first, second] = [await create(), await create()];
  await txn([{ KV: { Verb: 'lock', Key: 'l', Session: first } }]);
  await send(`/v1/session/destroy/${first}`, '');
  const refused = await txn([
    { KV: { Verb: 'lock', Key: 'l', Session: second } },
    { KV: { Verb: 'set', Key: '' } },
    { Node: { Verb: 'set', Node: { Node: 'n', ID: 'no-uuid' } } },
  ]);
  expect([refused.status, refused.json]).toEqual([
    409,
    {
      Results: null,
      Errors: [
        { OpIndex: 0, What: 'failed to lock key "l" due to lock delay' },
        { OpIndex: 1, What: 'Must provide key' },
        { OpIndex: 2, What: 'Bad node ID: uuid string is wrong length' },
      ],
    },
  ]);
});

it('keeps 64 bits of flags, and all fields of a proxy', async () => {
  const flags = '18446744073709551615';
  const set = await send('/v1/txn', `[{"KV":{"Verb":"set","Key":"f","Flags":${flags}}}]`);
  expect(set.body.toString()).toContain(`"Flags":${flags}`);
  const proxy = {
    Kind: 'connect-proxy',
    ID: 'p',
    Service: 'p',
    Port: 1,
    Proxy: { DestinationServiceName: 'web' },
  };
  const kept = await txn([
    { Node: { Verb: 'set', Node: { Node: 'pn', Address: '10.9.0.1' } } },
    { Service: { Verb: 'set', Node: 'pn', Service: proxy } },
  ]);
  expect(kept.json).toMatchObject({ Results: [{}, { Service: { Proxy: proxy.Proxy } }] });
});

it('rejects a write that arrives as a read over RPC, and runs the other operations', async () => {
  const op = (Verb: string) =>
    TxnOp.of({ KV: TxnKVOp.of({ Verb, DirEnt: DirEntry.of({ Key: 'none' }) }) });
  const reply = await server.rpc.call(
    TXN_READ,
    TxnReadRequest.of({ Datacenter: 'dc1', Ops: [op('set'), op('get'), TxnOp.of({})] }),
  );
  expect([reply.Results, reply.Errors]).toEqual([
    null,
    [
      { OpIndex: 0, What: 'cannot write in a read-only transaction' },
      { OpIndex: 1, What: `key "none" doesn't exist` },
      { OpIndex: 2, What: 'no operation specified' },
    ],
  ]);
});

describe('a transaction that reads large trees', () => {
  const KEYS = 8_000;
  const tree = { KV: { Verb: 'get-tree', Key: 'tree/' } };
  const set = (Key: string) => ({ KV: { Verb: 'set', Key } });
  const keysOf = ({ json }: Answer): readonly string[] =>
    (json as { Results: { KV: { Key: string } }[] }).Results.map(({ KV }) => KV.Key);

  beforeAll(async () => {
    const Ops = Array.from({ length: KEYS }, (_, at) =>
      TxnOp.of({ KV: TxnKVOp.of({ Verb: 'set', DirEnt: DirEntry.of({ Key: `tree/${at}` }) }) }),
    );
    await server.rpc.call(TXN_APPLY, TxnRequest.of({ Datacenter: 'dc1', Ops }));
  });

  it.each([[[]], [[set('never')]]])('is refused beyond a million keys: %j', async (writes) => {
    const refused = await txn([...Array(127).fill(tree), ...writes]);
    expect([refused.status, refused.json]).toMatchObject([
      409,
      { Errors: [{ OpIndex: 125, What: expect.stringContaining('at most 1000000 keys') }] },
    ]);
    expect((await txn([{ KV: { Verb: 'check-not-exists', Key: 'never' } }])).status).toBe(200);
  });

  it('keeps no object for each key while its answer waits', async () => {
    const Ops = [
      TxnOp.of({ KV: TxnKVOp.of({ Verb: 'get-tree', DirEnt: DirEntry.of({ Key: 'tree/' }) }) }),
    ];
    const read = await server.rpc.call(TXN_READ, TxnReadRequest.of({ Datacenter: 'dc1', Ops }));
    const write = await server.rpc.call(TXN_APPLY, TxnRequest.of({ Datacenter: 'dc1', Ops }));
    for (const { Results } of [read, write]) {
      expect(Array.isArray(Results)).toBe(false);
      expect([...(Results ?? [])].length).toBe(KEYS);
    }
  });

  it('shows each tree as it was at its operation', async () => {
    const removal = { KV: { Verb: 'delete-tree', Key: 'tree/' } };
    const keys = keysOf(await txn([tree, set('tree/new'), tree, removal, tree]));
    expect(keys).toHaveLength(KEYS + 1 + KEYS + 1);
    expect(keys.flatMap((key, at) => (key === 'tree/new' ? at : []))).toEqual([KEYS, 2 * KEYS + 1]);
  });
});
