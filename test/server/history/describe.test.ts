/** What the history keeps of a changed row of each table, and what it never keeps. */

import { describe, expect, it } from 'vitest';
import * as acl from '../../../src/model/acl/acl.ts';
import { Node, NodeService } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { SourceIntention } from '../../../src/model/intention/intention.ts';
import { DirEntry } from '../../../src/model/kv/kv.ts';
import { Session } from '../../../src/model/kv/session.ts';
import { PreparedQuery } from '../../../src/model/prepared-query/prepared-query.ts';
import { DESCRIBERS, entryVersion, keyDraft } from '../../../src/server/history/describe.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import type { Table } from '../../../src/state/store/table.ts';
import * as tables from '../../../src/state/store/tables.ts';
import { decode } from '../../../src/wire/msgpack/schema.ts';
import { StoreHarness, sessionId } from '../../support/store/store-harness.ts';
import { draft, entryRow, textIn, version, withheld } from './builders.ts';

const SECRET = sessionId(7);
const PEM = '-----BEGIN EC PRIVATE KEY-----\nc2VjcmV0c2VjcmV0\n';

function storeWithToken() {
  const state = new StoreHarness();
  const Tokens = [acl.ACLToken.of({ AccessorID: sessionId(1), SecretID: SECRET })];
  state.apply(
    COMMAND_TYPES.ACLTokenSet,
    acl.ACLTokenBatchSetRequest,
    acl.ACLTokenBatchSetRequest.of({ Tokens }),
  );
  return state.view;
}

function described<Row>(table: Table<Row>, before: Row | undefined, after: Row | undefined) {
  return DESCRIBERS.get(table.slot)?.(before, after, new StoreHarness().view) ?? [];
}

const jsonIn = (one: Parameters<typeof textIn>[0]): unknown => JSON.parse(textIn(one) ?? 'null');

describe('a key', () => {
  const row = (text: string | null, more: Partial<DirEntry> = {}) =>
    DirEntry.of({
      Key: 'a',
      Value: text === null ? null : Buffer.from(text),
      ModifyIndex: 1,
      ...more,
    });
  const of = (before?: DirEntry, after?: DirEntry, isLocking = false) =>
    keyDraft(before, after, storeWithToken(), isLocking);

  it('has its value, flags and index before and after', () => {
    const [first, second] = [row('1', { Flags: 7n }), row(null, { ModifyIndex: 2 })];
    const [Old, New] = [version('1', 1, { Flags: 7n }), version(null, 2)];
    expect(of(undefined, first)).toEqual(draft({ Action: 'created', New: Old }));
    expect(of(first, second)).toEqual(draft({ Action: 'changed', Old, New }));
    expect(of(first, undefined)).toEqual(draft({ Action: 'deleted', Old }));
  });

  it.each([
    [PEM, true],
    [SECRET, true],
    [`${SECRET}\r\n`, true],
    [sessionId(8), false],
    ['-----BEGIN CERTIFICATE-----\nc2VjcmV0c2VjcmV0\n', false],
  ])('with the value %j is a secret: %s', (text, isSecret) => {
    const Value = new Uint8Array(Buffer.from(`..${text}`)).subarray(2);
    const { New } = of(undefined, row(null, { Value, Flags: 3n }));
    expect([textIn(New), New?.Flags, New?.Index]).toEqual([isSecret ? '<secret>' : text, 3n, 1]);
  });

  const held = () => row('1', { Session: 's' });
  it.each([
    ['is acquired', row('1'), held(), 'lock', 'acquired'],
    ['is created with a lock', undefined, row(null, { Session: 's' }), 'lock', 'acquired'],
    ['gets a value with a lock', undefined, held(), 'key', 'created and acquired'],
    ['is changed with a release', held(), row('2'), 'key', 'changed and released'],
    [
      'is changed with the flags of a lock',
      row('1'),
      row('2', { Flags: 0x2ddccbc058a50c18n }),
      'key',
      '',
    ],
    ['gets the flags of a lock', row('1'), row('1', { Flags: 0x2ddccbc058a50c18n }), 'key', ''],
    ['is released', held(), row('1'), 'lock', 'released'],
    ['is written while it is held', held(), held(), 'key', ''],
    ['is deleted while it is held', held(), undefined, 'key', ''],
    ['has the flags of a lock', undefined, row(null, { Flags: 0x2ddccbc058a50c18n }), 'lock', ''],
    ['had those of a semaphore', row(null, { Flags: 0xe0f69a2baa414de0n }), undefined, 'lock', ''],
    ['belongs to a remote command', undefined, row('1', { Key: '_rexec/x' }), 'lock', ''],
  ])('that %s has its kind and text', (_, before, after, Kind, Text) => {
    expect(of(before, after)).toMatchObject({ Kind, Text });
  });

  it('is a lock if the command is about one', () => {
    expect(of(held(), held(), true).Kind).toBe('lock');
  });
});

