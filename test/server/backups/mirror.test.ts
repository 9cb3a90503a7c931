/** Goal: a copy reaches several servers of its keeper, and its owner learns the truth if it does not. */

import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { keeperStore } from '../../../src/federation/backups/keeper.ts';
import { ticketFor, ticketHash } from '../../../src/federation/backups/tickets.ts';
import { writeMember } from '../../../src/federation/members/records.ts';
import { KeeperReply, MirrorRequest } from '../../../src/model/federation/backup.ts';
import { unknownMethodText } from '../../../src/rpc/errors.ts';
import { BACKUP_MIRROR } from '../../../src/rpc/methods/backup.ts';
import { catchUp, passOn } from '../../../src/server/backups/mirror.ts';
import { absentServers, otherServers } from '../../../src/server/backups/other-servers.ts';
import {
  asText,
  chunksOf,
  DAY,
  errorOf,
  HOUR,
  NOW,
  never,
  routerOf,
  SECOND,
  sealedName,
} from '../../federation/backups/builders.ts';
import { east, from, signal, westName } from './keeper-servers.ts';

const [A, B, C] = [westName(1), westName(2), westName(3)];
const KEPT = '/data/backups/kept/west';
const TICKET = ticketHash('ticket');

describe('the owner', () => {
  const OFF = 'the server is not running; if it is gone for good, expel it';
  const stored = (Node: string) => ({ Name: A, Bytes: 4, Node });
  const ONLY = 'only a has the copy, which is lost with that server';

  function scene(nodes: readonly string[], off: readonly string[] = []) {
    const all = east(nodes, { off });
    const access = { pool: all.poolOf('west'), router: all.router, datacenter: 'west' };
    const store = keeperStore(access, 'east', ['key']);
    const put = () => store.put(A, { bytes: 4, hash: '', chunks: chunksOf('co', 'py') });
    return { ...all, store, put };
  }

  test('sends a copy with its tickets to one server, which passes it on', async () => {
    const { put, on, calls, store } = scene(['a', 'b']);
    expect(await put()).toEqual(stored('a'));
    expect(calls.filter((call) => call.includes('write'))).toEqual([
      `a write ${A}`,
      `a write ${A}`,
    ]);
    expect(await on('b').kept().ticketsOf(A)).toEqual([ticketHash(ticketFor('east', 'key'))]);
    expect(await store.list()).toMatchObject([stored('a')]);
    expect(asText(await store.piece(stored('b'), 1))).toBe('opy');
    expect(await errorOf(store.piece(stored('c'), 0))).toBe('east has no server "c"');
  });

  test('gets no proof while its keeper has a server of Consul', async () => {
    const { store, on, fail, faults } = scene(['a', 'b']);
    await on('b').put(A, 'copy', { Tickets: [TICKET] });
    fail('b hash', unknownMethodText(BACKUP_MIRROR.name));
    fail('b prove', unknownMethodText('Backup.Shelf'));
    expect(await store.prove?.(A)).toBeUndefined();
    // The server of mobius also answers alone, as the leader does for a site.
    fail('b prove');
    expect(await store.prove?.(A)).toBeUndefined();

    faults.clear();
    const Hash = createHash('sha256').update('copy').digest('hex');
    expect(await store.prove?.(A)).toMatchObject({ hashes: [{ Node: 'b', Hash }] });
  });

  test('stays with the first server that takes a piece', async () => {
    const { put, fail, calls } = scene(['a', 'b', 'c']);
    fail('a write');
    expect(await put()).toEqual(stored('b'));
    expect(calls.slice(0, 3)).toEqual(['a', 'b', 'b'].map((node) => `${node} write ${A}`));
  });

  test('names the cause on each server if none takes the copy', async () => {
    const { put, fail, store } = scene(['a', 'b']);
    fail('a');
    fail('b', "rpc: can't find service");
    const text = 'a: refused; b: b is Consul, and keeps none';
    for (const call of [put(), store.list(), store.remove(stored('a'))])
      expect(await errorOf(call)).toBe(text);
  });

  test('sends the copy to a second server itself if the first passes nothing on', async () => {
    const { put, fail, on } = scene(['a', 'b', 'c', 'd']);
    for (const call of ['b', 'c take', 'd take']) fail(call);
    expect(await put()).toEqual(stored('a'));
    expect([await on('c').held(), await on('d').held()]).toEqual([[A], []]);
  });

  test('removes a second copy that differs, and reports the lack with each cause', async () => {
    const { put, fail, faults, on } = scene(['a', 'b'], ['c']);
    fail('b take');
    faults.set('b read', async () => KeeperReply.of({ Data: Buffer.from('junk') }));
    const lack = `${ONLY}: what b has stored differs from what was written; c: ${OFF}`;
    expect(await put()).toEqual({ ...stored('a'), lack });
    expect(await on('b').kept().list()).toMatchObject([{ RemovedMs: NOW }]);
  });

  test('only remarks that a keeper has one server', async () => {
    const remark = `${ONLY}: east has no other`;
    expect(await scene(['a']).put()).toEqual({ ...stored('a'), remark });
  });

  test('lists what the answering servers have, and names each other server once', async () => {
    const { store, on, fail, faults } = scene(['a', 'b', 'c', 'd'], ['e']);
    await on('b').put(A);
    fail('c');
    faults.set('d', async () => KeeperReply.of({ Unasked: ['c'] }));
    const unasked = ['c: refused', `e: ${OFF}`];
    expect(await store.listReachable?.()).toMatchObject({ backups: [stored('b')], unasked });
    expect(await errorOf(store.list())).toContain('not all servers have answered');
    expect(await store.piece(stored('d'), 0)).toHaveLength(0);
  });

  test('asks all servers to remove a copy', async () => {
    const { store, put } = scene(['a', 'b']);
    await store.remove(await put());
    expect(await store.list()).toEqual([]);
  });
});

