/** A secondary datacenter becomes a copy of its primary, and deletes nothing without consent. */

import { beforeEach, describe, expect, it } from 'vitest';
import { StoreTokens } from '../../../src/acl/store-tokens.ts';
import {
  ACLPolicy,
  ACLPolicyBatchSetRequest,
  ACLRole,
  ACLToken,
} from '../../../src/model/acl/acl.ts';
import {
  ACLPolicyDeleteRequest,
  ACLPolicySetRequest,
  ACLRoleSetRequest,
  ACLTokenDeleteRequest,
  ACLTokenSetRequest,
} from '../../../src/model/acl/rpc.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import {
  ConfigEntryRequest,
  configEntryRow,
} from '../../../src/model/config-entry/config-entry.ts';
import { PrimaryJoinRequest } from '../../../src/model/federation/primary-join.ts';
import * as method from '../../../src/rpc/methods/acl.ts';
import {
  OPERATOR_PRIMARY_JOIN,
  OPERATOR_PRIMARY_JOIN_STATUS,
} from '../../../src/rpc/methods/primary-join.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { policyByName, roleByName, tokens } from '../../../src/state/store/read/acl.ts';
import { configEntries } from '../../../src/state/store/read/small-tables.ts';
import { any, encode } from '../../../src/wire/msgpack/schema.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import { type AclDatacenter, aclDatacenters, ROOT } from '../../support/acl/acl-datacenters.ts';

let simulation: Simulation;
let primary: AclDatacenter;
let secondary: AclDatacenter;

beforeEach(async () => {
  simulation = createSimulation({ seed: 17 });
  [primary, secondary] = await simulation.settle(aclDatacenters(simulation));
});

const NO_FILTER = { local: true, global: true, policy: '', role: '', method: '' };
const secrets = ({ fsm }: AclDatacenter): readonly string[] =>
  tokens(fsm.store.view(), NO_FILTER).result.map(({ SecretID }) => SecretID);
const policy = ({ fsm }: AclDatacenter, name: string) =>
  policyByName(fsm.store.view(), name).result;

function setPolicy(at: AclDatacenter, fields: Partial<ACLPolicy>, Token = ROOT) {
  const request = ACLPolicySetRequest.of({ Policy: ACLPolicy.of(fields), Token });
  return simulation.settle(at.rpc.call(method.ACL_POLICY_SET, request));
}

function setToken(at: AclDatacenter, fields: Partial<ACLToken>, Token = ROOT) {
  const request = ACLTokenSetRequest.of({ ACLToken: ACLToken.of(fields), Create: true, Token });
  return simulation.settle(at.rpc.call(method.ACL_TOKEN_SET, request));
}

async function setRole(Name: string, Policies: ACLRole['Policies']) {
  const request = ACLRoleSetRequest.of({ Role: ACLRole.of({ Name, Policies }), Token: ROOT });
  return simulation.settle(primary.rpc.call(method.ACL_ROLE_SET, request));
}

describe('a new token', () => {
  /** Uses up the rounds that the replicator of policies may begin without a pause. */
  async function delayPolicies(rounds: number): Promise<void> {
    for (let round = 0; round < rounds; round += 1) {
      await setPolicy(primary, { Name: `busy-${round}` });
      await simulation.run(100);
    }
  }

  beforeEach(async () => {
    secondary.lead();
    await simulation.run(10_000);
  });

  const CASES = [0, 4, 5, 6, 9].flatMap((rounds) =>
    (['policy', 'role'] as const).map((link) => ({ rounds, link })),
  );

  it.for(CASES)(
    'has the rights of its new $link after $rounds rounds',
    async ({ rounds, link }) => {
      await delayPolicies(rounds);
      const { ID } = await setPolicy(primary, { Name: 'ops', Rules: 'operator = "read"' });
      const Policies = [{ ID, Name: '' }];
      const { SecretID } = await setToken(
        primary,
        link === 'policy'
          ? { Policies }
          : { Roles: [{ ID: (await setRole('people', Policies)).ID, Name: '' }] },
      );
      for (let step = 0; step < 300 && !secrets(secondary).includes(SecretID); step += 1)
        await simulation.run(5);
      const { world, fsm, name: datacenter } = secondary;
      const options = { store: fsm.store, clock: world.clock, datacenter };
      const rights = new StoreTokens({ ...options, defaultPolicy: 'deny' }).resolve(SecretID);
      expect(rights.allows('operator:read')).toBe(true);
    },
  );

  it('waits only two seconds for a policy that is deleted before it arrives', async () => {
    const old = await setToken(primary, {});
    await delayPolicies(6);
    const { ID } = await setPolicy(primary, { Name: 'fleeting' });
    const made = await setToken(primary, { Policies: [{ ID, Name: '' }] });
    const gone = ACLTokenDeleteRequest.of({ TokenID: old.AccessorID, Token: ROOT });
    await simulation.settle(primary.rpc.call(method.ACL_TOKEN_DELETE, gone));
    await simulation.run(100);
    const removal = ACLPolicyDeleteRequest.of({ PolicyID: ID, Token: ROOT });
    await simulation.settle(primary.rpc.call(method.ACL_POLICY_DELETE, removal));
    await simulation.run(200);
    expect(secrets(secondary)).not.toContain(made.SecretID);
    await simulation.run(2000);
    expect(secrets(secondary)).not.toContain(old.SecretID);
    expect(secrets(secondary)).toContain(made.SecretID);
  });
});

