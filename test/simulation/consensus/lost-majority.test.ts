/**
 * Goal: a group that was recovered with `peers.json` and its lost majority do not go on side by side.
 * The lost servers are started while they cannot reach the recovered one, so both sides take writes.
 */

import { gunzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { MemberScene } from '../../support/federation/member-scene.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };
const SUPERSEDED = expect.stringContaining('takes no more writes');
const NOTICE_MS = 15 * SECOND_MS;

async function recover(scene: MemberScene, servers: readonly InvitedHost[]): Promise<void> {
  const peers = servers.map(({ agent, address }) => ({
    id: agent?.nodeId,
    address: `${address}:8300`,
  }));
  for (const server of servers) {
    server.crash();
    const text = Buffer.from(JSON.stringify(peers));
    await scene.simulation.settle(
      server.host.world.disk.writeFileAtomic('/data/raft/peers.json', text),
    );
  }
  await scene.simulation.settle(Promise.all(servers.map((one) => one.begin())), 120 * SECOND_MS);
}

async function tryWrite(scene: MemberScene, at: InvitedHost, key: string): Promise<boolean> {
  return (await at.ask(scene.token, 'PUT', `/v1/kv/${key}`, `value of ${key}`)).status === 200;
}

async function write(scene: MemberScene, at: InvitedHost, key: string): Promise<void> {
  await at.until(scene.token, '/v1/catalog/nodes?consistent');
  expect(await tryWrite(scene, at, key)).toBe(true);
}

async function listKeys(scene: MemberScene, at: InvitedHost) {
  return scene.json<string[]>(at, 'GET', '/v1/kv/?keys&consistent');
}

async function listCriticalKinds(scene: MemberScene, at: InvitedHost): Promise<string[]> {
  const { Problems } = await scene.json<Overview>(at, 'GET', '/v1/overview');
  return Problems.filter(({ Health }) => Health === 'critical').map(({ Kind }) => Kind);
}

async function startGroup(seed: number) {
  const scene = new MemberScene(seed);
  const left = await scene.found('east-1', 'east');
  const lost = [
    await scene.add(left, 'server', 'east-2'),
    await scene.add(left, 'server', 'east-3'),
  ];
  await scene.untilVoters(left, ['east-1', 'east-2', 'east-3']);
  await scene.untilRecorded(left, ['east-1', 'east-2', 'east-3']);
  await write(scene, left, 'common');
  return { scene, left, lost };
}

/** `lost` were `off` during the recovery, or only `cut off` from the recovered server. */
async function splitGroup(seed: number, lostWere: 'off' | 'cut off') {
  const { scene, left, lost } = await startGroup(seed);
  for (const { name } of lost) scene.simulation.network.partition(left.name, name);
  if (lostWere === 'off') for (const server of lost) server.crash();
  await recover(scene, [left]);
  await write(scene, left, 'recovered');
  const [second] = lost as [InvitedHost, InvitedHost];
  if (lostWere === 'off') for (const server of lost) await scene.switchOn(server, 1);
  await write(scene, second, 'lost');
  return { scene, left, lost, second };
}

const CASES = seeds([1]).flatMap((seed) =>
  (['off', 'cut off'] as const).flatMap((lostWere) =>
    (['members', 'expelled'] as const).map((standing) => ({ seed, lostWere, standing })),
  ),
);

test.each(CASES)(
  'lost servers that were $lostWere and are $standing stop taking writes, and keep their data (seed $seed)',
  LONG,
  async ({ seed, lostWere, standing }) => {
    const { scene, left, lost, second } = await splitGroup(seed, lostWere);
    if (standing === 'expelled') for (const { name } of lost) await scene.expel(left, name);
    scene.simulation.network.heal();
    await scene.simulation.run(NOTICE_MS);

    for (const server of lost) expect(await tryWrite(scene, server, 'refused')).toBe(false);
    expect((await second.ask(scene.token, 'GET', '/v1/kv/lost?stale')).status).toBe(500);
    await write(scene, left, 'later');
    expect(await listKeys(scene, left)).toEqual(['common', 'later', 'recovered']);
    expect(await listCriticalKinds(scene, second)).toContain(
      standing === 'members' ? 'server.superseded' : 'node.expelled',
    );
    if (standing === 'members') {
      await left.until(scene.token, '/v1/overview', (text) => text.includes('server.superseded'));
      expect(await listCriticalKinds(scene, left)).toContain('server.superseded');
      // Once they are stopped, nobody is told to start them.
      for (const server of lost) server.crash();
      await left.until(
        scene.token,
        '/v1/overview',
        (text) => text.includes('server.left-out') && !text.includes('start it'),
      );
    }

    // They stay stopped without the recovered server, also after a restart.
    left.crash();
    for (const server of lost) server.crash();
    for (const server of lost) await scene.switchOn(server, 20);
    for (const server of lost) {
      expect(await tryWrite(scene, server, 'refused')).toBe(false);
      const saved = await scene.save(server, { AllowStale: true });
      expect(gunzipSync(saved).includes('value of lost')).toBe(true);
    }
  },
);

test('superseded servers go on with their data after a recovery of their own', LONG, async () => {
  const { scene, left, lost, second } = await splitGroup(2, 'off');
  scene.simulation.network.heal();
  await scene.simulation.run(NOTICE_MS);
  expect(await tryWrite(scene, second, 'refused')).toBe(false);
  left.crash();
  await recover(scene, lost);
  await write(scene, second, 'again');
  expect(await listKeys(scene, second)).toEqual(['again', 'common', 'lost']);

  // The server of the first recovery is now the lost one.
  await scene.switchOn(left, 60);
  expect(await tryWrite(scene, left, 'refused')).toBe(false);
  expect(await listKeys(scene, second)).toEqual(['again', 'common', 'lost']);
  expect(left.log.lines.map(({ text }) => text)).toContainEqual(SUPERSEDED);
  await second.until(scene.token, '/v1/overview', (text) => text.includes('server.superseded'));
});

test.each(['members', 'expelled'])(
  'lost servers that are %s, and reach the recovered one at once, never take a write',
  LONG,
  async (standing) => {
    const { scene, left, lost } = await startGroup(3);
    for (const server of lost) server.crash();
    await recover(scene, [left]);
    await write(scene, left, 'recovered');
    if (standing === 'expelled') for (const { name } of lost) await scene.expel(left, name);
    for (const server of lost) await scene.switchOn(server, 0);
    await scene.simulation.run(2 * NOTICE_MS);
    for (const { log } of lost) {
      const texts = log.lines.map(({ text }) => text);
      expect(texts).toContainEqual(SUPERSEDED);
      expect(texts).not.toContain('leading');
    }
    if (standing === 'expelled') return;
    await left.until(scene.token, '/v1/overview', (text) => text.includes('server.superseded'));
    expect(await listCriticalKinds(scene, left)).toContain('server.superseded');
  },
);
