/**
 * What a place in which nothing happens costs in a day, on its line and on its disk, extrapolated from some
 * minutes. A site and a spoke each have a port of `reach` with a silent session, and a share. Meanwhile the hub
 * takes a write every two seconds that concerns neither. Beside them run `ssh -R` with a keepalive of 15 s,
 * and a lone server of the Consul in `CONSUL_BIN_NEW`. It needs root, Go, curl and strace.
 *
 *     npm run bench -- idle-places [--beside COMMIT] [--settle 60] [--seconds 300]
 *
 * `--settle` is how many seconds they are left alone before the measurement. Work that comes only once an
 * hour, such as a place's backup on its own disk, falls into no such measurement. A second table holds the
 * counts of `federation sites` against those of the lines' interfaces.
 * `MOBIUS_BENCH_OTHER=…/dist/main.js` is another build to compare with.
 */

import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { DAY_MS } from '../../src/base/time.ts';
import { setup as build } from '../interop/build.ts';
import { newerConsulPeer, pathOr } from '../interop/peers/find.ts';
import { pause } from '../interop/program.ts';
import {
  BACKUP_INTERVAL_SECONDS,
  type Scene,
  setUpConsul,
  setUpMobius,
  setUpSsh,
} from './idle-places/scenes.ts';
import { findSsh, listBuilds } from './places/carriers.ts';
import { withNetworks } from './places/network.ts';

const WRITE_EVERY_MS = 2_000;
/** The time in which the last packets of a download arrive, and a gateway's counts reach its server. */
const CLOSING_MS = 8_000;

const { values } = parseArgs({
  options: {
    settle: { type: 'string', default: '60' },
    seconds: { type: 'string', default: '300' },
  },
});
const [SETTLE_MS, MEASURED_MS] = [1_000 * Number(values.settle), 1_000 * Number(values.seconds)];
if (!(SETTLE_MS >= 0 && MEASURED_MS > 0)) throw new Error('--settle and --seconds need numbers.');

/** How much a counter has grown; `NaN` if the program has no such counter. */
type Growth = (counter: string) => number;

const PLACES = { shop: 'a site', spoke: 'a spoke', lone: 'a lone server' };
/** Each takes the growth in a day. */
const ROWS: readonly (readonly [title: string, figure: (daily: Growth) => number])[] = [
  ["A site's line, MB", (daily) => daily('line shop') / 1e6],
  ["A spoke's line, MB", (daily) => daily('line spoke') / 1e6],
  ...Object.entries(PLACES).map(
    ([name, words]) =>
      [`Written by ${words}, MB`, (daily: Growth) => daily(`written ${name}`) / 1e6] as const,
  ),
  ...Object.entries(PLACES).map(
    ([name, words]) => [`Syncs of ${words}`, (daily: Growth) => daily(`syncs ${name}`)] as const,
  ),
  [
    'Hourly backups of 1 MB of unchanged data, MB on the line',
    (daily) =>
      ((daily('line depot') - daily('line store')) * BACKUP_INTERVAL_SECONDS) / 3_600 / 1e6,
  ],
];

async function measure(scene: Scene, job: () => Promise<unknown>) {
  const [before, beganMs] = [await scene.read(), performance.now()];
  await job();
  const [after, ms] = [await scene.read(), performance.now() - beganMs];
  const total: Growth = (name) => (after[name] ?? Number.NaN) - (before[name] ?? Number.NaN);
  const daily: Growth = (name) => (total(name) * DAY_MS) / ms;
  return { total, daily };
}

async function idle(scene: Scene, ms: number): Promise<void> {
  for (const endMs = performance.now() + ms; performance.now() < endMs;) {
    await scene.write?.();
    await pause(Math.max(0, Math.min(WRITE_EVERY_MS, endMs - performance.now())));
  }
}

function describe(value: number): string {
  if (Number.isNaN(value)) return '';
  return Math.abs(value) < 100 ? value.toFixed(2) : Math.round(value).toLocaleString('en');
}

function printTable(heads: readonly string[], rows: readonly (readonly [string, ...number[]])[]) {
  console.log(`\n| ${heads.join(' | ')} |\n| --- |${' ---: |'.repeat(heads.length - 1)}`);
  for (const [title, ...figures] of rows)
    console.log(`| ${[title, ...figures.map(describe)].join(' | ')} |`);
}

async function compareCounts(scene: Scene, whileIdle: Growth): Promise<void> {
  const withCalls = await measure(scene, async () => {
    await scene.call?.();
    await pause(CLOSING_MS);
  });
  const row = (title: string, growth: Growth, name: string) => {
    const [line, counted] = [growth(`line ${name}`), growth(`counted ${name}`)];
    return [title, line / 1e3, counted / 1e3, counted / line] as const;
  };
  printTable(
    ['Bytes on a line', 'Its interface, kB', "The hub's count, kB", 'Ratio'],
    [
      row('An idle site', whileIdle, 'shop'),
      row('An idle spoke', whileIdle, 'spoke'),
      row('A site with backups', whileIdle, 'depot'),
      row('Calls of a site', withCalls.total, 'shop'),
      row('Calls of a spoke', withCalls.total, 'spoke'),
    ],
  );
}

build();
await withNetworks(async (createNetwork) => {
  const ssh = findSsh(['ServerAliveInterval=15']);
  const consul = pathOr("Consul's figures", newerConsulPeer());
  const starting = new Map<string, Promise<Scene>>();
  for (const [title, bundle] of listBuilds())
    starting.set(title, setUpMobius(createNetwork([process.execPath, bundle])));
  if (ssh !== null) starting.set('`ssh -R`', setUpSsh(createNetwork(), ssh));
  if (consul !== null) starting.set('Consul', setUpConsul(createNetwork(), consul));
  const scenes = await Promise.all(starting.values());
  const results = await Promise.all(
    scenes.map(async (scene) => {
      await idle(scene, SETTLE_MS);
      return { scene, ...(await measure(scene, () => idle(scene, MEASURED_MS))) };
    }),
  );
  for (const scene of scenes) await scene.verify();
  const load = loadavg()[1]?.toFixed(1);
  console.log(
    `Node ${process.version}; ${values.seconds} s at a load of ${load}; IP bytes both ways.`,
  );
  printTable(
    ['Idle, in a day', ...starting.keys()],
    ROWS.map(([title, figure]) => [title, ...results.map(({ daily }) => figure(daily))]),
  );
  const [ours] = results;
  if (ours) await compareCounts(ours.scene, ours.total);
});
