/** The rows of the membership record, and what gateways and the status derive from them. */

import { describe, expect, test } from 'vitest';
import { remedyText } from '../../../src/base/shell/remedy.ts';
import { tunnelRemoval } from '../../../src/federation/charter/removed-text.ts';
import { spkiOf } from '../../../src/federation/joining/authority.ts';
import { barredIn } from '../../../src/federation/members/barred.ts';
import * as expelling from '../../../src/federation/members/expelling.ts';
import * as exposure from '../../../src/federation/members/exposure.ts';
import { holderOf, invitedDatacenters } from '../../../src/federation/members/holders.ts';
import * as records from '../../../src/federation/members/records.ts';
import { retiredIn, retireSecrets } from '../../../src/federation/withdrawals/secrets.ts';
import { fateOf } from '../../../src/state/rows/table.ts';
import {
  authority,
  digest,
  expulsion,
  key,
  NOW_MS,
  policy,
  seal,
} from '../../server/members/builders.ts';
import { Stored } from '../../server/members/stored.ts';

const keyOfAuthority = (name: string) => digest(spkiOf(authority(name).certPem));

describe('members', () => {
  test('a member is stored under its name, found by name or key, and deleted', async () => {
    const stored = new Stored().member('db', 'server').founded();
    const web = { name: 'web', role: 'client', spki: key('web').base64, sinceMs: 5 } as const;
    await records.writeMember(stored.raftApply, web);
    expect(stored.records('members-node-')['web']).toEqual(web);
    expect(records.membersIn(stored.view).map(({ name }) => name)).toEqual(['db', 'web']);
    expect(records.memberIn(stored.view, 'WEB')).toEqual(web);
    expect(records.memberWithKey(stored.view, key('web').spki)).toEqual(web);
    await records.deleteMember(stored.raftApply, 'web');
    expect(records.memberIn(stored.view, 'web')).toBeUndefined();
    expect(records.memberWithKey(stored.view, key('web').spki)).toBeUndefined();
  });

  test.each([
    [
      'members-node-a',
      { name: 'a', role: 'guest', spki: '', sinceMs: 0 },
      records.membersIn,
      'role',
    ],
    ['members-expelled-a', { ...expulsion('a'), Key: 1 }, records.expulsionsIn, 'Key'],
    ['members-expelled-a', { ...expulsion('a'), Seal: {} }, records.expulsionsIn, 'Seal.PublicKey'],
    ['upkeep-expelling', { expulsion: expulsion('a'), phase: 'x' }, expelling.expellingIn, 'phase'],
  ])(
    'the damaged row %s is an error, and is not taken for missing (%#)',
    (row, value, read, at) => {
      expect(() => read(new Stored().record(row, value).view)).toThrow(`${at} is missing or wrong`);
    },
  );

  test('a node is woken by its own row and by expulsions, and not by other members', () => {
    const stored = new Stored();
    const followed = () => records.membershipOf(stored.view, 'Web');
    expect(followed()).toEqual({ index: 1, result: { Key: '', Expulsions: [] } });
    stored.member('db').member('web').member('cache');
    expect(followed()).toEqual({ index: 2, result: { Key: key('web').digest, Expulsions: [] } });
    stored.expelled(expulsion('db')).member('queue');
    expect(followed()).toMatchObject({ index: 4, result: { Expulsions: [expulsion('db')] } });
  });
});

