/** The history, its undo and the audit stream in two datacenters of whole agents, as users reach them. */

import { beforeAll, describe, expect, it } from 'vitest';
import type { UndoPlan } from '../../../src/model/history/undo.ts';
import { answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { beyondLimits } from '../../support/beyond-limits.ts';
import { TwoDatacenters } from '../../support/two-datacenters/datacenters.ts';
import { filesAt, historyAt, savedAt } from '../../support/two-datacenters/history.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';

useRepeatableSignatures();
useSynchronousZlib();

const SERVERS = ['server1', 'server2', 'server3'];
const PEM = `-----BEGIN PRIVATE KEY-----\n${'c2VjcmV0'.repeat(8)}\n-----END PRIVATE KEY-----`;

let sites: TwoDatacenters;

beforeAll(async () => {
  sites = await TwoDatacenters.start({ seed: 1, servers: 3, more: { audit: { enabled: true } } });
});

const root = <T = unknown>(line: string, body?: unknown) =>
  sites.root<T>(sites.agent('client1'), line, body);
const ask = (line: string, token = ROOT, body?: unknown) =>
  sites.ask(sites.agent('client1'), line, token, body);
const list = (parameters: string, token = ROOT) => historyAt(sites, 'client1', parameters, token);
const texts = async (parameters: string) => (await list(parameters)).map(({ Text }) => Text);
const lastId = async (parameters: string) => (await list(parameters)).at(-1)?.ID;
const valueAt = async (key: string) => {
  const { status, text } = await ask(`GET /v1/kv/${key}?raw`);
  return status === 404 ? undefined : text.replaceAll('"', '');
};

async function undo(parameters: string, status = 200): Promise<UndoPlan> {
  const answer = await ask(`PUT /v1/history/undo?${parameters}`);
  expect(answer.status, answer.text).toBe(status);
  return JSON.parse(answer.text);
}

/** A moment between two writes. */
async function mark(): Promise<string> {
  await sites.simulation.run(50);
  const time = new Date(sites.users[0].world.clock.now()).toISOString();
  await sites.simulation.run(50);
  return time;
}

const setAll = (keys: readonly string[]) =>
  root(
    'PUT /v1/txn',
    keys.map((Key) => ({ KV: { Verb: 'set', Key, Value: btoa(`of ${Key}`), Flags: 7 } })),
  );

describe('reading', () => {
  it('names the token and the client of a write that came through another datacenter', async () => {
    const { secret, accessor } = await sites.token(
      'service "stock" { policy = "write", intentions = "write" }',
      { Description: 'deploy' },
    );
    await sites.simulation.run(3_000);
    const line = 'PUT /v1/connect/intentions/exact?source=till&destination=stock';
    for (const Action of ['allow', 'deny'])
      await sites.ask(sites.agent('client9'), line, secret, { Action });
    await sites.simulation.run(3_000);
    expect(await list('kind=intention&by=deploy')).toMatchObject([
      { Text: 'intention till -> stock: created (allow)' },
      {
        Text: 'intention till -> stock: allow -> deny',
        Datacenter: 'dc1',
        Token: accessor,
        From: '10.9.0.1',
        CanUndo: true,
      },
    ]);
    expect((await list('kind=intention'))[0]?.Via?.slice(0, 2)).toEqual(['10.2.1.1', '10.2.0.1']);
    expect(await list('kind=intention')).toHaveLength(2);
    expect((await list('kind=intention&dc=dc2')).at(-1)).toMatchObject({ By: 'replication' });
  });

  it('lists an event once, although every server has seen it', async () => {
    expect(
      (await texts('kind=leader&dc=dc1')).filter((text) => text.includes('is the leader')),
    ).toHaveLength(1);
    expect((await texts('kind=link&dc=dc1')).at(-1)).toBe('dc1 reaches dc2.');
    expect(await root('GET /v1/history?kind=link&dc=dc1&limit=1')).toMatchObject({
      Entries: [{ Text: 'dc1 reaches dc2.' }],
    });
  });

  it('lists a command with its author', async () => {
    await root('PUT /v1/operator/autopilot/configuration', { CleanupDeadServers: false });
    await sites.simulation.run(200);
    expect((await list('kind=command')).at(-1)).toMatchObject({
      Text: 'command operator autopilot set-config',
      From: '10.9.0.1',
      By: 'caller',
    });
  });

  it('keeps locks, sessions and a flapping check from filling the list', async () => {
    const since = await mark();
    const { ID } = await root<{ ID: string }>('PUT /v1/session/create', { LockDelay: '0s' });
    for (let round = 0; round < 12; round++) {
      await root(`PUT /v1/kv/leader?${round % 2 === 0 ? 'acquire' : 'release'}=${ID}`, 'me');
      const Check = {
        CheckID: 'disk',
        Name: 'disk',
        Status: round % 2 === 0 ? 'passing' : 'critical',
      };
      await root('PUT /v1/catalog/register', { Node: 'far', Address: '10.5.0.1', Check });
    }
    const usual = await texts(`since=${since}`);
    expect(usual.slice(0, 3)).toEqual([
      'key leader: created and acquired',
      'node far: created',
      'check far/disk: created (passing)',
    ]);
    expect(usual.slice(3)).toHaveLength(4);
    expect(usual[3]).toContain('It is flapping');
    expect(await texts(`since=${since}&all`)).toHaveLength(2 + 11 + 12 + 1);
  });

  it('folds a write of many keys below what their names share, however long those are', async () => {
    const since = await mark();
    const long = (middle: string) =>
      `deep/er/${'~'.repeat(100_000)}${middle}${'~'.repeat(100_000)}`;
    const keys = [...[...'012345678'].map((last) => `deep/er/${last}`), long('a'), long('b')];
    const body = keys.map((Key) => ({ KV: { Verb: 'set', Key } }));
    const { context } = sites.agent('client1').running ?? expect.fail('the agent does not run');
    const earlier = { context: { ...context, rpc: beyondLimits(context.rpc) } };
    await sites.simulation.settle(answerOf(earlier, 'PUT', '/v1/txn', { token: ROOT, body }));
    expect(await texts(`kind=key&since=${since}`)).toEqual(['11 keys below deep/er/: created']);
  });

  it('applies the rights that a token has today', async () => {
    const token = await sites.token('key_prefix "team/" { policy = "read" }');
    await root('PUT /v1/kv/team/a', '1');
    expect(
      (await list('dc=dc1&all', token.secret)).map(({ Name, Token }) => [Name, Token]),
    ).toEqual([['team/a', undefined]]);
    expect(await list('dc=dc1&by=Initial%20Management%20Token', token.secret)).toEqual([]);
    await token.setRules('key_prefix "other/" { policy = "read" }');
    await sites.simulation.run(200);
    expect(await list('dc=dc1&all', token.secret)).toEqual([]);
    expect((await ask('PUT /v1/history/undo?prefix=other/&at=1s', token.secret)).status).toBe(403);
  });

  it('shows a reader of one service nothing of another that had the same ID', async () => {
    const token = await sites.token(
      'node_prefix "" { policy = "read" } service "open" { policy = "read" } query "open" { policy = "read" }',
    );
    for (const name of ['closed', 'open']) {
      const Check = { CheckID: 'same', Name: `of ${name}`, ServiceID: 'same' };
      const Service = { ID: 'same', Service: name };
      await root('PUT /v1/catalog/register', {
        Node: 'twice',
        Address: '10.5.0.2',
        Service,
        Check,
      });
    }
    const query = (Name: string) => ({ Name, Service: { Service: Name } });
    const { ID } = await root<{ ID: string }>('POST /v1/query', query('closed'));
    await ask(`PUT /v1/query/${ID}`, ROOT, query('open'));
    const seen = await list('dc=dc1&kind=service,query&values', token.secret);
    expect(seen.map(({ Text }) => Text)).toEqual([
      'service twice/same: created',
      'prepared query open: created',
    ]);
    expect(JSON.stringify(seen)).not.toContain('closed');
  });

  it.each([
    'since=yesterday',
    'kind=keys',
    'limit=0',
    'id=x',
    'before=1',
    'until=2026-02-31T00:00:00Z',
  ])('refuses %s', async (parameter) =>
    expect((await ask(`GET /v1/history?${parameter}`)).status).toBe(400),
  );
});

describe('undo', () => {
  it('brings back 10,000 deleted keys, and keeps the one that was written since', async () => {
    const keys = Array.from({ length: 10_000 }, (_, at) => `shop/${at}`);
    for (let at = 0; at < keys.length; at += 125) await setAll(keys.slice(at, at + 125));
    const before = await mark();
    await root('DELETE /v1/kv/shop/?recurse');
    await root('PUT /v1/kv/shop/5', 'newer');
    const [deletion] = await list(`kind=key&since=${before}`);
    expect(deletion).toMatchObject({ Text: '10000 keys below shop/: deleted', Count: 10_000 });
    expect(await undo(`prefix=shop/&at=${before}&dry-run`)).toMatchObject({
      Restored: 9_999,
      Kept: 1,
      Applied: false,
    });
    const done = await undo(`id=${deletion?.ID}`);
    expect(done).toMatchObject({ Restored: 9_999, Kept: 1, Forcible: 1, Applied: true });
    expect(done.Steps.at(-1)).toMatchObject({ Name: 'shop/5', Action: 'keep' });
    expect(await root<string[]>('GET /v1/kv/shop/?keys')).toHaveLength(10_000);
    expect(await root('GET /v1/kv/shop/77')).toMatchObject([
      { Value: btoa('of shop/77'), Flags: 7 },
    ]);
    expect(await valueAt('shop/5')).toBe('newer');
  }, 600_000);

  it('refuses what has changed since, unless it is forced, and keeps what came after the plan', async () => {
    for (const value of ['1', '2', '3']) await root('PUT /v1/kv/mode', value);
    const id = (await list('kind=key&name=mode'))[1]?.ID;
    expect((await undo(`id=${id}&force=false`, 409)).Refusal).toContain('it was written since');
    const plan = await undo(`id=${id}&force&dry-run`);
    await root('PUT /v1/kv/mode', '4');
    expect((await undo(`id=${id}&force&planned=${plan.Index}`, 409)).Refusal).toContain(
      'after the plan',
    );
    await undo(`id=${id}&force`);
    expect(await valueAt('mode')).toBe('1');
    await undo(`id=${await lastId('kind=key&name=mode')}`);
    expect(await valueAt('mode')).toBe('4');
  });

  it('puts a prefix back as it was, also after a transaction that replaced it', async () => {
    await setAll(['site/a', 'site/b']);
    const at = await mark();
    const set = (Key: string) => ({ KV: { Verb: 'set', Key, Value: btoa('new') } });
    await root('PUT /v1/txn', [
      { KV: { Verb: 'delete-tree', Key: 'site/' } },
      set('site/a'),
      set('site/c'),
    ]);
    expect(await undo(`prefix=site/&at=${at}`)).toMatchObject({ Restored: 2, Kept: 1 });
    expect(await undo(`prefix=site/&at=${at}&force`)).toMatchObject({ Deleted: 1, Unchanged: 2 });
    expect([await valueAt('site/a'), await valueAt('site/b'), await valueAt('site/c')]).toEqual([
      'of site/a',
      'of site/b',
      undefined,
    ]);
  });

  it('names a key that it keeps for its lock', async () => {
    const { ID } = await root<{ ID: string }>('PUT /v1/session/create', {});
    await root('PUT /v1/kv/holder', 'nobody');
    const at = await mark();
    await root(`PUT /v1/kv/holder?acquire=${ID}`, 'me');
    expect((await undo(`name=holder&at=${at}`, 409)).Refusal).toContain('holds its lock');
  });

  it('says when the history does not reach back', async () => {
    expect((await undo('prefix=site/&at=3d&force', 409)).Refusal).toContain(
      'no longer reaches back',
    );
  });

  it.each([
    ['service-defaults/web', { Protocol: 'http' }, { Protocol: 'grpc' }],
    [
      'proxy-defaults/global',
      { Config: { local_connect_timeout_ms: 1000 } },
      { Config: { a: 'b' } },
    ],
    ['mesh/mesh', { TransparentProxy: { MeshDestinationsOnly: true } }, {}],
  ])('puts back the config entry %s', async (name, first, second) => {
    const [Kind, Name] = name.split('/');
    const named = Kind === 'mesh' ? { Kind } : { Kind, Name };
    await root('PUT /v1/config', { ...named, ...first });
    await root('PUT /v1/config', { ...named, ...second });
    const [created, changed] = await list(`kind=config&name=${name}&values`);
    expect(JSON.parse(changed?.Old?.Text ?? '')).toMatchObject(first);
    await undo(`id=${changed?.ID}`);
    expect(await root(`GET /v1/config/${name}`)).toMatchObject(first);
    await undo(`id=${created?.ID}`);
    expect((await ask(`GET /v1/config/${name}`)).status).toBe(404);
  });

  it('puts back one intention, and leaves the others of its destination', async () => {
    const put = (source: string, Action: string) =>
      root(`PUT /v1/connect/intentions/exact?source=${source}&destination=db`, { Action });
    await put('web', 'allow');
    await put('web', 'deny');
    const id = await lastId('kind=intention');
    await put('api', 'deny');
    await undo(`id=${id}`);
    expect(await root('GET /v1/config/service-intentions/db')).toMatchObject({
      Sources: [
        { Name: 'web', Action: 'allow' },
        { Name: 'api', Action: 'deny' },
      ],
    });
  });

  it('leaves the IDs of intentions that have them', async () => {
    const body = { SourceName: 'a', DestinationName: 'old', Action: 'allow' };
    const { ID } = await root<{ ID: string }>('POST /v1/connect/intentions', body);
    await root(`PUT /v1/connect/intentions/${ID}`, { ...body, Action: 'deny' });
    await undo(`id=${await lastId('kind=intention')}`);
    expect(await root(`GET /v1/connect/intentions/${ID}`)).toMatchObject({ Action: 'allow' });
  });
});

describe('secrets', () => {
  const onDisks = async (directory: string) => {
    await sites.simulation.run(3_000);
    const all: string[] = [];
    for (const { name } of sites.agents) all.push(await filesAt(sites, name, directory));
    return all.join();
  };

  it('are in no file of the history or the audit stream', async () => {
    const { secret } = await sites.token('');
    await root('PUT /v1/kv/tls/key', PEM);
    await root('PUT /v1/txn', [
      { KV: { Verb: 'set', Key: 'ci/token', Value: btoa(`${secret}\n`) } },
    ]);
    await root('POST /v1/query', { Name: 'q', Token: secret, Service: { Service: 'db' } });
    const Definition = { HTTP: 'http://far/', Header: { Authorization: ['Basic hunter2'] } };
    await root('PUT /v1/catalog/register', {
      Node: 'far',
      Address: '10.5.0.1',
      Check: { CheckID: 'c', Name: 'c', Output: 'hunter2', Definition },
    });
    await ask(`PUT /v1/kv/x?token=${secret}`, '');
    await ask(`PUT /v1/acl/clone/${secret}`, secret);
    const stored = `${await onDisks('/data/history')}${await onDisks('/data/audit')}`;
    expect(stored).toContain('tls/key');
    for (const text of [ROOT, secret, 'c2VjcmV0', 'hunter2']) expect(stored).not.toContain(text);
    expect(await list('kind=key&name=tls/key&values')).toMatchObject([
      { New: { Withheld: 'secret' } },
    ]);
  });

  it('are erased on every server, also on one that was away, and do not come back as an old value', async () => {
    await root('PUT /v1/kv/db/password', 'first-password');
    await root('PUT /v1/kv/db/password', 'second-password');
    expect(await onDisks('/data/history')).toContain('first-password');
    const away = sites.agent('server3');
    away.end('kill');
    await sites.eventually(60_000, async () =>
      (await ask('PUT /v1/history/erase?name=db/password')).status === 200 ? [] : ['refused'],
    );
    await root('PUT /v1/kv/db/password', 'plain');
    away.start();
    await sites.eventually(
      60_000,
      async () => (await onDisks('/data/history')).match(/\w+-password/g) ?? [],
    );
    expect((await list('kind=key&name=db/password&values')).map(({ New }) => New)).toEqual([
      { Withheld: 'erased' },
      { Withheld: 'erased' },
      { Text: '"plain"' },
    ]);
    expect((await undo(`id=${await lastId('kind=key&name=db/password')}`, 409)).Refusal).toContain(
      'erased',
    );
  });

  it('are erased from the intentions of an entry', async () => {
    const body = { Action: 'allow', Description: 'pasted-by-mistake' };
    await root('PUT /v1/connect/intentions/exact?source=web&destination=safe', body);
    await sites.simulation.run(3_000);
    expect(await filesAt(sites, 'server1', '/data/history')).toContain(body.Description);
    await root('PUT /v1/history/erase?kind=config&name=service-intentions/safe');
    await sites.simulation.run(3_000);
    expect(await filesAt(sites, 'server1', '/data/history')).not.toContain(body.Description);
    expect(await list('kind=intention&name=safe&values')).toMatchObject([
      { New: { Withheld: 'erased' } },
    ]);
  });

  it('are not recorded below an excluded prefix', async () => {
    await root('PUT /v1/history/exclusions?prefix=vault/');
    const at = await mark();
    await root('PUT /v1/kv/vault/a', 'sealed-value');
    expect(await root('GET /v1/history/exclusions')).toEqual({ Prefixes: ['vault/'] });
    expect((await undo(`name=vault/a&at=${at}`, 409)).Refusal).toContain('excluded');
    await root('DELETE /v1/history/exclusions?prefix=vault/');
    await root('DELETE /v1/kv/vault/a');
    expect(await texts('kind=key&prefix=vault/')).toEqual(['key vault/a: deleted']);
    expect(await onDisks('/data/history')).not.toContain('sealed-value');
    expect((await undo(`prefix=vault/&at=${at}&dry-run`)).Warnings[0]).toContain('excluded');
  });
});

describe('the audit stream', () => {
  const linesAt = async (agent: string): Promise<Record<string, unknown>[]> =>
    (await filesAt(sites, agent, '/data/audit'))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line));

  it('has a write however its path is spelled', async () => {
    const { secret, accessor } = await sites.token('key_prefix "" { policy = "write" }');
    const paths = [
      '/v1/kv/%6Fdd',
      '/v1/%6Bv/odd',
      '//v1/kv/odd',
      '/v1/kv/odd%0A?x=%zz',
      '/v1/x/../kv/odd',
    ];
    for (const path of paths) await ask(`PUT ${path}`, secret, 'x');
    await sites.simulation.run(3_000);
    const lines = (await linesAt('client1')).filter(({ Token }) => Token === accessor);
    expect(lines).toHaveLength(paths.length);
  });

  it('has writes, refusals and logins, and no read that succeeds', async () => {
    const { secret, accessor } = await sites.token('key "mine" { policy = "write" }', {
      Description: 'till',
    });
    await ask('PUT /v1/kv/mine', secret, 'x');
    await ask('PUT /v1/kv/mine?cas=0&pretty', secret, 'y');
    await ask('GET /v1/kv/mine', secret);
    await ask('GET /v1/kv/theirs', secret);
    await ask('PUT /v1/txn', secret, [{ KV: { Verb: 'delete', Key: 'theirs' } }]);
    await ask('POST /v1/acl/login', '', { AuthMethod: 'none', BearerToken: 'bearer-secret' });
    await sites.simulation.run(3_000);
    expect((await linesAt('client1')).filter(({ Token }) => Token === accessor)).toMatchObject([
      {
        Type: 'http',
        Operation: 'PUT /v1/kv/mine',
        Outcome: 'done',
        From: '10.9.0.1',
        TokenName: 'till',
      },
      { Operation: 'PUT /v1/kv/mine', Outcome: 'failed' },
      { Operation: 'GET /v1/kv/theirs', Outcome: 'refused', Status: 403 },
      { Operation: 'PUT /v1/txn', Outcome: 'refused' },
    ]);
    const ofServers = [];
    for (const name of SERVERS) ofServers.push(...(await linesAt(name)));
    for (const line of [
      {
        Type: 'rpc',
        Operation: 'KVS.Apply',
        Name: 'mine',
        Token: accessor,
        From: '10.9.0.1',
        Outcome: 'done',
      },
      { Type: 'rpc', Operation: 'KVS.Get', Name: 'theirs', Outcome: 'refused' },
      { Type: 'login', Name: 'none', Outcome: 'refused' },
    ]) {
      expect(ofServers).toContainEqual(expect.objectContaining(line));
    }
    expect(JSON.stringify(ofServers)).not.toContain('bearer-secret');
  });

  it('marks the end of a process that was killed', async () => {
    expect(
      (await linesAt('server3'))
        .filter(({ Type }) => Type === 'gap' || Type === 'start')
        .map(({ Type }) => Type),
    ).toEqual(['start', 'gap', 'start']);
  });
});

