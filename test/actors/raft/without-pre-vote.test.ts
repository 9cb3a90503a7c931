/** Goal: `raft_prevote_disabled` turns the pre-vote off, and leaders are still elected. */

import { expect, test } from 'vitest';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { WanDatacenter } from '../../support/federation/wan-datacenter.ts';

test.each([true, false])('raft_prevote_disabled = %s', async (raft_prevote_disabled) => {
  const site = new WanDatacenter(createSimulation({ seed: 1 }), {
    datacenter: 'east',
    number: 1,
    servers: 3,
  });
  site.settings = { raft_prevote_disabled, acl: { enabled: false }, connect: { enabled: false } };
  await site.restart();
  site.kill(site.leader);
  await site.led();
  const logged = site.logged('info');
  expect(logged).toContain('standing for election');
  expect(logged.includes('asking who would vote for us')).toBe(!raft_prevote_disabled);
});
