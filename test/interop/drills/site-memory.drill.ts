/**
 * Goal: a site in 256 MiB holds 1,000 paused downloads beside a working call. With memory to spare, it holds
 * 10,000 open calls, and gives that memory back within five minutes of their end.
 */

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { HAS_NAMESPACES, openNamespaces } from '../fault-lab.ts';
import type { Holding } from '../mesh/held-calls.ts';
import type { Report } from '../mesh/paused-downloads.ts';
import { figure, killProgram, type Program, until } from '../program.ts';
import { MOBIUS } from '../real-agent.ts';
import { type Host, Hosts, READY_MS } from '../started-nodes.ts';
import { inContainer } from './container.ts';

const DOWNLOADS = 1_000;
const CONTAINER_MIB = 256;
const CALLS = 10_000;
const RETURNED_MS = 5 * MINUTE_MS;
/** What the site may keep of the memory that the calls have taken. Compiled code and records of calls stay. */
const KEPT_SHARE_MAX = 1 / 5;
/** The longest round trip of a small call, and how many times as long as the first downloads the last may take. */
const ECHO_MS_MAX = SECOND_MS;
const SLOWDOWN_MAX = 4;

const TSX = createRequire(import.meta.url).resolve('tsx');
const SERVICES = {
  echo: { port: 9000, reached: 9100 },
  files: { port: 9001, reached: 9101 },
} as const;
const ECHO = `net.createServer((call) => call.on('error', () => {}).pipe(call)).listen(${SERVICES.echo.port}, '127.0.0.1', 4096)`;
/** The kernel would take gigabytes into its own buffers first, which only costs time. */
const SMALL_SOCKETS =
  'for one in rmem wmem; do echo 4096 65536 131072 >/proc/sys/net/ipv4/tcp_$one; done';

type Place = 'hub' | 'shop';

/** Starts a hub and its site `shop`, and lets `caller` reach the services of `server`. */
async function startPlaces(caller: Place, server: Place, shopMib?: number) {
  const hosts = new Hosts();
  const { holder, enter } = await openNamespaces(join(hosts.host('lab').folder, 'hosts'));
  onTestFinished(() => hosts.close().then(() => killProgram(holder)));
  // Entering the mounts would change the directory of a command.
  const inNetwork = enter.filter((word) => word !== '--mount');
  const hub = hosts.host('hub', inNetwork);
  const shop = hosts.host('shop', inNetwork, shopMib ? inContainer(shopMib, ...MOBIUS) : MOBIUS);
  expect(await hub.launch(['sh', '-ec', SMALL_SOCKETS]).ended).toMatchObject({ code: 0 });
  await hub.start('-datacenter=hub -address=127.0.1.1 -wan-address=127.0.1.1:8443');
  const invitation = await hub.output('federation invite -untrusted shop');
  const site = await shop.start(`-join=${invitation} -address=127.0.2.1`);
  hub.launch([process.execPath, '-e', ECHO]);
  const { [caller]: from, [server]: to } = { hub, shop };
  for (const [name, { port, reached }] of Object.entries(SERVICES)) {
    await to.output(`expose -allow=till@${caller} ${name} ${port}`);
    await from.output(`reach -as=till ${name}.${server} ${reached}`);
  }
  const works = async () =>
    (await from.run(`troubleshoot call -as=till echo.${server}`)).code === 0;
  await until('the first call', READY_MS, works);
  return { hub, site };
}

function launchScript(host: Host, name: string, ...args: readonly (string | number)[]): Program {
  const script = fileURLToPath(new URL(`../mesh/${name}.ts`, import.meta.url));
  return host.launch([process.execPath, '--import', TSX, script, ...args.map(String)]);
}

/** The private memory of a process and of its descendants, in MiB by their IDs. The kernel can drop the pages of files. */
function listMemory(pid: string): readonly (readonly [pid: string, mib: number])[] {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'latin1').match(/\d+/g) ?? [];
  const own = /^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1];
  return [[pid, Number(own ?? 0) / 1024], ...children.flatMap(listMemory)];
}

