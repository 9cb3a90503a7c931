/**
 * What the traffic of a node costs its server. There are two federations of `start`, each a hub
 * whose `reach` leads through a tunnel to a service of its spoke. One writer always writes to the
 * first hub, while 64 downloads run through that hub, or through the other federation. Then 2,000
 * connections are opened at once.
 *
 *     npm run bench -- isolation [site] [--beside COMMIT]
 *
 * With `site`, an untrusted site takes the place of each spoke.
 * `MOBIUS_BENCH_SAMPLES` (default 5), `MOBIUS_BENCH_SAMPLE_MS` (default 4000) and
 * `MOBIUS_BENCH_FLOOD` (default 2000) set the sizes.
 */

import { flood } from '../interop/flood.ts';
import { killProgram, NETWORK, pause, until } from '../interop/program.ts';
import { Hosts, READY_MS, untilReaches } from '../interop/started-nodes.ts';
import { listening, startBare } from './mesh/agents.ts';
import { median } from './reads/samples.ts';

const SAMPLES = Number(process.env['MOBIUS_BENCH_SAMPLES'] ?? 5);
const SAMPLE_MS = Number(process.env['MOBIUS_BENCH_SAMPLE_MS'] ?? 4_000);
const FLOOD = Number(process.env['MOBIUS_BENCH_FLOOD'] ?? 2_000);
const DOWNLOADS = 64;
const SERVICE_PORT = 19_030;
const WRITE_PAUSE_MS = 10;

const [INVITE, CALLER] =
  process.argv[2] === 'site' ? ['invite -untrusted', 'till@hub'] : ['invite', 'till'];

const hosts = new Hosts();
const print = (text: string): void => void process.stdout.write(`${text}\n`);

async function startFederation(number: number) {
  const [hub, spoke] = [hosts.host(`hub-${number}`), hosts.host(`shop-${number}`)];
  const [address, port] = [`${NETWORK}.${86 + number}.1`, SERVICE_PORT + number];
  await hub.start(`-datacenter=hub -node=hub-1 -address=${address} -wan-address=${address}:8443`);
  const invitation = await hub.output(`federation ${INVITE} -data-dir=mobius-data shop`);
  await spoke.start(`-join=${invitation} -node=shop-1 -address=${NETWORK}.${86 + number}.2`);
  const token = hub.managementToken();
  await untilReaches(address, 'shop', token);
  await spoke.output(`expose -data-dir=mobius-data -allow=${CALLER} stock ${SERVICE_PORT}`);
  await hub.output(`reach -data-dir=mobius-data -as=till stock.shop ${port}`);
  await until('the first call', READY_MS, async () => (await flood(port, 1)) === 1);
  return { address, port, token };
}

type Federation = Awaited<ReturnType<typeof startFederation>>;

/** The times of writes to `written`, while downloads run through `loaded`. */
async function writeTimes(written: Federation, loaded: Federation | undefined): Promise<number[]> {
  const load = loaded && startBare('bare-downloads.cjs', 'fetch', `${loaded.port}`, `${DOWNLOADS}`);
  await until('the downloads', READY_MS, () => {
    if (load && load.child.exitCode !== null) throw new Error(load.lines.join('\n'));
    return load?.lines.includes('running') ?? true;
  });
  const request = { method: 'PUT', body: 'value', headers: { 'X-Consul-Token': written.token } };
  const times: number[] = [];
  for (const endMs = performance.now() + SAMPLE_MS; performance.now() < endMs;) {
    const beganMs = performance.now();
    const answer = await fetch(`http://${written.address}:8500/v1/kv/k${times.length}`, request);
    if ((await answer.text()).trim() !== 'true') throw new Error(`a write: ${answer.status}`);
    times.push(performance.now() - beganMs);
    await pause(WRITE_PAUSE_MS);
  }
  if (load && load.child.exitCode !== null) throw new Error('a download has ended');
  if (load) await killProgram(load);
  return times;
}

const p95 = (times: readonly number[]): number =>
  times.toSorted((a, b) => a - b)[Math.floor(times.length * 0.95)] ?? Number.NaN;

try {
  const service = startBare('bare-downloads.cjs', 'serve', `${SERVICE_PORT}`);
  await listening(service, `127.0.0.1:${SERVICE_PORT}`);
  const [first, second] = [await startFederation(1), await startFederation(2)];
  const rows = [
    { title: 'nothing', loaded: undefined, times: [] as number[] },
    { title: `${DOWNLOADS} downloads outside the node`, loaded: second, times: [] as number[] },
    { title: `${DOWNLOADS} downloads through the node`, loaded: first, times: [] as number[] },
  ] as const;
  // The first round does not count, because code is still being compiled.
  for (let round = 0; round <= SAMPLES; round += 1) {
    for (const { loaded, times } of rows) {
      const found = await writeTimes(first, loaded);
      if (round > 0) times.push(...found);
    }
  }
  print('| A write beside | Median, ms | p95, ms | Writes |\n| --- | ---: | ---: | ---: |');
  for (const { title, times } of rows) {
    print(
      `| ${title} | ${median(times).toFixed(1)} | ${p95(times).toFixed(1)} | ${times.length} |`,
    );
  }
  print(
    `\np95 through the node over outside: ${(p95(rows[2].times) / p95(rows[1].times)).toFixed(2)}`,
  );
  const beganMs = performance.now();
  const answered = await flood(first.port, FLOOD);
  const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
  print(`${FLOOD} connections at once: ${answered} were answered, within ${seconds} s`);
} finally {
  await hosts.close();
}
process.exit(0);