describe('a config entry', () => {
  const web = (Protocol: string, index: number) =>
    entryRow('service-defaults', 'web', { Protocol }, index);
  const of = described.bind(null, tables.configEntriesTable);

  it('is stored without its indexes, so that a write of the same settings is no change', () => {
    const [Old, New] = [
      { Bytes: web('tcp', 0).body, Index: 3, Withheld: '' },
      { Bytes: web('http', 0).body, Index: 4 },
    ];
    expect(of(web('tcp', 3), web('http', 4))).toMatchObject([
      { Kind: 'config', Name: 'service-defaults/web', Action: 'changed', Old, New },
    ]);
    expect(of(web('tcp', 3), undefined)).toMatchObject([{ Action: 'deleted', Old }]);
    expect(of(undefined, web('http', 4))).toMatchObject([{ Action: 'created', New }]);
    expect(of(web('tcp', 3), web('tcp', 4))).toEqual([]);
  });

  it('is not recorded if the leader derives it', () => {
    expect(of(undefined, entryRow('bound-api-gateway', 'edge'))).toEqual([]);
  });

  const keySet = (kty: string) => ({
    JSONWebKeySet: { Local: { JWKS: btoa(JSON.stringify({ keys: [{ kty }] })) } },
  });
  it.each([
    ['inline-certificate', {}, 'secret'],
    ['proxy-defaults', { Config: { key: PEM } }, 'secret'],
    ['jwt-provider', keySet('oct'), 'secret'],
    ['jwt-provider', keySet('RSA'), ''],
    ['service-defaults', keySet('oct'), ''],
  ])('of the kind %s with %j is withheld as %j', (kind, fields, Withheld) => {
    expect(entryVersion(entryRow(kind, 'x', fields, 5))).toMatchObject({ Withheld, Index: 5 });
  });

  it('with a secret is a change at each write', () => {
    const of5 = (index: number) => entryRow('inline-certificate', 'x', {}, index);
    expect(of(of5(5), of5(6))).toMatchObject([
      { Old: withheld('secret', 5), New: withheld('secret', 6) },
    ]);
  });
});

