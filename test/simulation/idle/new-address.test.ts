/** Goal: a resting place whose host sees a new address is within reach again before its next heartbeat. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { openIdlePlace } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

/** Each is another moment between two heartbeats. */
const PHASES_MS = [0, 7_000, 13_000, 19_000];
/** The node looks at its addresses every four seconds, and a dead line is known after four more. */
const LIMIT_MS = 10 * SECOND_MS;

test.each(['site', 'spoke'] as const)('a %s whose modem dials again', async (kind) => {
  const { scene, shop, session } = await openIdlePlace({ kind });
  const { hub, simulation } = scene;
  const token = kind === 'site' ? await scene.tokenOf(shop) : scene.token;
  const printer = { Port: 631, Allow: [kind === 'site' ? 'office@hub' : 'office'] };
  await scene.serve(shop, 631);
  await scene.json(shop, 'PUT', '/v1/agent/expose/printer', printer, token);
  const port = { As: 'office', Service: 'printer', Datacenter: 'shop' };
  await scene.json(hub, 'PUT', '/v1/agent/reach/10631', port);
  await scene.reaches(hub, 10_631, shop);
  for (const [turn, phaseMs] of PHASES_MS.entries()) {
    await simulation.run(3 * MINUTE_MS + phaseMs);
    // The node keeps its address on the shop's own network, so it does not start again.
    const modem = { address: `100.64.0.${turn + 1}`, segment: 'mobile' };
    shop.host.readdress([{ address: shop.address, segment: 'all' }, modem]);
    const changedAtMs = simulation.nowMs;
    await scene.reaches(hub, 10_631, shop);
    await scene.eventually(() => scene.json(hub, 'GET', '/v1/catalog/nodes?dc=shop'));
    expect.soft(simulation.nowMs - changedAtMs).toBeLessThan(LIMIT_MS);
  }
  expect(session.isOpen).toBe(true);
});
