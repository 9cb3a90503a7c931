// Two histories of a hub begin with the same image. Their entries of a site are merged by version,
// as a restore or a neighbour does it, and the later removal must hold.

import { expect, test } from 'vitest';
import { merged, sharedSecretsIn } from '../../../src/federation/secrets/shared-secrets.ts';
import type { SecretsDeps } from '../../../src/server/secrets/keeping.ts';
import { secretsChanges } from '../../../src/server/secrets/owner.ts';
import { simulatedServer } from '../../support/store/simulated-server.ts';

type Step = readonly [change: 'admit' | 'remove', atMs: number];

async function playHistory(steps: readonly Step[]) {
  const server = simulatedServer();
  for (const [change, atMs] of steps) {
    const deps: Partial<SecretsDeps> = { ...server, clock: { ...server.clock, now: () => atMs } };
    const entry = { name: 'shop', hub: 'east', key: `key ${atMs}`, removed: change === 'remove' };
    await secretsChanges(deps as SecretsDeps)['set-site'](entry);
  }
  return sharedSecretsIn(server.store.view());
}

const admit = (second: number): Step => ['admit', second * 1_000];
const remove = (second: number): Step => ['remove', second * 1_000];

test.each([
  {
    title: 'a removal on the image holds against a lost admission',
    lost: [admit(1), remove(2), admit(3)],
    reverted: [admit(1), remove(4)],
    holds: { removed: true },
  },
  {
    title: 'a lost removal holds against an invitation that is used again on the image',
    lost: [admit(1), remove(2), admit(3), remove(4)],
    reverted: [admit(1), remove(2), admit(5)],
    holds: { removed: true },
  },
  {
    title: 'a host that follows a removal on the image stays',
    lost: [admit(1), remove(2), admit(3)],
    reverted: [admit(1), remove(4), admit(5)],
    holds: { removed: false, key: 'key 5000' },
  },
])('$title', async ({ lost, reverted, holds }) => {
  const { sites } = merged(await playHistory(reverted), await playHistory(lost));
  expect(sites).toMatchObject([['shop', holds]]);
});