describe('expulsions', () => {
  const [plain, other] = [expulsion('a'), expulsion('b')];
  const sealed = { ...plain, Seal: seal() };
  const resealed = { ...plain, Seal: seal({ PublicKey: 'other' }) };

  test.each([
    ['an unknown one is added', [plain], [other], [plain, other]],
    ['a seal is added', [plain, other], [sealed], [sealed, other]],
    ['a seal is never taken away', [sealed], [plain, other], [sealed, other]],
    ['a seal is never replaced', [sealed], [resealed], [sealed]],
    ['nothing else changes', [plain], [{ ...plain, Key: 'other' }], [plain]],
  ])('in a merge, %s', (_, known, offered, merged) => {
    expect(records.mergedExpulsions(known, offered)).toEqual(merged);
  });

  test('a merge that adds nothing returns the known list itself', () => {
    const known = [plain];
    expect(records.mergedExpulsions(known, [{ ...plain }])).toBe(known);
  });

  test('that of a restore is known by an ID that is derived from key and node ID', () => {
    const ID = digest(`${plain.Key}id-a`).slice(0, 16);
    expect([{ ...plain, ID }, plain].map(records.isByRestore)).toEqual([true, false]);
  });

  test.each([
    ['unseating', true],
    ['clearing', true],
    ['sealing', true],
    ['spreading', true],
    ['done', false],
    ['failed', false],
  ])('one in the phase %s is running: %s', (phase, isRunning) => {
    const { view } = new Stored().expelling(plain, phase);
    expect(expelling.runningExpelling(view)).toEqual(
      isRunning ? { expulsion: plain, phase } : undefined,
    );
    expect(expelling.isExpelled(view, 'id-a')).toBe(isRunning);
  });

  test('a node ID is expelled if any expulsion names it, but the empty ID never is', () => {
    const { view } = new Stored().expelled(plain, expulsion('b', { NodeID: '' }));
    const found = ['id-a', 'id-c', ''].map((id) => expelling.isExpelled(view, id));
    expect(found).toEqual([true, false, false]);
  });

  test('a server needs a seal, and so does a node whose key is not known', () => {
    const all = [plain, { ...plain, Role: 'server' }, { ...plain, Key: '' }];
    expect(all.map(expelling.needsSeal)).toEqual([false, true, true]);
  });
});

describe('tokens', () => {
  test('retired secrets are stored as digests, add up, and need no write if there are none', async () => {
    const stored = new Stored().founded();
    const { raftApply } = stored;
    const writer = { store: { view: () => stored.view }, raftApply, clock: { now: () => 1 } };
    await retireSecrets(writer, []);
    expect(stored.index).toBe(1);
    await retireSecrets(writer, ['a', 'b']);
    // As format 4 has stored them.
    stored.record('members-retired-old', [digest('c')]);
    expect(retiredIn(stored.view).toSorted()).toEqual(['a', 'b', 'c'].map(digest).sort());
  });

  test('only the marks of the named tokens are forgotten', async () => {
    const stored = new Stored();
    for (const id of ['a', 'b']) await records.keepToken(stored.raftApply, id);
    expect(records.keptTokensIn(stored.view)).toEqual(['a', 'b']);
    await records.forgetKeptTokens(stored.raftApply, stored.view, ['b', 'c']);
    expect([stored.records('members-token-'), stored.index]).toEqual([{ a: ['a'] }, 3]);
  });

  test.each([
    ['agent-ca', true],
    ['agent-ca-endorser', true],
    ['members-secret-hub', true],
    ['upkeep-secret-a', true],
    ['members-node-agent-ca', false],
  ])('the row %s holds a secret: %s', (row, isSecret) => {
    expect(fateOf(row).isSecret).toBe(isSecret);
  });

  test.each([
    ['Datacenter east: gateway', ''],
    ['Datacenter east: replication', ''],
    ['Datacenter east: agent web-1', 'web-1'],
    ['Datacenter east: service shop on web-1', 'web-1'],
    ['Datacenter east: dns on web-1', 'web-1'],
  ])('"%s" belongs to the node "%s"', (Description, node) => {
    expect(holderOf({ Description })).toEqual({ datacenter: 'east', node });
  });

  test.each(['', 'Master Token', 'Like Datacenter east: gateway', 'Datacenter east: gateway 2'])(
    'the purpose "%s" has no holder',
    (purpose) => {
      expect(holderOf({ Description: '', Type: `purpose:${purpose}` })).toBeUndefined();
    },
  );

  test('the invited datacenters are those whose CA has a policy', () => {
    const { view } = new Stored().policies(
      policy('agent-ca-east'),
      policy('agent-ca-west'),
      policy('b'),
    );
    expect(invitedDatacenters(view)).toEqual(['east', 'west']);
  });
});

