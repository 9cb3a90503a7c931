/** Goal: what operators meet when a primary is lost, doubled, upgraded or replaced by hand. */

import { describe, expect, test } from 'vitest';
import type { RunningAgent } from '../../../actors/assembly/start.ts';
import {
  SystemMetadataEntry,
  SystemMetadataRequest,
} from '../../../src/model/cluster/system-metadata.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { encodeCommand } from '../../../src/state/fsm/raft-apply.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import {
  aclSettings,
  restoreSnapshot,
  saveSnapshot,
  WanDatacenter,
} from '../../support/federation/wan-datacenter.ts';
import { UNHEARD } from '../../support/replies.ts';
import { WholeFederation } from '../../support/whole/federation.ts';
import type { Dc } from '../../support/whole/plan.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const CHECK = '/v1/connect/intentions/check?source=web&destination=db&stale';
const JOIN = '/v1/operator/primary-join';
const OPEN = { acl: { enabled: false } };

interface Check {
  readonly CheckID: string;
  readonly Status: string;
}

function intention(Action: 'allow' | 'deny') {
  return { Kind: 'service-intentions', Name: 'db', Sources: [{ Name: 'web', Action }] };
}

async function allows(site: WanDatacenter): Promise<boolean> {
  return (await site.json<{ Allowed: boolean }>('GET', CHECK)).Allowed;
}

async function has(site: WanDatacenter, Name: string): Promise<boolean> {
  return (await site.ask('GET', `/v1/config/service-defaults/${Name}?stale`)).status === 200;
}

async function write(site: WanDatacenter, Name: string, Protocol = 'tcp'): Promise<void> {
  await site.json('PUT', '/v1/config', { Kind: 'service-defaults', Name, Protocol });
}

/** Resolves when `secondary` has a new entry of `primary`. */
async function copies(
  secondary: WanDatacenter,
  primary: WanDatacenter,
  name: string,
): Promise<void> {
  await write(primary, name);
  await secondary.until(`the entry ${name}`, () => has(secondary, name));
}

function says(site: WanDatacenter, part: string): Promise<void> {
  return site.until(part, () => site.logged('warn', 'error').some((text) => text.includes(part)));
}

async function replicationCheck(site: WanDatacenter): Promise<string | undefined> {
  const checks = await site.json<Check[]>('GET', '/v1/health/checks/consul');
  return checks.find(({ CheckID }) => CheckID === 'acl-replication')?.Status;
}

/** `before` is written before the secondary starts. */
async function federation(
  settings: WanDatacenter['settings'] = {},
  before: readonly object[] = [],
) {
  const simulation = createSimulation({ seed: 1 });
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1, joins: [2] });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1] });
  east.settings = settings;
  west.settings = settings;
  await east.restart();
  for (const entry of before) await east.json('PUT', '/v1/config', entry);
  await west.restart();
  await simulation.run(10_000);
  return { simulation, east, west };
}

test('a first join logs no warning of replication or the CA, and shows no error', async () => {
  const { east, west } = await federation();
  await copies(west, east, 'a');
  const lines = [east, west].flatMap(({ log }) => log.lines);
  const ofDuties = lines.filter(({ actor }) => /leader-duties|primary/.test(actor));
  expect(ofDuties.filter(({ level }) => level === 'warn' || level === 'error')).toEqual([]);
  expect(await west.json('GET', '/v1/acl/replication')).toMatchObject({
    LastError: '0001-01-01T00:00:00Z',
  });
  const [clusterId] = (await east.roots()).TrustDomain.split('-');
  const members = await west.json<{ Tags: object }[]>('GET', '/v1/agent/members?wan=1');
  const Tags = { primary: 'east', primary_id: `${clusterId}/1` };
  expect(members).toMatchObject([{ Tags }, { Tags }]);
});

