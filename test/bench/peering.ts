/**
 * Two peers of mobius, and two of Consul (`CONSUL_BIN_NEW`, else `CONSUL_BIN_NEW`): the time until
 * `SERVICES` services (5,000) are imported, and then from a change of health until a blocking query at
 * the peer has it. The programs take turns; figures are medians.
 *
 *     npm run bench -- peering
 */

import { setup as build } from '../interop/build.ts';
import {
  ask,
  exportTo,
  peer,
  peerServer,
  register,
  registerMany,
  started,
} from '../interop/peer-lab.ts';
import { pause, temporaryFolder } from '../interop/program.ts';
import type { HttpServer } from '../interop/raft-server.ts';
import { median } from './reads/samples.ts';

const SERVICES = Number(process.env['SERVICES'] ?? 5_000);
/** Even, so that a sample ends with the status that the next one changes. */
const CHANGES = 100;
const SAMPLES = 5;
/** For the blocking query to arrive before the change. */
const SETTLE_MS = 10;
const consul = process.env['CONSUL_BIN_NEW'] ?? process.env['CONSUL_BIN_NEW'];

type Pair = readonly [east: HttpServer, west: HttpServer];

async function importMs([east, west]: Pair): Promise<number> {
  await started(east, west);
  await registerMany(east, SERVICES);
  await register(east, 1);
  await exportTo(east, 'to-b', ['*']);
  const beganMs = performance.now();
  await peer(east, west);
  while ((await ask(west, 'GET', 'internal/ui/services?peer=to-a'))?.length !== SERVICES + 1) {
    await pause(100);
  }
  return performance.now() - beganMs;
}

/** Resolves with the time at which the peer shows the status. */
async function shownAtMs(west: HttpServer, status: string): Promise<number> {
  const url = `http://${west.name.host}:8500/v1/health/service/db?peer=to-a`;
  for (let index = '0'; ;) {
    const answer = await fetch(`${url}&index=${index}`);
    const text = await answer.text();
    if (!answer.ok) throw new Error(text);
    if (text.includes(`"Status":"${status}"`)) return performance.now();
    index = answer.headers.get('x-consul-index') ?? '0';
  }
}

async function changeMs([east, west]: Pair): Promise<number> {
  const times: number[] = [];
  while (times.length < CHANGES) {
    const status = times.length % 2 === 0 ? 'critical' : 'passing';
    const shown = shownAtMs(west, status);
    await pause(SETTLE_MS);
    const beganMs = performance.now();
    await register(east, 1, status);
    times.push((await shown) - beganMs);
  }
  return median(times);
}

build();
const folder = temporaryFolder();
const programs = ['', ...(consul ? [consul] : [])].map((program, at) => {
  const serverOf = (number: number, datacenter: string) =>
    peerServer(folder.path, program, [90 + at, number], { bootstrap: true, datacenter });
  const pair: Pair = [serverOf(1, 'east'), serverOf(2, 'west')];
  return { name: program ? 'Consul' : 'mobius', pair, times: [] as number[] };
});
try {
  for (const { name, pair } of programs) {
    process.stdout.write(
      `${name}: ${SERVICES} services in ${(await importMs(pair)).toFixed(0)} ms\n`,
    );
  }
  for (let round = 0; round < SAMPLES; round++) {
    for (const { pair, times } of programs) times.push(await changeMs(pair));
  }
  for (const { name, times } of programs) {
    const samples = times.map((ms) => ms.toFixed(1)).join(', ');
    process.stdout.write(`${name}: a change in ${median(times).toFixed(1)} ms (${samples})\n`);
  }
} finally {
  await Promise.all(programs.flatMap(({ pair }) => pair.map((server) => server.kill())));
  folder.remove();
}