describe('the other servers', () => {
  test('are absent if gossip or the members know them, and they do not run', async () => {
    const { on, raftApply } = east(['a', 'B'], { off: ['z', 'd'] });
    const members = { A: 'server', b: 'server', c: 'server', d: 'server', e: 'client' } as const;
    for (const [name, role] of Object.entries(members))
      await writeMember(raftApply, { name, role, spki: '', sinceMs: 0 });
    expect(absentServers(on('a').deps)).toEqual(['c', 'd', 'z']);
  });

  test('are none before gossip knows the own datacenter', () => {
    const deps = { ...east(['a']).on('a').deps, router: () => routerOf({ west: ['w'] }, ['x']) };
    expect([otherServers(deps), absentServers(deps)]).toEqual([[], []]);
  });

  test('have ten seconds to answer', async () => {
    const { on, faults, clock } = east(['a', 'b']);
    await catchUp(on('a').deps, signal);
    await clock.advance(0);
    expect(clock.armed).toBe(0);
    faults.set('b', never);
    const take = MirrorRequest.of({ Op: 'take', Owner: 'west', Name: A, From: 'b' });
    const error = errorOf(on('a').call(BACKUP_MIRROR, take, from('east')));
    await clock.advance(10 * SECOND - 1);
    expect(clock.armed).toBe(1);
    await clock.advance(1);
    expect(await error).toBe('no answer within 10 s');
  });
});