describe('a primary that has lost its disk', () => {
  test('is not copied, both say so, and a snapshot of the secondary restores it', async () => {
    const { simulation, east, west } = await federation({}, [intention('allow')]);
    await east.json('PUT', '/v1/acl/policy', {
      Name: 'keys',
      Rules: 'key "k" { policy = "read" }',
    });
    const token = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
      Policies: [{ Name: 'keys' }],
    });
    await west.json('PUT', '/v1/kv/of-west', 'w');
    await copies(west, east, 'a');
    const before = await west.roots();
    const oldLeaf = await west.signsFor(east);

    await east.replaceDisks();
    await east.restart();
    await east.json('PUT', '/v1/kv/k', 'e');
    await says(west, 'mobius snapshot restore west.snap');
    await says(east, 'west replicates nothing');
    await simulation.run(60_000);
    expect([oldLeaf, await allows(west), await west.roots()]).toEqual([true, true, before]);
    expect(await replicationCheck(west)).toBe('warning');
    expect(await west.json('GET', JOIN)).toMatchObject({
      Joined: false,
      Cause: expect.stringMatching(/it has lost its data.* replicates nothing$/),
      Remedy: expect.stringMatching(/ there, and in each site that has one$/),
      Losses: expect.arrayContaining([{ Kind: 'policy', Name: 'keys' }]),
    });

    await east.restoreSnapshot(await west.saveSnapshot());
    const restoredAtMs = simulation.nowMs;
    await copies(west, east, 'b');
    expect(simulation.nowMs - restoredAtMs).toBeLessThan(5000);
    await simulation.run(10_000);
    for (const site of [east, west]) {
      expect([await allows(site), await has(site, 'a')]).toEqual([true, true]);
      expect((await site.ask('GET', '/v1/kv/k?dc=east', { token: token.SecretID })).status).toBe(
        200,
      );
      const { TrustDomain, Roots } = await site.roots();
      expect(TrustDomain).toBe(before.TrustDomain);
      expect(Roots.map(({ RootCert }) => RootCert)).toContain(before.Roots[0]?.RootCert);
    }
    expect([await east.signsFor(west), await west.signsFor(east)]).toEqual([true, true]);
    expect((await east.ask('GET', '/v1/kv/of-west')).status).toBe(404);
    expect(await replicationCheck(west)).toBe('passing');
    expect(await west.json('GET', JOIN)).toMatchObject({ Joined: true, Generation: 2, Cause: '' });
  });

  test('is noticed without ACLs and without a mesh, and copied when an operator agrees', async () => {
    const { simulation, east, west } = await federation({ ...OPEN, connect: { enabled: false } });
    await copies(west, east, 'a');
    await east.replaceDisks();
    await east.restart();
    await says(west, 'west replicates nothing');
    await west.restart();
    await simulation.run(30_000);
    expect(await has(west, 'a')).toBe(true);
    await west.json('PUT', `${JOIN}?primary=east`);
    await copies(west, east, 'b');
    expect(await has(west, 'a')).toBe(false);
  });

  test('is restored for two secondaries behind gateways, although its own has moved', async () => {
    const datacenters = ['dc1', 'dc2', 'dc3'] as const;
    const whole = new WholeFederation({
      seed: 1,
      servers: 1,
      gateways: 1,
      pace: 'default',
      datacenters,
    });
    const { simulation } = whole;
    const agent = (dc: Dc) => whole.serversOf(dc)[0]?.agent as RunningAgent;
    const ask = async (dc: Dc, target: string, body?: object): Promise<string> =>
      (await simulation.settle(answerOf(agent(dc), body ? 'PUT' : 'GET', target, { body }))).text;
    const copyChecks = async (dc: Dc): Promise<ReadonlySet<string>> => {
      const checks = JSON.parse(await ask(dc, '/v1/health/state/any')) as Check[];
      return new Set(
        checks.filter(({ CheckID }) => CheckID.includes('copy')).map(({ Status }) => Status),
      );
    };
    whole.startAll();
    await simulation.run(20_000);
    await ask('dc1', '/v1/config', intention('deny'));
    await simulation.run(1000);
    const states = await ask('dc2', '/v1/internal/federation-states');

    const [server] = whole.serversOf('dc1');
    server?.kill();
    server?.host.disk.wipe();
    whole.gatewaysOf('dc1')[0]?.move();
    whole.startAll();
    await simulation.run(90_000);
    expect(await ask('dc2', '/v1/internal/federation-states')).toBe(states);
    for (const dc of ['dc2', 'dc3'] as const) {
      expect(await ask(dc, CHECK)).toContain('"Allowed":false');
      expect(await ask(dc, JOIN)).toContain('it has lost its data');
      expect(await copyChecks(dc)).toEqual(new Set(['critical']));
    }

    await restoreSnapshot(simulation, agent('dc1'), await saveSnapshot(simulation, agent('dc2')));
    await ask('dc1', '/v1/config', { Kind: 'service-defaults', Name: 'after' });
    await simulation.run(30_000);
    for (const dc of ['dc2', 'dc3'] as const) {
      expect(await ask(dc, CHECK)).toContain('"Allowed":false');
      expect(await ask(dc, '/v1/config/service-defaults/after')).toContain('"Name":"after"');
      expect(await ask('dc1', `/v1/catalog/nodes?dc=${dc}`)).toContain('server1');
      expect(await copyChecks(dc)).toEqual(new Set(['passing']));
    }
  });

  test('does not reach the secondary by a change of its CA settings', async () => {
    const { east, west } = await federation(OPEN);
    const before = await west.roots();
    await east.replaceDisks();
    await east.restart();
    await says(west, 'west replicates nothing');
    const body = { Provider: 'consul', Config: { PrivateKeyType: 'ec', PrivateKeyBits: 384 } };
    const { text } = await west.ask('PUT', '/v1/connect/ca/configuration', { body });
    expect(text).toContain('not from the known primary');
    expect(await west.roots()).toEqual(before);
  });
});

