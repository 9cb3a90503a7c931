/** Goal: a server of a keeper replaces no copy, removes none at once, and shows it only for a ticket. */

import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import {
  KeeperDirectory,
  type KeeperDirectoryPlace,
} from '../../../src/federation/backups/keeper-directory.ts';
import { KeeperRequest } from '../../../src/model/federation/backup.ts';
import {
  asText,
  DAY,
  errorOf,
  HOUR,
  hostInMemory,
  MIB,
  NOW,
  plainName,
  sealedName,
  upTo,
} from './builders.ts';

const sha256 = (text: string) => createHash('sha256').update(text).digest('hex');
const hashOf = (text: string) => sha256(text).slice(0, 32);
const nameOf = (index: number, afterMs = 0) => sealedName(afterMs, index, 'west');
const [A, B] = [nameOf(1), nameOf(2)];
const [KEPT, RECEIPTS] = ['/kept/west', '/kept/west/receipts'];

function keeper(more: Partial<KeeperDirectoryPlace> = {}) {
  const host = hostInMemory();
  const place = { ...host, path: '/kept', node: 'east-1', mebibytesMax: 1, delayMs: DAY, ...more };
  const directory = new KeeperDirectory(place);
  const serve = (request: Partial<KeeperRequest>) =>
    directory.serve(KeeperRequest.of({ Owner: 'west', Name: A, ...request }));
  const send = (Name: string, text: string, request: Partial<KeeperRequest> = {}) =>
    serve({ Op: 'write', Name, Bytes: text.length, Data: Buffer.from(text), ...request });
  const listed = async () => (await serve({ Op: 'list' })).Backups.map(({ Name }) => Name);
  return { ...host, directory, kept: directory.of('west'), serve, send, listed };
}

test('the backups from before a revert are neither removed nor displaced until it is accepted', async () => {
  let gapMs: number | undefined;
  const { send, serve, listed, clock } = keeper({ delayMs: 0, findGapMs: () => gapMs });
  const content = 'x'.repeat(MIB / 4 + 1);
  await send(A, content);
  gapMs = NOW;
  for (const index of [2, 3, 4]) {
    await clock.advance(1000);
    await send(nameOf(index), content);
  }
  await expect(serve({ Op: 'remove' })).rejects.toThrow('west has gone back in time');
  expect(await listed()).toEqual([A, nameOf(3), nameOf(4)]);
  gapMs = undefined;
  await serve({ Op: 'remove' });
  expect(await listed()).not.toContain(A);
});

