/** Goal: the methods `Backup.…` answer only the caller that they are for, and say what they lack. */

import { describe, expect, test } from 'vitest';
import { ordersIn, writeOrders, writeResult } from '../../../src/federation/backups/records.ts';
import { ensureSigningKey, proofKeysIn } from '../../../src/federation/backups/signing.ts';
import { ticketFor, ticketHash } from '../../../src/federation/backups/tickets.ts';
import { writeHub } from '../../../src/federation/sites/records.ts';
import { DCSpecificRequest } from '../../../src/model/blocks.ts';
import {
  BackupOrder,
  BackupQuery,
  KeeperReply,
  type KeeperRequest,
  MirrorRequest,
  ProofKeysRequest,
  StoreStatus,
  TicketRequest,
} from '../../../src/model/federation/backup.ts';
import * as method from '../../../src/rpc/methods/backup.ts';
import { SITE_KEEP } from '../../../src/rpc/methods/sites.ts';
import {
  asText,
  errorOf,
  HOUR,
  NOW,
  never,
  plainName,
  SECOND,
  SETTINGS,
  sealedName,
  upTo,
} from '../../federation/backups/builders.ts';
import { east, from, westName, writing } from '../backups/keeper-servers.ts';
import { recoveryKey } from '../backups/leader.ts';
import { gateway, setGateways, setSites } from '../restoring/drafts.ts';

type East = ReturnType<typeof east>;
const [A, B] = [westName(1), westName(2)];
const OFF = 'the server is not running; if it is gone for good, expel it';
const S3 = { ...SETTINGS.s3, url: 'no URL' };
const keptBy = ({ raftApply }: East, ...keepers: string[]) =>
  writeOrders(raftApply, { recipients: [], keepers, ordered: 3 });

describe('the status', () => {
  const statusOf = ({ on }: East) => on('a').call(method.BACKUP_STATUS, DCSpecificRequest.zero());

  test('of a datacenter without backups has no store', async () => {
    expect(await statusOf(east(['a'], { settings: { enabled: false } }))).toEqual({
      ...{ Datacenter: 'east', Enabled: false, RecoveryKeys: 0, Ordered: 0, Served: 0, Stores: [] },
      ...{ DialsOut: false, HasConfigFile: false, Signer: '', ProofKeys: 0, RestoreFrom: [] },
      HubAddresses: [],
    });
  });

  test('offers for a restore the gateways of keepers that outlast this datacenter', async () => {
    const scene = east(['a'], { settings: { recipients: ['one', 'two'] } });
    await keptBy(scene, 'west', 'north');
    await writeResult(scene.raftApply, { served: 2, atMs: 0, failures: 0, digest: '', stores: [] });
    const { signer } = await ensureSigningKey(
      scene.view(),
      scene.raftApply,
      scene.on('a').world.random,
    );
    await setGateways(scene, 'east', gateway(1), gateway(2, 'dials out'));
    const ofWest = [
      gateway(1),
      gateway(1, 'dials out'),
      gateway(3, 'dials out'),
      gateway(4, 'mesh only'),
    ];
    await setGateways(scene, 'west', ...ofWest);
    const stores = ['local', 'datacenter:west', 'datacenter:north'];
    expect(await statusOf(scene)).toEqual({
      ...{ Datacenter: 'east', Enabled: true, RecoveryKeys: 2, Ordered: 3, Served: 2 },
      ...{
        Stores: stores.map((Store) => StoreStatus.of({ Store })),
        DialsOut: true,
        HasConfigFile: false,
      },
      ...{ Signer: signer, ProofKeys: 0, RestoreFrom: ['west@127.0.0.1:1', 'west@127.0.0.1:3'] },
      HubAddresses: [],
    });
  });

  test('of a site offers the addresses of its hub', async () => {
    const scene = east(['a']);
    await keptBy(scene, 'hub', 'other');
    const places = ['spare', 'hub'].map((datacenter) => ({
      ...{ datacenter, authority: '' },
      addresses: [`${datacenter}.test:1`],
    }));
    await writeHub(scene.raftApply, { name: 'hub', keyPem: '', places, partners: [] });
    expect((await statusOf(scene)).RestoreFrom).toEqual(['hub@hub.test:1']);
  });
});

