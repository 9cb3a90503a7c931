/** Goal: rotations on hosts with a wrong clock or a full disk do no lasting harm. */

import { expect, test } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../src/base/time.ts';
import type { IndexedCARoots } from '../../../src/model/ca/connect-ca.ts';
import type { ChangeProgress } from '../../../src/model/federation/federation-change.ts';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import type { RotationPlan } from '../../../src/model/federation/rotation.ts';
import { isNotYetValid } from '../../../src/wire/tls/pki/x509.ts';
import { FEDERATION, MemberScene } from '../../support/federation/member-scene.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const STATUS = '/v1/federation/status';

async function hubAndSpoke() {
  const scene = new MemberScene(1);
  const hub = await scene.found('hub-1', 'hub');
  const spoke = await scene.add(hub, 'datacenter', 'shop-1');
  const untilHealthy = () => hub.until(scene.token, STATUS, (text) => JSON.parse(text).Healthy);
  await untilHealthy();
  return { scene, hub, spoke, untilHealthy };
}

test('a rotation is refused while a server cannot write, and the plan names the server', async () => {
  const { scene, hub, spoke } = await hubAndSpoke();
  const { disk } = spoke.host;
  const roomy = disk.settings;
  disk.settings = { ...roomy, capacityBytes: disk.usedBytes + 1_000 };
  await scene.simulation.run(MINUTE_MS / 2);
  for (const query of ['?plan', '']) {
    const { Refusals } = await scene.json<RotationPlan>(hub, 'PUT', `${FEDERATION}/rotate${query}`);
    expect(Refusals.join()).toMatch(/^shop-1 in shop cannot write to \/data: ENOSPC\./);
  }
  disk.settings = roomy;
  const { Refusals } = await scene.json<RotationPlan>(hub, 'PUT', `${FEDERATION}/rotate?plan`);
  expect(Refusals).toEqual([]);
});

test('no command makes a root of the mesh under a clock that is ahead', async () => {
  const { scene, hub, spoke } = await hubAndSpoke();
  const refusalsOf = async (what: string) =>
    (await scene.json<RotationPlan>(hub, 'PUT', `${FEDERATION}/${what}&plan`)).Refusals.join();
  spoke.host.clockSkewMs = 10 * MINUTE_MS;
  expect(await refusalsOf('promote?name=shop')).toMatch(/of shop is 600 s ahead of that of hub/);
  expect(await refusalsOf('rotate?parts=mesh-ca')).toBe('');
  spoke.host.clockSkewMs = 0;
  hub.host.clockSkewMs = MINUTE_MS;
  for (const what of ['promote?name=shop', 'rotate?parts=mesh-ca']) {
    expect(await refusalsOf(what)).toMatch(/of hub is 60 s ahead of that of shop/);
  }
  expect(await refusalsOf('rotate?parts=tokens')).toBe('');
  hub.host.clockSkewMs = 20_000;
  expect(await refusalsOf('promote?name=shop')).toBe('');
});

test('a move is called off if the clock of its target jumps ahead after the plan', async () => {
  const { scene, hub, spoke } = await hubAndSpoke();
  const move = async (then = (): void => {}) => {
    await scene.json(hub, 'PUT', `${FEDERATION}/promote?name=shop`);
    then();
    await hub.until(scene.token, `${FEDERATION}/progress`, (text) => /"done"|"failed"/.test(text));
    return scene.json<ChangeProgress>(hub, 'GET', `${FEDERATION}/progress`);
  };
  const jump = (): void => {
    spoke.host.clockSkewMs = 10 * MINUTE_MS;
  };
  expect((await move(jump)).Error).toMatch(
    /hub is still the primary.*root of shop is not valid yet/,
  );
  spoke.host.clockSkewMs = 0;
  expect((await move()).Phase).toBe('done');
});

test('a forced move is called off if the clock of its target jumps ahead after the plan', async () => {
  const { scene, hub, spoke } = await hubAndSpoke();
  await scene.add(hub, 'datacenter', 'plant-1');
  await spoke.until(scene.token, STATUS, (text) => {
    const { Healthy, Datacenters }: FederationStatus = JSON.parse(text);
    return Healthy && Datacenters.length === 3;
  });
  hub.crash();
  const move = async (skewMs: number) => {
    await scene.json(spoke, 'PUT', `${FEDERATION}/promote?name=shop&force`);
    spoke.host.clockSkewMs = skewMs;
    await spoke.until(scene.token, `${FEDERATION}/progress?dc=shop`, (text) =>
      /"done"|"failed"/.test(text),
    );
    spoke.host.clockSkewMs = 0;
    return scene.json<ChangeProgress>(spoke, 'GET', `${FEDERATION}/progress?dc=shop`);
  };
  expect((await move(10 * MINUTE_MS)).Error).toMatch(/has not moved.*s ahead of that of plant/);
  expect((await move(0)).Phase).toBe('done');
});

test('an intermediate that is dated ahead is a fault, and is replaced when the clock is right', async () => {
  const scene = new MemberScene(1);
  const hub = await scene.found('hub-1', 'hub');
  await hub.until(scene.token, '/v1/connect/ca/roots', (text) => text.includes('BEGIN'));
  hub.host.clockSkewMs = 30 * MINUTE_MS;
  const spoke = await scene.add(hub, 'datacenter', 'shop-1');
  await spoke.until(scene.token, STATUS, (text) => text.includes('has signed is not valid yet'));
  hub.host.clockSkewMs = 0;
  await scene.simulation.run(MINUTE_MS);
  const { Roots } = await scene.json<IndexedCARoots>(spoke, 'GET', '/v1/connect/ca/roots');
  const intermediate = Roots?.[0]?.IntermediateCerts?.[0] ?? '';
  expect(isNotYetValid(intermediate, spoke.host.world.clock.now())).toBe(false);
});

test('a CA that was made under a clock far ahead works when the clock is corrected', async () => {
  const { scene, hub, spoke, untilHealthy } = await hubAndSpoke();
  const trusted = () => scene.simulation.settle(spoke.files.read('trusted'));
  const before = await trusted();
  await scene.json(hub, 'PUT', `${FEDERATION}/rotate?parts=agent-ca`);
  spoke.host.clockSkewMs = 400 * DAY_MS;
  await scene.simulation.run(MINUTE_MS);
  expect(await trusted()).not.toBe(before);
  expect((await scene.json<FederationStatus>(hub, 'GET', STATUS)).Healthy).toBe(false);

  spoke.host.clockSkewMs = 0;
  spoke.crash();
  await spoke.start();
  await hub.until(scene.token, '/v1/catalog/nodes?dc=shop');
  await untilHealthy();
});

test('the status names a datacenter whose clock is two hours ahead', async () => {
  const { scene, hub, spoke } = await hubAndSpoke();
  spoke.host.clockSkewMs = 120 * MINUTE_MS;
  const { Findings } = await scene.json<FederationStatus>(hub, 'GET', STATUS);
  expect(Findings).toMatchObject([{ Fault: { ID: 'clock.differs', Datacenter: 'shop' } }]);
  const { Warnings } = await scene.json<RotationPlan>(hub, 'PUT', `${FEDERATION}/rotate?plan`);
  expect(Warnings.join()).toMatch(/The clock of a server in shop .* Correct the wrong clock first/);
});
