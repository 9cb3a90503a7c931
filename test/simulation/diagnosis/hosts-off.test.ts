/** Goal: after hosts were lost, the status names the likeliest cause, and its advice undoes no recovery. */

import { expect, test } from 'vitest';
import { diagnosisToken } from '../../../src/acl/diagnosis.ts';
import { DAY_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { FederationStatus } from '../../../src/model/federation/federation-status.ts';
import type { Overview } from '../../../src/model/federation/overview.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { FEDERATION, MemberScene } from '../../support/federation/member-scene.ts';
import { startThreeServers, THREE_SERVERS } from '../../support/federation/three-servers.ts';
import { noteCured } from '../../support/problem-tests/seen.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

async function readStatus(scene: MemberScene, at: InvitedHost) {
  const overview = await scene.json<Overview>(at, 'GET', '/v1/overview');
  const Problems = overview.Problems.filter(
    ({ Kind }) => !/^(backup\.|spare\.(server|gateway))/.test(Kind),
  );
  return { ...overview, Problems };
}

/** All remedies of `status` and of `federation status`. */
async function readAdvice(scene: MemberScene, at: InvitedHost): Promise<string> {
  const { Findings, Warnings } = await scene.json<FederationStatus>(
    at,
    'GET',
    '/v1/federation/status',
  );
  const faults = [...Findings, ...Warnings].flatMap(({ Fault }) => Fault ?? []);
  const { Problems } = await scene.json<Overview>(at, 'GET', '/v1/overview');
  return [...Problems, ...faults].map(({ Cause, Remedy }) => `${Cause} ${Remedy}`).join('\n');
}

test('after peers.json the lost servers are to be expelled, and never started', LONG, async () => {
  const scene = new MemberScene(1);
  const first = await scene.found('east-1', 'east');
  const lost = [
    await scene.add(first, 'server', 'east-2'),
    await scene.addPlainServer(first, 'east-3'),
  ];
  await scene.untilVoters(first, THREE_SERVERS);
  const { Servers } = await scene.json<{ Servers: Record<string, string>[] }>(
    first,
    'GET',
    '/v1/operator/raft/configuration',
  );
  const peers = Servers.flatMap(({ Node, ID: id, Address: address }) =>
    Node === 'east-1' ? { id, address } : [],
  );
  for (const host of [first, ...lost]) host.crash();
  const { disk } = first.host.world;
  await scene.simulation.settle(
    disk.writeFileAtomic('/data/raft/peers.json', Buffer.from(JSON.stringify(peers))),
  );
  await first.start();

  for (const seconds of [1, 20, 180]) {
    await scene.simulation.run(seconds * SECOND_MS);
    expect(await readAdvice(scene, first)).not.toMatch(/start it|Bring back/i);
  }
  const { Problems, Sites } = await readStatus(scene, first);
  expect(Problems).toMatchObject(
    lost.map(({ name }) => ({
      Kind: 'server.left-out',
      Health: 'warning',
      Remedy: expect.stringContaining(`"mobius federation expel ${name}"`),
    })),
  );
  expect(Sites).toMatchObject([{ State: 'online', Servers: { Total: 1, Failing: 0 } }]);

  for (const { Subject } of Problems) await scene.expel(first, Subject);
  await scene.simulation.run(15 * SECOND_MS);
  expect((await readStatus(scene, first)).Problems.map(({ Kind }) => Kind)).not.toContain(
    'server.left-out',
  );
  noteCured('server.left-out');
});

test(
  'a server that is merely off is to be started, also after a restart of the others',
  LONG,
  async () => {
    const { scene, first, second, third } = await startThreeServers();
    for (const host of [first, second, third]) host.crash();
    await scene.switchOn(first, 1);
    await scene.switchOn(second, 150);
    expect((await readStatus(scene, first)).Problems).toMatchObject([
      { Key: 'node.offline:east:east-3', Remedy: expect.stringContaining('start it') },
    ]);
  },
);

test('two of five servers after a power cut lack a leader, and nothing else', LONG, async () => {
  const { scene, first, second, third } = await startThreeServers();
  const fourth = await scene.addPlainServer(first, 'east-4');
  const fifth = await scene.addPlainServer(first, 'east-5');
  await scene.untilVoters(first, [...THREE_SERVERS, 'east-4', 'east-5']);
  await scene.simulation.run(MINUTE_MS);
  const token = diagnosisToken(await scene.agentToken(second));
  for (const host of [first, second, third, fourth, fifth]) host.crash();
  await scene.switchOn(fifth, 1);
  await scene.switchOn(second, 40);

  const { status, text } = await second.ask(token, 'GET', '/v1/overview');
  expect(status, text).toBe(200);
  const { Problems, Sites }: Overview = JSON.parse(text);
  expect(Problems.filter(({ Kind }) => !/^(backup|spare)\./.test(Kind))).toMatchObject([
    { Kind: 'leader.none', Cause: expect.stringContaining('east-1, east-3 and east-4') },
  ]);
  expect(Sites).toMatchObject([{ State: 'leaderless', Health: 'critical' }]);
  expect((await second.ask(token, 'GET', '/v1/federation/status')).text).not.toMatch(
    /allow TCP from/,
  );
});

test(
  'a replaced client is warned of, also after the warning of another host was accepted',
  LONG,
  async () => {
    const { scene, first } = await startThreeServers();
    const replace = async (name: string) => {
      (await scene.add(first, 'client', name)).crash();
      await scene.simulation.run(MINUTE_MS);
      await scene.add(first, 'client', name, `spare-${name}`);
      await scene.simulation.run(MINUTE_MS);
      return (await readStatus(scene, first)).Problems;
    };
    const [erased] = await replace('erased');
    await scene.json(first, 'PUT', `/v1/overview/accepted?key=${erased?.Key}`);
    expect(await replace('app')).toMatchObject([
      {
        Kind: 'expelled.secrets',
        Cause: expect.stringContaining('A new host has replaced app'),
        Remedy: expect.stringContaining('"mobius federation rotate -gossip-key"'),
      },
    ]);
  },
);

test('a service that one host of three forwards to is warned of', LONG, async () => {
  const { scene, first, third } = await startThreeServers();
  const expose = async (host: typeof first, name: string, Host: string) => {
    await scene.json(
      host,
      'PUT',
      `/v1/agent/expose/${name}`,
      JSON.stringify({ Host, Port: 7000, Check: 'none' }),
    );
    await scene.simulation.run(MINUTE_MS);
    return (await readStatus(scene, first)).Problems;
  };
  expect(await expose(third, 'local', '')).toEqual([]);
  expect(await expose(third, 'records', '10.9.0.50')).toMatchObject([
    {
      Key: 'spare.service:east:records',
      Kind: 'spare.service',
      Cause: expect.stringContaining('records lose it if east-3 fails'),
    },
  ]);
  expect(await expose(first, 'records', '10.9.0.50')).toEqual([]);
  const Services = [{ Name: 'local', Consumers: [{ Peer: 'shop' }] }];
  await scene.json(
    first,
    'PUT',
    '/v1/config',
    JSON.stringify({ Kind: 'exported-services', Name: 'default', Services }),
  );
  await scene.simulation.run(MINUTE_MS);
  expect((await readStatus(scene, first)).Problems).toMatchObject([
    { Kind: 'spare.service', Remedy: expect.stringContaining('accept this warning') },
  ]);
});

test('a replaced server is warned of until all that it knows is rotated', LONG, async () => {
  const { scene, first, third } = await startThreeServers();
  third.crash();
  await scene.simulation.run(MINUTE_MS);
  await scene.add(first, 'server', 'east-3', 'spare');
  await scene.untilVoters(first, THREE_SERVERS);
  const rotate = async (query: string) => {
    await scene.json(first, 'PUT', `${FEDERATION}/rotate${query}`);
    await first.until(
      scene.token,
      `${FEDERATION}/rotation`,
      (text) => JSON.parse(text).Phase === 'done',
    );
    await scene.simulation.run(MINUTE_MS);
  };
  const WARNED = [
    {
      Kind: 'expelled.secrets',
      Cause: expect.stringContaining('A new host has replaced east-3'),
      Remedy: expect.stringContaining('"mobius federation rotate"'),
    },
  ];
  await scene.simulation.run(MINUTE_MS);
  expect((await readStatus(scene, first)).Problems).toMatchObject(WARNED);
  await rotate('?parts=gossip-key');
  expect((await readStatus(scene, first)).Problems).toMatchObject(WARNED);
  await rotate('?parts=agent-ca');
  expect((await readStatus(scene, first)).Problems).toEqual([]);
});

test('a client agent with a wrong clock is told so, before any port', LONG, async () => {
  const scene = new MemberScene(1);
  const server = await scene.found('east-1', 'east');
  const client = await scene.add(server, 'client', 'app-1');
  await scene.untilRecorded(server, ['app-1', 'east-1']);
  const token = diagnosisToken(await scene.agentToken(client));
  client.crash();
  client.host.clockSkewMs = -200 * DAY_MS;
  await scene.switchOn(client, 40);
  const { text } = await client.ask(token, 'GET', '/v1/overview');
  expect(JSON.parse(text).Problems).toMatchObject([
    { Kind: 'agent.cut-off', Remedy: expect.stringMatching(/^(?!.*port).*Correct that clock/) },
  ]);
});
