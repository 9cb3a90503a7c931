/** The plan of `snapshot restore`, and the edit with which the leader restores. */

import { describe, expect, test } from 'vitest';
import { GLOBAL_MANAGEMENT } from '../../../src/acl/builtin.ts';
import { ACLAuthMethod, ACLBindingRule, ACLRole } from '../../../src/model/acl/acl.ts';
import { CARoot } from '../../../src/model/ca/connect-ca.ts';
import { Node, NodeService } from '../../../src/model/catalog/catalog.ts';
import { RestoreChange } from '../../../src/model/federation/restore-plan.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { Session } from '../../../src/model/kv/session.ts';
import { PreparedQuery } from '../../../src/model/prepared-query/prepared-query.ts';
import { type RestoreDeps, restoreHooks } from '../../../src/server/members/restoring.ts';
import type { LineageRows } from '../../../src/server/primary/lineage.ts';
import { recordJoined } from '../../../src/state/fsm/primary-join.ts';
import type { StateEdit } from '../../../src/state/fsm/rewrite.ts';
import * as tables from '../../../src/state/store/tables.ts';
import { expulsion, move, numbered, policy, token } from './builders.ts';
import { Leader } from './leader.ts';
import { Stored } from './stored.ts';

const RUNNING_REMOVAL = { id: '1', name: 'west', phase: 'preparing' };
const OF_PRIMARY = 'Secondary datacenters go back to these config entries and ACLs too.';
const MEMBERS_STAY = 'The members keep their certificates and tokens.';

function hooks(east: Leader, primaryDatacenter = 'east') {
  const noting = (name: string) => (work: (lineageRows: LineageRows) => Promise<unknown>) => {
    east.asked.push([name]);
    return work(() => []);
  };
  return restoreHooks({
    ...east.members(),
    role: { isPrimary: primaryDatacenter === 'east', primaryDatacenter },
    barrier: async () => east.catchUp(),
    withOwnersSuspended: noting('suspend owners'),
    lineage: { restoring: noting('note in lineage') },
    changeCa: east.ask,
  } as unknown as RestoreDeps);
}

const plan = (east: Leader, snapshot: Stored, primary = 'east') =>
  east.settle(hooks(east, primary).planning?.(snapshot.view, 'secret-caller'));

const sharing = <Store extends Stored>(stored: Store, ...prefixes: readonly string[]) =>
  stored.record('key-shares', {
    shares: prefixes.map((prefix) => ({ prefix, to: ['west'], overwrite: [], mayEmpty: false })),
  });

async function ofSecondary(): Promise<Stored> {
  const snapshot = new Stored().catalog('web', 'id-web', 'west');
  await recordJoined(snapshot.raftApply, 'east');
  return snapshot;
}

