/**
 * A hub of three servers, a spoke and ten sites run for hours under steady calls. Each place calls the hub
 * once a second, the hub calls each place, and every way keeps one call open for the whole time. Each
 * minute a guest logs in for two minutes, and a right is given and withdrawn. The nodes' certificates last
 * five minutes, their logs are kept small, and each datacenter rewrites a large key, so that all of these turn over.
 *
 *     npm run bench -- soak-federation [--minutes 360] [--sites 10]
 *
 * The exit code is 1 after a failed call, if a log passes its limit, or if another figure's peak in the last
 * third of the time is a tenth above that of the second third. In the first third, caches reach their size.
 * The ledger turns over only once a day; `simulation/people/stored-rows.test.ts` plays that.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { parseArgs } from 'node:util';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { setup as build } from '../interop/build.ts';
import { isEchoed } from '../interop/laptop-steps.ts';
import { pause, temporaryFolder, until } from '../interop/program.ts';
import { type Host, Hosts, READY_MS } from '../interop/started-nodes.ts';
import { LogWatch } from './soak-federation/disks.ts';
import { type Gauges, readGauges } from './soak-federation/gauges.ts';
import { type SoakedNode, startNodes } from './soak-federation/nodes.ts';

const [SERVICE_PORT, FIRST_PORT, FIRST_GUEST_PORT] = [19_100, 19_101, 19_200];
/** Guests overlap, and take so many ports and names in rotation. Each new name would keep its address for good. */
const GUESTS = 4;
const ANSWER_MS = 30 * SECOND_MS;
/** This fills a segment of the raft log in half an hour. */
const REWRITE = { bytes: 50_000, everyMs: 5 * SECOND_MS };
const SAMPLES = 12;
const GROWTH_MAX = 1.1;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '360' },
    sites: { type: 'string', default: '10' },
  },
});
const hosts = new Hosts();
const folder = temporaryFolder();
const service = createServer({ allowHalfOpen: true }, (socket) =>
  socket.on('error', () => {}).pipe(socket),
);
const counts = { calls: 0, failures: 0 };
const loginsMs: number[] = [];

function noteFailure(what: unknown): void {
  counts.failures += 1;
  console.error(`${new Date().toISOString()} ${what}`);
}

interface Way {
  readonly title: string;
  readonly port: number;
  readonly standing: Socket;
}

async function openWay(from: Host, target: string, title: string, port: number): Promise<Way> {
  await from.output(`reach -as=till ${target} ${port}`);
  await until(`a call of ${title}`, READY_MS, () => isEchoed(port));
  const standing = connect(port, '127.0.0.1').on('error', () => {});
  standing.resume().once('close', () => noteFailure(`the open call of ${title} has ended`));
  return { title, port, standing };
}

async function openWays(hub: Host, nodes: readonly SoakedNode[]): Promise<readonly Way[]> {
  const places = nodes.filter(({ kind }) => kind !== 'hub');
  const callers = places.map(({ kind, name }) => `-allow=till${kind === 'site' ? `@${name}` : ''}`);
  await hub.output(`expose ${callers.join(' ')} -allow=people:it stock ${SERVICE_PORT}`);
  const ways: Way[] = [];
  for (const { kind, name, host } of places) {
    await host.output(`expose -allow=till${kind === 'site' ? '@hub' : ''} printer ${SERVICE_PORT}`);
    ways.push(await openWay(host, 'stock.hub', `${name} to the hub`, FIRST_PORT + ways.length));
    ways.push(
      await openWay(hub, `printer.${name}`, `the hub to ${name}`, FIRST_PORT + ways.length),
    );
  }
  return ways;
}

async function call({ title, port, standing }: Way): Promise<void> {
  counts.calls += 1;
  standing.write('ping');
  const sentBytes = standing.bytesWritten;
  const answered = isEchoed(port);
  // A call that hangs has failed too, so both are judged when their time is over.
  await pause(ANSWER_MS);
  if (!(await Promise.race([answered, false]))) noteFailure(`a new call of ${title} has failed`);
  if (standing.bytesRead < sentBytes) noteFailure(`the open call of ${title} does not answer`);
}

/** The guest's `reach` ends by itself with the session. */
async function admitGuest(hub: Host, number: number): Promise<void> {
  const [name, port] = [`guest-${number % GUESTS}`, FIRST_GUEST_PORT + (number % GUESTS)];
  const laptop = hosts.host(`laptop-${number}`, ['env', 'MOBIUS_LOGIN_DIR=state']);
  const invited = await hub.output(`people invite -json -for=2m -group=it ${name}`);
  await laptop.output(`login ${JSON.parse(invited).Line}`);
  loginsMs.push(Date.now());
  laptop.background(`reach stock ${port}`);
  await until(`a call of ${name}`, MINUTE_MS, () => isEchoed(port));
}

