/** Goal: each rule of the membership record holds by itself, and the record stays bounded. */

import { describe, expect, test } from 'vitest';
import { proofOf } from '../../../src/federation/joining/authority.ts';
import { passesOf } from '../../../src/federation/members/pass-uris.ts';
import { passesFor, sealKeysIn } from '../../../src/federation/members/passes.ts';
import {
  expulsionsIn,
  keepToken,
  memberIn,
  mergedExpulsions,
  writeExpulsion,
  writeMember,
} from '../../../src/federation/members/records.ts';
import { restoredTables } from '../../../src/federation/members/restoring.ts';
import { ManagedTokens } from '../../../src/federation/secrets/managed-tokens.ts';
import {
  sharedSecretsIn,
  writeSharedSecrets,
} from '../../../src/federation/secrets/shared-secrets.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import { ExpelRequest, Expulsion } from '../../../src/model/federation/membership.ts';
import { allTokens, createManagedToken } from '../../../src/server/joining/access-writes.ts';
import { storeAuthority } from '../../../src/server/joining/records.ts';
import { enrol } from '../../../src/server/members/enrolling.ts';
import { planExpulsion } from '../../../src/server/members/expel-plan.ts';
import { renewalRefusal } from '../../../src/server/members/renewal.ts';
import type { SecretsDeps } from '../../../src/server/secrets/keeping.ts';
import { deleteTokens } from '../../../src/server/secrets/token-upkeep.ts';
import { systemMetadataEntries } from '../../../src/state/store/read/small-tables.ts';
import { MemberRecord } from '../../support/federation/member-record.ts';
import { writeRecord } from '../../support/raw-rows.ts';

const FORGED = 'the certificate is not that of a member';

describe('after the expulsion of a server', () => {
  test("a member's pass does not count for another key", async () => {
    const record = await MemberRecord.found();
    await record.expel();
    const { certPem } = await record.admit('east-2', 'server');
    expect(record.refusal(certPem)).toBeUndefined();
    const forged = record.sign('east-3', 'server', record.key().spki, passesOf(certPem));
    expect(record.refusal(forged)).toContain(FORGED);
  });

  test('the key of a client agent does not count in the certificate of a server', async () => {
    const record = await MemberRecord.found();
    const { certPem, spki } = await record.admit('app', 'client');
    await record.expel();
    expect(record.refusal(certPem)).toBeUndefined();
    expect(record.refusal(record.sign('app', 'server', spki))).toContain(FORGED);
  });

  test('a seal reaches those that know the expulsion already, and stays', async () => {
    const record = await MemberRecord.found();
    await record.expel();
    const sealed = expulsionsIn(record.state.view);
    const unsealed = sealed.map((one) => ({ ...one, Seal: null }));
    expect(mergedExpulsions(unsealed, sealed)).toEqual(sealed);
    expect(mergedExpulsions(sealed, unsealed)).toBe(sealed);
  });
});

test('a member gets a new certificate only for its recorded key', async () => {
  const record = await MemberRecord.found();
  const { spki } = await record.admit('app', 'client');
  const refusal = (key: Buffer) => renewalRefusal(record.state.view, 'east', 'app', key, []);
  expect(refusal(spki)).toBeUndefined();
  expect(refusal(record.key().spki)).toBe('the member app has another key');
});

test('a token gets a certificate for an unrecorded name only if that client agent runs', async () => {
  const record = await MemberRecord.found();
  const refusal = (...lan: readonly object[]) =>
    renewalRefusal(record.state.view, 'east', 'app', record.key().spki, lan as Member[]);
  const app = { name: 'app', status: 'alive', tags: { role: 'node' } };
  expect(refusal(app)).toBeUndefined();
  for (const lan of [[], [{ ...app, name: 'other' }], [{ ...app, status: 'failed' }]]) {
    expect(refusal(...lan)).toBe('east has no member named app');
  }
});

test('a snapshot brings members only if it has the key of the certificate authority', async () => {
  const { state, raftApply, authority } = await MemberRecord.found();
  const present = state.view;
  await writeMember(raftApply, { name: 'app', role: 'server', spki: '', sinceMs: 0 });
  await writeRecord(raftApply, 'up\u212aeep-secret-backup-orders', {});
  const restored = () =>
    restoredTables({ datacenter: 'east', present, snapshot: state.view, caller: '' }).metadata.map(
      ({ Key }) => Key,
    );
  expect(restored()).toEqual(['agent-ca', 'members-node-app']);
  await storeAuthority(raftApply, 'agent-ca', { ...authority, keyPem: 'unknown' });
  expect(restored()).toEqual(['agent-ca']);
});

describe('a node with a new key', () => {
  async function enrolled(former: 'server' | 'client', name: string) {
    const record = await MemberRecord.found();
    const { certPem } = await record.admit('app', former);
    const Description = 'Datacenter east: agent app';
    const { SecretID: AgentToken } = await createManagedToken(record.deps, { Description });
    const { spki, pem } = record.key();
    const Certificate = record.sign(name, 'client', spki);
    const request = { Datacenter: 'east', Node: 'app', Certificate, AgentToken };
    await enrol(record.deps, { ...request, CSR: proofOf(pem) });
    return [record.refusal(certPem), record.refusal(Certificate)];
  }

  test('ends its former key', async () => {
    expect(await enrolled('client', 'app')).toEqual(['app was expelled from east', undefined]);
  });

  test("does not take a server's name by a token alone", async () => {
    await expect(enrolled('server', 'other')).rejects.toThrow('another host has that name');
  });
});

