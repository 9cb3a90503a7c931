/** Goal: an expelled node stays out, and a restore leaves the members as they are. */

import { describe, expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { restorePlanText } from '../../../src/cli/restore-plan-text.ts';
import { ManagedNode } from '../../../src/federation/joining/node-folder.ts';
import type { ChangeProgress } from '../../../src/model/federation/federation-change.ts';
import type { RotationPlan } from '../../../src/model/federation/rotation.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { FEDERATION, MemberScene } from '../../support/federation/member-scene.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const LONG = { timeout: 600_000 };

const statusWith = async (token: string, at: InvitedHost) =>
  (await at.ask(token, 'GET', '/v1/acl/token/self')).status;

const names = async (scene: MemberScene, at: InvitedHost, path: string) =>
  (await scene.json<{ Name?: string; Node?: string }[]>(at, 'GET', path))
    .map(({ Name, Node }) => Name ?? Node)
    .sort();

describe('federation expel', () => {
  test('keeps the leader out, under any name, also where it was missed', LONG, async () => {
    const scene = new MemberScene(1);
    const first = await scene.found('east-1', 'east');
    // It waits at the server that is expelled.
    const app = await scene.add(first, 'client', 'app-1');
    const second = await scene.add(first, 'server', 'east-2');
    const west = await scene.add(first, 'datacenter', 'west-1');
    await scene.untilVoters(first, ['east-1', 'east-2']);
    await scene.untilRecorded(first, ['app-1', 'east-1', 'east-2']);
    await west.until(scene.token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
    const own = await scene.identity(first);
    const forged = [
      await scene.forged(first),
      await scene.forged(first, { role: 'client' }),
      await scene.forged(first, { node: 'east-2' }),
      await scene.forged(first, { isIndirect: true }),
    ];
    for (const identity of [own, ...forged]) {
      expect(await scene.accepting(identity, [second, west])).toEqual(['east-2', 'west-1']);
    }
    const token = await scene.agentToken(first);

    const open = await first.invite(scene.token, 'name=north');

    west.crash();
    await scene.expel(second, 'east-1');
    expect(await names(scene, app, '/v1/agent/members')).toEqual(['app-1', 'east-2']);
    const invitations = await scene.json(app, 'GET', `${FEDERATION}/invitations`);
    expect(invitations).toContainEqual(expect.objectContaining({ ID: open.id, State: 'revoked' }));
    const { Unanswered } = await scene.json<ChangeProgress>(second, 'GET', `${FEDERATION}/expel`);
    expect(Unanswered).toEqual(['west']);
    expect(await statusWith(token, second)).toBe(403);
    await scene.json(second, 'PUT', '/v1/kv/later', 'secret');

    await west.start();
    await west.until(scene.token, '/v1/agent/members?wan=1', (text) => !text.includes('east-1'));
    const impostor = await scene.impostor(first, 'east-9');
    await scene.switchOn(impostor, 20);
    for (const identity of [own, ...forged]) {
      expect(await scene.accepting(identity, [second, west])).toEqual([]);
    }
    await scene.untilVoters(second, ['east-2']);
    expect(await names(scene, second, '/v1/agent/members')).toEqual(['app-1', 'east-2']);
    expect(await names(scene, second, '/v1/catalog/nodes')).toEqual(['app-1', 'east-2']);
    expect((await first.ask(scene.token, 'GET', '/v1/kv/later?stale')).status).not.toBe(200);
    expect(first.log.lines.map(({ text }) => text)).toContain('east-1 was expelled from east');
    first.crash();
    impostor.crash();

    // `west` hears nothing of the new server, and has only its directory when that calls.
    west.crash();
    const again = await scene.add(second, 'server', 'east-1', 'east-1b');
    await scene.untilVoters(second, ['east-1', 'east-2']);
    scene.simulation.network.partition('west-1', ['east-1b', 'east-2']);
    await scene.switchOn(west, 1);
    expect(await scene.accepting(await scene.identity(again), [west])).toEqual(['west-1']);
    expect(await scene.accepting(await scene.forged(first), [west])).toEqual([]);
  });

  test('ends a client agent with its token and invitation', LONG, async () => {
    const scene = new MemberScene(2);
    const east = await scene.found('east-1', 'east');
    const app = await scene.add(east, 'client', 'app-1');
    const other = await scene.add(east, 'client', 'app-2');
    await scene.untilListed(other, '/v1/agent/members', 'Name', ['app-1', 'app-2', 'east-1']);
    const token = await scene.agentToken(app);
    app.crash();
    await east.until(scene.token, '/v1/health/state/critical', (text) => text.includes('app-1'));
    const open = await east.invite(scene.token, 'name=app-1&kind=client');

    const plan = await scene.plan(east, 'APP-1');
    expect(plan).toMatchObject({ Role: 'client', Refusals: [], Progress: null });
    expect(plan.Steps.join(' ')).toContain(`Invitations are revoked: ${open.id}`);
    expect(await statusWith(token, east)).toBe(200);
    await expect(scene.expel(other, 'APP-2')).rejects.toThrow('talks to app-2 itself');
    await scene.expel(other, 'app-1');
    await scene.switchOn(app, 20);

    expect(await statusWith(token, east)).toBe(403);
    expect(await scene.accepting(await scene.identity(app), [east])).toEqual([]);
    expect(await scene.accepting(await scene.identity(other), [east])).toEqual(['east-1']);
    for (const at of [east, other]) {
      expect(await names(scene, at, '/v1/agent/members')).toEqual(['app-2', 'east-1']);
    }
    expect(await names(scene, east, '/v1/catalog/nodes')).toEqual(['app-2', 'east-1']);
    await expect(scene.simulation.settle(app.redeem(open))).rejects.toThrow(/expelled|expulsion/);
    expect(await scene.plan(east, 'app-1')).toMatchObject({ Steps: [], Refusals: [] });
  });

  test('refuses to break the majority, and names an unknown node', LONG, async () => {
    const scene = new MemberScene(3);
    const east = await scene.found('east-1', 'east');
    const refusal = async (name: string) => (await scene.plan(east, name)).Refusals.join(' ');
    expect(await refusal('east-1')).toContain('east-1 is the only server that votes');
    expect(await refusal('nobody')).toContain('east has no node named "nobody"');
    await scene.add(east, 'server', 'east-2');
    const third = await scene.add(east, 'server', 'east-3');
    await scene.untilVoters(east, ['east-1', 'east-2', 'east-3']);
    third.crash();
    expect(await refusal('east-2')).toContain('there is no answer from east-3');
    await scene.expel(east, 'east-3');
    await scene.untilVoters(east, ['east-1', 'east-2']);
  });
});

test('a secondary stops waiting at an expelled server that still runs', LONG, async () => {
  const scene = new MemberScene(1);
  const east = await scene.found('east-1', 'east');
  await scene.add(east, 'server', 'east-2');
  const west = await scene.add(east, 'datacenter', 'west-1');
  const app = await scene.add(east, 'client', 'app-1');
  await app.until(scene.token, '/v1/catalog/nodes?dc=west');
  await scene.untilVoters(east, ['east-1', 'east-2']);
  await scene.expel(east, 'east-2');
  const made = await scene.json<{ SecretID: string }>(east, 'PUT', '/v1/acl/token', '{}');
  await scene.json(east, 'PUT', '/v1/config', '{"Kind":"service-defaults","Name":"web"}');
  await scene.json(east, 'PUT', '/v1/acl/policy', '{"Name":"later"}');
  await scene.simulation.run(10 * SECOND_MS);
  for (const [path, text] of [
    ['/v1/acl/tokens', made.SecretID],
    ['/v1/acl/policies', '"later"'],
    ['/v1/config/service-defaults', '"web"'],
  ] as const) {
    expect((await west.ask(scene.token, 'GET', path)).text).toContain(text);
  }
});

test('the former host of a name that is invited again stays out', LONG, async () => {
  const scene = new MemberScene(8);
  const first = await scene.found('east-1', 'east');
  const second = await scene.add(first, 'server', 'east-2');
  const third = await scene.add(first, 'server', 'east-3');
  const app = await scene.add(first, 'client', 'app-1');
  await scene.untilVoters(first, ['east-1', 'east-2', 'east-3']);
  await scene.untilRecorded(first, ['app-1', 'east-1', 'east-2', 'east-3']);
  for (const host of [first, app]) host.crash();
  await second.until(scene.token, '/v1/agent/members', (text) => {
    const members = JSON.parse(text) as readonly { readonly Status: number }[];
    return members.filter(({ Status }) => Status === 1).length === 2;
  });
  const server = await scene.add(second, 'server', 'east-1', 'east-1b');
  const client = await scene.add(second, 'client', 'app-1', 'app-1b');
  for (const host of [first, app]) await scene.switchOn(host, 5);

  await scene.untilVoters(second, ['east-1', 'east-2', 'east-3']);
  const servers = [server, second, third];
  for (const host of [first, app]) {
    expect(await scene.accepting(await scene.identity(host), servers)).toEqual([]);
    expect(await statusWith(await scene.agentToken(host), second)).toBe(403);
  }
  for (const host of [server, client]) {
    expect(await scene.accepting(await scene.identity(host), servers)).toHaveLength(3);
    expect(await statusWith(await scene.agentToken(host), host)).toBe(200);
  }
  const addresses = [...servers, client].map(({ address }) => address);
  await scene.untilListed(second, '/v1/agent/members', 'Addr', addresses);
  await scene.untilListed(second, '/v1/catalog/nodes', 'Address', addresses);
});

test('servers that a recovery by peers.json has dropped are no second group', LONG, async () => {
  const scene = new MemberScene(9);
  const east = await scene.found('east-1', 'east');
  const lost = await scene.add(east, 'server', 'east-2');
  const west = await scene.add(east, 'datacenter', 'west-1');
  await scene.untilVoters(east, ['east-1', 'east-2']);
  await west.until(scene.token, '/v1/agent/members?wan=1', (text) => text.includes('east-2'));
  const peers = JSON.stringify([{ id: east.agent?.nodeId, address: `${east.address}:8300` }]);
  for (const host of [east, lost]) host.crash();
  const { disk } = east.host.world;
  await scene.simulation.settle(disk.writeFileAtomic('/data/raft/peers.json', Buffer.from(peers)));
  await east.start();
  const isShownAlive = (text: string) =>
    (JSON.parse(text) as readonly { readonly Name: string; readonly Status: number }[]).some(
      ({ Name, Status }) => Name === 'east-2.east' && Status === 1,
    );
  await east.until(scene.token, '/v1/agent/members?wan=1', isShownAlive);
  await west.until(scene.token, '/v1/catalog/nodes?dc=east');
  for (const [at, path] of [
    [east, '/v1/federation/status'],
    [west, '/v1/federation/explain?to=east'],
  ] as const) {
    const { status, text } = await at.ask(scene.token, 'GET', path);
    expect([status, text]).toEqual([200, expect.not.stringContaining('Two groups')]);
  }
  expect(isShownAlive((await east.ask(scene.token, 'GET', '/v1/agent/members?wan=1')).text)).toBe(
    true,
  );
});

describe('snapshot restore', () => {
  test(
    'revives nothing that an expelled server knew and a rotation has replaced',
    LONG,
    async () => {
      const scene = new MemberScene(7);
      const east = await scene.found('east-1', 'east');
      const second = await scene.add(east, 'server', 'east-2');
      const west = await scene.add(east, 'datacenter', 'west-1');
      await scene.untilRecorded(east, ['east-1', 'east-2']);
      await scene.untilRecorded(west, ['west-1']);
      await west.until(scene.token, '/v1/federation/status', (text) => JSON.parse(text).Healthy);
      const snapshot = await scene.save(east);
      const tokens = await scene.json<{ SecretID: string }[]>(east, 'GET', '/v1/acl/tokens');
      const known = tokens.map(({ SecretID }) => SecretID).filter((one) => one !== 'anonymous');
      await scene.expel(east, 'east-2');
      const isWarned = (text: string) => text.includes('"expelled.secrets"');
      await east.until(scene.token, '/v1/federation/status', isWarned);

      const path = `${FEDERATION}/rotate?parts=gossip-key,tokens,agent-ca`;
      const { ManagementToken } = await scene.json<RotationPlan>(east, 'PUT', path);
      scene.token = ManagementToken;
      await east.until(
        scene.token,
        `${FEDERATION}/rotation`,
        (text) => JSON.parse(text).Phase === 'done',
      );
      await scene.restore(east, snapshot);
      for (const token of known) expect(await statusWith(token, east)).toBe(403);
      await east.until(
        scene.token,
        '/v1/federation/status',
        (text) => JSON.parse(text).Healthy && !isWarned(text),
      );
      for (const token of known) expect(await statusWith(token, west)).toBe(403);
      for (const identity of [await scene.identity(second), await scene.forged(second)]) {
        expect(await scene.accepting(identity, [east, west])).toEqual([]);
      }
      expect(await scene.accepting(await scene.identity(east), [west])).toEqual(['west-1']);
    },
  );

  test('keeps later members, and revives no expelled node', LONG, async () => {
    const scene = new MemberScene(4);
    const east = await scene.found('east-1', 'east');
    const gone = await scene.add(east, 'client', 'app-1');
    await scene.untilListed(east, '/v1/catalog/nodes', 'Node', ['app-1', 'east-1']);
    await scene.json(east, 'PUT', '/v1/kv/early', '1');
    const snapshot = await scene.save(east);
    const west = await scene.add(east, 'datacenter', 'west-1');
    const app = await scene.add(east, 'client', 'app-2');
    await scene.expel(east, 'app-1');
    await scene.json(east, 'PUT', '/v1/kv/late', '2');

    const { text } = await east.ask(scene.token, 'PUT', '/v1/snapshot/plan', snapshot);
    const printed = restorePlanText(JSON.parse(text));
    expect(printed).toContain('  - keys: late\n');
    expect(printed).toContain('Datacenters that are not in the snapshot stay members: west.');
    expect(printed).toContain('Nodes that were expelled since stay out: app-1.');
    expect(printed).not.toContain('  - tokens:');
    expect(await scene.json(east, 'GET', '/v1/kv/?keys')).toEqual(['early', 'late']);

    await scene.restore(east, snapshot);
    expect(await scene.json(east, 'GET', '/v1/kv/?keys')).toEqual(['early']);
    expect(await statusWith(await scene.agentToken(app), east)).toBe(200);
    expect(await statusWith(await scene.agentToken(gone), east)).toBe(403);
    await scene.untilListed(east, '/v1/catalog/nodes', 'Node', ['app-2', 'east-1']);
    expect(await scene.accepting(await scene.identity(gone), [east, west])).toEqual([]);

    for (const host of [east, west]) host.crash();
    for (const host of [east, west]) await host.start();
    const entry = JSON.stringify({ Kind: 'service-defaults', Name: 'after' });
    await scene.json(east, 'PUT', '/v1/config', entry);
    await west.until(scene.token, '/v1/config/service-defaults/after');
    await west.until(scene.token, '/v1/federation/status', (now) => JSON.parse(now).Healthy);
  });

  test('keeps a management token that has replaced the first one', LONG, async () => {
    const scene = new MemberScene(5);
    const east = await scene.found('east-1', 'east');
    const snapshot = await scene.save(east);
    const first = scene.token;
    const { AccessorID } = await scene.json<{ AccessorID: string }>(
      east,
      'GET',
      '/v1/acl/token/self',
    );
    const body = JSON.stringify({ Policies: [{ Name: 'global-management' }] });
    scene.token = (
      await scene.json<{ SecretID: string }>(east, 'PUT', '/v1/acl/token', body)
    ).SecretID;
    await east.ask(scene.token, 'DELETE', `/v1/acl/token/${AccessorID}`);
    // The first process of a federation has its first token in its settings.
    east.crash();
    await east.start();
    await scene.restore(east, snapshot);
    expect([await statusWith(first, east), await statusWith(scene.token, east)]).toEqual([
      403, 200,
    ]);
  });

  test('gives a store that was founded again the members of its snapshot', LONG, async () => {
    const scene = new MemberScene(6);
    const east = await scene.found('east-1', 'east');
    const west = await scene.add(east, 'datacenter', 'west-1');
    await east.until(scene.token, '/v1/catalog/nodes?dc=west');
    const snapshot = await scene.save(east);
    east.crash();
    for (const path of ['/data/raft', '/data/node-id']) {
      await scene.simulation.settle(east.host.world.disk.remove(path));
    }
    await east.start();
    await scene.restore(east, snapshot);
    await scene.simulation.run(5 * SECOND_MS);
    const { record } = (await scene.simulation.settle(ManagedNode.open(west.files))) ?? {};
    expect((await east.ask(record?.replicationToken ?? '', 'GET', '/v1/acl/policies')).status).toBe(
      200,
    );
    await scene.untilListed(east, '/v1/catalog/nodes', 'ID', [east.agent?.nodeId ?? '']);
    await west.until(scene.token, '/v1/federation/status', (now) => JSON.parse(now).Healthy);
  });
});