describe('an order', () => {
  const order = ({ on }: East, given: Partial<BackupOrder> = {}) =>
    on('a').call(method.BACKUP_ORDER, BackupOrder.of(given));
  const setKeys = ({ on }: East, Keys: Record<string, string> | null) =>
    on('a').call(method.BACKUP_SET_PROOF_KEYS, ProofKeysRequest.of({ Keys }));
  const PROOF = 'ab'.repeat(32);

  test('changes only what it names, in any letter case, and loses no other order', async () => {
    const scene = east(['a'], { others: { west: [], north: [] } });
    const Recipients = [(await recoveryKey()).recipient];
    await Promise.all([
      order(scene, { Recipients, AddKeeper: 'WEST' }),
      order(scene, { AddKeeper: 'north' }),
      order(scene, { AddKeeper: 'north' }),
    ]);
    const orders = { recipients: Recipients, keepers: ['west', 'north'], ordered: 3 };
    expect(ordersIn(scene.view())).toEqual(orders);
    expect((await order(scene, { RemoveKeeper: 'West' })).Ordered).toBe(4);
    expect(ordersIn(scene.view()).keepers).toEqual(['north']);
  });

  test('has a number above the last that was served', async () => {
    const scene = east(['a']);
    await writeResult(scene.raftApply, { served: 9, atMs: 0, failures: 0, digest: '', stores: [] });
    expect((await order(scene)).Ordered).toBe(10);
  });

  test('may name the hub of a site as its keeper', async () => {
    const scene = east(['a'], { others: {}, settings: { recipients: ['key'] } });
    await writeHub(scene.raftApply, { name: 'hub', keyPem: '', places: [], partners: [] });
    await order(scene, { AddKeeper: 'hub' });
    expect(ordersIn(scene.view()).keepers).toEqual(['hub']);
  });

  const SECRET = 'AGE-SECRET-KEY-1';
  const GIVE_PUBLIC = 'this is the secret key: give its public key, which begins with age1';

  test.each<[Parameters<typeof east>[1], Partial<BackupOrder>, string]>([
    [
      { settings: { enabled: false } },
      {},
      'the leader a makes none: set backup.enabled on all servers',
    ],
    [
      { deps: { mayRecord: () => false } },
      {},
      'backups need Consul 1.9 or later, or mobius, on all servers',
    ],
    [{}, { Recipients: upTo(17).map(() => SECRET) }, 'at most 16 keys can be given'],
    [{}, { Recipients: upTo(16).map(() => SECRET) }, GIVE_PUBLIC],
    [{}, { RemoveKeeper: 'west' }, '"west" keeps no backups of east'],
    [
      { others: { n: [], w: [] } },
      { AddKeeper: 'east' },
      '"east" is not another datacenter; east knows n, w',
    ],
    [{ others: {} }, { AddKeeper: 'west' }, '"west" is not another datacenter; east knows none'],
    [{}, { AddKeeper: 'west' }, 'what leaves the datacenter is encrypted: give a recovery key'],
  ])('is refused, and writes nothing: %#', async (options, given, text) => {
    const scene = east(['a'], options);
    const refusal = await errorOf(order(scene, given));
    expect([refusal, scene.writes()]).toEqual([`cannot order a backup: ${text}`, 0]);
  });

  test('may not take the recovery key of an untrusted site', async () => {
    const scene = east(['a'], { others: {} });
    const { recipient } = await recoveryKey();
    await setSites(scene, { west: {} });
    await scene.on('a').put(A, 'copy', { Tickets: [ticketHash(ticketFor('east', recipient))] });
    expect(await errorOf(order(scene, { Recipients: [recipient] }))).toContain(
      'untrusted site west',
    );
  });

  test('and proof keys are taken only by a leader whose store is current', async () => {
    const scene = east(['a'], { deps: { barrier: () => Promise.reject(new Error('no leader')) } });
    for (const call of [order(scene), setKeys(scene, {})])
      expect(await errorOf(call)).toBe('no leader');
  });

  test('stores a proof key for a valid recovery key', async () => {
    const { recipient } = await recoveryKey();
    const scene = east(['a'], { settings: { recipients: [recipient] } });
    for (const key of [`${PROOF}0`, `x${PROOF}`, 'xy'.repeat(32)]) {
      const refusal = await errorOf(setKeys(scene, { [recipient]: PROOF, other: key }));
      expect(refusal).toBe('cannot order a backup: a proof key has 64 hexadecimal digits');
    }
    expect(await errorOf(setKeys(scene, { [SECRET]: PROOF }))).toContain(GIVE_PUBLIC);
    expect((await setKeys(scene, null)).ProofKeys).toBe(0);
    expect((await setKeys(scene, { [recipient]: PROOF })).ProofKeys).toBe(1);
    expect(proofKeysIn(scene.view(), [recipient])).toEqual([PROOF]);
  });
});

