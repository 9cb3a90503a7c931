/** Goal: the meter of `mobius top` finds heavy callers in fixed memory, and its report has no secret. */

import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { type HttpAnswer, jsonAnswer } from '../../../src/api/http/message.ts';
import { RouteTable } from '../../../src/api/http/router.ts';
import { type RawRequest, serveRequest } from '../../../src/api/http/serve.ts';
import { addedLoad, serverLoad } from '../../../src/server/load-report.ts';
import { HeavyHitters, ROOM } from '../../../src/world/load/heavy-hitters.ts';
import { KEYS_KEPT, LoadMeter } from '../../../src/world/load/meter.ts';
import { atOnce } from '../../../src/world/turns.ts';

function metering() {
  const time = { ms: 0 };
  const meter = new LoadMeter({ monotonic: () => time.ms });
  const report = () =>
    atOnce(serverLoad({ datacenter: 'east', node: 'e1', meter, tokens: null, members: [] }));
  return { time, meter, report };
}

it('keeps every key that has more than its share, and lacks at most that share of it', async () => {
  const KEPT = 4;
  const key = fc.oneof(fc.nat(2), fc.nat(200)).map(String);
  await fc.assert(
    fc.property(fc.array(key, { minLength: 1, maxLength: 400, size: 'max' }), (keys) => {
      const hitters = new HeavyHitters(KEPT);
      for (const one of keys) hitters.add(one, '', 1, 0, 0);
      expect(hitters.all.size).toBeLessThanOrEqual(ROOM * KEPT);
      const wrong = [...new Set(keys)].filter((one) => {
        const lacking =
          keys.filter((other) => other === one).length - (hitters.all.get(one)?.requests ?? 0);
        return lacking < 0 || lacking > keys.length / KEPT;
      });
      expect(wrong).toEqual([]);
    }),
  );
});

it('names a busy caller, and one with few large requests, among 10,000 that come once', () => {
  const { time, meter, report } = metering();
  for (let n = 0; n < 10_000; n += 1) {
    meter.begin(`token-${n}`, `quiet-${n}`, 'KVS.Get', 0).end(100);
    if (n % 50 === 0) meter.begin('t', 'busy', 'KVS.Apply', 0).end(100);
    if (n % 5_000 === 0) meter.begin('t', 'large', 'KVS.List', 0).end(5_000_000);
  }
  time.ms = 10_000;
  const { Nodes, Total } = report();
  expect(Nodes[0]).toMatchObject({ Name: 'busy', RequestsPerSecond: 20, Mostly: 'KVS.Apply' });
  expect(Nodes).toContainEqual(expect.objectContaining({ Name: 'large', BytesPerSecond: 1e6 }));
  expect(Total.RequestsPerSecond).toBeCloseTo(1_020.2);
  const sizes = meter
    .recent()
    .periods.flatMap(({ token, caller }) => [token.all.size, caller.all.size]);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(ROOM * KEYS_KEPT);
});

it('says which time it covers, and forgets what is older', () => {
  const { time, meter, report } = metering();
  meter.begin('', 'early', 'KVS.Get', 0).end(0);
  time.ms = 59_000;
  expect(report()).toMatchObject({ Servers: [{ Seconds: 59 }], Nodes: [{ Name: 'early' }] });
  time.ms = 61_000;
  expect(report()).toMatchObject({ Servers: [{ Seconds: 31 }], Nodes: [] });
  meter.begin('', 'late', 'KVS.Get', 0).end(0);
  time.ms = 3_605_000;
  expect(report()).toMatchObject({ Servers: [{ Seconds: 35 }], Nodes: [] });
});

it('adds up servers, and names one that has not answered', () => {
  const { meter, report } = metering();
  meter.begin('', 'app', 'KVS.Get', 0).end(0);
  const parts = new Map(Object.entries({ e1: report(), e2: report(), e3: 'no answer' }));
  const { Nodes, Servers } = addedLoad('east', parts);
  expect(Nodes).toMatchObject([{ Name: 'app', RequestsPerSecond: 2 }]);
  expect(Servers.at(-1)).toEqual({ Node: 'e3', Seconds: 0, Error: 'no answer' });
});

function served(meter: LoadMeter, handler: () => HttpAnswer | Promise<HttpAnswer>) {
  const table = new RouteTable([{ path: '/v1/kv/', methods: ['GET'], handler }]);
  const metering = { meter, defaultToken: () => 'default' };
  return (target: string, headers = {}) => {
    const raw = { method: 'GET', target, headers, remoteAddress: '10.0.0.7', contentLength: null };
    return serveRequest(raw as RawRequest, table, null, { aclDefaultPolicy: 'deny', metering });
  };
}

it('counts a request of HTTP by its route, however it carries its token', () => {
  const { meter, report } = metering();
  const ask = served(meter, () => jsonAnswer('1234'));
  void ask('/v1/kv/a?token=secret');
  void ask('/v1/kv/b', { 'x-consul-token': 'secret' });
  void ask('/v1/kv/c', { authorization: 'Bearer secret' });
  void ask('/v1/kv/d');
  const tokens = [...(meter.recent().periods[1]?.token.all ?? [])];
  expect(tokens.map(([key, { requests }]) => `${key} ${requests}`)).toEqual([
    'secret 3',
    'default 1',
  ]);
  expect(report().Operations).toMatchObject([
    { Name: 'GET /v1/kv/', RequestsPerSecond: 4, BytesPerSecond: 16, Mostly: '10.0.0.7' },
  ]);
  expect(JSON.stringify(report())).not.toContain('secret');
});

it('a blocking query waits without using CPU time, until it ends or fails', async () => {
  const { time, meter, report } = metering();
  const ends: (() => void)[] = [];
  const ask = served(meter, () => {
    time.ms += 2;
    return new Promise((resolve, reject) =>
      ends.push(
        ends.length === 0
          ? () => resolve(jsonAnswer(''))
          : () => reject(new Error('ACL not found')),
      ),
    );
  });
  const answers = [
    ask('/v1/kv/a?index=7'),
    ask('/v1/kv/a?wait=1s&index=7'),
    ask('/v1/kv/a?index=0'),
  ];
  expect(report().Nodes).toMatchObject([{ Name: '10.0.0.7', Waiting: 2 }]);
  time.ms = 2_000;
  for (const end of ends) end();
  await Promise.all(answers);
  expect(report().Nodes).toMatchObject([{ Waiting: 0, RequestsPerSecond: 1.5, CPUMsPerSecond: 3 }]);
});

it('a stream waits until its client leaves, and its bytes are counted meanwhile', async () => {
  const { meter, report } = metering();
  async function* chunks() {
    for (;;) yield Buffer.alloc(100);
  }
  const ask = served(meter, () => ({ ...jsonAnswer(''), chunks: chunks(), clientEnded: () => {} }));
  for await (const _ of (await ask('/v1/kv/a')).chunks ?? []) {
    expect(report().Total).toMatchObject({ Waiting: 1, BytesPerSecond: 100 });
    break;
  }
  expect(report().Total).toMatchObject({ Waiting: 0, RequestsPerSecond: 1 });
});
