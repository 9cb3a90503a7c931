// Goal: only the demo's inspector stops and starts processes, and only for its own page.

import { request } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { createBus } from '../../../actors/bus.ts';
import { startInspector } from '../../../actors/inspector.ts';
import type { DemoSwitch } from '../../../src/api/inspector/server.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const STOP = '/demo/stop/dc1-server1';

async function inspectorOf(whose: 'an agent' | 'a demo' | 'a demo that starts') {
  const clock = new ManualClock();
  const orders: string[] = [];
  const demo: DemoSwitch = {
    processes: [{ name: 'dc1-server1', datacenter: 'dc1', kind: 'server' }],
    switchProcess: (order, name) => whose === 'a demo' && orders.push(`${order} ${name}`) > 0,
  };
  const { url, close } = await startInspector({
    ...{ world: { clock }, log: silentLog, bus: createBus({ clock, log: silentLog }) },
    ...{ name: 'demo', pid: 1, at: { address: '127.0.0.1', port: 0 } },
    ...(whose !== 'an agent' && { demo }),
  });
  onTestFinished(close);
  const { origin } = new URL(url);
  const send = (
    path: string,
    headers: Record<string, string> = { Origin: origin },
    method = 'POST',
  ) =>
    new Promise<number | undefined>((resolve, reject) => {
      request(url + path, { method, headers }, (response) => resolve(response.resume().statusCode))
        .on('error', reject)
        .end();
    });
  return { url: origin, orders, send };
}

it("obeys the demo's own page", async () => {
  const { send, orders } = await inspectorOf('a demo');
  expect([await send(STOP), await send('/demo/start/dc1-server1')]).toEqual([202, 202]);
  expect(orders).toEqual(['stop dc1-server1', 'start dc1-server1']);
});

it('refuses every other page, also one on this machine, and a name that points here', async () => {
  const { url, send, orders } = await inspectorOf('a demo');
  const { port } = new URL(url);
  const strangers: readonly Record<string, string>[] = [
    {},
    { Origin: 'null' },
    { Origin: 'https://example.com' },
    { Origin: `http://127.0.0.1:${Number(port) + 1}` },
    { Origin: `http://127.0.0.2:${port}` },
    { Origin: url.replace('http', 'https') },
    { Origin: `http://rebound.example.com:${port}`, Host: `rebound.example.com:${port}` },
    { Origin: url, Host: `rebound.example.com:${port}` },
  ];
  for (const headers of strangers) expect(await send(STOP, headers), headers['Origin']).toBe(403);
  expect(orders).toEqual([]);
});

it('takes no order from a link, and none for a process that is not listed', async () => {
  const { url, send, orders } = await inspectorOf('a demo');
  expect(await send(STOP, { Origin: url }, 'GET')).toBe(404);
  for (const path of ['/demo/stop/1', '/demo/stop/', '/demo/kill/dc1-server1', `${STOP}/more`]) {
    expect(await send(path), path).toBe(404);
  }
  expect(orders).toEqual([]);
});

it('says that a demo is not ready, and that an agent has no such thing', async () => {
  expect(await (await inspectorOf('a demo that starts')).send(STOP)).toBe(409);
  expect(await (await inspectorOf('an agent')).send(STOP)).toBe(404);
});