describe('what gateways refuse', () => {
  test('are the other removed datacenters, and the keys and seals of expulsions', () => {
    const Seal = seal({ Authorities: ['ca'], Servers: ['server'] });
    const stored = new Stored()
      .charter({ Removed: ['east', 'west'] })
      .expelled(expulsion('a'), expulsion('b', { Datacenter: 'north', Seal }));
    const Expelled = [
      { Datacenter: 'east', Key: key('a').digest, PublicKey: '', Authorities: [], Servers: [] },
      { Datacenter: 'north', Key: key('b').digest, ...Seal },
    ];
    const result = { Barred: { Removed: ['west'], Expelled } };
    expect(barredIn(stored.view, 'east')).toEqual({ index: 2, result });
    expect(barredIn(stored.charter({}).member('a').view, 'east').index).toBe(3);
    expect(barredIn(new Stored().view, 'east').index).toBe(1);
  });

  test('is a tunnel of a removed datacenter, in any letter case', () => {
    expect(tunnelRemoval(['north', 'West'], 'wEST')).toMatch(
      /^West was removed from the federation\./,
    );
    expect(tunnelRemoval(['north'], 'west')).toBeUndefined();
  });
});

describe('secrets that an expelled host knows', () => {
  test('every CA whose private key is stored counts once, however deep it lies', () => {
    const { view } = new Stored()
      .founded()
      .record('agent-ca-endorser', authority('east 2'))
      .record('members-secret-a', {
        none: null,
        text: 'a',
        list: [authority('west'), authority('east')],
      })
      .record('members-secret-b', { certPem: authority('south').certPem })
      .record('members-secret-c', { keyPem: key('seal').pem })
      .record('upkeep-secret-a', authority('north'))
      .record('other', authority('south'));
    const keys = ['east', 'east 2', 'west', 'north'].map(keyOfAuthority);
    expect(exposure.authorityKeysIn(view)).toEqual(keys);
    expect(exposure.signingKeyIn(view)).toBe(keyOfAuthority('east'));
    expect(exposure.signingKeyIn(new Stored().view)).toBe('');
  });

  const sealedFor = (name: string) => seal({ Authorities: [keyOfAuthority(name)] });
  test.each([
    ['knows one of the gossip keys', { GossipKeys: [digest('old')] }, true],
    ['knows only a replaced gossip key', { GossipKeys: [digest('older')] }, false],
    ['was of another datacenter', { GossipKeys: [digest('old')], Datacenter: 'west' }, false],
    ['was a server under the present CA', { Role: 'server', Seal: sealedFor('east') }, true],
    ['was a server under a replaced CA', { Role: 'server', Seal: sealedFor('east 2') }, false],
    ['was a server that is only lost', { Role: 'server' }, false],
    ['was a client agent without a recorded key', { Seal: sealedFor('east') }, false],
  ])('a host that %s is reported: %j, %s', (_, fields, isReported) => {
    const one = expulsion('a', fields);
    const { view } = new Stored().founded().expelled(one);
    const found = exposure.exposures(view, 'east', [Buffer.from('new'), Buffer.from('old')]);
    expect(found).toEqual(isReported ? [one] : []);
  });

  test('a damaged CA does not fail the status of a datacenter that has expelled no node', () => {
    const { view } = new Stored()
      .record('agent-ca', { certPem: 'damaged', keyPem: '' })
      .expelled(expulsion('a', { Datacenter: 'west' }));
    expect(exposure.exposures(view, 'east', [])).toEqual([]);
    expect(() => exposure.exposures(view, 'west', [])).toThrow();
  });

  test.each([
    ['client', 'mobius federation rotate -gossip-key'],
    ['server', 'mobius federation rotate'],
  ])('the warning about a %s advises "%s" in its datacenter', (Role, command) => {
    const { remedy, ...warning } = exposure.exposureWarning(expulsion('a', { Role }));
    expect(warning).toEqual({
      kind: 'expelled.secrets',
      fields: { datacenter: ['east'], node: ['a'], role: [Role] },
      cause: 'a was expelled from east, and its host knows secrets that are still in use.',
      sinceMs: NOW_MS,
    });
    expect(remedyText(remedy)).toBe(`Run "${command}".`);
    expect(remedy[1]).toMatchObject({ datacenter: 'east' });
  });
});