describe('a secondary that is made primary by hand', () => {
  async function promoted() {
    const { simulation, east, west } = await federation();
    const config = await east.json<object>('GET', '/v1/connect/ca/configuration');
    east.kill();
    west.settings = { primary_datacenter: 'west' };
    await west.restart();
    return { simulation, east, west, config };
  }

  test('lets nobody bootstrap, and notices the former primary', async () => {
    const { east, west } = await promoted();
    const { status, text } = await west.ask('PUT', '/v1/acl/bootstrap', { token: '' });
    expect([status, text]).toEqual([403, expect.stringContaining('no longer allowed')]);
    expect((await west.ask('GET', '/v1/kv/k', { token: '' })).status).toBe(403);
    await east.restart();
    await says(east, 'east and west both call themselves primary');
    await says(west, 'west and east both call themselves primary');
    await says(east, 'west was made primary last');
  });

  test('signs with its intermediate, and signs for others after the remedy', async () => {
    const { simulation, west, config } = await promoted();
    expect(await west.signsFor(west)).toBe(true);
    await says(west, '-force-without-cross-signing');
    const north = new WanDatacenter(simulation, { datacenter: 'north', number: 3, joins: [2] });
    north.settings = { primary_datacenter: 'west' };
    await north.restart();
    await north.until('the refusal', () =>
      north.log.lines.some(({ fields }) =>
        String(fields['error']).includes('which was a secondary'),
      ),
    );
    await west.json('PUT', '/v1/connect/ca/configuration', {
      ...config,
      ModifyIndex: 0,
      ForceWithoutCrossSigning: true,
    });
    await simulation.run(35_000);
    expect([await west.signsFor(north), await north.signsFor(west)]).toEqual([true, true]);
  });

  test('asks before it gives up what it has written as the primary', async () => {
    const { simulation, east, west } = await promoted();
    await write(west, 'own');
    west.settings = {};
    await east.restart();
    await west.restart();
    await says(west, 'joining east would delete');
    await simulation.run(20_000);
    expect(await has(west, 'own')).toBe(true);
  });
});