test('a node is recorded only if it has the key of its certificate', async () => {
  const record = await MemberRecord.found();
  const { spki, pem } = record.key();
  const Certificate = record.sign('app', 'client', spki);
  const request = { Datacenter: 'east', Node: 'app', Certificate, AgentToken: '' };
  const enrolWith = (keyPem: string) => enrol(record.deps, { ...request, CSR: proofOf(keyPem) });
  await expect(enrolWith(record.key().pem)).rejects.toThrow('it lacks its own key');
  await enrolWith(pem);
  expect(memberIn(record.state.view, 'app')?.spki).toBe(spki.toString('base64'));
});

describe('limits', () => {
  const refusals = async ({ deps }: MemberRecord, Node: string) =>
    (await planExpulsion(deps, ExpelRequest.of({ Node }))).Refusals?.join();

  test('an authority takes 32 seals, and its successor drops the oldest', async () => {
    const record = await MemberRecord.found();
    const { state } = record;
    const { spki } = await record.admit('east-1', 'server');
    await record.admit('app', 'client');
    for (let count = 0; count < 31; count += 1) await record.expel();
    expect(await refusals(record, 'east-1')).toBe('');
    await record.expel();
    expect(await refusals(record, 'east-1')).toContain('"mobius federation rotate -agent-ca east"');
    expect(await refusals(record, 'app')).toBe('');

    await record.replaceAuthority();
    expect(await refusals(record, 'east-1')).toBe('');
    await record.expel();
    await record.expel();
    expect(passesFor(state.view, spki)).toHaveLength(32);
    const kept = sealKeysIn(state.view);
    const dropped = expulsionsIn(state.view).filter(
      (one) => !kept.includes(`${one.Seal?.PublicKey}`),
    );
    expect(dropped.map(({ ID }) => ID)).toEqual(['1', '2']);
    expect(record.refusal((await record.admit('east-2', 'server')).certPem)).toBeUndefined();
    expect(record.refusal(record.sign('east-3', 'server', record.key().spki))).toContain(FORGED);
  });

  test('expelled client agents leave room for servers', async () => {
    const record = await MemberRecord.found();
    await record.admit('east-1', 'server');
    await record.admit('app', 'client');
    const fill = async (from: number, to: number) => {
      for (let at = from; at < to; at += 1)
        await writeExpulsion(record.raftApply, Expulsion.of({ ID: `${at}`, Role: 'client' }));
      return [await refusals(record, 'app'), await refusals(record, 'east-1')];
    };
    const full = expect.stringContaining('takes no more');
    expect(await fill(0, 3_999)).toEqual(['', '']);
    expect(await fill(3_999, 4_000)).toEqual([full, '']);
    expect(await fill(4_000, 5_000)).toEqual([full, full]);
  });

  test('the sites outlast a leader that rewrites the secrets without them', async () => {
    const { raftApply, deps } = await MemberRecord.found();
    const sites = [['shop', { version: 2, removed: true, hub: 'east', key: 'a' }]] as const;
    await writeSharedSecrets(raftApply, deps.store.view(), { datacenters: [], sites });
    const datacenters = [['east', {}]];
    await writeRecord(raftApply, 'members-secret-rotation', { datacenters });
    expect(sharedSecretsIn(deps.store.view())).toEqual({ datacenters, sites });
  });

  test('rotations leave no rows behind, and no restore revives their tokens', async () => {
    const { state, raftApply, deps } = await MemberRecord.found();
    const rotate = async (version: number) => {
      const tokens = { version, mark: `a000000${version}`, alone: true };
      await writeSharedSecrets(raftApply, deps.store.view(), {
        management: tokens,
        datacenters: [['west', { tokens }]],
      });
      const { AccessorID } = await createManagedToken(deps, { Description: 'Master Token' });
      await keepToken(raftApply, AccessorID);
      // Like that of a removed datacenter, it gets no successor.
      if (version === 1)
        await createManagedToken(deps, { Description: 'Datacenter west: gateway' });
      await deleteTokens(deps as unknown as SecretsDeps, new ManagedTokens(state.view).replaced());
      return state.view;
    };
    await createManagedToken(deps, { Description: 'deploy' });
    const snapshot = await rotate(1);
    await rotate(2);
    const present = await rotate(3);
    const rows = [snapshot, present].map((view) => systemMetadataEntries(view).result.length);
    expect(rows[1]).toBe(rows[0]);
    expect(allTokens(snapshot)).toHaveLength(3);
    const { tokens } = restoredTables({ datacenter: 'east', present, snapshot, caller: '' });
    const secretsOf = (all: typeof tokens) => all.map(({ SecretID }) => SecretID).sort();
    expect(secretsOf(tokens)).toEqual(secretsOf(allTokens(present)));
  });
});
