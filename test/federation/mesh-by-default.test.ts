/** Goal: the mesh is on without a setting, and that harms no federation that has run without one. */

import { expect, test } from 'vitest';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { ROOT } from '../support/acl/acl-agent.ts';
import { aclSettings, WanDatacenter } from '../support/federation/wan-datacenter.ts';
import { useRepeatableSignatures } from '../support/world/repeatable.ts';

useRepeatableSignatures();

const OFF = { connect: { enabled: false } };
const UNSET = { connect: {} };

async function federationWithoutMesh() {
  const simulation = createSimulation({ seed: 1 });
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1, joins: [2] });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1] });
  for (const site of [east, west]) await restart(site, OFF);
  await copies(east, west, 'before');
  return { simulation, east, west };
}

function restart(site: WanDatacenter, settings: WanDatacenter['settings']): Promise<void> {
  site.settings = settings;
  return site.restart();
}

async function copies(east: WanDatacenter, west: WanDatacenter, Name: string): Promise<void> {
  await east.json('PUT', '/v1/config', { Kind: 'service-defaults', Name });
  const path = `/v1/config/service-defaults/${Name}?stale`;
  await west.until(`the entry ${Name}`, async () => (await west.ask('GET', path)).status === 200);
}

async function failingChecks(site: WanDatacenter): Promise<readonly string[]> {
  const path = '/v1/health/checks/consul';
  const checks = await site.json<{ CheckID: string; Status: string }[]>('GET', path);
  return checks.filter(({ Status }) => Status !== 'passing').map(({ CheckID }) => CheckID);
}

function caWarnings({ log }: WanDatacenter): readonly string[] {
  const warnings = log.lines.filter(({ level }) => level === 'warn' || level === 'error');
  return warnings.filter(({ text }) => /\bCA\b/.test(text)).map((line) => JSON.stringify(line));
}

test('a secondary waits quietly for a primary without a mesh, and then gets its roots', async () => {
  const { simulation, east, west } = await federationWithoutMesh();
  await restart(west, UNSET);
  await simulation.run(120_000);
  await copies(east, west, 'between');
  expect(await failingChecks(west)).toEqual([]);
  expect(caWarnings(west)).toEqual([]);

  await restart(east, UNSET);
  const leaf = '/v1/agent/connect/ca/leaf/web';
  await west.until('a leaf', async () => (await west.ask('GET', leaf)).status === 200);
  expect(await west.signsFor(east)).toBe(true);
  await copies(east, west, 'after');
});

test('a secondary that has asked for a mesh reports a primary without one', async () => {
  const { west } = await federationWithoutMesh();
  await restart(west, { connect: { enabled: true } });
  await west.until('a warning', () => caWarnings(west).length > 0);
  expect(caWarnings(west)[0]).toContain('Connect must be enabled');
});

test('a replication token without rights for the mesh causes one warning, and no failing check', async () => {
  const { simulation, east, west } = await federationWithoutMesh();
  const Rules =
    'acl = "write" operator = "read" service_prefix "" { policy = "read" intentions = "read" }';
  await east.json('PUT', '/v1/acl/policy', { Name: 'copying', Rules });
  const token = { Policies: [{ Name: 'copying' }] };
  const { SecretID } = await east.json<{ SecretID: string }>('PUT', '/v1/acl/token', token);
  await restart(east, UNSET);
  await restart(west, { ...UNSET, acl: aclSettings({ agent: ROOT, replication: SecretID }) });
  await simulation.run(120_000);
  expect(caWarnings(west)).toEqual([expect.stringContaining('connect.enabled = false')]);
  expect(await failingChecks(west)).toEqual([]);
  await copies(east, west, 'after');
});