async function withdrawRight(hub: Host, number: number): Promise<void> {
  const pair = `visitor-${number % GUESTS} stock`;
  await hub.output(`intention create ${pair}`);
  await hub.output(`intention delete ${pair}`);
}

async function rewriteKey({ kind, name, address, host }: SoakedNode, hub: Host): Promise<void> {
  const answer = await fetch(`http://${address}:8500/v1/kv/ballast`, {
    method: 'PUT',
    headers: { 'X-Consul-Token': (kind === 'site' ? host : hub).managementToken() },
    body: randomBytes(REWRITE.bytes),
    signal: AbortSignal.timeout(ANSWER_MS),
  });
  const text = await answer.text();
  if (text.trim() !== 'true') throw new Error(`a write to ${name} has failed: ${text}`);
}

/** Prints the samples, and returns the titles of the figures that still grow. */
function report(samples: readonly Gauges[]): readonly string[] {
  const minutes = samples.map((_, at) => Math.round(((at + 1) * Number(values.minutes)) / SAMPLES));
  console.log(`| After so many minutes | ${minutes.join(' | ')} |`);
  console.log(`| --- |${' ---: |'.repeat(SAMPLES)}`);
  return [...(samples[0]?.keys() ?? [])].filter((title) => {
    const figures = samples.map((one) => one.get(title) ?? Number.NaN);
    console.log(`| ${title} | ${figures.map((one) => Number(one.toPrecision(3))).join(' | ')} |`);
    const peakOf = (third: number): number =>
      Math.max(...figures.slice((third * SAMPLES) / 3, ((third + 1) * SAMPLES) / 3));
    return !(peakOf(2) <= GROWTH_MAX * peakOf(1));
  });
}

/** Prints how often the nodes have logged each warning and error, since these explain a failure. */
function reportComplaints(nodes: readonly SoakedNode[]): void {
  const complaints = nodes.flatMap(({ kind, program }) =>
    program.lines
      .filter((line) => /"level":"?(warn|error|[45]0)/.test(line))
      .map((line) => ({ title: `${kind}: ${/"msg":"([^"]*)"/.exec(line)?.[1]}`, line })),
  );
  for (const [title, same] of Map.groupBy(complaints, (one) => one.title))
    console.error(`${same.length} times ${title}, last as ${same.at(-1)?.line}`);
}

async function soak(): Promise<boolean> {
  await once(service.listen(SERVICE_PORT, '127.0.0.1'), 'listening');
  const { hub, nodes } = await startNodes(hosts, folder.path, Number(values.sites));
  const ways = await openWays(hub, nodes);
  const writers = nodes.filter(({ kind, host }) => kind !== 'hub' || host === hub);
  const logs = new LogWatch();
  let minute = 0;
  const timers = [
    setInterval(() => ways.forEach(call), SECOND_MS),
    setInterval(() => {
      for (const node of writers) rewriteKey(node, hub).catch(noteFailure);
      for (const node of nodes) logs.look(node);
    }, REWRITE.everyMs),
    setInterval(() => {
      minute += 1;
      for (const step of [admitGuest, withdrawRight]) step(hub, minute).catch(noteFailure);
    }, MINUTE_MS),
  ];
  const [samples, beganMs] = [[] as Gauges[], performance.now()];
  while (samples.length < SAMPLES) {
    const dueMs = ((samples.length + 1) * Number(values.minutes) * MINUTE_MS) / SAMPLES;
    await pause(Math.max(beganMs + dueMs - performance.now(), 0));
    const gauges = await readGauges(hub, nodes, folder.path, loginsMs);
    samples.push(gauges);
    console.error(`sample ${samples.length}: ${gauges.values().map(Math.round).toArray()}`);
  }
  timers.forEach(clearInterval);
  // The last calls get their time as well.
  await pause(ANSWER_MS + SECOND_MS);
  for (const { standing } of ways) standing.removeAllListeners('close').destroy();
  reportComplaints(nodes);
  const growing = [...report(samples), ...logs.report()];
  console.log(`\n${counts.calls} calls, ${loginsMs.length} logins, ${counts.failures} failures`);
  for (const title of growing) console.log(`Still growing: ${title}`);
  return growing.length + counts.failures === 0;
}

build();
try {
  process.exitCode = (await soak()) ? 0 : 1;
} finally {
  service.close();
  await hosts.close();
  folder.remove();
}