describe('an entry of intentions', () => {
  const entry = (Sources: readonly object[], index = 1, more = {}) =>
    entryRow('service-intentions', 'db', { Sources, ...more }, index);
  const web = (more = {}) => ({ Name: 'web', Action: 'allow', ...more });
  const lines = (before?: ReturnType<typeof entry>, after?: ReturnType<typeof entry>) =>
    described(tables.configEntriesTable, before, after).map(({ Name, Text }) => `${Name}: ${Text}`);
  const http = (Action: string) => web({ Action: '', Permissions: [{ Action }] });

  it('is recorded as its intentions, each with the services whose rights show it', () => {
    const after = entry([web({ Action: 'deny' }), web({ Peer: 'shop' })], 4);
    const [own, ofPeer] = described(tables.configEntriesTable, entry([web()], 3), after);
    expect(own).toMatchObject({
      Kind: 'intention',
      Service: 'db',
      Node: 'web',
      Old: { Index: 3 },
      New: { Index: 4 },
    });
    expect(decode(SourceIntention, own?.Old?.Bytes ?? Buffer.alloc(0))).toMatchObject(web());
    expect(ofPeer).toMatchObject({
      Name: 'peer:shop/web -> db',
      Service: 'db',
      Node: '',
      Old: null,
    });
  });

  it.each([
    [undefined, [web()], ['web -> db: created (allow)']],
    [[web()], undefined, ['web -> db: deleted (allow)']],
    [[web()], [web({ Action: 'deny' })], ['web -> db: allow -> deny']],
    [[web()], [http('deny')], ['web -> db: allow -> HTTP rules']],
    [[http('allow')], [http('deny')], ['web -> db: changed (HTTP rules)']],
    [[web()], [web({ Description: 'why' })], ['web -> db: changed (allow)']],
    [[web()], [web({ LegacyMeta: { a: 'b' } })], ['web -> db: changed (allow)']],
    [[web()], [web(), web({ Name: 'api' })], ['api -> db: created (allow)']],
    [[web()], [web({ Precedence: 9, LegacyID: 'id', LegacyMeta: {}, Permissions: [] })], []],
  ])('from %j to %j has the lines %j', (before, after, expected) => {
    expect(lines(before && entry(before), after && entry(after, 2))).toEqual(expected);
  });

  it.each([
    [{ Meta: { team: 'a' } }, true],
    [{ JWT: { Providers: [{ Name: 'okta' }] } }, true],
    [{ Meta: {} }, false],
  ])('that gets %j is also recorded as a whole: %s', (more, isWhole) => {
    expect(lines(entry([web()]), entry([web({ Action: 'deny' })], 2, more))).toEqual([
      ...(isWhole ? ['service-intentions/db: '] : []),
      'web -> db: allow -> deny',
    ]);
  });
});

describe('a check', () => {
  const DEFINED = {
    Name: 'Disk',
    Notes: 'n',
    ServiceID: 'web1',
    Type: 'http',
    Interval: '5s',
    Timeout: '1s',
  };
  const check = (more: Partial<HealthCheck> = {}) =>
    HealthCheck.of({
      Node: 'n1',
      CheckID: 'c',
      ServiceName: 'web',
      Status: 'passing',
      Output: 'password',
      ...DEFINED,
      ...more,
    });
  const of = described.bind(null, tables.checksTable);
  const about = { Name: 'n1/c', Node: 'n1', Service: 'web' };

  it('is kept without its output, and with its first status', () => {
    const one = version(JSON.stringify(DEFINED), 0);
    expect(of(undefined, check())).toEqual([
      draft({ Kind: 'check', ...about, Action: 'created', Text: 'created (passing)', New: one }),
    ]);
    expect(of(check(), undefined)).toEqual([
      draft({ Kind: 'check', ...about, Action: 'deleted', Old: one }),
    ]);
    expect(of(check(), check({ Output: 'other' }))).toEqual([]);
  });

  it.each(Object.keys(DEFINED))('changes with its %s', (field) => {
    expect(of(check(), check({ [field]: 'other' }))).toMatchObject([
      { Kind: 'check', Action: 'changed' },
    ]);
  });

  it.each([
    ['web', 'The check "Disk" of web on n1 is critical.'],
    ['', 'The check "Disk" of n1 is critical.'],
  ])('of the service %j says when its status changes', (ServiceName, Text) => {
    const state = { Action: 'critical', Health: 'critical', Text };
    expect(of(check({ ServiceName }), check({ ServiceName, Status: 'critical' }))).toEqual([
      draft({ Kind: 'health', ...about, Service: ServiceName, ...state }),
    ]);
  });

  it('of gossip is left to the events of members', () => {
    expect(of(undefined, check({ CheckID: 'serfHealth' }))).toEqual([]);
  });

  it('that moves to another service shows no reader the version of the other one', () => {
    expect(of(check(), check({ ServiceName: 'db' }))).toMatchObject([
      { Service: 'web', New: null },
      { Service: 'db', Old: null },
    ]);
  });
});

