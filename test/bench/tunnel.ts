/**
 * A spoke's tunnel beside the direct way between two gateways, and beside `ssh -R`. Plain bytes
 * follow a real ClientHello, from the hub to a service of the other datacenter. Then, on a path of
 * 85 ms and 100 Mbit/s: a read of the spoke's catalog while a transfer fills the tunnel, and while a
 * reader stalls. The argument `short` or `long` selects one path.
 * `mesh/turns.ts` has the variables for samples and rows.
 */

import { connect, createServer, type Socket } from 'node:net';
import { BUNDLE, pause } from '../interop/program.ts';
import { Hosts } from '../interop/started-nodes.ts';
import { listening } from './mesh/agents.ts';
import { startSlowPath } from './mesh/slow-path.ts';
import { startReverseSsh } from './mesh/ssh.ts';
import { bytesRow, DIALS_ROW, ROUND_TRIP_ROW, type Way } from './mesh/traffic.ts';
import { printRows, SAMPLE_MS } from './mesh/turns.ts';
import { median } from './reads/samples.ts';
import { addressOf, join, startHub, startTunnel } from './tunnel/ways.ts';

const ROUND_TRIP_MS = 85;
const BYTES_PER_MS = 12_500;

const hosts = new Hosts();
const OTHER = process.env['MOBIUS_BENCH_OTHER'];

async function compare(): Promise<void> {
  const hub = await startHub(hosts, BUNDLE, 1);
  const tunnel = await join(hub, 'shop', 2);
  const direct = await join(hub, 'west', 3, `-wan-address=${addressOf(3)}:8443`);
  const ways: Way[] = [
    { ...tunnel, title: 'tunnel', side: 'ours' },
    { ...direct, title: 'direct', side: 'peer' },
  ];
  if (OTHER) {
    ways.push({ ...(await startTunnel(hosts, OTHER, 7)), title: 'another build', side: 'peer' });
  }
  const to = '127.0.0.1:19001';
  const ssh = await startReverseSsh(to, tunnel.service);
  if (ssh) {
    const pids = [await listening(ssh.client, to), ssh.server.child.pid ?? 0];
    ways.push({ ...tunnel, title: 'ssh -R', side: 'peer', to, pids });
  }
  await pause(2_000);
  await printRows(ways, [bytesRow(1), bytesRow(32), ROUND_TRIP_ROW, DIALS_ROW]);
}

async function onLongPath(): Promise<void> {
  const entrance = { host: addressOf(6), port: 8443 };
  await startSlowPath(
    entrance,
    { host: addressOf(4), port: 8443 },
    ROUND_TRIP_MS / 2,
    BYTES_PER_MS,
  );
  const hub = await startHub(hosts, BUNDLE, 4, `${entrance.host}:${entrance.port}`);
  const { hello } = await join(hub, 'far', 5);
  await pause(2_000);
  let received = 0;
  let reader: Socket | undefined;
  createServer((socket) => {
    reader = socket.on('error', () => {});
    socket.on('data', (chunk) => {
      received += chunk.length;
    });
  }).listen(9000, addressOf(5));
  /** Resolves with the MB/s of the transfer. */
  const row = async (title: string): Promise<number> => {
    await pause(4 * SAMPLE_MS);
    const [times, beganMs, before] = [[] as number[], performance.now(), received];
    while (performance.now() < beganMs + 5 * SAMPLE_MS) {
      const atMs = performance.now();
      const answer = await fetch(`http://${hub.address}:8500/v1/catalog/nodes?dc=far`, hub);
      if (!answer.ok) throw new Error(await answer.text());
      await answer.text();
      times.push(performance.now() - atMs);
    }
    const rate = (received - before) / (performance.now() - beganMs) / 1000;
    const trips = [median(times), Math.max(...times)].map((ms) => (ms / ROUND_TRIP_MS).toFixed(2));
    process.stdout.write(`| ${title} | ${trips.join(' | ')} | ${rate.toFixed(1)} |\n`);
    return rate;
  };
  process.stdout.write(
    `\n| A read at ${ROUND_TRIP_MS} ms | Round trips | At most | MB/s of ${BYTES_PER_MS / 1000} |\n| --- | --- | --- | --- |\n`,
  );
  await row('idle');
  const sender = connect(8443, hub.address);
  const chunk = Buffer.alloc(1024 * 1024);
  // A write that the system takes whole is followed by no `drain`.
  const fill = (): void => {
    while (sender.write(chunk));
  };
  sender.on('drain', fill).write(Buffer.from(hello, 'hex'));
  fill();
  if ((await row('a transfer fills the tunnel')) === 0) throw new Error('the transfer has stopped');
  reader?.pause();
  await row('its reader stalls');
  sender.destroy();
}

try {
  const [part] = process.argv.slice(2);
  if (part !== 'long') await compare();
  if (part !== 'short') await onLongPath();
} finally {
  await hosts.close();
}
process.exit(0);
