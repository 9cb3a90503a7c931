/** The advice of a peering token that cannot be redeemed must fit the cause. */

import { expect, test } from 'vitest';
import { Peering } from '../../../src/model/peering/peering.ts';
import { exchangeSecret } from '../../../src/server/peering/dial.ts';
import { TlsError } from '../../../src/world/errors.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

test.each([
  [new Error('connection refused'), 'The leader here must reach one of these addresses'],
  [new TlsError('timeout', 'i/o timeout'), 'The leader here must reach one of these addresses'],
  [new TlsError('expired', 'not yet valid'), 'Compare the clocks of the two clusters'],
])('after %s', async (error, advice) => {
  const simulation = createSimulation({ seed: 1 });
  const { clock, network } = simulation.host({ name: 'a', addresses: [] }).world;
  const deps = { clock, network: { ...network, connectTcp: () => Promise.reject(error) } };
  const exchange = exchangeSecret(deps, Peering.of({}), ['127.0.0.1:8443'], 'secret');
  await expect(simulation.settle(exchange)).rejects.toThrow(`${error.message}. ${advice}`);
});