describe('copies are kept', () => {
  const REFUSAL = 'backups are kept only for a server whose certificate has its datacenter';

  test.each([
    ['west', 'list', false, 'no error'],
    [undefined, 'list', false, REFUSAL],
    ['north', 'list', false, REFUSAL],
    ['east', 'remove', false, REFUSAL],
    ['east', 'remove', true, 'no error'],
    ['east', 'list', true, REFUSAL],
    ['north', 'remove', true, REFUSAL],
    [undefined, 'remove', true, REFUSAL],
  ])('for west, if %s asks to %s, and west is a site: %s', async (caller, Op, isSite, text) => {
    const scene = east(['a']);
    if (isSite) await setSites(scene, { west: {} });
    const call = scene.on('a').call(method.BACKUP_KEEP, writing(A, '', { Op }), from(caller));
    expect(await errorOf(call)).toBe(text);
  });

  test.each(['west', undefined])('and mirrored, but not to %s', async (caller) => {
    const index = MirrorRequest.of({ Op: 'index' });
    expect(await errorOf(east(['a']).on('a').call(method.BACKUP_MIRROR, index, from(caller)))).toBe(
      'kept backups are mirrored only to servers of east',
    );
  });

  test('and passed on after their last piece, and only then', async () => {
    const { on, calls } = east(['a', 'b'], { off: ['c'] });
    const send = (more: Partial<KeeperRequest>) =>
      on('a').call(method.BACKUP_KEEP, writing(A, 'x', { Bytes: 2, ...more }), from('west'));
    expect(await send({})).toEqual(KeeperReply.of({ Unasked: ['c'] }));
    await send({ Op: 'list', Bytes: 0, Data: null });
    expect(calls).toEqual([]);
    expect(await send({ Offset: 1 })).toEqual(KeeperReply.of({ Unasked: ['c'], Mirrors: ['b'] }));
  });
});

