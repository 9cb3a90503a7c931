/** Goal: a keeper stores only encrypted backups of the caller, within its limit. */

import { expect, it } from 'vitest';
import { KeeperDirectory } from '../../../src/federation/backups/keeper-directory.ts';
import { ticketFor, ticketHash } from '../../../src/federation/backups/tickets.ts';
import { KeeperRequest } from '../../../src/model/federation/backup.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

const KIB = 1024;
const TICKET = ticketFor('east', 'age1west');
const nameOf = (index: number, owner = 'west') => `${owner}-20270101T000000Z-${index}.snap.age`;

function keeper(mebibytesMax = 1) {
  const simulation = createSimulation({ seed: 1 });
  const { disk, clock } = simulation.host({ name: 'east-1', addresses: ['127.0.0.1'] }).world;
  const kept = new KeeperDirectory({
    disk,
    clock,
    path: '/kept',
    node: 'east-1',
    mebibytesMax,
    delayMs: 0,
  });
  const serve = (request: Partial<KeeperRequest>) =>
    simulation.settle(kept.serve(KeeperRequest.of({ Op: 'write', Owner: 'west', ...request })));
  const Tickets = [ticketHash(TICKET)];
  return {
    serve,
    put: (index: number, Bytes: number) =>
      serve({ Name: nameOf(index), Bytes, Data: new Uint8Array(Bytes), Tickets }),
    names: async (ticket?: string) =>
      (
        await simulation.settle(
          kept.list(ticket === undefined ? undefined : (owner) => kept.admits(owner, ticket)),
        )
      ).map(({ Name }) => Name),
  };
}

it('makes room by removing the oldest, but never the newest', async () => {
  const { put, names } = keeper();
  for (const index of [1, 2, 3]) await put(index, 400 * KIB);
  expect(await names()).toEqual([nameOf(2), nameOf(3)]);
  await expect(put(4, 700 * KIB)).rejects.toThrow('raise its backup.keeper_max_mb');
  expect(await names()).toEqual([nameOf(2), nameOf(3)]);
});

it('keeps nothing without a limit', async () => {
  await expect(keeper(0).put(1, 1)).rejects.toThrow('set backup.keeper_max_mb');
});

it('lists a backup only when it is whole, and takes no more than was announced', async () => {
  const { serve, names } = keeper();
  const piece = { Name: nameOf(1), Bytes: 6, Data: Buffer.from('ab') };
  await serve(piece);
  await expect(serve({ ...piece, Offset: 4 })).rejects.toThrow('is missing');
  await expect(serve({ ...piece, Offset: 5 })).rejects.toThrow('not within the backup');
  await expect(serve({ ...piece, Offset: 2, Bytes: 1e9 })).rejects.toThrow('no such file');
  expect(await names()).toEqual([]);
  for (const Offset of [2, 4]) await serve({ ...piece, Offset });
  const { Data } = await serve({ Op: 'read', Name: nameOf(1), Offset: 1 });
  expect(Buffer.from(Data ?? []).toString()).toBe('babab');
});

it.each([nameOf(1, 'north'), nameOf(1).replace('.age', ''), `../${nameOf(1)}`, 'tickets'])(
  'refuses the name %s',
  async (Name) => {
    for (const Op of ['write', 'read', 'remove']) {
      await expect(keeper().serve({ Op, Name })).rejects.toThrow('only encrypted backups of west');
    }
  },
);

it('shows a host without a certificate only what its ticket is for', async () => {
  const { put, serve, names } = keeper();
  await put(1, 1);
  await serve({ Owner: 'north', Name: nameOf(1, 'north'), Bytes: 1, Data: Buffer.from('x') });
  expect(await names(TICKET)).toEqual([nameOf(1)]);
  for (const other of ['', ticketHash(TICKET), ticketFor('south', 'age1west')]) {
    expect(await names(other)).toEqual([]);
  }
});
