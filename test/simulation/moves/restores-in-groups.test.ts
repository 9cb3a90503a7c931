/**
 * Goal: no server acts on a half-made `snapshot restore`. The followers of a primary answer a secondary
 * while their leader restores, so every state that they can see must be one that the secondary may follow.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { MemberScene } from '../../support/federation/member-scene.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const RESTORES = 8;

async function writeEntry(scene: MemberScene, at: InvitedHost, Name: string): Promise<void> {
  await scene.json(at, 'PUT', '/v1/config', JSON.stringify({ Kind: 'service-defaults', Name }));
}

const CASES = seeds([1, 2]).flatMap((seed) => [0, 2].map((seconds) => ({ seed, seconds })));

test.each(CASES)(
  'a secondary follows each restore in three servers whose followers are $seconds s ahead (seed $seed)',
  { timeout: 600_000 },
  async ({ seed, seconds }) => {
    const scene = new MemberScene(seed);
    const leader = await scene.found('east-1', 'east');
    const west = await scene.add(leader, 'datacenter', 'west-1');
    for (const name of ['east-2', 'east-3']) {
      (await scene.add(leader, 'server', name)).host.clockSkewMs = seconds * SECOND_MS;
    }
    await scene.untilVoters(leader, ['east-1', 'east-2', 'east-3']);
    const entries = '/v1/config/service-defaults?stale';
    const kept: string[] = [];
    for (let round = 1; round <= RESTORES; round += 1) {
      const snapshot = await scene.save(leader);
      await writeEntry(scene, leader, 'mistake');
      await scene.untilListed(west, entries, 'Name', [...kept, 'mistake']);
      await scene.restore(leader, snapshot);
      await scene.simulation.run(4 * SECOND_MS);
      kept.push(`later-${round}`);
      await writeEntry(scene, leader, `later-${round}`);
      await scene.untilListed(west, entries, 'Name', kept);
    }
    const { text } = await leader.ask(scene.token, 'GET', '/v1/overview');
    expect(text).not.toMatch(/rolled-back|went-back/);
  },
);