describe('a secondary of the first version, which did not record its join', () => {
  /** Leaves the store as that version did, and stops the server. */
  async function downgrade(east: WanDatacenter, west: WanDatacenter): Promise<void> {
    const { simulation, agent } = west;
    simulation.network.partition(east.names, west.names);
    const laterRows = [
      'primary-followed',
      'replication-source',
      'intention-format',
      'primary-lineage',
      'lineage-of/east',
    ];
    const proposals = laterRows.map((Key) => {
      const request = SystemMetadataRequest.of({
        Op: 'delete',
        Entry: SystemMetadataEntry.of({ Key }),
      });
      const data = encodeCommand(COMMAND_TYPES.SystemMetadata, SystemMetadataRequest, request);
      return { kind: 'command', data, extensions: null, reply: NO_REPLY } as const;
    });
    agent.bus
      .postFor('consensus')
      .send('raft', { type: 'proposals.submitted', proposals, reply: NO_REPLY });
    await simulation.run(500);
    west.kill();
    simulation.network.heal();
  }
  const NO_REPLY = UNHEARD;

  test('copies an intention that was changed during the upgrade', async () => {
    const { east, west } = await federation(OPEN, [intention('allow')]);
    await downgrade(east, west);
    await east.json('PUT', '/v1/config', intention('deny'));
    await west.restart();
    await west.until('the denial', async () => !(await allows(west)), 20_000);
  });

  test('copies another entry that was changed, or one that was deleted', async () => {
    const { east, west } = await federation(OPEN, [{ Kind: 'service-defaults', Name: 'a' }]);
    await downgrade(east, west);
    await write(east, 'a', 'http');
    await west.restart();
    await copies(west, east, 'b');
    await downgrade(east, west);
    await east.json('DELETE', '/v1/config/service-defaults/b');
    await west.restart();
    await west.until('the deletion', async () => !(await has(west, 'b')), 20_000);
  });

  test('does not copy a primary that has lost its disk meanwhile', async () => {
    const { east, west } = await federation(OPEN, [intention('deny')]);
    await downgrade(east, west);
    await east.replaceDisks();
    await east.restart();
    await west.restart();
    await says(west, 'west replicates nothing');
    expect(await allows(west)).toBe(false);
  });

  test.each([true, false])(
    'is not confused with one that has own entries (mesh: %s)',
    async (enabled) => {
      const simulation = createSimulation({ seed: 1 });
      const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1 });
      const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1] });
      east.settings = OPEN;
      west.settings = { ...OPEN, primary_datacenter: 'west', connect: { enabled } };
      await west.restart();
      await write(west, 'own');
      west.kill();
      west.settings = OPEN;
      await east.restart();
      await west.restart();
      await simulation.run(10_000);
      await downgrade(east, west);
      await west.restart();
      await simulation.run(30_000);
      expect(await west.json('GET', JOIN)).toMatchObject({ Joined: false });
      expect(await has(west, 'own')).toBe(true);
    },
  );
});

test('a new secondary gets its replication token through the API, with a token of the primary', async () => {
  const simulation = createSimulation({ seed: 1 });
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1 });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1] });
  west.settings = { acl: aclSettings({}) };
  await east.restart();
  const Rules =
    'acl = "write"\noperator = "write"\nservice_prefix "" { policy = "read", intentions = "read" }';
  await east.json('PUT', '/v1/acl/policy', { Name: 'replication', Rules });
  const { SecretID: Token } = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', {
    Policies: [{ Name: 'replication' }],
  });
  await west.start();
  await simulation.run(300_000);
  const set = (token: string) =>
    west.ask('PUT', '/v1/agent/token/replication', { token, body: { Token } });
  expect([(await set('')).status, (await set(Token)).status]).toEqual([403, 403]);
  expect((await set(ROOT)).status).toBe(200);
  await write(east, 'a');
  await simulation.run(3000);
  expect([await has(west, 'a'), await west.signsFor(east)]).toEqual([true, true]);
  expect(await west.json('GET', '/v1/acl/replication')).toMatchObject({ Running: true });
});
