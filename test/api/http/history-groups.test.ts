/** Which writes are folded below a command, and which write a copy is credited to. */

import { expect, it } from 'vitest';
import { commandsOf, originalsIn } from '../../../src/api/http/history-groups.ts';
import { Author, HistoryPage, StoredChange } from '../../../src/model/history/change.ts';
import { type PlacedChange, scopeAction } from '../../../src/model/history/scope.ts';

const by = (Token: string, By = 'caller') => Author.of({ By, Token });
const change = (TimeMs: number, more: Partial<PlacedChange>): PlacedChange => ({
  ...StoredChange.of({ TimeMs, Kind: 'key', Name: 'a', Author: by('ann') }),
  Datacenter: 'east',
  ...more,
});
const OF_API = { Node: 'n1', Service: 'api' };

it.each<[string, PlacedChange, boolean]>([
  ['its intention', change(10_500, { Kind: 'intention', Service: 'api' }), true],
  [
    'its intention in a primary whose clock is behind',
    change(9_000, { Kind: 'intention', Service: 'api', Datacenter: 'hub' }),
    true,
  ],
  ['its service', change(15_000, { Kind: 'service', ...OF_API, Author: by('host') }), true],
  [
    "another token's intention",
    change(10_500, { Kind: 'intention', Service: 'api', Author: by('eve') }),
    false,
  ],
  ['an intention of another service', change(10_500, { Kind: 'intention', Service: 'db' }), false],
  ['a later intention', change(12_000, { Kind: 'intention', Service: 'api' }), false],
  ['a token for something else', change(10_500, { Kind: 'acl', Name: 'token/1' }), false],
  ['a key', change(10_500, {}), false],
  ['a check that fails', change(12_000, { Kind: 'health', ...OF_API, Health: 'critical' }), false],
  [
    'the service on another node',
    change(12_000, { Kind: 'service', ...OF_API, Node: 'n2' }),
    false,
  ],
  ['the service a minute later', change(70_000, { Kind: 'service', ...OF_API }), false],
])('below an expose, %s is folded: %#', (_, write, isFolded) => {
  const expose = change(10_000, {
    Kind: 'command',
    Name: 'expose',
    ...OF_API,
    Action: scopeAction('service', 11_000),
  });
  expect([...commandsOf([write, expose])]).toEqual(isFolded ? [[write, expose]] : []);
});

it.each<[string, readonly PlacedChange[], string | undefined]>([
  [
    'the last write before it',
    [
      change(90_000, { Author: by('eve') }),
      change(49_900, {}),
      change(1_000, { Author: by('bob') }),
    ],
    'ann',
  ],
  ['the write long before it', [change(20_000, {}), change(1_000, { Author: by('bob') })], 'ann'],
  ['a write just before it', [change(49_900, {}), change(1_000, {})], 'ann'],
  [
    'none of two close writes',
    [change(50_100, {}), change(49_900, { Author: by('bob') })],
    undefined,
  ],
  [
    'none of two datacenters',
    [change(20_000, {}), change(1_000, { Datacenter: 'north' })],
    undefined,
  ],
  ['no other copy', [change(49_900, { Author: by('', 'replication') })], undefined],
])('a copy is credited to %s', (_, writes, token) => {
  const pages = ['east', 'north'].map((Datacenter) => ({
    Datacenter,
    page: HistoryPage.of({ Changes: writes.filter((one) => one.Datacenter === Datacenter) }),
  }));
  expect(originalsIn(pages)(change(50_000, { Datacenter: 'west' }))?.Author.Token).toBe(token);
});
