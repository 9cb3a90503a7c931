/**
 * Downloads between a site and its hub on thin and lossy lines, beside plain TCP, OpenSSH and frp. A seed
 * draws the lines and the direction. Each program has a network of its own for each seed. They mostly wait,
 * so they run side by side. It needs root and Go; `FRP_DIR` has frps and frpc.
 *
 *     npm run bench -- lines [--beside COMMIT] [--first-seed 101] [--rows one,bbr]
 *
 * | Option | Default | Meaning |
 * | --- | --- | --- |
 * | `--first-seed`, `--seeds` | 101, 10 | Seeds below 100 are for tuning. |
 * | `--at-once` | 10 | the seeds that run side by side |
 * | `--rows` | all | `thin`, `one`, `eight`, `share`, `bbr` |
 * | `--programs` | all | `mobius`, `tcp`, `ssh`, `frp` |
 * | `--seconds` | 30 | the time of each measurement |
 */

import { loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { setup as build } from '../interop/build.ts';
import { ROWS, type Row } from './lines/rows.ts';
import { drawLines } from './lines/seeded.ts';
import { SERVICE_PORT, startService, untilAnswered } from './places/caller.ts';
import {
  type Carrier,
  findFrp,
  findSsh,
  listBuilds,
  type Route,
  startMobius,
} from './places/carriers.ts';
import { HUB, type Network, withNetworks } from './places/network.ts';
import { median } from './reads/samples.ts';

const PORT = 10_001;
const RIVALS = ['ssh', 'frp'];

const { values } = parseArgs({
  options: {
    'first-seed': { type: 'string', default: '101' },
    seeds: { type: 'string', default: '10' },
    'at-once': { type: 'string', default: '10' },
    seconds: { type: 'string', default: '30' },
    rows: { type: 'string' },
    programs: { type: 'string' },
  },
});

function readCount(option: 'first-seed' | 'seeds' | 'at-once' | 'seconds'): number {
  const count = Number(values[option]);
  if (Number.isInteger(count) && count > 0) return count;
  throw new Error(`--${option} needs a whole number above 0, not "${values[option]}".`);
}

function select(option: 'rows' | 'programs', known: readonly string[]): readonly string[] {
  const names = values[option]?.split(',') ?? known;
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return known.filter((name) => names.includes(name));
  throw new Error(`--${option} has no "${unknown}". Choose from ${known.join(', ')}.`);
}

/** A program that carries the calls. Plain TCP has no carrier. */
interface Contender {
  readonly title: string;
  readonly carrier?: Carrier;
  readonly bundle?: string;
}

function listContenders(title: string): readonly Contender[] {
  if (title === 'tcp') return [{ title }];
  if (title === 'mobius')
    return listBuilds().map(([name, bundle]) => ({ title: name, bundle, carrier: startMobius }));
  const carrier = title === 'ssh' ? findSsh() : findFrp();
  return carrier === null ? [] : [{ title, carrier }];
}

const seconds = readCount('seconds');
const seeds = Array.from({ length: readCount('seeds') }, (_, at) => readCount('first-seed') + at);
const rows = select('rows', Object.keys(ROWS)).flatMap((name) => ROWS[name] ?? []);
const contenders = select('programs', ['mobius', 'tcp', ...RIVALS]).flatMap(listContenders);
const results: { row: Row; seed: number; title: string; figures: readonly number[] }[] = [];

/** Starts a program on a line with the seed's delay alone. Resolves with what measures a row. */
async function setUp(network: Network, contender: Contender, seed: number, congestion: string) {
  const lines = drawLines(seed);
  const route: Route = lines.isToSite
    ? { from: 'shop', to: HUB, port: PORT }
    : { from: HUB, to: 'shop', port: PORT };
  await network.open(['shop'], congestion);
  await network.useLines({ roundTripMs: lines.thin.roundTripMs });
  const [place, far] = [network.place(route.from), network.place(route.to)];
  await startService(far, '0.0.0.0');
  await contender.carrier?.(network, [route]);
  const plain = { place, address: far.address, port: SERVICE_PORT };
  const entrance = contender.carrier ? { place, port: PORT } : plain;
  await untilAnswered(entrance);
  return async (row: Row): Promise<void> => {
    const { title } = contender;
    try {
      // This call waits behind what the last row has left in the buffers.
      await untilAnswered(entrance);
      await network.useLines(lines[row.line]);
      const figures = await row.measure({ entrance, plain, seconds });
      results.push({ row, seed, title, figures });
      const text = figures.map(Math.round).join(', ');
      console.error(`seed ${seed}, ${title}, ${row.titles[0]}: ${text}`);
    } catch (error) {
      console.log(`${title} has failed on seed ${seed}, "${row.titles[0]}": ${error}`);
      // That a peer loses its connections on a bad line is a result.
      if (contender.bundle !== undefined) process.exitCode = 1;
    }
    await network.useLines({ roundTripMs: lines.thin.roundTripMs });
  };
}

function playSideBySide(some: readonly number[], congestion: string): Promise<void> {
  return withNetworks(async (createNetwork) => {
    const players = [];
    // A start takes CPU time, so only one seed starts at a time.
    for (const seed of some) {
      const starting = contenders.map((one) => {
        const mobius =
          one.bundle === undefined ? undefined : ([process.execPath, one.bundle] as const);
        return setUp(createNetwork(mobius), one, seed, congestion);
      });
      players.push(...(await Promise.all(starting)));
    }
    const own = rows.filter((row) => row.congestion === congestion);
    await Promise.all(
      players.map(async (play) => {
        for (const row of own) await play(row);
      }),
    );
  });
}

/** The medians over the seeds. The last is that of each seed's ratio, so that above 1 is always better. */
function describeFigure(row: Row, at: number): readonly string[] {
  const figuresOf = (titles: readonly string[], ofSeeds = seeds): number[] =>
    results
      .filter((one) => one.row === row && titles.includes(one.title) && ofSeeds.includes(one.seed))
      .flatMap(({ figures }) => figures[at] ?? []);
  const ratios = seeds.flatMap((seed) => {
    const [[ours], theirs] = [figuresOf(['mobius'], [seed]), figuresOf(RIVALS, [seed])];
    if (ours === undefined || theirs.length === 0) return [];
    return row.titles[at]?.endsWith('ms') ? Math.min(...theirs) / ours : ours / Math.max(...theirs);
  });
  const show = (list: number[], digits: number): string =>
    list.length === 0 ? 'unknown' : median(list).toFixed(digits);
  return [...contenders.map(({ title }) => show(figuresOf([title]), 0)), show(ratios, 2)];
}

build();
for (const seed of seeds) console.error(`seed ${seed}: ${JSON.stringify(drawLines(seed))}`);
for (const congestion of new Set(rows.map((row) => row.congestion)))
  for (let at = 0; at < seeds.length; at += readCount('at-once'))
    await playSideBySide(seeds.slice(at, at + readCount('at-once')), congestion);
const heads = [...contenders.map(({ title }) => title), 'To the better of ssh and frp'];
console.log(`| Medians of the seeds ${seeds[0]} to ${seeds.at(-1)} | ${heads.join(' | ')} |`);
console.log(`| --- |${' ---: |'.repeat(heads.length)}`);
for (const row of rows)
  for (const [at, title] of row.titles.entries())
    console.log(`| ${[title, ...describeFigure(row, at)].join(' | ')} |`);
console.log(
  `\nThe run took ${process.uptime().toFixed(0)} s on Node ${process.version}, at a load of ${loadavg()[1]?.toFixed(1)}.`,
);
