/**
 * Goal: this tree ends with the same data as Consul and as the previous release, and where it does not,
 * the servers' comparison says so. Seeded episodes are played on twins, and in one group under either
 * leader. Stale reads judge the comparison. The first episode that differs is shrunk.
 *
 * `EPISODES` sets their number, and `EPISODE_SEED` the first seed. `EPISODE_SHRINK=0` saves the shrinking.
 */

import { describe, expect, type TestContext, test } from 'vitest';
import { earlierMobiusPeer, LAST_RELEASE } from '../earlier-builds.ts';
import { consulPeer, newerConsulPeer, pathOr } from '../peers/find.ts';
import { drawEpisode, listReads, type Repertoire } from '../store/episodes/operations.ts';
import {
  type Findings,
  type Mode,
  type OtherProgram,
  ServerPair,
} from '../store/episodes/server-pair.ts';
import { shrinkEpisode } from '../store/episodes/shrink.ts';

const EPISODES = Number(process.env['EPISODES'] ?? 2);
const FIRST_SEED = Number(process.env['EPISODE_SEED'] ?? 1);
const LIMIT = { timeout: 600_000 + EPISODES * 30_000 };
const GROUPS = ['it leads', 'we lead'] as const;

const consul = pathOr('episodes beside Consul', consulPeer());
const newer = pathOr('episodes beside a newer Consul', newerConsulPeer());
const build =
  pathOr('episodes beside the last release', earlierMobiusPeer(LAST_RELEASE)) ?? undefined;

/** What differs first, without the values. */
function firstOf({ seen, reported }: Findings): string | undefined {
  return [...reported, ...seen][0]?.split(':')[0];
}

async function playEpisodes(
  { onTestFinished }: TestContext,
  other: OtherProgram,
  mode: Mode,
  repertoire: Repertoire,
): Promise<void> {
  const pair = new ServerPair(mode);
  onTestFinished(() => pair.close());
  await pair.start(other);
  const reads = listReads(repertoire);
  const failures: string[] = [];
  for (let seed = FIRST_SEED; seed < FIRST_SEED + EPISODES; seed++) {
    const episode = drawEpisode(seed, repertoire);
    const found = await pair.play(episode, reads);
    if (firstOf(found) === undefined) continue;
    const isSilent = mode !== 'twins' && found.reported.length === 0;
    const lines = [
      `seed ${seed}${isSilent ? ', UNNOTICED' : ''}`,
      ...found.reported,
      ...found.seen,
    ];
    if (failures.length === 0 && process.env['EPISODE_SHRINK'] !== '0') {
      const shortest = await shrinkEpisode(
        episode,
        async (shorter) => firstOf(await pair.play(shorter, reads)) === firstOf(found),
      );
      lines.push(...shortest.map((operation) => JSON.stringify(operation)));
    }
    failures.push(lines.join('\n  '));
  }
  expect(failures.length, failures.join('\n')).toBe(0);
}

test('an episode shrinks to the operation and the field that make it fail', async () => {
  const body = { Node: 'n1', Service: { Port: 80, Tags: ['a', 'culprit'] } };
  const episode = drawEpisode(1, 'all').with(7, { method: 'PUT', path: 'catalog/register', body });
  const smallest = await shrinkEpisode(episode, async (one) =>
    JSON.stringify(one).includes('culprit'),
  );
  expect(smallest.map((operation) => operation.body)).toEqual([{ Service: { Tags: ['culprit'] } }]);
});

// The start of this Consul is mostly waiting, so its two pairs run side by side.
describe.skipIf(!consul)('beside Consul', LIMIT, () => {
  test.concurrent.for(GROUPS)('%s', (mode, context) =>
    playEpisodes(context, { consul }, mode, 'of 1.8'),
  );
});

describe.for([
  ['a newer Consul', { consul: newer }, newer],
  ['an earlier mobius', { build }, build],
] as const)('beside %s', LIMIT, ([, other, path]) => {
  test.skipIf(!path).for(GROUPS)('%s', (mode, context) =>
    playEpisodes(context, other, mode, 'all'),
  );
  test.skipIf(!path)('as twins', (context) => playEpisodes(context, other, 'twins', 'of twins'));
});

test.skipIf(!newer)('beside a newer Consul we take over', LIMIT, (context) =>
  playEpisodes(context, { consul: newer }, 'we take over', 'all'),
);