it('marks a restored snapshot as a gap, over which no undo goes', async () => {
  const at = await mark();
  const restore = await savedAt(sites, 'server1');
  await restore();
  await sites.simulation.run(2_000);
  const entries = await list(`dc=dc1&since=${at}&kind=command`);
  expect(entries.map(({ Kind, Name }) => `${Kind} ${Name}`).sort()).toEqual([
    'command snapshot restore',
    'command snapshot save',
    'gap ',
  ]);
  expect((await undo(`prefix=shop/&at=${at}`, 409)).Refusal).toContain('has a gap');
});

it('keeps erasures and exclusions through a restore, also for a server that was away', async () => {
  const restore = await savedAt(sites, 'server1');
  await root('PUT /v1/kv/mail/password', 'leaked-phrase');
  await sites.simulation.run(3_000);
  expect(await filesAt(sites, 'server3', '/data/history')).toContain('leaked-phrase');
  const away = sites.agent('server3');
  away.end('kill');
  for (const rule of ['erase?name=mail/password', 'exclusions?prefix=safe/']) {
    await sites.eventually(60_000, async () =>
      (await ask(`PUT /v1/history/${rule}`)).status === 200 ? [] : ['refused'],
    );
  }
  await restore();
  away.start();
  await sites.eventually(
    60_000,
    async () => (await filesAt(sites, 'server3', '/data/history')).match(/leaked-phrase/g) ?? [],
  );
  expect(await root('GET /v1/history/exclusions')).toEqual({ Prefixes: ['safe/'] });
});