describe('an upload', () => {
  test('is listed once it is whole and durable, with its arrival and hash', async () => {
    const { send, serve, listed, kept, calls, clock, directory } = keeper();
    await send(A, 'ab', { Bytes: 3 });
    expect(await listed()).toEqual([]);
    await clock.advance(7.5);
    await send(A, 'c', { Bytes: 3, Offset: 2 });
    const backup = { Name: A, Bytes: 3, Node: 'east-1' };
    const copy = { ...backup, ReceivedMs: NOW + 7, RemovedMs: 0, Hash: hashOf('abc') };
    expect(await kept.list()).toEqual([copy]);
    const count = (verb: string) => calls.filter((one) => one === `${verb} ${KEPT}/${A}.3.partial`);
    expect([count('sync').length, count('close').length]).toEqual([1, count('open').length]);
    expect(asText((await serve({ Op: 'read', Offset: 1 })).Data)).toBe('bc');
    expect(asText(await directory.piece(backup, 2))).toBe('c');
  });

  const OWN = 'only encrypted backups of west are kept for it';
  const OUTSIDE = 'the piece is not within the backup';
  const ahead = nameOf(1, HOUR + 1000);

  test.each<[Partial<KeeperRequest>, string]>([
    [{ Name: sealedName() }, OWN],
    [{ Name: plainName(0, 1, 'west') }, OWN],
    [{ Name: 'tickets' }, OWN],
    [{ Owner: '../west' }, 'the request names no datacenter'],
    [{ Owner: 'west/..' }, 'the request names no datacenter'],
    [{ Op: 'move' }, 'Op must be list, read, write or remove, got "move"'],
    [{ Data: null }, OUTSIDE],
    [{ Offset: 1 }, OUTSIDE],
    [{ Tickets: upTo(65).map(String) }, 'a copy can have at most 64 recovery keys'],
    [
      { Name: ahead },
      `${ahead} is named after a time in the future, since it is 2027-01-07T00:00:00Z on east-1: set the clocks of east-1 and of the servers of west`,
    ],
  ])('is refused: %#', async (request, text) => {
    const { send, names } = keeper();
    expect([await errorOf(send(A, 'a', request)), await names(KEPT)]).toEqual([text, []]);
  });

  test('may be an hour ahead, and further if its sender is trusted', async () => {
    await keeper().send(nameOf(1, HOUR), 'a');
    await keeper({ delayMs: 0 }).send(ahead, 'a');
  });

  test('skips no piece, keeps its size, and runs beside no other', async () => {
    const { send, write } = keeper();
    await send(A, 'a', { Bytes: 3 });
    const next = (Offset: number, Bytes = 3) => errorOf(send(A, 'b', { Bytes, Offset }));
    expect(await next(2)).toBe('a piece before this one is missing');
    expect(await next(1, 4)).toContain('no such file');
    await write(`${KEPT}/${B}.3.partial`);
    expect(await next(1)).toBe('another copy of west is being sent at the same time');
  });

  test('may be repeated, but replaces no copy', async () => {
    const { send, kept, clock, names } = keeper();
    await send(A, 'good');
    const before = await kept.list();
    await clock.advance(HOUR);
    await send(A, 'good');
    expect(await errorOf(send(A, 'junk'))).toBe(`east-1 has another ${A}, and replaces no copy`);
    expect([await kept.list(), await names(KEPT)]).toEqual([before, ['receipts', A]]);
  });

  const TOO_LITTLE = 'east-1 keeps 1 MiB for a datacenter, too little for';

  test.each([
    [
      { mebibytesMax: 0 },
      0,
      'east-1 keeps no backups of other datacenters: set backup.keeper_max_mb',
    ],
    [{}, 0, `${TOO_LITTLE} 3 backups of 2000000 bytes: raise its backup.keeper_max_mb`],
    [{ delayMs: 0 }, 0, `${TOO_LITTLE} 2 backups of 2000000 bytes: raise its backup.keeper_max_mb`],
    [{}, MIB, 'the disk of east-1 has no room for 2000000 more bytes'],
  ])('that does not fit with %j is refused with the cause', async (place, totalBytes, text) => {
    const { send, space } = keeper(place);
    Object.assign(space, { totalBytes, freeBytes: totalBytes });
    expect(await errorOf(send(A, 'a', { Bytes: 2_000_000 }))).toBe(text);
  });

  test('has room in what is free, and in what it may displace', async () => {
    const { send, space, directory, kept, listed } = keeper({ delayMs: 0 });
    for (const name of [A, B]) await send(name, 'abc');
    Object.assign(space, { totalBytes: 100, freeBytes: 12 });
    expect([await directory.hasRoom(kept, 2), await directory.hasRoom(kept, 3)]).toEqual([
      true,
      false,
    ]);
    await send(nameOf(3), 'abcde');
    expect(await listed()).toEqual([B, nameOf(3)]);
  });
});

describe('a removal', () => {
  test('hides the copy, which goes with the first upload after the delay', async () => {
    const { send, serve, listed, kept, clock, names } = keeper();
    await send(A, 'a');
    for (const Name of [B, A]) await serve({ Op: 'remove', Name });
    await clock.advance(DAY - 1);
    await serve({ Op: 'remove' });
    expect(await names(RECEIPTS)).toEqual([`${A}.${NOW}.${hashOf('a')}`, `${A}.${NOW}.removed`]);
    await send(B, 'b');
    expect([await listed(), await kept.list()]).toMatchObject([[B], [{ RemovedMs: NOW }, {}]]);
    await clock.advance(1);
    await send(B, 'b');
    expect([(await kept.list()).length, (await names(RECEIPTS)).length]).toEqual([1, 1]);
  });

  test('deletes at once if there is no delay', async () => {
    const { send, serve, kept } = keeper({ delayMs: 0 });
    await send(A, 'a');
    await serve({ Op: 'remove' });
    expect(await kept.list()).toEqual([]);
  });

  test('can be taken back for one copy', async () => {
    const { send, serve, kept } = keeper();
    for (const Name of [A, B]) await send(Name, 'a').then(() => serve({ Op: 'remove', Name }));
    await kept.unmarkRemoved(A);
    const copies = [{ RemovedMs: 0, Hash: hashOf('a') }, { RemovedMs: NOW }];
    expect(await kept.list()).toMatchObject(copies);
  });
});

