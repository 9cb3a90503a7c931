/** Goal: what a full disk keeps an agent from saving is not confirmed, is named, and is saved later. */

import { expect, test } from 'vitest';
import type { Overview } from '../../../src/model/federation/overview.ts';
import { DEFAULT_DISK } from '../../../src/world/simulated/disk.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { SiteScene } from '../sites/scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('a client agent saves its registrations, keys and tokens when its disk has room again', async () => {
  const scene = await SiteScene.of(1);
  const { hub, token, simulation } = scene;
  const app = await scene.add(scene.host('app-1', 'none'), 'kind=client&name=app-1');
  const listCauses = async () => {
    await simulation.run(10_000);
    const { Problems } = await scene.json<Overview>(hub, 'GET', '/v1/overview');
    return Problems.filter(({ Kind }) => Kind === 'node.unsaved').map(({ Cause }) => Cause);
  };
  expect(await listCauses()).toEqual([]);
  app.host.disk.fault = ({ bytes }) => (bytes > 0 ? 'ENOSPC' : undefined);
  const service = JSON.stringify({ Name: 'web', Check: { TTL: '1h' } });
  expect(await app.ask(token, 'PUT', '/v1/agent/service/register', service)).toEqual({
    status: 500,
    text: expect.stringContaining('in force, but not saved'),
  });
  const dns = await app.ask(token, 'PUT', '/v1/agent/token/dns', '{"Token":"for-dns"}');
  expect(dns).toEqual({ status: 500, text: expect.stringContaining('in force, but not saved') });
  const Key = Buffer.alloc(32, 2).toString('base64');
  for (const attempt of ['first', 'repeated']) {
    const { text } = await hub.ask(token, 'POST', '/v1/operator/keyring', JSON.stringify({ Key }));
    expect(text, attempt).toMatch(/app-1: .*not saved/);
  }
  expect(await listCauses()).toEqual([
    expect.stringContaining(
      'app-1 in hub has not saved its federation files, gossip keys, registrations and tokens',
    ),
  ]);

  app.host.disk.fault = undefined;
  expect(await listCauses()).toEqual([]);
  app.crash();
  const keys = await simulation.settle(app.host.world.disk.readFile('/data/serf/local.keyring'));
  expect(Buffer.from(keys).toString()).toContain(Key);
  await app.start();
  expect(await scene.json(app, 'GET', '/v1/agent/checks')).toHaveProperty(['service:web']);
  const tokens = await simulation.settle(app.host.world.disk.readFile('/data/acl-tokens.json'));
  expect(Buffer.from(tokens).toString()).toContain('for-dns');

  // A disk that hangs reports no error.
  await simulation.run(2_000);
  app.host.disk.settings = { ...DEFAULT_DISK, syncMs: [40_000, 40_000] };
  const registering = app.request(token, 'PUT', '/v1/agent/service/register', '{"Name":"db"}');
  await simulation.run(15_000);
  app.host.disk.settings = DEFAULT_DISK;
  expect(await listCauses()).toEqual([expect.stringContaining('has not ended within 20 s')]);
  expect((await simulation.settle(registering)).text).toContain('The change may be in force');
  await simulation.run(10_000);
  expect(await listCauses()).toEqual([]);
});
