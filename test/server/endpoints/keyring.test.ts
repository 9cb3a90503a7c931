/** Goal: a key operation runs in the WAN pool, the local LAN pool and other datacenters' pools. */

import { expect, test } from 'vitest';
import { decodeGoBase64 } from '../../../src/base/go/base64.ts';
import { KeyringRequest, KeyringResponse } from '../../../src/model/cluster/event.ts';
import type { RpcCaller, RpcMethod } from '../../../src/rpc/method.ts';
import type { KeyAnswers, KeyOrder } from '../../../src/server/endpoints/deps.ts';
import { keyringEndpoints } from '../../../src/server/endpoints/keyring.ts';
import { type ServerSetup, simulatedServer } from '../../support/store/simulated-server.ts';

const DONE: KeyAnswers = { messages: {}, keys: {}, primaryKeys: {}, nodes: 3, error: '' };

function serverOf(dc1: ServerSetup) {
  const orders: string[] = [];
  const forwarded: KeyringRequest[] = [];
  const pool = (name: string) => async (order: KeyOrder) => {
    orders.push(`${name} ${order.operation} ${Buffer.from(order.key).toString()}`);
    return DONE;
  };
  const deps = simulatedServer({
    datacenters: () => ['dc1', 'dc2', 'dc3'],
    keys: { lan: pool('lan'), wan: pool('wan') },
    rpc: {
      async call(method: RpcMethod<KeyringRequest, unknown>, request: KeyringRequest) {
        expect(method.routing?.to).toBe('datacenter');
        forwarded.push(request);
        return { Responses: [KeyringResponse.of({ Datacenter: request.Datacenter })] };
      },
    } as RpcCaller,
    ...dc1,
  });
  const [served] = keyringEndpoints(deps);
  const ask = async (request: Partial<KeyringRequest>) =>
    (await served?.handle(KeyringRequest.of(request), {
      remote: null,
      signal: new AbortController().signal,
    })) as { Responses: readonly KeyringResponse[] };
  return { ask, orders, forwarded };
}

test('calls the WAN pool, then the LAN pool, then every other datacenter once', async () => {
  const { ask, orders, forwarded } = serverOf({});
  const { Responses } = await ask({ Operation: 'install', Key: 'a2V5', RelayFactor: 2 });
  expect(orders).toEqual(['wan install key', 'lan install key']);
  expect(forwarded.map(({ Datacenter, Forwarded, Key }) => [Datacenter, Forwarded, Key])).toEqual([
    ['dc2', true, 'a2V5'],
    ['dc3', true, 'a2V5'],
  ]);
  expect(Responses.map(({ WAN, Datacenter }) => `${Datacenter} ${WAN}`)).toEqual([
    'dc1 true',
    'dc1 false',
    'dc2 false',
    'dc3 false',
  ]);
});

test('calls only the LAN pool when it was forwarded, is local, or there is no WAN', async () => {
  for (const only of [{ Forwarded: true }, { LocalOnly: true }]) {
    const { ask, orders, forwarded } = serverOf({});
    await ask({ Operation: 'list', ...only });
    expect([orders, forwarded]).toEqual([['lan list '], []]);
  }
  const { ask, forwarded } = serverOf({ keys: { lan: async () => DONE, wan: null } });
  expect((await ask({ Operation: 'list' })).Responses).toHaveLength(1);
  expect(forwarded).toEqual([]);
});

test('changes nothing while a datacenter that would miss the change is down', async () => {
  const { ask, orders, forwarded } = serverOf({ isCutOff: (name) => name === 'dc3' });
  for (const Operation of ['install', 'use', 'remove'])
    await expect(ask({ Operation, Key: 'a2V5' })).rejects.toThrow(/^nothing was changed: .*dc3/);
  expect([orders, forwarded]).toEqual([[], []]);
});

test('says that the change was made if a datacenter fails meanwhile', async () => {
  const { ask } = serverOf({ rpc: { call: () => Promise.reject(new Error('EOF')) } });
  await expect(ask({ Operation: 'use', Key: 'a2V5' })).rejects.toThrow(
    'EOF (datacenter dc2). The change was made in dc1',
  );
});

test('reports a pool that fails, and rejects an unknown operation', async () => {
  const lan = async (): Promise<never> => {
    throw new Error('the pool is being left');
  };
  const { ask } = serverOf({ keys: { lan, wan: null } });
  const [failed] = (await ask({ Operation: 'list' })).Responses;
  expect(failed).toMatchObject({ Datacenter: 'dc1', Error: 'the pool is being left' });
  const [bad] = (await ask({ Operation: 'use', Key: '***' })).Responses;
  expect(bad?.Error).toBe('illegal base64 data');
  await expect(ask({ Operation: 'rotate' })).rejects.toThrow('unknown keyring operation "rotate"');
  await expect(ask({ Operation: 'use', LocalOnly: true })).rejects.toThrow(
    'argument error: LocalOnly can only be used for List operations',
  );
});

test('rejects the base64 that Go rejects', () => {
  for (const text of ['xx', 'YWJj*', 'YWJjZA=', 'YWJjZA=x', 'YWJjZA==x', 'a===']) {
    const error = 'illegal base64 data';
    expect([text, decodeGoBase64(text)]).toEqual([text, { ok: false, error }]);
  }
  expect(decodeGoBase64('YW\nJjZA\r\n==\n')).toMatchObject({ bytes: Buffer.from('abcd') });
});