describe('the receipts', () => {
  test('order the copies by arrival, of which the earliest counts', async () => {
    const { write, kept } = keeper();
    for (const name of [A, B]) await write(`${KEPT}/${name}`);
    const [early, late] = [hashOf('early'), hashOf('late')];
    const receipts = [`${A}.30.${late}`, `${B}.100.${late}`, `${B}.20.${early}`];
    for (const name of [...receipts, `${A}.1.removed.tmp`, `${A}.1.${late.slice(1)}`])
      await write(`${RECEIPTS}/${name}`);
    expect(await kept.list()).toMatchObject([
      { Name: B, ReceivedMs: 20, Hash: early },
      { Name: A, ReceivedMs: 30, Hash: late, RemovedMs: 0 },
    ]);
  });

  test('are written for the copies of an earlier release, with no time in the future', async () => {
    const { write, kept } = keeper();
    const [old, future] = [nameOf(1, -DAY), nameOf(1, DAY)];
    for (const name of [old, future]) await write(`${KEPT}/${name}`, 'a');
    await write(`${KEPT}/tickets`, `${sha256('t')}\nx${sha256('t')}\n${sha256('t')}x`);
    expect(await kept.list()).toMatchObject([{ ReceivedMs: NOW - DAY, Hash: '' }, {}]);
    expect(await kept.ticketsOf(old)).toEqual([sha256('t')]);
    expect(await kept.listWithReceipts(NOW)).toMatchObject([
      { ReceivedMs: NOW - DAY, Hash: hashOf('a') },
      { ReceivedMs: NOW, Hash: hashOf('a') },
    ]);
    await write(`${KEPT}/tickets`);
    expect(await kept.ticketsOf(old)).toEqual([sha256('t')]);
  });

  test('are not written for a copy that has just gone', async () => {
    const { write, kept, fail, names } = keeper();
    await write(`${KEPT}/${A}`);
    fail(`open ${KEPT}/${A}`, 'ENOENT');
    await kept.listWithReceipts(NOW);
    expect(await names(RECEIPTS)).toEqual([]);
  });

  test('of a missing copy go after a day', async () => {
    const { write, send, names } = keeper();
    await write(`${KEPT}/${B}`);
    const stay = [`${B}.1.${hashOf('')}`, `${nameOf(3)}.${NOW - DAY}.removed`];
    for (const name of [...stay, `${nameOf(4)}.${NOW - DAY - 1}.removed`])
      await write(`${RECEIPTS}/${name}`);
    await send(A, 'a', { Bytes: 2 });
    expect(await names(RECEIPTS)).toEqual(stay);
  });

  test('of a replaced copy are those of the new one, and never get another path', async () => {
    const { write, send, kept, names } = keeper();
    await send(A, 'a');
    await write('/new', 'b');
    const arrival = { Name: A, ReceivedMs: NOW + 1, RemovedMs: NOW + 2, Hash: hashOf('b') };
    await kept.add('/new', arrival, []);
    expect([await kept.list(), (await names(RECEIPTS)).length]).toMatchObject([[arrival], 2]);
    const file = `${A}.${NOW + 1}.${'../'.repeat(200)}`;
    expect(await errorOf(kept.add('/new', { ...arrival, Hash: '../'.repeat(200) }, []))).toBe(
      `"${file.slice(0, 300)}" is not the name of a receipt`,
    );
  });

  test('give two servers the same digest only for the same copies and removals', async () => {
    const digest = async (text: string, change = async (_: ReturnType<typeof keeper>) => {}) => {
      const one = keeper();
      await one.send(A, text);
      await change(one);
      return one.kept.digest();
    };
    const usual = await digest('a');
    expect(await digest('a', ({ write }) => write(`${KEPT}/notes`))).toBe(usual);
    const others = [
      await digest('b'),
      await digest('a', ({ kept }) => kept.markRemoved(A, NOW)),
      await digest('a', ({ write }) => write(`${KEPT}/${B}`)),
    ];
    expect(new Set([usual, ...others]).size).toBe(4);
  });
});