describe('a site', () => {
  const ask = ({ on }: East, Request: KeeperRequest) =>
    on('a').call(SITE_KEEP, { Datacenter: 'east', Request }, { ...from(), site: 'west' });

  test('reaches only its own copies, whichever owner it names', async () => {
    const scene = east(['a']);
    const foreign = writing(sealedName(0, 1, 'north'), 'x', { Owner: 'north' });
    expect(await errorOf(ask(scene, foreign))).toBe(
      'only encrypted backups of west are kept for it',
    );
  });

  test.each([`${ticketHash('')}0`, `x${ticketHash('')}`])(
    'may not send the ticket %s',
    async (one) => {
      const request = writing(A, 'x', { Tickets: [ticketHash(''), one] });
      expect(await errorOf(ask(east(['a']), request))).toBe('a ticket is no hash');
    },
  );

  test('writes one piece at a time, and may list meanwhile', async () => {
    const scene = east(['a']);
    const requests = [writing(A, 'x'), writing(B, 'x'), writing(A, '', { Op: 'list' })];
    expect(await Promise.all(requests.map((one) => errorOf(ask(scene, one))))).toEqual([
      'no error',
      'another copy of west is being sent at the same time',
      'no error',
    ]);
    await ask(scene, writing(B, 'x', { Tickets: [ticketHash('')] }));
  });

  test('learns which servers lack its copy, and removes it from all', async () => {
    const scene = east(['a', 'b'], { off: ['c'] });
    await setSites(scene, { west: {} });
    expect(await ask(scene, writing(A, 'x'))).toMatchObject({ Mirrors: ['b'], Unasked: ['c'] });
    scene.fail('b take');
    expect((await ask(scene, writing(B, 'x', { Bytes: 2 }))).Unasked).toEqual(['c']);
    expect((await ask(scene, writing(B, 'x', { Bytes: 2, Offset: 1 }))).Unasked).toEqual([
      'c',
      'b',
    ]);
    expect(scene.calls).not.toContain(`b write ${A}`);
    await ask(scene, writing(A, '', { Op: 'remove' }));
    expect(await scene.on('b').kept().list()).toMatchObject([{ RemovedMs: NOW }]);
  });
});

describe('the list of backups', () => {
  const list = async ({ on }: East) =>
    (await on('a').call(method.BACKUP_LIST, BackupQuery.zero())).map(
      ({ Store, Error: error, Backups, Kept }) =>
        `${Store} [${Backups.map(({ Name }) => Name)}] ${Kept.length} ${error}`.trim(),
    );

  test('has the disks of each server, a shared store once, and the cause of each gap', async () => {
    const scene = east(['a', 'b', 'c'], { off: ['d'], settings: { directory: '/share', s3: S3 } });
    for (const name of [plainName(), plainName(HOUR)])
      await scene.on('a').write(`/data/backups/${name}`);
    await scene.on('b').put(A);
    scene.fail('c');
    const gaps = (text: string) =>
      ['local', 'directory', 'kept'].map((name) => `${name} [] 0 ${text}`);
    expect(await list(scene)).toEqual([
      ...[`local [${plainName(HOUR)},${plainName()}] 0`, 'directory [] 0'],
      ...['s3 [] 0 a: its URL must be s3://BUCKET or s3://BUCKET/PREFIX', 'kept [] 0'],
      ...['local [] 0', 'directory [] 0', `kept [${A}] 1`],
      ...[...gaps('c: refused'), ...gaps(`d: ${OFF}`)],
    ]);
  });

  test('names the silent servers of a keeper, and waits five seconds for a disk', async () => {
    const scene = east(['a'], { others: { west: ['w1', 'w2', 'w3'] } });
    await keptBy(scene, 'west');
    scene.faults.set('w1', async () => KeeperReply.zero());
    scene.fail('w');
    scene.on('a').faults.set('list /data/backups', never);
    const listing = list(scene);
    await scene.clock.advance(5 * SECOND);
    expect(await listing).toEqual([
      'local [] 0 a: open /data/backups: the file system has not answered for 5 s',
      'datacenter:west [] 0 w2: refused; w3: refused',
      'kept [] 0',
    ]);
  });

  test('is empty in dev mode', async () => {
    expect(await list(east(['a'], { deps: { dataDir: undefined } }))).toEqual([]);
  });
});