describe('the plan', () => {
  type Write = (stored: Stored, name: string, ModifyIndex: number) => unknown;
  const hashOf = (version: number) => ({ Hash: Buffer.of(version) });

  test.each<[string, Write, string]>([
    [
      'keys',
      (to, Key, ModifyIndex) => to.put(tables.kvsTable, DirEntry.of({ Key, ModifyIndex })),
      '%',
    ],
    [
      'nodes',
      (to, name, ModifyIndex) => to.put(tables.nodesTable, Node.of({ Node: name, ModifyIndex })),
      '%',
    ],
    [
      'services',
      (to, ID, ModifyIndex) =>
        to.put(tables.servicesTable, { node: 'web', service: NodeService.of({ ID, ModifyIndex }) }),
      '% on web',
    ],
    [
      'prepared queries',
      (to, ID, ModifyIndex) =>
        to.put(tables.preparedQueriesTable, PreparedQuery.of({ ID, ModifyIndex })),
      '%',
    ],
    [
      'auth methods',
      (to, Name, ModifyIndex) =>
        to.put(tables.aclAuthMethodsTable, ACLAuthMethod.of({ Name, ModifyIndex })),
      '%',
    ],
    [
      'binding rules',
      (to, ID, ModifyIndex) =>
        to.put(tables.aclBindingRulesTable, ACLBindingRule.of({ ID, ModifyIndex })),
      '%',
    ],
    [
      'config entries',
      (to, Name, ModifyIndex) =>
        to.put(tables.configEntriesTable, {
          Kind: 'mesh',
          Name,
          ModifyIndex,
          CreateIndex: 1,
          body: Buffer.of(0x80),
        }),
      'mesh %',
    ],
    [
      'roots of the mesh',
      (to, ID, version) => to.put(tables.caRootsTable, CARoot.of({ ID, Active: version > 1 })),
      '%',
    ],
    ['policies', (to, name, version) => to.policies(policy(name, '', hashOf(version))), '%'],
    [
      'roles',
      (to, Name, version) =>
        to.put(tables.aclRolesTable, ACLRole.of({ ID: `id-${Name}`, Name, ...hashOf(version) })),
      '%',
    ],
    [
      'tokens',
      (to, id, version) => to.tokens(token(id, 'for CI', { Local: true, ...hashOf(version) })),
      '% (for CI)',
    ],
  ])('counts and names the %s that return, change and are lost', async (Kind, write, form) => {
    const [east, snapshot] = [new Leader(), new Stored()];
    for (const name of ['same', 'changed', 'deleted']) write(snapshot, name, 1);
    for (const name of ['same', 'new']) write(east, name, 1);
    write(east, 'changed', 2);
    const names = {
      LostNames: [form.replace('%', 'new')],
      ChangedNames: [form.replace('%', 'changed')],
      ReturningNames: [form.replace('%', 'deleted')],
    };
    expect(await plan(east, snapshot)).toEqual({
      Datacenter: 'east',
      Changes: [{ Kind, Returning: 1, Changed: 1, Lost: 1, ...names }],
      Kept: [],
      Withdrawn: [],
      Warnings: [OF_PRIMARY],
    });
  });

  test('names a kind of which an object only changes', async () => {
    const [east, snapshot] = [new Leader().founded(), new Stored()];
    for (const stored of [east, snapshot]) stored.kv('set', 'a');
    expect((await plan(east, snapshot))?.Changes).toEqual([
      RestoreChange.of({ Kind: 'keys', Changed: 1, ChangedNames: ['a'] }),
    ]);
  });

  test('does not count a policy as changed whose hash is absent here and empty in the snapshot', async () => {
    const east = new Leader().policies(policy('a', '', { Hash: null }));
    const snapshot = new Stored().policies(policy('a', '', { Hash: Buffer.alloc(0) }));
    expect((await plan(east, snapshot))?.Changes).toEqual([]);
  });

  test('names a session by its node unless it has a name', async () => {
    const sessions = [
      Session.of({ ID: 'a', Name: 'lock', Node: 'db' }),
      Session.of({ ID: 'b', Node: 'web' }),
    ];
    const found = await plan(new Leader(), new Stored().put(tables.sessionsTable, ...sessions));
    expect(found?.Changes).toEqual([
      RestoreChange.of({ Kind: 'sessions', Returning: 2, ReturningNames: ['lock', 'web'] }),
    ]);
  });

  test('counts all that the current store would lose, and names five', async () => {
    const east = new Leader();
    east.catchUp = () => numbered('k', 6).map((name) => east.kv('set', name));
    expect((await plan(east, new Stored()))?.Changes).toEqual([
      RestoreChange.of({ Kind: 'keys', Lost: 6, LostNames: numbered('k', 5) }),
    ]);
  });

  test.each([
    ['West', ['The snapshot is of west, not of east: its keys and catalog replace those here.']],
    ['East', []],
  ])('warns of a snapshot of another datacenter: %s', async (owner, warnings) => {
    const found = await plan(new Leader(), new Stored().catalog('web', '', owner));
    expect(found?.Warnings).toEqual([...warnings, OF_PRIMARY]);
  });

  test('of a secondary says what is replicated again', async () => {
    expect(
      (await plan(new Leader().catalog('web'), await ofSecondary(), 'north'))?.Warnings,
    ).toEqual([
      'The snapshot is of west, not of east: its keys and catalog replace those here.',
      'Config entries, policies, roles and global tokens are then replicated from north again.',
    ]);
  });

  test("of a primary compares only what is replicated with a secondary's snapshot", async () => {
    const east = sharing(new Leader(), 'a/').tokens(
      token('global'),
      token('local', '', { Local: true }),
    );
    const exports = { Kind: 'exported-services', Name: 'default', body: Buffer.of(0x80) };
    east.put(tables.configEntriesTable, { ...exports, CreateIndex: 1, ModifyIndex: 1 });
    expect(await plan(east, await ofSecondary())).toEqual({
      Datacenter: 'east',
      Changes: [RestoreChange.of({ Kind: 'tokens', Lost: 1, LostNames: ['global ()'] })],
      Kept: [],
      Withdrawn: [],
      Warnings: [
        'The snapshot is of a secondary, so only what that had replicated is restored.',
        'No keys are restored, and these replicas then go back to the keys and values of east. First save them there with "mobius kv export PREFIX": "a/" in west.',
        OF_PRIMARY,
      ],
    });
  });

  test('says what becomes of shared keys', async () => {
    expect(
      await plan(sharing(new Leader(), 'a/'), sharing(new Stored(), 'a/', 'b/')),
    ).toMatchObject({
      Kept: ['Shares that were ended stay ended: "b/" in west.'],
      Warnings: ['The replicas of these shared keys go back too: "a/" in west.', OF_PRIMARY],
    });
  });

  describe('on an old image', () => {
    const LINEAGE = { name: 'east', clusterId: '', generation: 1, term: 1, restoredAtMs: 0 };
    const founded = <Store extends Stored>(stored: Store) => sharing(stored.founded(), 'a/');
    const reverted = () =>
      founded(new Leader()).record('primary-lineage', {
        epoch: 'b',
        earlier: [['a', 2]],
        ...LINEAGE,
      });
    const later = () =>
      founded(new Stored()).record('primary-lineage', { epoch: 'a', earlier: [], ...LINEAGE });
    const SAVE =
      'These replicas lose the keys and values that are later than the snapshot, and may have their last copy. First save them there with "mobius kv export PREFIX": "a/" in west.';

    test('says to save the replicas, which may be later than the snapshot', async () => {
      expect((await plan(reverted(), later()))?.Warnings).toContain(SAVE);
    });

    test('says so also for a snapshot of the image', async () => {
      const point = { epoch: 'a', changeIndex: 50, atMs: 1 };
      const missed = { point, sinceMs: 0, chosenAtMs: 0 };
      const east = reverted().record('lineage-of/west', { name: 'west', siteKey: '', missed });
      expect((await plan(east, founded(new Stored())))?.Warnings).toContain(SAVE);
    });

    test('names the sites that are shut out, and those that stay out', async () => {
      const withSites = <Store extends Stored>(stored: Store, shop: object, kiosk: object) => {
        const usual = { version: 1, removed: false, hub: 'east', key: 'first' };
        const sites = Object.entries({ kiosk, shop }).map(([name, own]) => [
          name,
          { ...usual, ...own },
        ]);
        return stored.record('members-secret-sites', { sites });
      };
      const again = { version: 3, key: 'second' };
      const found = await plan(
        withSites(reverted(), {}, { version: 4, removed: true }),
        withSites(later(), again, again),
      );
      expect(found?.Kept).toContain('Untrusted sites that were removed since stay out: kiosk.');
      expect(found?.Warnings).toContain(
        'The snapshot has removed or replaced these untrusted sites, so their present hosts are shut out: shop.',
      );
    });
  });

  test('lists the members, expulsions and ended tokens that stay, and counts none as a change', async () => {
    const common = <Store extends Stored>(stored: Store) =>
      stored
        .founded()
        .member('old')
        .policies(policy('agent-ca-east'))
        .expelled(expulsion('earlier'))
        .tokens(token('plain'));
    const east = common(new Leader())
      .policies(policy('agent-ca-west'), policy('agent-ca-removed'))
      .charter({ Removed: ['removed'] })
      .member('new')
      .tokens(token('caller', '', { Policies: [{ ID: GLOBAL_MANAGEMENT.ID, Name: '' }] }))
      .expelled(
        expulsion('db', { Tokens: ['ended'] }),
        expulsion('new', { Key: 'former' }),
        expulsion('', { NodeID: 'id-lost' }),
      );
    expect(await plan(east, common(new Stored()).tokens(token('ended', 'of db')))).toMatchObject({
      Changes: [],
      Kept: [
        MEMBERS_STAY,
        'Datacenters that are not in the snapshot stay members: west.',
        'Nodes that are not in the snapshot stay members: new.',
        'Nodes that were expelled since stay out: id-lost, db, the former new.',
        'Tokens that were replaced or ended stay invalid: ended (of db).',
      ],
    });
  });

  test.each([
    [5, ''],
    [7, ', and 2 more'],
  ])('names five of %i new members', async (count, more) => {
    const east = numbered('n', count).reduce(
      (one, name) => one.member(name, 'client', 'web'),
      new Leader().founded(),
    );
    expect((await plan(east, new Stored()))?.Kept).toEqual([
      MEMBERS_STAY,
      `Nodes that are not in the snapshot stay members: n01, n02, n03, n04, n05${more}.`,
    ]);
  });
});

