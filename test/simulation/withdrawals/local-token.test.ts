/** Goal: a withdrawal with a local token names another datacenter only if that has not confirmed it. */

import { expect, test } from 'vitest';
import { MINUTE_MS } from '../../../src/base/time.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('a local token learns which datacenters confirm', { timeout: 600_000 }, async () => {
  const scene = await SiteScene.of(1);
  await scene.add(scene.host('cloud-1', 'gateway'), 'kind=datacenter&name=cloud');
  await scene.simulation.run(MINUTE_MS);
  const app = await scene.add(scene.host('app-1', 'none'), 'kind=client&name=app-1&dc=cloud');
  expect(await scene.run(app, 'expose -allow=a -allow=b db 5432')).toMatchObject({ exit: 0 });
  const { SecretID } = await scene.own(scene.hub, 'PUT', '/v1/acl/token', {
    Local: true,
    Policies: [{ Name: 'global-management' }],
  });
  const deny = async (caller: string) =>
    (await scene.run(scene.hub, `intention delete ${caller} db`, SecretID)).text;
  const confirmed = await deny('a');
  expect(confirmed).toMatch(/^Intention deleted(?![\s\S]*not confirmed)/);
  expect(confirmed).toContain('ended in cloud are not counted, since the token is local');

  // The token has no right to the names of hosts there.
  app.host.freeze(MINUTE_MS);
  const printed = await deny('b');
  expect(printed).toContain('cloud has not confirmed');
  expect(printed).not.toContain('app-1 in');
});