describe('a piece of a backup', () => {
  const read = (
    { on }: East,
    Name: string,
    Node: string,
    more: Partial<BackupQuery>,
    caller?: string,
  ) => {
    const query = BackupQuery.of({ Store: 'local', Backup: { Name, Node, Bytes: 0 }, ...more });
    return on('a')
      .call(method.BACKUP_READ, query, from(caller))
      .then(asText, (error) => error.message);
  };
  const DENIED = `Permission denied: ${plainName()} is not encrypted, so only agents of east get it`;

  test.each([
    ['east', 'east', 'plain'],
    ['', undefined, 'plain'],
    ['west', undefined, DENIED],
    ['east', 'west', DENIED],
  ])('that is not encrypted, asked from %j by a server of %s: %s', async (From, caller, text) => {
    const scene = east(['a']);
    await scene.on('a').write(`/data/backups/${plainName()}`, 'plain');
    expect(await read(scene, plainName(), 'a', { From }, caller)).toBe(text);
  });

  test('is read on the server that has it, and forwarded only once', async () => {
    const scene = east(['a', 'b']);
    for (const node of ['a', 'b']) await scene.on(node).put(A, `on ${node}`);
    const kept = { Store: 'kept', From: 'west' };
    expect(await read(scene, A, 'b', { ...kept, Offset: 1 })).toBe('n b');
    expect(await read(scene, A, 'b', { ...kept, Here: true })).toBe('on a');
    expect(await read(scene, '../raft', 'a', kept)).toBe('that is not the name of a backup');
  });

  test('in S3 or at a keeper is read by any server', async () => {
    const scene = east(['a'], { settings: { s3: S3 } });
    await keptBy(scene, 'west');
    scene.faults.set('west-1 read', async () => KeeperReply.of({ Data: Buffer.from('far') }));
    expect(await read(scene, A, 'west-1', { Store: 'datacenter:west' })).toBe('far');
    expect(await read(scene, A, '', { Store: 's3' })).toContain('its URL must be');
  });
});

describe('a host with a ticket', () => {
  const ask = ({ on }: East, Name = '', Node = 'a', more: Partial<TicketRequest> = {}) =>
    on('a').call(
      method.BACKUP_BY_TICKET,
      TicketRequest.of({ Ticket: 'ticket', Backup: { Name, Node, Bytes: 0 }, ...more }),
    );
  const Tickets = [ticketHash('ticket')];

  test('gets the copies on all servers, and the names of the silent ones without a cause', async () => {
    const scene = east(['a', 'b', 'c'], { off: ['d'] });
    await scene.on('a').put(A, 'on a', { Tickets });
    await scene.on('c').put(B, 'on c', { Tickets });
    scene.fail('b');
    expect(await ask(scene)).toMatchObject({
      Backups: [
        { Name: A, Node: 'a' },
        { Name: B, Node: 'c' },
      ],
      ...{ Asked: ['a', 'c'], Unasked: ['b', 'd'] },
    });
    expect(asText((await ask(scene, B, 'c', { Offset: 3 })).Data)).toBe('c');
    expect(asText((await ask(scene, A, 'c', { Here: true })).Data)).toBe('on a');
  });

  test('makes no other server ask further', async () => {
    const scene = east(['a', 'b']);
    const asked: unknown[] = [];
    const call = async (_server: unknown, _method: unknown, request: unknown) => {
      asked.push(request);
      return KeeperReply.zero() as never;
    };
    Object.assign(scene.on('a').deps.pool, { call });
    for (const name of ['', A]) await ask(scene, name, 'b');
    expect(asked).toMatchObject([{ Here: true }, { Here: true }]);
  });

  test('gets nothing for another ticket', async () => {
    const scene = east(['a']);
    await scene.on('a').put(A, 'copy', { Tickets });
    expect((await ask(scene, '', '', { Ticket: 'other' })).Backups).toEqual([]);
    expect(await errorOf(ask(scene, A, 'a', { Ticket: 'other' }))).toBe(
      'the recovery key is not that of this backup',
    );
    expect(await errorOf(ask(scene, 'tickets'))).toBe('the request names no datacenter');
  });
});