/**
 * Returns what measures the site's memory above `base`. A process that has shrunk, as by collecting the garbage of
 * its start, does not make up for another.
 */
function memoryMeter({ child }: Program, base: 'nothing' | 'now'): () => number {
  const before = new Map(base === 'now' ? listMemory(`${child.pid}`) : []);
  const growths = () =>
    listMemory(`${child.pid}`).map(([pid, mib]) => Math.max(mib - (before.get(pid) ?? 0), 0));
  return () => Math.round(growths().reduce((sum, mib) => sum + mib));
}

/** Waits for the report of a script, and notes the most memory that the site has had until then. */
async function awaitReport<T>(script: Program, site: Program, measureMib: () => number) {
  let mostMib = 0;
  await until('the report', 12 * MINUTE_MS, () => {
    mostMib = Math.max(mostMib, measureMib());
    return script.lines.length > 0;
  });
  const text = script.lines.join('\n');
  expect(text).toMatch(/^[[{]/);
  expect(site.lines.filter((line) => line.includes('a child process is replaced'))).toEqual([]);
  return { report: JSON.parse(text) as T, mostMib };
}

const medianOf = (list: readonly number[]): number =>
  Math.round(list.toSorted((a, b) => a - b)[list.length >> 1] ?? Number.NaN);

describe.skipIf(!HAS_NAMESPACES).each([
  ['hub', 'shop'],
  ['shop', 'hub'],
] as const)('with calls from the %s to the %s', (caller, server) => {
  test('a site in 256 MiB holds 1,000 paused downloads beside a working call', async () => {
    const { hub, site } = await startPlaces(caller, server, CONTAINER_MIB);
    const siteMib = memoryMeter(site, 'nothing');
    const beforeMib = siteMib();
    const { files, echo } = SERVICES;
    const ports = [files.port, files.reached, echo.reached];
    const script = launchScript(hub, 'paused-downloads', DOWNLOADS, ...ports);
    const { report, mostMib } = await awaitReport<Report>(script, site, siteMib);
    const firstMs = medianOf(report.warmUpsMs.slice(0, DOWNLOADS / 10));
    const lastMs = medianOf(report.warmUpsMs.slice(-DOWNLOADS / 10));
    const echoMs = Math.round(Math.max(...report.echoesMs));
    figure(
      `${DOWNLOADS} paused downloads from the ${server}: the site grew from ${beforeMib} to at most ${mostMib} MiB. ` +
        `The first took ${firstMs} ms to begin, the last ${lastMs} ms, and the slowest echo ${echoMs} ms`,
    );
    expect(report.intact).toBe(DOWNLOADS);
    expect(mostMib).toBeLessThan(CONTAINER_MIB);
    expect(echoMs).toBeLessThan(ECHO_MS_MAX);
    expect(lastMs).toBeLessThan(SLOWDOWN_MAX * firstMs);
  });

  test('a site holds 10,000 open calls, and gives their memory back', async () => {
    const { hub, site } = await startPlaces(caller, server);
    const grownMib = memoryMeter(site, 'now');
    const script = launchScript(hub, 'held-calls', `${SERVICES.echo.reached}:${CALLS}`);
    const { report, mostMib } = await awaitReport<readonly Holding[]>(script, site, grownMib);
    figure(`${CALLS} calls to the ${server}: the site grew by ${mostMib} MiB`);
    expect(report).toEqual([{ answering: CALLS, endedAtMs: 0 }]);

    await killProgram(script);
    const endedMs = performance.now();
    await expect
      .poll(grownMib, { timeout: RETURNED_MS, interval: SECOND_MS })
      .toBeLessThan(KEPT_SHARE_MAX * mostMib);
    const seconds = Math.round((performance.now() - endedMs) / SECOND_MS);
    figure(`${seconds} s after their end, ${grownMib()} MiB of that are left`);
  });
});
