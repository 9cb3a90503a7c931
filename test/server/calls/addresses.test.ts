/** Goal: no two callers get one address, however their names collide, and a full prefix loses no caller. */

import { expect, test } from 'vitest';
import { PREFIX_SIZE, prefixOf } from '../../../src/model/calls/addresses.ts';
import type { CallerId } from '../../../src/model/calls/callers.ts';
import {
  AddressBook,
  keepAddressBook,
  NewCallerRates,
  placeOf,
} from '../../../src/server/calls/addresses.ts';
import { Store } from '../../../src/state/store/store.ts';
import { Datacenter } from '../shares/datacenter.ts';

const written = async () => {};
const emptyBook = () => new AddressBook(new Store().view());
const caller = (Name: string, Place = 'peer:shop'): CallerId => ({ Kind: 'service', Name, Place });

test('2,000 places get 2,000 prefixes, and none gets the first', async () => {
  const book = emptyBook();
  const prefixes = new Set<string>();
  for (let at = 0; at < 2_000; at++) {
    const given = await book.assign(written, caller('till', `peer:shop-${at}`), []);
    prefixes.add(prefixOf(given?.Address ?? ''));
  }
  expect(prefixes.size).toBe(2_000);
  expect(prefixes).not.toContain('127.64.0.0/22');
});

test('callers beyond a full prefix share the address of their place', async () => {
  const book = emptyBook();
  const addresses: string[] = [];
  for (let at = 0; at <= PREFIX_SIZE; at++) {
    addresses.push((await book.assign(written, caller(`till-${at}`), []))?.Address ?? '');
  }
  const shared = book.find(placeOf(caller('')))?.Address;
  expect(new Set(addresses).size).toBe(PREFIX_SIZE);
  expect(new Set(addresses.map(prefixOf)).size).toBe(1);
  expect(addresses.slice(-2)).toEqual([shared, shared]);
});

test('a datacenter that has lost its rows gives a caller the same address again', async () => {
  const [before, after] = [emptyBook(), emptyBook()];
  await before.assign(written, caller('scale', 'east'), []);
  expect(await after.assign(written, caller('till'), [])).toEqual(
    await before.assign(written, caller('till'), []),
  );
});

test("the primary's choice is taken, unless another caller has that address here", async () => {
  const book = emptyBook();
  const choose = (one: CallerId) => [
    { Caller: placeOf(one), Address: '127.64.8.0', IsRetired: false },
    { Caller: one, Address: '127.64.8.7', IsRetired: false },
  ];
  const [first, second] = [caller('till', 'east'), caller('till', 'west')];
  expect((await book.assign(written, first, choose(first)))?.Address).toBe('127.64.8.7');
  expect((await book.assign(written, second, choose(second)))?.Address).toBe('127.64.12.7');
});

test('a server reads its book again only after a write', async () => {
  const { store, raftApply } = new Datacenter('hub');
  const readBook = keepAddressBook(store);
  expect(readBook()).toBe(readBook());
  const given = await new AddressBook(store.view()).assign(raftApply, caller('till'), []);
  expect(readBook().find(caller('till'))).toEqual(given);
});

test('a site that invents names gets few addresses, and takes none from others', () => {
  const rates = new NewCallerRates();
  const countAdmitted = (place: string, nowMs: number) =>
    Array.from({ length: 1_200 }, (_, at) => caller(`n${at}`, place)).filter((one) =>
      rates.admits(one, nowMs),
    ).length;
  expect([countAdmitted('peer:kiosk', 0), countAdmitted('peer:kiosk', 10_000)]).toEqual([256, 10]);
  expect([countAdmitted('peer:plant', 0), countAdmitted('east', 0)]).toEqual([256, 1_200]);
});
