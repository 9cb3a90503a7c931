/** Goal: statsd, statsite and Datadog receive the metrics of an agent in their own formats. */

import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { type Actor, type AnyActorLogic, createActor } from 'xstate';
import { metricsSenderSpecs } from '../../../actors/agent/metrics-sender.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import type { LineForm } from '../../../src/world/metrics/lines.ts';
import { Metrics } from '../../../src/world/metrics/metrics.ts';
import { createNodeWorld } from '../../../src/world/node/node-world.ts';

const HOST = '127.0.0.1';
let ends: (() => void)[] = [];
afterEach(() => {
  for (const end of ends) end();
  ends = [];
});

/** A server that records what it receives. */
async function listen(protocol: 'udp' | 'tcp') {
  const got = { text: '' };
  const take = (bytes: Buffer): void => {
    got.text += bytes.toString();
  };
  if (protocol === 'udp') {
    const socket = createSocket('udp4').on('message', take);
    await new Promise<void>((resolve) => socket.bind(0, HOST, resolve));
    ends.push(() => socket.close());
    return { got, port: socket.address().port };
  }
  const server = createServer((socket) => socket.on('data', take).on('error', () => {}));
  await new Promise<void>((resolve) => server.listen(0, HOST, resolve));
  ends.push(() => server.close());
  return { got, port: (server.address() as { port: number }).port };
}

const prefix = 'consul';
const FORMS: readonly (readonly [string, 'udp' | 'tcp', LineForm, readonly string[]])[] = [
  [
    'statsd',
    'udp',
    { prefix, hostname: 'host1' },
    ['consul.host1.raft.peers:3.000000|g', 'consul.a.GET:2.000000|ms', 'consul.b:1.000000|c'],
  ],
  [
    'statsite',
    'tcp',
    { prefix },
    ['consul.raft.peers:3.000000|g', 'consul.a.GET:2.000000|ms', 'consul.b:1.000000|c'],
  ],
  [
    'dogstatsd',
    'udp',
    { prefix, hostname: 'host1', tags: ['env:x'] },
    [
      'consul.raft.peers:3.000000|g|#env:x,host:host1',
      'consul.a:2.000000|ms|#env:x,host:host1,method:GET',
      'consul.b:1.000000|c|#env:x,host:host1',
    ],
  ],
];

it.each(FORMS)('sends to %s', async (_name, protocol, form, lines) => {
  const { got, port } = await listen(protocol);
  const world = createNodeWorld();
  const metrics = new Metrics(world.clock, prefix);
  metrics.gauge('raft.peers', () => 3);
  const targets = [{ protocol, host: HOST, port, form }];
  const [spec] = metricsSenderSpecs({ targets, metrics, world, log: silentLog });
  const actor: Actor<AnyActorLogic> = createActor(spec?.logic as AnyActorLogic).start();
  ends.push(() => actor.stop());
  metrics.sample('a', 2, { method: 'GET' });
  metrics.count('b');
  await expect.poll(() => got.text.trim().split('\n').sort()).toEqual([...lines].sort());
});

it('records, reports and sends only metrics that pass the filter', () => {
  const metrics = new Metrics(createNodeWorld().clock, prefix);
  const sent: string[] = [];
  metrics.follow((_kind, { name }) => sent.push(name));
  metrics.gauge('raft.peers', () => 3);
  metrics.count('early');
  metrics.only({ rules: ['+consul.raft', '-consul.raft.old'], byDefault: 'blocked' });
  for (const name of ['raft.apply', 'raft.old.apply', 'other']) metrics.count(name);
  expect(sent).toEqual(['consul.early', 'consul.raft.apply']);
  const { gauges, counters } = metrics.totals();
  expect([...gauges, ...counters].map(({ name }) => name)).toEqual([
    'consul.raft.peers',
    'consul.raft.apply',
  ]);
});