describe('a copy that has just arrived', () => {
  const take = (scene: ReturnType<typeof east>, more: Partial<MirrorRequest> = {}) => {
    const request = MirrorRequest.of({ Op: 'take', Owner: 'west', Name: A, From: 'a', ...more });
    return errorOf(scene.on('b').call(BACKUP_MIRROR, request, from('east')));
  };

  test('is fetched whole, with its arrival and tickets, and leaves no file behind', async () => {
    const { on, clock, calls } = east(['a', 'b'], { settings: { keeperMebibytesMax: 2 } });
    await on('a').put(B);
    await on('a').put(A, 'x'.repeat(600_000), { Tickets: [TICKET] });
    await on('b').write(`${KEPT}/arriving/${C}`);
    await clock.advance(HOUR);
    expect(await passOn(on('a').deps, 'west', A)).toEqual(['b']);
    const copy = { Name: A, Bytes: 600_000, ReceivedMs: NOW };
    expect(await on('b').kept().list()).toMatchObject([copy]);
    expect(await on('b').kept().ticketsOf(A)).toEqual([TICKET]);
    expect(await on('b').names(`${KEPT}/arriving`)).toEqual([]);
    expect(calls).toEqual([`b take ${A}`, 'a list', `a read ${A}`, `a read ${A}`]);
    const later = MirrorRequest.of({ Op: 'read', Owner: 'west', Name: A, Offset: 1 });
    expect((await on('a').call(BACKUP_MIRROR, later, from('east'))).Tickets).toEqual([]);
  });

  test('is not fetched twice, and replaces no other', async () => {
    const scene = east(['a', 'b']);
    const { on, calls } = scene;
    for (const name of [A, B]) await on('a').put(name);
    await on('b').put(B, 'other');
    await on('b').put(A);
    expect([await take(scene), calls]).toEqual(['no error', ['a list']]);
    expect(await take(scene, { Name: B })).toBe(`b has another ${B}`);
  });

  test.each([
    [{ Op: 'give' }, 'Op must be index, list, read, hash or take, got "give"'],
    [{ From: 'c' }, 'east has no running server "c"'],
    [{ Name: B }, `a no longer has ${B}`],
    [{}, `${A} is damaged on a`],
  ])('is not taken with %j', async (request, text) => {
    const scene = east(['a', 'b']);
    await scene.on('a').put(A);
    await scene.on('a').write(`${KEPT}/${A}`, 'junk');
    expect(await take(scene, request)).toBe(text);
    expect(await scene.on('b').held()).toEqual([]);
    expect(await scene.on('b').names(`${KEPT}/arriving`)).toEqual([]);
  });

  test('leaves the copy alone that its owner has sent during the fetch', async () => {
    const scene = east(['a', 'b']);
    await scene.on('a').put(A);
    await scene.clock.advance(HOUR);
    scene.faults.set('a read', async () => {
      await scene.on('b').put(A);
      return { Tickets: [], Data: Buffer.from('copy') };
    });
    expect(await take(scene)).toBe('no error');
    expect(await scene.on('b').kept().list()).toMatchObject([{ ReceivedMs: NOW + HOUR }]);
  });

  test('is not taken by a server without room', async () => {
    const { on } = east(['a', 'b']);
    await on('a').put(A);
    Object.assign(on('b').space, { totalBytes: 100, freeBytes: 10 });
    expect(await passOn(on('a').deps, 'west', A)).toEqual([]);
  });
});

