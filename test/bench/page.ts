/**
 * The list of services in Chromium with an empty cache, beside the page of the Consul in
 * `CONSUL_BIN_NEW`. `MOBIUS_BENCH_SERVICES` and `MOBIUS_BENCH_SAMPLES` change the size. Exits with 1
 * if a figure is beyond its limit.
 */

import { execFileSync } from 'node:child_process';
import { loadavg } from 'node:os';
import type { Browser } from 'playwright-core';
import { startBrowser } from '../interop/page/browser.ts';
import { pause, temporaryFolder } from '../interop/program.ts';
import { leaderOf } from '../interop/raft-group.ts';
import { consulServer, type HttpServer, ourServer, serverName } from '../interop/raft-server.ts';
import { fillCatalog, serviceName } from './lists/catalog.ts';
import { median } from './reads/samples.ts';

const SERVICES = Number(process.env['MOBIUS_BENCH_SERVICES'] ?? 5_000);
const SAMPLES = Number(process.env['MOBIUS_BENCH_SAMPLES'] ?? 3);
const NODES = 250;
const GROUP = 92;
const SETTINGS = { bootstrap: true, log_level: 'warn', ui_config: { enabled: true } };
/** After a list appears, a page may go on working. */
const SETTLE_MS = 1_000;

const ROWS = {
  files: ['Files for the first view, kB', 80],
  firstCpu: ['Processor time to the first list, ms', 300],
  firstTime: ['Time to the first list, ms', Number.POSITIVE_INFINITY],
  changeCpu: ['Processor time for one changed service, ms', 50],
  heap: ['Script heap, MB', 15],
  seen: ['Services seen at 1200 x 700', Number.POSITIVE_INFINITY],
} as const;
const SEEN_MIN = 14;

type Sample = Readonly<Record<keyof typeof ROWS, number>>;

/** Links to services, in both pages. */
const LINKS = `[...document.querySelectorAll('main a[href*="/services/"]')]`;

/** The clock of the page is used, so that the driver's delays do not count. */
function appearance(name: string): string {
  return `new Promise((resolve) => {
    const look = () => {
      if (!${LINKS}.some((link) => link.href.includes('${name}'))) return;
      observer.disconnect();
      resolve(performance.now());
    };
    const observer = new MutationObserver(look);
    observer.observe(document, { childList: true, subtree: true });
    look();
  })`;
}

async function sample(browser: Browser, server: HttpServer, round: number): Promise<Sample> {
  const context = await browser.newContext({ viewport: { width: 1200, height: 700 } });
  const page = await context.newPage();
  const tools = await context.newCDPSession(page);
  const origin = `http://${server.name.host}:8500`;
  // The process of the page is started before the measurement, with a document of the same site.
  await page.goto(`${origin}/v1/status/leader`);
  await tools.send('Performance.enable', { timeDomain: 'threadTicks' });
  const metric = async (wanted: string): Promise<number> => {
    const { metrics } = await tools.send('Performance.getMetrics');
    return metrics.find(({ name }) => name === wanted)?.value ?? Number.NaN;
  };
  const cpuMs = async (): Promise<number> => 1000 * (await metric('ThreadTime'));
  const before = await cpuMs();
  await page.goto(`${origin}/ui/dc1/services`, { waitUntil: 'commit', timeout: 0 });
  const firstTime = await page.evaluate<number>(appearance(serviceName(0)));
  const firstCpu = (await cpuMs()) - before;
  await pause(SETTLE_MS);
  const files = await page.evaluate<number>(
    `performance.getEntries().filter(({ name }) => name.includes('/ui/') && !name.includes('/v1/'))
      .reduce((sum, { transferSize = 0 }) => sum + transferSize, 0) / 1000`,
  );
  const seen = await page.evaluate<number>(
    `${LINKS}.filter((link) => link.getBoundingClientRect().bottom <= innerHeight).length`,
  );
  // Both pages put a critical service first.
  const Service = { Service: `changed-${round}` };
  const Check = { Name: 'check', ServiceID: Service.Service, Status: 'critical' };
  const node = { Node: 'changing', Address: '127.3.0.1' };
  const quiet = await cpuMs();
  await server.ask('/v1/catalog/register', JSON.stringify({ ...node, Service, Check }));
  await page.evaluate(appearance(Service.Service));
  await pause(SETTLE_MS);
  const changeCpu = (await cpuMs()) - quiet;
  await tools.send('HeapProfiler.collectGarbage');
  const heap = (await metric('JSHeapUsedSize')) / 1e6;
  await context.close();
  await server.ask('/v1/catalog/deregister', JSON.stringify(node));
  return { files, firstCpu, firstTime, changeCpu, heap, seen };
}

function report(samples: readonly (readonly Sample[])[]): boolean {
  const medians = (row: keyof Sample) => samples.map((all) => median(all.map((one) => one[row])));
  const [, theirTime = Number.POSITIVE_INFINITY] = medians('firstTime');
  const lines = [`${SERVICES} services, medians of ${SAMPLES}, load ${loadavg()[0]?.toFixed(0)}`];
  lines.push('', '| | mobius | Consul | Limit |', '| --- | ---: | ---: | ---: |');
  let holds = true;
  for (const row of Object.keys(ROWS) as (keyof Sample)[]) {
    const [ours = Number.NaN, theirs] = medians(row);
    const limit = row === 'seen' ? SEEN_MIN : row === 'firstTime' ? theirTime / 3 : ROWS[row][1];
    const isMet = row === 'seen' ? ours >= limit : ours <= limit;
    const cells = [ours, theirs, limit].map((value) =>
      Number.isFinite(value) ? value?.toFixed(0) : '',
    );
    lines.push(`| ${ROWS[row][0]} | ${cells.join(' | ')}${isMet ? '' : ' (missed)'} |`);
    holds &&= isMet;
  }
  process.stdout.write(`${lines.join('\n')}\n`);
  return holds;
}

execFileSync(process.execPath, ['src/build.mjs', '--if-needed'], { stdio: 'inherit' });
const folder = temporaryFolder();
const consul = process.env['CONSUL_BIN_NEW'];
const servers = [
  ourServer(folder.path, serverName(GROUP, 1), SETTINGS),
  ...(consul ? [consulServer(consul, folder.path, serverName(GROUP, 2), SETTINGS)] : []),
];
const browser = await startBrowser();
try {
  for (const server of servers) server.up();
  for (const server of servers) {
    await leaderOf([server], 60_000);
    await fillCatalog(server, NODES, SERVICES);
  }
  const samples = servers.map((): Sample[] => []);
  for (let round = 0; round < SAMPLES; round += 1) {
    for (const [at, server] of servers.entries())
      samples[at]?.push(await sample(browser, server, round));
  }
  if (!report(samples)) process.exitCode = 1;
} finally {
  await Promise.all([browser.close(), ...servers.map((server) => server.kill())]);
  folder.remove();
}