describe('a new secondary', () => {
  it('has the state of the primary at once, and each change soon after', async () => {
    const { ID } = await setPolicy(primary, { Name: 'ops', Rules: 'operator = "read"' });
    const Role = ACLRole.of({ Name: 'people', Policies: [{ ID, Name: '' }] });
    const role = ACLRoleSetRequest.of({ Role, Token: ROOT });
    await simulation.settle(primary.rpc.call(method.ACL_ROLE_SET, role));
    const made = await setToken(primary, { Policies: [{ ID, Name: '' }] });
    const local = await setToken(primary, { Local: true });
    secondary.lead();
    await simulation.run(1000);
    expect(policy(secondary, 'ops')?.Rules).toBe('operator = "read"');
    expect(roleByName(secondary.fsm.store.view(), 'people').result?.Policies).toEqual([
      { ID, Name: 'ops' },
    ]);
    expect(secrets(secondary).toSorted()).toEqual(['anonymous', ROOT, made.SecretID].toSorted());
    expect(secrets(secondary)).not.toContain(local.SecretID);

    const gone = ACLTokenDeleteRequest.of({ TokenID: made.AccessorID, Token: ROOT });
    await simulation.settle(primary.rpc.call(method.ACL_TOKEN_DELETE, gone));
    await setPolicy(primary, { ID, Name: 'ops', Rules: '' });
    await simulation.run(300);
    expect(secrets(secondary)).not.toContain(made.SecretID);
    expect(policy(secondary, 'ops')?.Rules).toBe('');
    expect(secondary.log.lines).toEqual([]);
  });

  it('keeps its local tokens, and reports the status of replication', async () => {
    secondary.lead();
    await simulation.run(1000);
    const local = await setToken(secondary, { Local: true });
    await setToken(primary, {});
    await simulation.run(1000);
    expect(secrets(secondary)).toContain(local.SecretID);
    const status = () =>
      simulation.settle(
        secondary.rpc.call(method.ACL_REPLICATION_STATUS, DCSpecificRequest.of({})),
      );
    expect(await status()).toMatchObject({
      Enabled: true,
      Running: true,
      SourceDatacenter: 'dc1',
      ReplicationType: 'tokens',
      LastErrorMessage: '',
    });
    secondary.cut = true;
    await setToken(primary, {});
    await simulation.run(5000);
    const text = 'Remote DC has no server currently reachable';
    expect((await status()).LastErrorMessage).toContain(text);
    expect(secondary.copies.view().find(({ kind }) => kind === 'tokens')?.state).toBe('failing');
    expect(secondary.log.lines.filter(({ level }) => level === 'warn')).toEqual([]);

    secondary.cut = false;
    secondary.linkRecovered();
    await simulation.run(1000);
    expect((await status()).LastErrorMessage).toBe('');
  });

  it('writes global tokens in the primary, and local ones itself', async () => {
    secondary.lead();
    await simulation.run(1000);
    const [global, local] = [
      await setToken(secondary, {}),
      await setToken(secondary, { Local: true }),
    ];
    expect(secrets(primary)).toContain(global.SecretID);
    expect(secrets(primary)).not.toContain(local.SecretID);
    await simulation.run(1000);
    expect(secrets(secondary)).toEqual(expect.arrayContaining([global.SecretID, local.SecretID]));
    for (const { AccessorID: TokenID } of [global, local]) {
      const request = ACLTokenDeleteRequest.of({ TokenID, Token: ROOT });
      await simulation.settle(secondary.rpc.call(method.ACL_TOKEN_DELETE, request));
    }
    await simulation.run(2000);
    expect(secrets(primary).toSorted()).toEqual(['anonymous', ROOT]);
    expect(secrets(secondary).toSorted()).toEqual(['anonymous', ROOT]);
  });

  it('replicates policies that have swapped their names', async () => {
    const [a, b] = [
      await setPolicy(primary, { Name: 'a' }),
      await setPolicy(primary, { Name: 'b' }),
    ];
    secondary.lead();
    await simulation.run(1000);
    secondary.follow();
    await setPolicy(primary, { ...a, Name: 'c' });
    await setPolicy(primary, { ...b, Name: 'a' });
    await setPolicy(primary, { ...a, Name: 'b' });
    secondary.lead();
    await simulation.run(1000);
    expect([policy(secondary, 'a')?.ID, policy(secondary, 'b')?.ID]).toEqual([b.ID, a.ID]);
  });

  it('replaces the secret of a token that was created again with its old accessor ID', async () => {
    const AccessorID = 'acce5500-0000-4000-8000-000000000001';
    const [old, fresh] = ['1', '2'].map((end) => `5ec2e700-0000-4000-8000-00000000000${end}`);
    await setToken(primary, { AccessorID, SecretID: old as string });
    secondary.lead();
    await simulation.run(1000);
    secondary.follow();
    const gone = ACLTokenDeleteRequest.of({ TokenID: AccessorID, Token: ROOT });
    await simulation.settle(primary.rpc.call(method.ACL_TOKEN_DELETE, gone));
    await setToken(primary, { AccessorID, SecretID: fresh as string });
    secondary.lead();
    await simulation.run(1000);
    expect(secrets(secondary)).toEqual([fresh, 'anonymous', ROOT]);
    expect(secondary.log.lines).toEqual([]);
  });

  it('replicates nothing before it has a token for it', async () => {
    secondary.replicationToken = '';
    secondary.lead();
    await simulation.run(5000);
    expect(secrets(secondary)).toEqual([]);
    secondary.replicationToken = ROOT;
    await simulation.run(2000);
    expect(secrets(secondary)).toContain(ROOT);
  });
});