describe('a server that catches up', () => {
  const CLEAN = { unasked: [], failures: new Map() };
  const reads = (calls: readonly string[]) => calls.filter((call) => call.includes(' read '));

  async function scene(nodes: readonly string[], ...puts: readonly (readonly string[])[]) {
    const all = east(nodes);
    for (const [node = '', name = '', text] of puts) {
      await all.on(node).put(name, text);
      await all.clock.advance(1);
    }
    return { ...all, round: (until = signal) => catchUp(all.on('a').deps, until) };
  }

  test('fetches the latest copy first, then the others from the earliest on', async () => {
    const D = westName(4);
    const { round, calls, on } = await scene(['a', 'b'], ['b', C], ['b', A], ['b', D], ['b', B]);
    await on('b').put(sealedName(0, 1, 'north'), 'n', { Owner: 'north' });
    expect(await round()).toEqual(CLEAN);
    const order = [sealedName(0, 1, 'north'), B, C, A, D];
    expect(reads(calls)).toEqual(order.map((name) => `b read ${name}`));
    expect(await on('a').held()).toEqual([C, A, D, B]);
    expect(await on('a').names(KEPT)).toContain('catching-up');
    calls.length = 0;
    expect([await round(), calls]).toEqual([CLEAN, ['b index']]);
  });

  test('names a silent server, and compares with each of the others', async () => {
    const puts = [
      ['a', A],
      ['b', A],
      ['c', A],
      ['c', B],
    ];
    const { round, fail, calls, on } = await scene(['a', 'b', 'c', 'd', 'e'], ...puts);
    await on('e').put(sealedName(0, 1, 'north'), 'n', { Owner: 'north' });
    fail('d');
    expect(await round()).toEqual({ ...CLEAN, unasked: ['d'] });
    expect(calls.filter((call) => call.endsWith('list'))).toEqual(['b list', 'c list', 'e list']);
    expect(reads(calls).filter((call) => call.includes('west'))).toEqual([`c read ${B}`]);
  });

  test('tries each server that has the first arrival, and keeps the time of that', async () => {
    const puts = [
      ['d', A],
      ['b', A, 'other'],
      ['c', A],
      ['e', A],
    ];
    const { round, fail, calls, on } = await scene(['a', 'b', 'c', 'e', 'd'], ...puts);
    fail('c read');
    expect([await round(), reads(calls)]).toEqual([CLEAN, [`c read ${A}`, `e read ${A}`]]);
    expect(await on('a').kept().list()).toMatchObject([{ ReceivedMs: NOW }]);
  });

  test('goes on after a copy that it cannot fetch, and reports the first error', async () => {
    const { round, fail, on } = await scene(['a', 'b'], ['b', A], ['b', B], ['b', C]);
    fail(`b read ${C}`, 'first');
    fail(`b read ${A}`, 'second');
    expect((await round()).failures).toEqual(new Map([['west', 'first']]));
    expect(await on('a').held()).toEqual([B]);
  });

  test('ends when it is stopped', async () => {
    const { round, calls } = await scene(['a', 'b'], ['b', A]);
    const error = await errorOf(round(AbortSignal.abort(new Error('stopped'))));
    expect([error, reads(calls)]).toEqual(['stopped', []]);
  });

  test('counts a copy as removed only if each server that has it does', async () => {
    const D = westName(4);
    const puts = [
      ['a', A],
      ['b', A],
      ['a', D],
      ['b', B],
      ['c', B],
      ['b', C],
    ];
    const { round, on } = await scene(['a', 'b', 'c'], ...puts);
    for (const name of [A, D]) await on('a').kept().markRemoved(name, NOW);
    for (const name of [B, C]) await on('b').kept().markRemoved(name, NOW);
    await round();
    const marks = (await on('a').kept().list()).map((one) => [one.Name, one.RemovedMs]);
    expect(Object.fromEntries(marks)).toEqual({ [A]: 0, [B]: 0, [C]: NOW, [D]: NOW });
  });

  test('does not fetch a copy whose removal is due', async () => {
    const { round, on, clock } = await scene(['a', 'b'], ['b', A], ['b', B]);
    await on('b').kept().markRemoved(A, NOW);
    await clock.advance(7 * DAY);
    expect([await round(), await on('a').held()]).toEqual([CLEAN, [B]]);
  });

  test.each([
    [HOUR - 1, 'first', undefined],
    [
      HOUR,
      'later',
      `b has another file under the name ${A}. Delete the wrong one from ${KEPT} on its server`,
    ],
  ])('replaces its own file by an earlier arrival for an hour: %i', async (waitMs, text, error) => {
    const puts = [
      ['a', B],
      ['b', A, 'first'],
      ['a', A, 'later'],
    ];
    const { round, on, clock } = await scene(['a', 'b'], ...puts);
    await clock.advance(waitMs);
    expect((await round()).failures.get('west')).toBe(error);
    expect(await on('a').read(`${KEPT}/${A}`)).toBe(text);
  });

  test('keeps its own file if that has arrived first', async () => {
    const { round, calls } = await scene(['a', 'b'], ['a', A, 'first'], ['b', A, 'later']);
    expect([await round(), reads(calls)]).toEqual([CLEAN, []]);
  });

  test('deletes for room only to fetch the latest arrival', async () => {
    const D = westName(4);
    const { round, on } = await scene(['a', 'b'], ['b', D], ['a', A], ['a', B], ['a', C]);
    Object.assign(on('a').space, { totalBytes: 100, freeBytes: 10 });
    expect([await round(), await on('a').held()]).toEqual([CLEAN, [A, B, C]]);
    await on('b').put(westName(5));
    expect([await round(), await on('a').held()]).toEqual([CLEAN, [A, C, westName(5)]]);
  });
});

test('a removal that arrives during a comparison is not taken back by it', async () => {
  const { on } = east(['a', 'b']);
  const { deps, disk, kept, put } = on('a');
  await put(A);
  for (const name of [A, B]) await on('b').put(name);
  let listings = 0;
  // The first listing of the receipts is for the digest, and the second for the server's own copies.
  const list = async (path: string) => {
    const names = await disk.list(path);
    if (path === `${KEPT}/receipts` && ++listings === 2) await kept().markRemoved(A, NOW);
    return names;
  };
  await catchUp({ ...deps, world: { ...deps.world, disk: { ...disk, list } } }, signal);
  expect(await kept().list()).toMatchObject([{ Name: A, RemovedMs: NOW }, { Name: B }]);
});
