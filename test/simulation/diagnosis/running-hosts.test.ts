/** Goal: the status never takes a running host for one that is off, and advises the mildest remedy. */

import { expect, test } from 'vitest';
import { DAY_MS, MINUTE_MS } from '../../../src/base/time.ts';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { FEDERATION, MemberScene } from '../../support/federation/member-scene.ts';
import { startThreeServers, THREE_SERVERS } from '../../support/federation/three-servers.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function readProblems(scene: MemberScene, at: InvitedHost) {
  const { Problems } = await scene.json<Overview>(at, 'GET', '/v1/overview');
  return Problems.filter(({ Kind }) => !Kind.startsWith('backup.'));
}

test('a server with a wrong clock, without a vote, or expelled', LONG, async () => {
  const { scene, first, second, third } = await startThreeServers();
  third.crash();
  third.host.clockSkewMs = -200 * DAY_MS;
  await scene.switchOn(third, 30);
  expect(await readProblems(scene, first)).toMatchObject([
    { Kind: 'server.clock', Cause: expect.stringContaining('200 days behind that of east-1') },
  ]);
  const { Datacenters } = await scene.json<FederationStatus>(first, 'GET', '/v1/federation/status');
  expect(Datacenters[0]?.Servers.slice(1)).toMatchObject([
    { Status: 'alive', Connection: 'works', Vote: 'voter', ClockOffsetSeconds: 0 },
    { Status: 'alive', Connection: 'tls-fails', Vote: 'voter' },
  ]);

  third.crash();
  third.host.clockSkewMs = 0;
  await scene.simulation.run(MINUTE_MS);
  await first.ask(scene.token, 'PUT', '/v1/agent/force-leave/east-3');
  await scene.untilVoters(first, ['east-1', 'east-2']);
  second.crash();
  await scene.simulation.run(MINUTE_MS);
  await scene.switchOn(third, 45);
  expect((await readProblems(scene, first))[0]).toMatchObject({
    Cause:
      'east has no leader. Of its servers, east-2 is off or unreachable, and east-3 runs without a vote.',
    Remedy: expect.stringMatching(/^It needs the vote of east-2\..*mobius join/),
  });

  await scene.switchOn(second, 30);
  await scene.expel(first, 'east-3');
  await scene.simulation.run(MINUTE_MS / 2);
  expect(await readProblems(scene, third)).toMatchObject([{ Kind: 'node.expelled' }]);
  const { text } = await third.ask(scene.token, 'GET', '/v1/federation/status');
  expect(text).toContain('node.expelled');
  expect(text).not.toContain('peers.json');
});

test('a server with one of two gateways that has lost its private network', LONG, async () => {
  const scene = new MemberScene(1);
  const first = await scene.found('east-1', 'east');
  const second = await scene.add(first, 'server', 'east-2');
  const third = await scene.addPlainServer(first, 'east-3');
  await scene.untilVoters(first, THREE_SERVERS);
  await scene.simulation.run(MINUTE_MS / 2);
  for (const other of [first, third]) {
    scene.simulation.network.partition(second.host.name, other.host.name);
  }
  await scene.simulation.run(MINUTE_MS);
  for (const asked of [second, third]) {
    for (const path of ['/v1/overview', '/v1/federation/status']) {
      const { text } = await asked.ask(scene.token, 'GET', path);
      expect(text).toContain('off or unreachable');
      expect(text).not.toMatch(/(is|are) offline|has failed|(Start|Stop) east-/);
    }
  }
});

test('a client agent that cannot store the gossip key of a rotation', LONG, async () => {
  const scene = new MemberScene(1);
  const server = await scene.found('east-1', 'east');
  const client = await scene.add(server, 'client', 'app-1');
  await scene.untilRecorded(server, ['app-1', 'east-1']);
  const { disk } = client.host;
  disk.settings = { ...disk.settings, capacityBytes: 0 };
  await scene.json(server, 'PUT', `${FEDERATION}/rotate?parts=gossip-key`);
  await scene.simulation.run(6 * MINUTE_MS);
  expect(await readProblems(scene, server)).toMatchObject([{ Kind: 'node.isolated' }]);
  client.crash();
  await scene.simulation.run(MINUTE_MS);
  expect(await readProblems(scene, server)).toMatchObject([{ Kind: 'node.offline' }]);
});
