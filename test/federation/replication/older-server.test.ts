/** Goal: the leader of a secondary replicates nothing that would crash a server of Consul 1.8. */

import { afterEach, expect, test, vi } from 'vitest';
import * as tags from '../../../src/model/cluster/consul-tags.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { intentionsAreConfigEntries } from '../../../src/state/store/index.ts';
import { configEntries } from '../../../src/state/store/read/small-tables.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import { aclDatacenters } from '../../support/acl/acl-datacenters.ts';
import { WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const OLD_TAGS = { build: '1.8.7:', ft_status: '0', ft_v: '0' };
const DEFAULTS = { Kind: 'service-defaults', Name: 'db' };
const INTENTIONS = {
  Kind: 'service-intentions',
  Name: 'db',
  Sources: [{ Name: 'web', Action: 'deny' }],
};

afterEach(() => vi.restoreAllMocks());

test('the first join waits for the upgrade, and names the server', async () => {
  const { serverOfMember } = tags;
  const older = vi.spyOn(tags, 'serverOfMember').mockImplementation((member) => {
    const isOld = member.tags['dc'] === 'west';
    return serverOfMember(isOld ? { ...member, tags: { ...member.tags, ...OLD_TAGS } } : member);
  });
  const simulation = createSimulation({ seed: 1 });
  const east = new WanDatacenter(simulation, { datacenter: 'east', number: 1, joins: [2] });
  const west = new WanDatacenter(simulation, { datacenter: 'west', number: 2, joins: [1] });
  await east.restart();
  await east.json('PUT', '/v1/config', DEFAULTS);
  await west.restart();
  const refusal = `system metadata, which holds the records of a federation: ${west.names[0]}.`;
  await west.until('the refusal', () =>
    west.log.lines.some(({ fields }) => String(fields['error']).includes(refusal)),
  );
  older.mockRestore();
  await west.until('the entry', async () => {
    return (await west.ask('GET', '/v1/config/service-defaults/db?stale')).status === 200;
  });
});

test('intentions wait for the upgrade as a failure of replication, other entries do not', async () => {
  const simulation = createSimulation({ seed: 1 });
  const [primary, secondary] = await simulation.settle(aclDatacenters(simulation));
  for (const fields of [DEFAULTS, INTENTIONS]) {
    const Entry = configEntryRow(encode(any, fields));
    const request = { Kind: fields.Kind, Datacenter: '', Op: 'upsert', Token: '', Entry };
    await primary.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
  }
  const serverTags = { role: 'consul', port: '1', vsn: '2', ...OLD_TAGS };
  secondary.lanMembers = [
    { name: 'old', status: 'alive', address: '', tags: serverTags } as unknown as Member,
  ];
  secondary.lead();
  await simulation.run(2_000);
  const { store } = secondary.fsm;
  const kinds = () => configEntries(store.view()).result.map(({ Kind }) => Kind);
  expect([kinds(), intentionsAreConfigEntries(store.view())]).toEqual([[DEFAULTS.Kind], false]);
  expect(secondary.copies.view().find(({ kind }) => kind === 'config entries')).toMatchObject({
    lastError: expect.stringContaining('do not know intentions as config entries: old'),
  });
  secondary.lanMembers = [];
  await simulation.run(10_000);
  expect(kinds()).toEqual([DEFAULTS.Kind, INTENTIONS.Kind]);
});

test("a peer's intention can be deleted after an agent has joined that misreads it", async () => {
  const simulation = createSimulation({ seed: 1 });
  const [primary, secondary] = await simulation.settle(aclDatacenters(simulation));
  const Sources = [{ Name: 'web', Peer: 'partner', Action: 'allow' }];
  const Entry = configEntryRow(encode(any, { ...INTENTIONS, Sources }));
  const replicatedAfter = async (Op: string) => {
    const request = { Kind: Entry.Kind, Datacenter: '', Op, Token: '', Entry };
    await primary.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, request);
    await simulation.run(10_000);
    return configEntries(secondary.fsm.store.view()).result.length;
  };
  secondary.lead();
  expect(await replicatedAfter('upsert')).toBe(1);
  const oldTags = { role: 'node', build: '1.9.1:' };
  secondary.lanMembers = [
    { name: 'old', status: 'alive', address: '', tags: oldTags } as unknown as Member,
  ];
  expect(await replicatedAfter('delete')).toBe(0);
  expect(await replicatedAfter('upsert')).toBe(0);
});
