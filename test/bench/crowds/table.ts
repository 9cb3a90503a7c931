/** What the benchmarks of many agents share: the programs, their TLS, their turns, and the table. */

import { writeFileSync } from 'node:fs';
import { loadavg } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { setup as build } from '../../interop/build.ts';
import { newerConsulPeer, pathOr } from '../../interop/peers/find.ts';
import { pause } from '../../interop/program.ts';
import { consulServer, type HttpServer, ourServer } from '../../interop/raft-server.ts';
import { testCa, testCertificate } from '../../support/protocols/tls-files.ts';

const SAMPLES = Number(process.env['MOBIUS_BENCH_SAMPLES'] ?? 5);
const WATCHES_TURNS = process.env['MOBIUS_BENCH_TURNS'] !== '0';
const OPTIONS = process.env['MOBIUS_BENCH_NODE_OPTIONS'] ?? '';
const TURNS = fileURLToPath(new URL('../lists/turns.cjs', import.meta.url));
/** `lists/turns.cjs` prints a line each second. */
const REPORT_MS = 1_100;
const REGISTER_LIMIT_MS = 180_000;

export type Starter = typeof ourServer;
/** By the title of the row. Less is better; `NaN`: not known. */
export type Sample = Readonly<Record<string, number>>;

/** The settings of a server with TLS between agents. Writes its files into `folder`. */
export function tlsSettings(folder: string, ...names: readonly string[]): object {
  const { certPem, keyPem } = testCertificate(...names);
  const files = Object.entries({ ca_file: testCa.certPem, cert_file: certPem, key_file: keyPem });
  const pathOf = (key: string) => join(folder, `${names[0]}.${key}`);
  for (const [key, pem] of files) writeFileSync(pathOf(key), pem);
  const paths = Object.fromEntries(files.map(([key]) => [key, pathOf(key)]));
  const checks = { verify_incoming: true, verify_outgoing: true, verify_server_hostname: true };
  return { tls: { internal_rpc: { ...paths, ...checks } } };
}

/** Whether the present run is the one that only measures turns. */
export function isWatchedRun(): boolean {
  return process.env['NODE_OPTIONS']?.includes(TURNS) === true;
}

/** Starts to watch the turns of our server. The result is the longest since then, in ms. */
export async function watchTurns(server: HttpServer): Promise<() => Promise<number>> {
  const turns = () =>
    server.lines.flatMap((line) => /with a core ([\d.]+) ms$/.exec(line)?.[1] ?? []);
  await pause(REPORT_MS);
  const before = turns().length;
  return async () => {
    await pause(REPORT_MS);
    const since = turns().slice(before).map(Number);
    return since.length === 0 ? Number.NaN : Math.max(...since);
  };
}

/** Resolves when `count` stand-ins are in the catalog. The whole list is read only near the end. */
export async function allRegistered(server: HttpServer, count: number): Promise<void> {
  for (const endMs = performance.now() + REGISTER_LIMIT_MS; performance.now() < endMs;) {
    await pause(250);
    if ((await server.standing()).commitIndex < count) continue;
    const nodes: readonly { Node: string }[] = JSON.parse(
      (await server.ask('/v1/catalog/nodes')).text,
    );
    if (nodes.filter(({ Node }) => Node.startsWith('agent-')).length === count) return;
  }
  throw new Error(
    `not all of ${count} members were registered: ${server.lines.slice(-5).join('\n')}`,
  );
}

/** Prints the medians of samples, for which the programs alternate. */
export async function compare(
  title: string,
  sample: (starter: Starter) => Promise<Sample>,
): Promise<void> {
  build();
  const consul = pathOr("Consul's figures", newerConsulPeer());
  const ours: Sample[] = [];
  const theirs: Sample[] = [];
  for (let round = 0; round < SAMPLES; round++) {
    ours.push(await ourSample(sample));
    if (consul === null) continue;
    theirs.push(await sample((folder, name, more) => consulServer(consul, folder, name, more)));
  }
  printRatios(title, ours, theirs);
}

/**
 * The turns come from a run of their own, which `MOBIUS_BENCH_TURNS=0` leaves out. Watching them
 * wakes the server each millisecond, and takes many times the CPU time of an idle one.
 */
async function ourSample(sample: (starter: Starter) => Promise<Sample>): Promise<Sample> {
  const run = (options: string): Promise<Sample> => {
    process.env['NODE_OPTIONS'] = options;
    return sample(ourServer).finally(() => delete process.env['NODE_OPTIONS']);
  };
  const plain = await run(OPTIONS);
  if (!WATCHES_TURNS) return plain;
  const watched = Object.entries(await run(`${OPTIONS} --require ${TURNS}`));
  return { ...plain, ...Object.fromEntries(watched.filter(([row]) => Number.isNaN(plain[row]))) };
}

/** Prints the medians of both programs, and their ratios. */
export function printRatios(
  title: string,
  ours: readonly Sample[],
  theirs: readonly Sample[],
): void {
  const lines = [`| ${title} | mobius | Consul | Ratio |`, '| --- | ---: | ---: | ---: |'];
  for (const row of Object.keys(ours[0] ?? {})) {
    const [own, other] = [median(ours, row), median(theirs, row)];
    lines.push(`| ${row} | ${[own, other, other / own].map(shown).join(' | ')} |`);
  }
  process.stdout.write(`${lines.join('\n')}\n\nLoad: ${loadavg()[0]?.toFixed(1)}\n\n`);
}

function median(samples: readonly Sample[], row: string): number {
  const sorted = samples.map((one) => one[row] ?? Number.NaN).sort((a, b) => a - b);
  return sorted[sorted.length >> 1] ?? Number.NaN;
}

function shown(value: number): string {
  return Number.isFinite(value) ? String(Number(value.toPrecision(3))) : '';
}
