/** Goal: a second group of servers under a living name stays out, also if the primary answers late. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { SimulatedLab } from '../../support/faults/simulated-lab.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

test.each(seeds([1]))('on a slow line, seed %i', { timeout: 600_000 }, async (seed) => {
  const lab = new SimulatedLab(seed, { servers: 1, gateways: 1, pace: 'default' });
  await lab.build();
  // The claim needs several round trips, and so takes longer than a member would wait.
  const slow = { latencyMs: [700, 800], loss: 0 } as const;
  lab.simulation.network.link(['twin-1', 'twin-gateway-1'], ['east-1', 'east-gateway-1'], slow);
  await lab.start('twin');
  for (const endMs = lab.now() + MINUTE_MS; lab.now() < endMs; await lab.pause(SECOND_MS)) {
    const { body } = await lab.ask('east', '/v1/agent/members?wan=1');
    expect(body).toContain('west-1.west');
    expect(body).not.toContain('twin-1');
  }
  const logged = JSON.stringify(lab.logs.get('twin-1')?.lines);
  expect(logged).toContain('Two groups of servers call themselves west');
});