describe('other rows', () => {
  const service = (Service: string, Port = 80) => ({
    node: 'n1',
    service: NodeService.of({ ID: 'id', Service, Port }),
  });
  const query = (Name: string, Token = '') => PreparedQuery.of({ Name, Token });
  const token = (more = {}) =>
    acl.ACLToken.of({ AccessorID: 'id', SecretID: SECRET, Hash: Buffer.from('hash'), ...more });
  const Hash = Buffer.from('hash');
  const method = acl.ACLAuthMethod.of({ Name: 'k8s', Config: { JWT: SECRET } as never });

  it.each([
    [
      tables.nodesTable,
      Node.of({ Node: 'n1' }),
      { Kind: 'node', Name: 'n1', Node: 'n1' },
      { Node: 'n1' },
    ],
    [
      tables.servicesTable,
      service('web'),
      { Kind: 'service', Name: 'n1/id', Node: 'n1', Service: 'web' },
      { Port: 80 },
    ],
    [
      tables.sessionsTable,
      Session.of({ ID: 's', Node: 'n1' }),
      { Kind: 'session', Name: 's', Node: 'n1' },
      { ID: 's' },
    ],
    [
      tables.preparedQueriesTable,
      query('q', SECRET),
      { Kind: 'query', Name: 'q' },
      { Name: 'q', Token: '<hidden>' },
    ],
    [tables.preparedQueriesTable, query('q'), { Kind: 'query', Name: 'q' }, { Token: '' }],
    [
      tables.aclTokensTable,
      token({ Description: 'ci' }),
      { Kind: 'acl', Name: 'token/id', Text: 'created (ci)' },
      { AccessorID: 'id', SecretID: '<hidden>' },
    ],
    [
      tables.aclTokensTable,
      token({ AuthMethod: 'k8s' }),
      { Kind: 'login', Name: 'id' },
      { AuthMethod: 'k8s' },
    ],
    [
      tables.aclPoliciesTable,
      acl.ACLPolicy.of({ Name: 'p', Rules: 'r', Hash }),
      { Kind: 'acl', Name: 'policy/p' },
      { Rules: 'r' },
    ],
    [
      tables.aclRolesTable,
      acl.ACLRole.of({ Name: 'r', Hash }),
      { Kind: 'acl', Name: 'role/r' },
      { Name: 'r' },
    ],
    [
      tables.aclBindingRulesTable,
      acl.ACLBindingRule.of({ ID: 'b' }),
      { Kind: 'acl', Name: 'binding-rule/b' },
      { ID: 'b' },
    ],
    [tables.aclAuthMethodsTable, method, { Kind: 'acl', Name: 'auth-method/k8s' }, { Name: 'k8s' }],
  ])('are kept as JSON without secrets or hashes, number %#', (table, row, about, json) => {
    const [created] = described(table as Table<unknown>, undefined, row);
    expect({ ...created, New: null }).toEqual(draft({ Action: 'created', ...about }));
    expect(jsonIn(created?.New)).toMatchObject(json);
    expect(textIn(created?.New)).not.toMatch(new RegExp(`${SECRET}|${btoa('hash')}`));
    expect(described(table as Table<unknown>, row, undefined)).toMatchObject([
      { Name: about.Name, Action: 'deleted', Old: created?.New },
    ]);
  });

  it('are deleted and created if the name changes by which rights apply', () => {
    const actions = (drafts: readonly { Action: string }[]) =>
      drafts.map(({ Action }) => Action).join();
    expect(actions(described(tables.servicesTable, service('web'), service('web', 81)))).toBe(
      'changed',
    );
    expect(actions(described(tables.servicesTable, service('web'), service('db')))).toBe(
      'deleted,created',
    );
    expect(actions(described(tables.preparedQueriesTable, query('a'), query('b')))).toBe(
      'deleted,created',
    );
  });
});
