/**
 * The CPU time of a megabyte between two sidecars, for an untrusted site beside a spoke. A hub, a spoke
 * and a site of `start` download from each other in turns. Each figure is a median, less the idle use.
 *
 *     npm run bench -- site-calls [--rounds 5] [--megabytes 400]
 */

import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { NETWORK, pause, until } from '../interop/program.ts';
import { Hosts, READY_MS } from '../interop/started-nodes.ts';
import { cpuNs, listFamily } from './gossip/usage.ts';
import { median } from './reads/samples.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    megabytes: { type: 'string', default: '400' },
  },
});
const [ROUNDS, MEGABYTES] = [Number(values.rounds), Number(values.megabytes)];
const SERVICE_PORT = 19_050;
const MEGABYTE = Buffer.alloc(1_000_000, 'pears');
const hosts = new Hosts();

/** Sends as many megabytes as its caller asks for. */
const service = createServer((socket) => {
  socket
    .on('error', () => {})
    .once('data', async (asked) => {
      for (let left = Number(`${asked}`); left > 0; left -= 1)
        if (!socket.write(MEGABYTE)) await once(socket, 'drain');
      socket.end();
    });
});

async function download(port: number, megabytes: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  let received = 0;
  socket.on('data', ({ length }: Buffer) => {
    received += length;
  });
  socket.on('error', () => {}).write(`${megabytes}`);
  await new Promise((resolve) => socket.on('close', resolve));
  return received === megabytes * MEGABYTE.length;
}

/** The CPU time in ms of these servers alone, and with their children, while `job` runs. */
async function measure(servers: readonly number[], job: () => Promise<unknown>) {
  const read = () => new Map(servers.flatMap(listFamily).map((pid) => [pid, cpuNs(pid) / 1e6]));
  const [before, beganMs] = [read(), performance.now()];
  await job();
  const used = [...read()].map(([pid, ms]) => ({ pid, ms: ms - (before.get(pid) ?? 0) }));
  const sum = (list: typeof used) => list.reduce((all, { ms }) => all + ms, 0);
  const own = sum(used.filter(({ pid }) => servers.includes(pid)));
  return { own, all: sum(used), tookMs: performance.now() - beganMs };
}

build();
try {
  await once(service.listen(SERVICE_PORT, '127.0.0.1'), 'listening');
  const addressOf = (number: number): string => `${NETWORK}.${70 + number}.1`;
  const hub = hosts.host('hub');
  const { child } = await hub.start(
    `-datacenter=hub -address=${addressOf(0)} -wan-address=${addressOf(0)}:8443`,
  );
  const ways: { title: string; port: number; servers: number[]; own: number[]; all: number[] }[] =
    [];
  for (const [at, name] of ['spoke', 'site'].entries()) {
    const [host, isSite] = [hosts.host(name), name === 'site'];
    const invitation = await hub.output(
      `federation invite ${isSite ? '-untrusted ' : '-trusted '}${name}`,
    );
    await hub.output(`expose -allow=till${isSite ? ',till@site' : ''} files-hub ${SERVICE_PORT}`);
    const far = await host.start(`-join=${invitation} -address=${addressOf(at + 1)}`);
    await host.output(
      `expose -allow=${isSite ? 'till@hub' : 'till'} files-${name} ${SERVICE_PORT}`,
    );
    const servers = [child.pid ?? 0, far.child.pid ?? 0];
    for (const [caller, from, to] of [
      [host, name, 'hub'],
      [hub, 'hub', name],
    ] as const) {
      const port = SERVICE_PORT + 1 + ways.length;
      await caller.output(`reach -as=till files-${to}.${to} ${port}`);
      await until(`a call from ${from} to ${to}`, READY_MS, () => download(port, 100));
      ways.push({ title: `${from} calls ${to}`, port, servers, own: [], all: [] });
    }
  }
  // The processes first return the memory of their start, which costs CPU time.
  await pause(20_000);
  for (let round = 0; round < ROUNDS; round += 1) {
    for (const way of ways) {
      const idle = await measure(way.servers, () => pause(1_000));
      const busy = await measure(way.servers, async () => {
        if (!(await download(way.port, MEGABYTES))) throw new Error(`${way.title} has failed`);
      });
      for (const part of ['own', 'all'] as const)
        way[part].push((busy[part] - (idle[part] * busy.tookMs) / idle.tookMs) / MEGABYTES);
    }
  }
  console.log('| CPU time of a megabyte | Both servers, ms | All processes, ms | To the spoke |');
  console.log('| --- | ---: | ---: | ---: |');
  for (const [at, { title, own, all }] of ways.entries()) {
    const figures = [median(own), median(all), median(all) / median(ways[at % 2]?.all ?? [])];
    console.log(`| ${[title, ...figures.map((one) => one.toFixed(2))].join(' | ')} |`);
  }
  console.log(`\nLoad: ${loadavg()[0]?.toFixed(1)}`);
} finally {
  service.close();
  await hosts.close();
}
