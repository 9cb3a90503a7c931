/** Goal: a removal that cannot end the callers of its service says so, and is finished later. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { declarePorts } from '../sites/fleet-scene.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function startScene(blocks = '') {
  const scene = await SiteScene.of(1);
  const west = await scene.add(declarePorts(scene.host('west-1', 'gateway'), blocks), 'name=west');
  const succeed = async (line: string) =>
    expect(await scene.run(scene.hub, line)).toMatchObject({ exit: 0 });
  const listCallers = async () =>
    (await scene.json<{ SourceName: string }[]>(scene.hub, 'GET', '/v1/connect/intentions'))
      .map(({ SourceName }) => SourceName)
      .sort();
  const record = (await scene.simulation.settle(ManagedNode.open(west.files)))?.record;
  // The rights that a command finds in the data directory of a secondary's server.
  const atWest = (line: string) => scene.run(west, line, record?.replicationToken);
  return { scene, west, succeed, listCallers, record, atWest };
}

test.each([
  ['expose -remove db', ['expose -allow=till db 5432']],
  ['permit -remove app-1 db', ['permit -allow=till app-1 db']],
  ['reach -remove 7001', ['permit -allow=till hub-1 db', 'reach -as=db mail 7001']],
])(
  '%s fails while a datacenter is silent, and names what finishes it',
  LONG,
  async (line, before) => {
    const { scene, west, succeed, listCallers } = await startScene();
    for (const one of before) await succeed(one);
    await west.stop();
    const { exit, text } = await scene.run(scene.hub, line);
    expect({ exit, text }).toEqual({ exit: 1, text: expect.stringContaining('west does not say') });
    expect(await listCallers()).toEqual(['till']);

    const [, again = ''] = /When that is mended, run "mobius ([^"]*)"/.exec(text) ?? [];
    expect(await scene.run(scene.hub, again)).toMatchObject({ exit: 1 });
    await west.start();
    await scene.eventually(() => succeed(again));
    expect(await listCallers()).toEqual([]);
    await succeed(again);
  },
);

test('a removal at the wrong host ends no caller', LONG, async () => {
  const { scene, west, succeed, listCallers } = await startScene();
  await succeed('permit -allow=till hub-1 db');
  expect(await scene.run(scene.hub, 'expose -remove db')).toMatchObject({ exit: 1 });
  await scene.json(west, 'PUT', '/v1/agent/service/register', { Name: 'db' });
  await scene.simulation.run(5 * SECOND_MS);
  await succeed('permit -remove hub-1 db');
  // This instance has never needed a permit.
  const mistaken = await scene.run(scene.hub, 'permit -remove -datacenter=west west-1 db');
  expect(mistaken).toEqual({ exit: 1, text: expect.stringContaining('has no permit') });
  expect(await listCallers()).toEqual(['till']);
});

test('the callers of a removed block end when the primary is back', LONG, async () => {
  const block = 'expose "db" { to = 5432, allow = ["till"] }';
  const { scene, west, listCallers } = await startScene(block);
  await scene.eventually(async () => expect(await listCallers()).toEqual(['till']));
  await scene.simulation.run(10 * SECOND_MS);
  await scene.hub.stop();
  await west.stop();
  await declarePorts(west, '').start();
  await scene.simulation.run(60 * SECOND_MS);
  expect(west.agent?.context.local.view().services.has('db')).toBe(false);

  west.crash();
  await scene.hub.start();
  await west.start();
  await scene.simulation.run(60 * SECOND_MS);
  expect(await listCallers()).toEqual([]);
  expect(west.host.disk.files.filter((path) => path.includes('unfinished-removals/'))).toEqual([]);
});

test.each(['expose -remove db', 'reach -remove 7001'])(
  'after %s without the primary, a repetition in the secondary ends the callers and the permit',
  LONG,
  async (line) => {
    const { scene, west, succeed, listCallers, record, atWest } = await startScene();
    await succeed('permit -allow=till -datacenter=west west-1 db');
    const opening = line.startsWith('expose') ? 'expose db 5432' : 'reach -as=db mail 7001';
    await scene.eventually(async () => expect(await atWest(opening)).toMatchObject({ exit: 0 }));
    await scene.hub.stop();
    expect((await atWest(line)).text).toContain('keeps its permit');
    // An attempt to take the removal back fails too, and must not make the agent forget it.
    expect(await atWest('expose db 5432')).toEqual({
      exit: 1,
      text: expect.not.stringContaining('allow them too'),
    });
    await scene.hub.start();
    await scene.simulation.run(30 * SECOND_MS);
    const again = 'expose -remove -if-exists db';
    expect(await scene.run(west, again, record?.agentToken)).toEqual({
      exit: 1,
      text: expect.stringContaining('an earlier removal of db is unfinished'),
    });
    expect(await atWest(again)).toEqual({
      exit: 0,
      text: expect.stringContaining('lose it: till'),
    });
    expect(await listCallers()).toEqual([]);
    expect((await scene.run(scene.hub, 'permit')).text).toContain('No host has a permit');
  },
);

test('a token that sees only its own datacenter ends no caller of another', LONG, async () => {
  const { scene, succeed, listCallers, atWest } = await startScene();
  await succeed('permit -allow=till -datacenter=west west-1 db');
  await scene.eventually(async () =>
    expect(await atWest('expose db 5432')).toMatchObject({ exit: 0 }),
  );
  const Rules = `agent_prefix "" { policy = "write" } node_prefix "" { policy = "read" }
    service_prefix "" { policy = "write", intentions = "write" }`;
  await scene.json(scene.hub, 'PUT', '/v1/acl/policy', {
    Name: 'near',
    Rules,
    Datacenters: ['hub'],
  });
  const { SecretID } = await scene.json(scene.hub, 'PUT', '/v1/acl/token', {
    Policies: [{ Name: 'near' }],
  });
  await scene.simulation.run(5 * SECOND_MS);
  expect(await scene.run(scene.hub, 'expose db 5432', SecretID)).toMatchObject({ exit: 0 });
  expect(await scene.run(scene.hub, 'expose -remove db', SecretID)).toEqual({
    exit: 1,
    text: expect.stringContaining('all nodes can see whether west has an instance'),
  });
  expect(await listCallers()).toEqual(['till']);
  expect(await atWest('permit -remove west-1 db')).toMatchObject({ exit: 0 });
  expect(await listCallers()).toEqual([]);
});

test('a command does not inherit the callers of a block that is being removed', LONG, async () => {
  const block = 'expose "db" { to = 5432, allow = ["till"] }';
  const { scene, west, listCallers, atWest } = await startScene(block);
  await scene.eventually(async () => expect(await listCallers()).toEqual(['till']));
  await scene.simulation.run(10 * SECOND_MS);
  await scene.hub.stop();
  await west.stop();
  await declarePorts(west, '').start();
  await scene.simulation.run(90 * SECOND_MS);
  await scene.hub.start();
  await scene.eventually(async () =>
    expect(await atWest('expose -allow=web db 5432')).toMatchObject({ exit: 0 }),
  );
  expect(await listCallers()).toEqual(['web']);
});

test('a service does not inherit the callers of its unfinished removal', LONG, async () => {
  const { scene, listCallers, atWest } = await startScene();
  await scene.eventually(async () =>
    expect(await atWest('expose -allow=till db 5432')).toMatchObject({ exit: 0 }),
  );
  await scene.hub.stop();
  expect(await atWest('expose -remove db')).toMatchObject({ exit: 1 });
  await scene.hub.start();
  await scene.simulation.run(30 * SECOND_MS);
  expect(await atWest('expose -allow=web db 5432')).toMatchObject({ exit: 0 });
  expect(await listCallers()).toEqual(['web']);
});

test('a note that cannot be read is not taken for a finished removal', LONG, async () => {
  const { scene, west, succeed, listCallers } = await startScene();
  const { hub } = scene;
  await succeed('expose -allow=till db 5432');
  await west.stop();
  expect(await scene.run(hub, 'expose -remove db')).toMatchObject({ exit: 1 });
  await hub.stop();
  hub.host.disk.fault = ({ path }) => (path.endsWith('/unfinished-removals') ? 'EIO' : undefined);
  await hub.start();
  await west.start();
  await scene.simulation.run(30 * SECOND_MS);
  const again = 'expose -remove -if-exists db';
  for (const line of [again, 'expose -allow=web db 5432']) {
    expect(await scene.run(hub, line)).toEqual({
      exit: 1,
      text: expect.stringContaining('unfinished-removals cannot be read'),
    });
  }
  hub.host.disk.fault = undefined;
  await scene.eventually(() => succeed(again));
  expect(await listCallers()).toEqual([]);
});

test('a removal says that it could not write its note', LONG, async () => {
  const { scene, west, succeed } = await startScene();
  const { disk } = scene.hub.host;
  await succeed('expose -allow=till db 5432');
  await west.stop();
  disk.fault = ({ path }) => (path.includes('/unfinished-removals/') ? 'ENOSPC' : undefined);
  const unsaved = expect.stringContaining('could not note this on its disk');
  expect(await scene.run(scene.hub, 'expose -remove db')).toEqual({ exit: 1, text: unsaved });
  disk.fault = undefined;
  const again = await scene.run(scene.hub, 'expose -remove db');
  expect(again.exit).toBe(1);
  expect(again.text).not.toEqual(unsaved);
  expect(disk.files.filter((path) => path.includes('unfinished-removals/'))).toHaveLength(1);
});

test.each([
  ['it allows them too', ['expose -allow=till,web db 5432'], ['till', 'web']],
  ['they are deleted', ['intention delete till db', 'expose -allow=web db 5432'], ['web']],
])(
  'beside a silent datacenter, a name with former callers is exposed only if %s',
  LONG,
  async (_, remedy, callers) => {
    const { scene, west, succeed, listCallers } = await startScene();
    await succeed('expose -allow=till db 5432');
    await west.stop();
    expect(await scene.run(scene.hub, 'expose -remove db')).toMatchObject({ exit: 1 });
    expect(await scene.run(scene.hub, 'expose -allow=web db 5432')).toEqual({
      exit: 1,
      text: expect.stringMatching(/earlier removal of db is unfinished.*west does not say.*till/),
    });
    expect(await listCallers()).toEqual(['till']);
    for (const line of remedy) await succeed(line);
    expect(await listCallers()).toEqual(callers);
  },
);

test('a block can withdraw a caller that a removed command had allowed too', LONG, async () => {
  const { scene, west, succeed, listCallers } = await startScene();
  const restartWith = async (allow: readonly string[]) => {
    await scene.hub.stop();
    const block = `expose "db" { to = 5432, allow = ${JSON.stringify(allow)} }`;
    await declarePorts(scene.hub, block).start();
    await scene.simulation.run(30 * SECOND_MS);
  };
  await succeed('expose -allow=till db 5432');
  await west.stop();
  expect(await scene.run(scene.hub, 'expose -remove db')).toMatchObject({ exit: 1 });
  await restartWith(['till', 'web']);
  await west.start();
  await scene.simulation.run(60 * SECOND_MS);
  await scene.eventually(async () => expect(await listCallers()).toEqual(['till', 'web']));
  await restartWith(['web']);
  await scene.eventually(async () => expect(await listCallers()).toEqual(['web']));
});

test('a silent datacenter counts after a restart too, until it is removed', LONG, async () => {
  const { scene, west, succeed, listCallers } = await startScene();
  await succeed('expose -allow=till db 5432');
  await scene.simulation.run(10 * SECOND_MS);
  west.crash();
  await scene.hub.stop();
  await scene.hub.start();
  await scene.simulation.run(30 * SECOND_MS);
  expect(await scene.run(scene.hub, 'expose -remove db')).toEqual({
    exit: 1,
    text: expect.stringContaining('west does not say'),
  });
  expect(await listCallers()).toEqual(['till']);
  await succeed('federation remove -yes west');
  await scene.simulation.run(5 * SECOND_MS);
  await succeed('expose -remove db');
  expect(await listCallers()).toEqual([]);
});
