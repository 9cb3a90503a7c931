/** Goal: what was granted under a name does not serve the next holder of that name. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts } from '../sites/fleet-scene.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function startScene() {
  const scene = await SiteScene.of(1);
  const succeed = async (line: string, at: InvitedHost = scene.hub, token = scene.token) => {
    const outcome = await scene.run(at, line, token);
    expect(outcome).toMatchObject({ exit: 0 });
    return outcome.text;
  };
  const listRules = async () => {
    const all = await scene.json<{ SourceName: string; DestinationName: string }[]>(
      scene.hub,
      'GET',
      '/v1/connect/intentions',
    );
    return all.map((one) => `${one.SourceName} ${one.DestinationName}`).sort();
  };
  return { scene, succeed, listRules };
}

test('the callers of -allow end with the permit of the last instance', LONG, async () => {
  const { scene, succeed, listRules } = await startScene();
  const app = await scene.add(scene.host('app-1', 'none'), 'kind=client&name=app-1');
  const own = (await scene.simulation.settle(ManagedNode.open(app.files)))?.record.agentToken;
  await succeed('intention create audit stock');
  await succeed('permit -allow=till app-1 stock');
  await succeed('expose -allow=till stock 7000', app, own);
  expect(await succeed('expose -remove stock', app, own)).toContain('keeps its permit');
  expect(await listRules()).toEqual(['audit stock', 'till stock']);

  await succeed('expose stock 7000', app, own);
  await succeed('expose -allow=ops stock 7000');
  await scene.simulation.run(5 * SECOND_MS);
  await succeed('permit -remove app-1 stock');
  expect(await listRules()).toEqual(['audit stock', 'ops stock', 'till stock']);

  await succeed('permit app-1 stock');
  await succeed('permit -remove hub-1 stock');
  await succeed('expose -remove stock');
  await scene.simulation.run(5 * SECOND_MS);
  expect.soft(await succeed('permit -remove app-1 stock')).toContain('till loses stock');
  expect.soft(await listRules()).toEqual(['audit stock']);
  await scene.simulation.run(5 * SECOND_MS);
  expect(await succeed('expose -remove stock', app, own)).not.toMatch(/permit|stay allowed/);
});

test('the callers of -allow stay exactly while a host may serve them', LONG, async () => {
  const { scene, succeed, listRules } = await startScene();
  const app = await scene.add(scene.host('app-1', 'none'), 'kind=client&name=app-1');
  // The service of `app-2` is not running at the moment.
  await succeed('permit -allow=till app-2 away');
  await succeed('permit app-3 away');
  expect.soft(await succeed('permit -remove app-3 away')).toMatch(/stay allowed.*till/);
  await succeed('expose away 7000');
  await succeed('reach -as=away db 7001', app);
  expect.soft(await succeed('expose -remove away')).toContain('has a permit');
  await succeed('permit -remove app-2 away');
  expect.soft(await listRules()).toEqual(['till away']);
  await succeed('reach -remove 7001', app);
  expect.soft(await listRules()).toEqual([]);

  // An instance that has lost its permit stays in the catalog, and serves nobody.
  for (const at of [scene.hub, app]) await succeed('expose -allow=till stock 7000', at);
  await scene.simulation.run(5 * SECOND_MS);
  await succeed('permit -remove app-1 stock');
  expect.soft(await succeed('permit -remove hub-1 stock')).toContain('till loses stock');

  // An instance that has never needed a permit does.
  await scene.json(app, 'PUT', '/v1/agent/service/register', { Name: 'plain' });
  await succeed('permit -allow=till app-2 plain');
  await scene.simulation.run(5 * SECOND_MS);
  await succeed('permit -remove app-2 plain');
  expect(await listRules()).toEqual(['till plain']);
});

test('a new datacenter gets no share and no caller of a removed one', LONG, async () => {
  const { scene, succeed, listRules } = await startScene();
  const block = 'expose "db" { to = 5432, allow = ["till"] }';
  const west = await scene.add(declarePorts(scene.host('west-1', 'dials out'), block), 'name=west');
  const east = await scene.add(scene.host('east-1', 'gateway'), 'name=east');
  await scene.eventually(async () => expect(await listRules()).toEqual(['till db']));
  await succeed('kv share -allow-empty prices/ west');
  await scene.eventually(() => succeed('kv share -allow-empty plans/ west hub', east));
  expect.soft(await succeed('federation remove -yes west')).toMatch(/shares.* prices\//);
  west.crash();

  await scene.add(scene.host('west-2', 'dials out'), 'name=west');
  await scene.simulation.run(10 * SECOND_MS);
  expect.soft(await listRules()).toEqual([]);
  for (const [key, at] of [
    ['prices/a', scene.hub],
    ['plans/a', east],
  ] as const)
    await succeed(`kv put ${key} 1`, at);
  await scene.eventually(() => succeed('kv get plans/a'));
  await scene.simulation.run(30 * SECOND_MS);
  expect(await succeed('kv get -datacenter=west -recurse')).not.toMatch(/prices|plans/);
});

test('a site does not get what a deleted peer of its name has left', LONG, async () => {
  const { scene, succeed } = await startScene();
  const INVITE = 'federation invite -untrusted acme';
  await succeed('peering generate-token -name=acme');
  await succeed('intention create till@acme db');
  await succeed('services export -name=db -consumer-peers=acme');
  await succeed('peering delete -name=acme');
  await scene.simulation.run(10 * SECOND_MS);
  expect(await scene.run(scene.hub, INVITE)).toEqual({
    exit: 1,
    text: expect.stringContaining('till@acme => db'),
  });

  await succeed('intention delete till@acme db');
  await succeed('config delete -kind=exported-services -name=default');
  await succeed(INVITE);
  await succeed('intention create till@acme db');
  await succeed(INVITE);
});