describe('a ticket', () => {
  test('shows only the copies of the datacenters that have sent it', async () => {
    const { send, directory, write, kept } = keeper();
    const north = sealedName(0, 1, 'north');
    await send(A, 'a', { Tickets: [sha256('w'), 'no hash'] });
    await send(B, 'b', { Tickets: [sha256('w'), sha256('new')] });
    await send(north, 'n', { Owner: 'north', Tickets: [sha256('n')] });
    await write('/kept/Notes.txt');
    const shown = async (ticket?: string) =>
      (
        await directory.list(
          ticket === undefined ? undefined : (owner) => directory.admits(owner, ticket),
        )
      ).map(({ Name }) => Name);
    expect([await shown(), await shown('w'), await shown('x')]).toEqual([
      [north, A, B],
      [A, B],
      [],
    ]);
    expect(await kept.tickets()).toEqual([sha256('w'), sha256('new')]);
    expect(await kept.ticketsOf(A)).toEqual([sha256('w')]);
    expect(await directory.admits('south', 'w')).toBe(false);
  });

  test('of the newest copy counts even if the file of tickets is damaged', async () => {
    const { send, directory, write, clock } = keeper();
    for (const [name, ticket] of [
      [B, 'old'],
      [nameOf(3), 'older'],
      [A, 'new'],
    ] as const) {
      await send(name, 'a', { Tickets: [sha256('all'), sha256(ticket)] });
      await clock.advance(1);
    }
    expect(await directory.admits('west', 'old')).toBe(true);
    await write(`${KEPT}/tickets`, 'damaged');
    const admitted = ['new', 'old'].map((ticket) => directory.admits('west', ticket));
    expect(await Promise.all(admitted)).toEqual([true, false]);
  });

  test('is pushed out by 64 others only when its copy has gone', async () => {
    const { send, kept, directory, calls } = keeper();
    await send(A, 'a', { Tickets: [sha256('gone')] });
    await send(B, 'b', { Tickets: [sha256('here')] });
    await kept.delete(A);
    const Tickets = upTo(64).map((at) => sha256(`${at}`));
    for (const index of [3, 4]) await send(nameOf(index), 'c', { Tickets });
    const admitted = ['here', 'gone'].map((ticket) => directory.admits('west', ticket));
    expect(await Promise.all(admitted)).toEqual([true, false]);
    expect(calls.filter((call) => call === `write ${KEPT}/tickets`)).toHaveLength(3);
  });
});

describe('a keeper', () => {
  test('takes the first pieces of two uploads that begin at once, and finishes neither', async () => {
    const { send, listed } = keeper();
    await Promise.all([A, B].map((name) => send(name, 'a', { Bytes: 2 })));
    for (const name of [A, B]) {
      expect(await errorOf(send(name, 'b', { Bytes: 2, Offset: 1 }))).toBe(
        'another copy of west is being sent at the same time',
      );
    }
    expect(await listed()).toEqual([]);
  });

  test('reads and marks no file that is not a backup', async () => {
    const { directory, kept, write } = keeper();
    await write(`${KEPT}/tickets`);
    expect(await errorOf(directory.piece({ Name: 'tickets', Bytes: 1, Node: '' }, 0))).toBe(
      'the request names no datacenter',
    );
    expect(await errorOf(kept.markRemoved('tickets', 1))).toBe(
      '"tickets.1.removed" is not the name of a receipt',
    );
  });

  test('takes no tickets from a text that holds several', async () => {
    const { send, directory } = keeper();
    await send(A, 'a', { Tickets: [`${sha256('one')}\n${sha256('two')}`] });
    expect(await directory.admits('west', 'one')).toBe(false);
  });

  test('still knows the ticket of a deleted copy after another ticket has come', async () => {
    const { send, kept, directory } = keeper();
    await send(A, 'a', { Tickets: [sha256('old')] });
    await kept.delete(A);
    await send(B, 'b', { Tickets: [sha256('new')] });
    expect(await directory.admits('west', 'old')).toBe(true);
  });

  test('goes by the earlier of two receipts, also for the tickets of the newest copy', async () => {
    const { write, kept, directory } = keeper();
    for (const name of [A, B]) await write(`${KEPT}/${name}`);
    await write(`${RECEIPTS}/${A}.30.${hashOf('a')}`, sha256('of a'));
    for (const atMs of [20, 40]) await write(`${RECEIPTS}/${B}.${atMs}.${hashOf('b')}`);
    expect((await kept.list()).map(({ ReceivedMs }) => ReceivedMs)).toEqual([20, 30]);
    expect(await directory.admits('west', 'of a')).toBe(true);
  });

  test.each(['.notes', `x\n${B}.${NOW + 1}.${hashOf('b')}`])(
    'does not take the file %j for a receipt',
    async (name) => {
      const { send, write, directory } = keeper();
      await write(`${RECEIPTS}/${name}`, sha256('stray'));
      await send(A, 'a', { Tickets: [sha256('own')] });
      expect(await directory.admits('west', 'stray')).toBe(false);
      await write(`${KEPT}/tickets`, 'damaged');
      expect(await directory.admits('west', 'own')).toBe(true);
    },
  );
});