describe('a restore', () => {
  async function editsOf(east: Leader, snapshot: Stored, primary = 'east') {
    const edits: (StateEdit | undefined)[] = [];
    await hooks(east, primary).restoring?.(
      snapshot.view,
      async (edit) => void edits.push(edit),
      '',
    );
    return edits;
  }

  function rowsAfter(edit: StateEdit | undefined, snapshot: Stored) {
    const rows = edit?.metadata?.(snapshot.view.scan(tables.systemMetadataTable, '')) ?? [];
    return Array.from(rows, ({ Key, Value }) =>
      Key.startsWith('history') ? `${Key} ${Value}` : Key,
    ).sort();
  }

  const [first, second] = [move('east', 'west'), move('west', 'east', { Generation: 3 })];
  const third = { ...first, Generation: 4 };
  test.each([
    ['a later one with the same primary', { Revision: 3, Moves: [first, second] }, 3, false],
    ['an earlier one', { Revision: 1, Moves: [first, second] }, undefined, false],
    ['a later move', { Revision: 3, Moves: [first, second, third] }, 3, true],
  ])('writes the right charter into the snapshot: %s', async (_, now, revision, takesUpRole) => {
    const snapshot = new Stored().charter({ Revision: 2, Moves: [first, second] });
    const [edit] = await editsOf(new Leader().charter(now), snapshot, 'west');
    const [row] = edit?.metadata?.(snapshot.view.scan(tables.systemMetadataTable, '')) ?? [];
    const stored = row && JSON.parse(row.Value);
    expect([stored?.charter.Revision, stored?.arrival !== undefined]).toEqual([
      revision,
      takesUpRole,
    ]);
  });

  test('drops a removal that the snapshot shows as running', async () => {
    const snapshot = new Stored().record('federation-change', RUNNING_REMOVAL);
    const [edit] = await editsOf(new Leader(), snapshot);
    expect(edit?.metadata?.(snapshot.view.scan(tables.systemMetadataTable, ''))).toEqual([]);
  });

  test.each(['east', 'west'])(
    'holds other changes back, and edits nothing without need; the primary is %s',
    async (primary) => {
      const east = new Leader();
      expect([await editsOf(east, new Stored(), primary), east.asked]).toEqual([
        [undefined],
        [['suspend owners'], ['note in lineage']],
      ]);
    },
  );

  test('keeps shares and rules of the history, also in a datacenter that was set up by hand', async () => {
    const east = sharing(new Leader(), 'a/').record('history-rule-a', 'now');
    const snapshot = new Stored().record('history-rule-a', 'then').record('other', 1);
    const [edit] = await editsOf(east, snapshot);
    expect(Object.keys(edit ?? {})).toEqual(['metadata']);
    expect(rowsAfter(edit, snapshot)).toEqual(['history-rule-a "now"', 'key-shares', 'other']);
  });

  async function readRowAfter(east: Leader, snapshot: Stored, name: string): Promise<unknown> {
    const [edit] = await editsOf(east, snapshot);
    const row = Array.from(edit?.metadata?.([]) ?? []).find(({ Key }) => Key === name);
    return JSON.parse(row?.Value ?? 'null');
  }

  test('keeps the later entry of each site, unless the snapshot is of another authority', async () => {
    const row = 'members-secret-sites';
    const joined = { version: 1, removed: false, hub: 'east', key: '' };
    const removed = { ...joined, version: 2, removed: true };
    const list = (sites: object) => ({ sites: Object.entries(sites) });
    const now = list({ a: joined, b: removed });
    const then = list({ a: removed, b: joined, c: joined });
    const restoreFrom = (owner: string) =>
      readRowAfter(
        new Leader().founded().record(row, now),
        new Stored().founded(owner).record(row, then),
        row,
      );
    expect(await restoreFrom('east')).toEqual(list({ a: removed, b: removed, c: joined }));
    expect(await restoreFrom('west')).toEqual(now);
  });

  test.each([
    ['ends a share that only an old image has', 'a', 500, []],
    ['keeps shares that were changed after a revert', 'a', 0, [{ prefix: 'a/' }]],
    ['keeps shares if the snapshot is of another history', 'x', 500, [{ prefix: 'a/' }]],
  ])('%s', async (_, epoch, imageIndex, shares) => {
    const lineage = { name: 'east', clusterId: '', generation: 1, term: 1, restoredAtMs: 0 };
    const east = sharing(new Leader(), 'a/');
    east.record('primary-lineage', { ...lineage, epoch: 'b', earlier: [['a', imageIndex]] });
    const snapshot = new Stored().record('primary-lineage', { ...lineage, epoch, earlier: [] });
    snapshot.index = 1000;
    expect(await readRowAfter(east, sharing(snapshot), 'key-shares')).toMatchObject({ shares });
  });

  test('writes the members of the current store into the snapshot, with their access', async () => {
    const [gateway, authority] = [token('g', 'Datacenter west: gateway'), policy('agent-ca-west')];
    const east = new Leader().founded().tokens(gateway).policies(authority).gateways('west');
    east.catchUp = () => east.member('web').record('history-rule-a', 'now');
    const [edit] = await editsOf(east, new Stored());
    expect(rowsAfter(edit, new Stored())).toEqual([
      'agent-ca',
      'history-rule-a "now"',
      'members-node-web',
    ]);
    expect([edit?.tokens?.([]), edit?.policies?.([])]).toEqual([[gateway], [authority]]);
    expect(edit?.federationStates?.([])).toMatchObject([{ Datacenter: 'west' }]);
  });
});
