/** `npm run sim:withdrawals`: plays chosen cases of the judge, and prints its findings. See `README.md`. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { bundleWorker, Player } from '../everything/simulated/player.ts';
import { CASES } from './play.ts';
import { POSITIONS } from './setting.ts';
import { SITUATIONS } from './situations.ts';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    story: { type: 'boolean', default: false },
    logs: { type: 'string' },
    bug: { type: 'string' },
  },
});

const known: readonly string[] = [...POSITIONS, ...CASES, ...SITUATIONS];
const unknown = positionals.find((word) => !known.includes(word));
if (unknown !== undefined) throw new Error(`${unknown} is none of ${known.join(', ')}`);

function namedOrAll<Name extends string>(all: readonly Name[]): readonly Name[] {
  const named = all.filter((name) => positionals.includes(name));
  return named.length > 0 ? named : all;
}

const situations = SITUATIONS.filter((name) => positionals.includes(name));
const cases = namedOrAll(CASES);
const orders =
  situations.length > 0
    ? situations.map((situation) => [situation, { situation }] as const)
    : namedOrAll(POSITIONS).map(
        (position) => [position, { withdrawals: { position, cases } }] as const,
      );

const bundle = await bundleWorker(values.bug);
const player = new Player(bundle);
const first = Number(values.seed);
for (let seed = first; seed < first + Number(values.seeds); seed += 1) {
  for (const [position, order] of orders) {
    const played = await player.play({ seed, ...order, withLogs: values.logs !== undefined });
    if (values.story) console.log(played.story.join('\n'));
    const verdict = played.violation === undefined ? 'passes' : `fails:\n${played.violation}`;
    console.log(`seed ${seed}, ${position} (${Math.round(played.cpuMs / 1000)} s) ${verdict}`);
    if (played.violation !== undefined) process.exitCode = 1;
    for (const [host, log] of Object.entries(played.logs)) {
      mkdirSync(values.logs ?? '', { recursive: true });
      writeFileSync(join(values.logs ?? '', `${seed}-${position}-${host}.log`), log);
    }
  }
}
player.close();
bundle.remove();
