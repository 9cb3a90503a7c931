/**
 * Goal: a server that runs but no longer follows the leader holds no watcher back. Sidecars and
 * replicators watch with `stale` reads, so they would otherwise miss a denial for minutes.
 */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { startThreeServers } from '../../support/federation/three-servers.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

test('a watcher on a client agent sees each change, whichever server has a full disk', {
  timeout: 600_000,
}, async () => {
  const { scene, first, second, third } = await startThreeServers();
  const { simulation, token } = scene;
  const client = await scene.add(first, 'client', 'app');
  await first.ask(token, 'PUT', '/v1/kv/watched', 'before');
  await simulation.run(SECOND_MS);
  let seen = '';
  const watch = async (): Promise<never> => {
    for (let index = 0; ;) {
      const { text } = await client.request(token, 'GET', `/v1/kv/watched?stale&index=${index}`);
      const [{ ModifyIndex, Value }] = JSON.parse(text);
      expect(ModifyIndex).toBeGreaterThanOrEqual(index);
      index = ModifyIndex;
      seen = Buffer.from(Value, 'base64').toString();
    }
  };
  watch().catch((error: unknown) => {
    seen = String(error);
  });

  // The watcher waits at one of the three, so one of these rounds strikes its server.
  for (const victim of [third, second, first]) {
    const writer = victim === first ? second : first;
    const { disk } = victim.host;
    const sound = disk.settings;
    disk.settings = { ...sound, capacityBytes: 1 };
    await writer.ask(token, 'PUT', '/v1/kv/other', 'finds the disk full');
    await simulation.run(15 * SECOND_MS);
    expect((await writer.ask(token, 'PUT', '/v1/kv/watched', victim.name)).status).toBe(200);
    await simulation.run(10 * SECOND_MS);
    expect(seen).toBe(victim.name);
    disk.settings = sound;
    await simulation.run(30 * SECOND_MS);
  }
});
