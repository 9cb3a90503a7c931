// The largest writes of the program are the first transfer of shared keys and an undo. A server with a
// heap of 128 MB and a nearly full store carries out the largest that it accepts, and refuses larger ones.

import { afterAll, expect, test } from 'vitest';
import type { UndoPlan } from '../../../src/model/history/undo.ts';
import type { KeySharing } from '../../../src/model/kv/key-share.ts';
import { LARGE, withHeap } from '../filled-servers.ts';
import { figure, NETWORK, until } from '../program.ts';
import { Hosts, READY_MS, untilReaches } from '../started-nodes.ts';

const [HUB, SHOP] = [`${NETWORK}.88.1`, `${NETWORK}.88.2`];
const SHARES = '/v1/operator/kv-shares';
/** These take over 80% of the quota. */
const INSTANCES = 750;

const hosts = new Hosts();
afterAll(() => hosts.close());

test('a small server survives the largest share and the largest undo', async () => {
  const [hub, shop] = [hosts.host('hub'), hosts.host('shop', [], withHeap(128))];
  await hub.start(`-datacenter=hub -address=${HUB} -wan-address=${HUB}:8443`);
  const invitation = await hub.output('federation invite -trusted -data-dir=mobius-data shop');
  const server = await shop.start(`-join=${invitation} -node=shop-1 -address=${SHOP}`);
  const token = hub.managementToken();
  await untilReaches(HUB, 'shop', token);

  const call = async (address: string, line: string, body?: unknown): Promise<string> => {
    const { exitCode, signalCode } = server.child;
    expect(exitCode ?? signalCode, server.lines.slice(-30).join('\n')).toBeNull();
    const [method = '', path = ''] = line.split(' ');
    const request = { method, headers: { 'X-Consul-Token': token }, body: JSON.stringify(body) };
    const answer = await fetch(`http://${address}:8500${path}`, request);
    const text = await answer.text();
    expect([200, 409], `${line}: ${text}`).toContain(answer.status);
    return text;
  };
  const fill = async (address: string, prefix: string, count: number): Promise<void> => {
    for (let from = 0; from < count; from += 128) {
      const keys = Array.from({ length: Math.min(128, count - from) }, (_, at) => from + at);
      const ops = keys.map((at) => ({ KV: { Verb: 'set', Key: prefix + at, Value: 'MS4yMA==' } }));
      await call(address, 'PUT /v1/txn', ops);
    }
  };
  const shared = async (query: string, wanted: string): Promise<string> => {
    await call(HUB, `PUT ${SHARES}?to=shop&${query}`);
    let problem = '';
    await until(`${query} to be ${wanted}`, READY_MS, async () => {
      const { Shared }: KeySharing = JSON.parse(await call(HUB, `GET ${SHARES}`));
      const [replica] = Shared.find(({ Prefix }) => query.includes(Prefix))?.Replicas ?? [];
      problem = replica?.Problem ?? '';
      return replica?.State === wanted;
    });
    return problem;
  };
  const undone = async (prefix: string): Promise<UndoPlan> => {
    const at = new Date().toISOString();
    await call(SHOP, `GET /v1/kv/${prefix}0`);
    await call(SHOP, `DELETE /v1/kv/${prefix}?recurse`);
    return JSON.parse(await call(SHOP, `PUT /v1/history/undo?prefix=${prefix}&at=${at}`));
  };
  for (let at = 0; at < INSTANCES; at++) await call(SHOP, ...LARGE.write(at));

  await fill(HUB, 'all/', 100_000);
  const refusal = await shared('prefix=all/', 'refused');
  figure(refusal);
  const keysMax = Number(/enough for a share of (\d+)/.exec(refusal)?.[1]);
  await fill(HUB, 'most/new-', keysMax);
  await fill(SHOP, 'most/own-', keysMax);
  await shared('prefix=most/&overwrite=shop', 'current');
  figure(`a share of ${keysMax} keys has replaced as many others`);

  await fill(SHOP, 'many/', 60_000);
  const { Refusal } = await undone('many/');
  figure(Refusal);
  const objectsMax = Number(/at most (\d+) objects/.exec(Refusal)?.[1]);
  await fill(SHOP, 'some/', objectsMax);
  expect(await undone('some/')).toMatchObject({ Applied: true, Restored: objectsMax });

  // A start applies the large transaction again.
  server.child.kill('SIGKILL');
  await server.ended;
  await shop.start('');
  const read = `kv get -data-dir=mobius-data -token=${token} most/new-0`;
  expect(await shop.output(read)).toBe('1.20');
});