it('deletes no config entry that its replication token may not read', async () => {
  await setEntry(primary, 'web');
  secondary.lead();
  await simulation.run(1000);
  const names = () => configEntries(secondary.fsm.store.view()).result.map(({ Name }) => Name);
  expect(names()).toEqual(['web']);
  const { ID } = await setPolicy(primary, { Name: 'blind', Rules: 'operator = "write"' });
  const { SecretID } = await setToken(primary, { Policies: [{ ID, Name: '' }] });
  secondary.follow();
  secondary.replicationToken = SecretID;
  secondary.lead();
  await simulation.run(1000);
  expect(names()).toEqual(['web']);
  const failures = secondary.log.lines.map(({ fields }) => String(fields['error']));
  expect(failures).toContainEqual(expect.stringContaining('may not read all services'));
});

async function setEntry(at: AclDatacenter, Name: string): Promise<void> {
  const fields = { Kind: 'service-defaults', Name, Protocol: at.name };
  const request = { Kind: fields.Kind, Datacenter: '', Op: 'upsert', Token: '' };
  const Entry = configEntryRow(encode(any, fields));
  await at.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, { ...request, Entry });
}

describe('a datacenter that had ACLs and settings of its own', () => {
  const OWN_ROOT = 'own-root';
  const status = () =>
    simulation.settle(
      secondary.rpc.call(OPERATOR_PRIMARY_JOIN_STATUS, DCSpecificRequest.of({ Token: OWN_ROOT })),
    );

  beforeEach(async () => {
    await secondary.begin(OWN_ROOT);
    const Policies = [ACLPolicy.of({ ID: 'own', Name: 'own-policy', Rules: 'acl = "read"' })];
    await secondary.raftApply(COMMAND_TYPES.ACLPolicySet, ACLPolicyBatchSetRequest, { Policies });
    await setEntry(secondary, 'own');
    await setEntry(secondary, 'both');
    await setEntry(primary, 'both');
  });

  it('deletes nothing before an operator has agreed, and lists what would be deleted', async () => {
    secondary.lead();
    await simulation.run(10_000);
    expect(secrets(secondary)).toEqual(['anonymous', OWN_ROOT]);
    const { Joined, Losses } = await status();
    expect(Joined).toBe(false);
    expect(Losses?.map(({ Kind, Name }) => `${Kind} ${Name}`)).toEqual([
      'config entry service-defaults/own',
      'config entry service-defaults/both',
      'policy own-policy',
      expect.stringMatching(/^token [0-9a-f-]{36} \(Master Token\)$/),
    ]);
    expect(secondary.status).toMatchObject({ Enabled: true, Running: false });
    expect(secondary.status.LastErrorMessage).toContain('would delete');

    const agreed = PrimaryJoinRequest.of({ Primary: 'dc1', Token: OWN_ROOT });
    await simulation.settle(secondary.rpc.call(OPERATOR_PRIMARY_JOIN, agreed));
    await simulation.run(1000);
    expect(secrets(secondary)).toEqual(['anonymous', ROOT]);
    expect(secondary.status.Running).toBe(true);
  });
});
