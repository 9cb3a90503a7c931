/** Goal: a removal that cannot end the callers of its service says so, and is finished later. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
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
  return { scene, west, succeed, listCallers };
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

    const [, again = ''] = /When that is mended, run "mobius (.*)"/.exec(text) ?? [];
    expect(await scene.run(scene.hub, again)).toMatchObject({ exit: 1 });
    await west.start();
    await scene.eventually(() => succeed(again));
    expect(await listCallers()).toEqual([]);
    await succeed(again);
  },
);

test('a removal at the wrong host ends no caller', LONG, async () => {
  const { scene, west, succeed, listCallers } = await startScene();
  await succeed('permit -allow=till app-1 db');
  expect(await scene.run(scene.hub, 'expose -remove db')).toMatchObject({ exit: 1 });
  await scene.json(west, 'PUT', '/v1/agent/service/register', { Name: 'db' });
  await scene.simulation.run(5 * SECOND_MS);
  await succeed('permit -remove app-1 db');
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
