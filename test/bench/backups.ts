/**
 * How long requests wait while a server backs up a million keys: to its data directory, encrypted to
 * a second directory, and through the gateways to another datacenter. The goal is at most 50 ms.
 *
 *     npm run bench -- backups
 *
 * MOBIUS_BENCH_PAIRS changes the number of keys.
 */

import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setup as build } from '../interop/build.ts';
import { NETWORK, pause } from '../interop/program.ts';
import { Hosts, untilReaches } from '../interop/started-nodes.ts';

const PAIRS = Number(process.env['MOBIUS_BENCH_PAIRS'] ?? 1_000_000);
/** The most that a transaction takes. */
const BATCH = 64;
const WRITERS = 8;
const QUIET_MS = 5_000;
const [EAST, WEST] = [`${NETWORK}.1.1`, `${NETWORK}.2.1`];
const place = (address: string): string => `-address=${address} -wan-address=${address}:8443`;
const say = (text: string): void => void process.stdout.write(`${text}\n`);

let token = '';

async function ask(path: string, body?: string): Promise<void> {
  const request = { headers: { 'X-Consul-Token': token }, ...(body && { method: 'PUT', body }) };
  const answer = await fetch(`http://${EAST}:8500/v1/${path}`, request);
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${path}: ${text}`);
}

async function fill(): Promise<void> {
  let next = 0;
  const set = (number: number) => {
    const Key = `service/${number % 1000}/instance/${number}`;
    return { KV: { Verb: 'set', Key, Value: randomBytes(100).toString('base64') } };
  };
  const writer = async (): Promise<void> => {
    while (next < PAIRS) {
      const batch = Array.from({ length: Math.min(BATCH, PAIRS - next) }, () => set(next++));
      await ask('txn', JSON.stringify(batch));
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

/** One reader and one writer ask every few milliseconds until `work` ends. */
async function measure(title: string, work: Promise<unknown>): Promise<void> {
  const beganMs = performance.now();
  let isOver = false;
  const end = work.finally(() => {
    isOver = true;
  });
  const probe = async (what: string, body?: string): Promise<string> => {
    const times: number[] = [];
    while (!isOver) {
      const askedMs = performance.now();
      await ask('kv/probe', body);
      times.push(performance.now() - askedMs);
      await pause(2);
    }
    times.sort((a, b) => a - b);
    const at = (share: number) => times[Math.floor((times.length - 1) * share)]?.toFixed(1);
    return `  ${times.length} ${what}: median ${at(0.5)} ms, 99 % ${at(0.99)} ms, longest ${at(1)} ms`;
  };
  const [reads, writes] = await Promise.all([probe('reads'), probe('writes', 'x'), end]);
  say(`${title}, ${((performance.now() - beganMs) / 1000).toFixed(1)} s\n${reads}\n${writes}`);
}

build();
const hosts = new Hosts();
try {
  const [east, west] = [hosts.host('east'), hosts.host('west')];
  writeFileSync(join(east.folder, 'copies.json'), '{"backup": {"directory": "copies"}}');
  await east.start(`-datacenter=east -config-file=copies.json ${place(EAST)}`);
  token = east.managementToken();
  await west.start(`-join=${await east.output('federation invite -trusted west')} ${place(WEST)}`);
  await untilReaches(EAST, 'west', token);
  await east.output('backup to west');
  await fill();
  await ask('kv/probe', 'x');
  await pause(QUIET_MS);
  await measure(`${PAIRS} keys, at rest`, pause(QUIET_MS));
  await measure('during a backup to three stores', east.output('backup now'));
  say((await east.output('backup list')).split('\n').slice(0, 4).join('\n'));
} finally {
  await hosts.close();
}
process.exit();
