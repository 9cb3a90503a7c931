/** Goal: a fleet's file is read as people save it, and each mistake is named with its line before any write. */

import { expect, test } from 'vitest';
import { parseHcl } from '../../../src/base/text/hcl.ts';
import { CommandError } from '../../../src/cli/command.ts';
import type { LiveFleet } from '../../../src/cli/fleet/live.ts';
import { planFleet } from '../../../src/cli/fleet/plan.ts';
import { describePlan } from '../../../src/cli/fleet/plan-text.ts';
import { checkWithoutServer, parseFleetSource } from '../../../src/cli/fleet/source.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import { buildAppliedHub, EMPTY_HUB } from './live-fleets.ts';

const FILE = `hub = "hq"
group "shops" {
  sites     = ["shop-1", "shop-3", "shop-51"]
  suspended = ["shop-3"]
  keys      = ["prices/"]
  reach "db.hq" { as = "till", port = 15432 }
}
group "office" { reach "printer.shop-1" { as = "office", port = 15001 } }
service "db" { allow = ["till@shop-*", "reports"] }
test "db" {
  allowed = ["till@shop-*"]
  denied  = ["*@shop-3", "office"]
}
`;

const read = (file: string | Buffer) => parseFleetSource('f', Buffer.from(file));
const validate = (file: string) => checkWithoutServer(read(file));
const APPLIED = buildAppliedHub(read(FILE));

function withRule(
  Action: string,
  SourceName: string,
  SourcePeer: string,
  DestinationName: string,
): LiveFleet {
  const Intentions = [
    ...APPLIED.access.Intentions,
    { Action, SourceName, SourcePeer, DestinationName },
  ];
  return { ...APPLIED, access: { ...APPLIED.access, Intentions } };
}

test.each([
  ['HCL', FILE],
  ['JSON', JSON.stringify(parseHcl(FILE), null, 2)],
  ['a BOM and CRLF', `\ufeff${FILE.replaceAll('\n', '\r\n')}`],
  ['UTF-16', Buffer.from(`\ufeff${FILE}`, 'utf16le')],
  ['capitals', FILE.replace(/hub|hq|sites|shop-/g, (word) => word.toUpperCase())],
  [
    'a port in quotes, and a list of one',
    FILE.replace('15432', '"15432"').replace('["prices/"]', '"prices/"'),
  ],
])('the plan is the same with %s', (_, file) => {
  expect(describePlan(planFleet(read(file), EMPTY_HUB), [])).toEqual([
    'Calls:',
    '  till in shop-1 and shop-51 gains db.',
    '  reports gains db.',
    'Ports:',
    '  The group office opens port 15001 to printer.shop-1 as office.',
    '  The group shops opens port 15432 to db.hq as till.',
    '  The group shops gains shop-1, shop-3 and shop-51.',
    'Keys:',
    '  prices/ is shared with shop-1 and shop-51.',
  ]);
  expect(planFleet(read(file), APPLIED).isApplied).toBe(true);
});

test.each([
  ['suspended', 'suspend', /^f:4:3: there is no field "suspend". Did you mean "suspended"/],
  ['= ["shop-3"]', '= ["shpo-3"]', /^f:4:16: .* Did you mean "shop-3"/],
  ['keys ', 'suspended = []\nkeys', /^f:5:3: suspended is given twice/],
  ['till@shop-*', 'till@shpo-*', /^f:9:25: no site of this file matches .* "shop-\*"/],
  ['till@shop-*', 'til@shop-*', /^f:6:9: till in shop-1 and shop-51 may not call db.* "til"/],
  ['db.hq', 'dbb.hq', /^f:6:9: .* Did you mean "db"/],
  ['db.hq', 'db.qh', /^f:6:9: .* Did you mean "hq"/],
  ['db.hq', 'db', /write "db.hq"/],
  ['"reports"', '"shop-1"', /shop-1 is a site/],
  ['"reports"', '"reports@hq"', /has no place/],
  ['"office"]', '"ofice"]', /^f:12:.* Did you mean "office"/],
  [
    '"office"]',
    '"reports"]',
    /^f:12:.* reports may call db, because of the intention reports => db/,
  ],
  ['*@shop-3', '*@shop-1', /the test fails: till in shop-1 may call db/],
  ['["till@shop-*"]', '["till@shop-3"]', /because shop-3 is suspended/],
  ['15432 }', '15432, address = "0.0.0.0" }', /no field "address"/],
  ['15432', '70000', /from 1 to 65535/],
  [
    'service "db"',
    'group "b" { sites = "shop-1", reach "db.hq" { as = "till", port = 15432 } } $&',
    /used twice in shop-1/,
  ],
  ['prices/', 'prices/”, “menus/', /^f:5:.* its own straight double quotes/],
  ['prices/', 'prices/, menus/', /^f:5:.* looks like a list/],
  ['prices/', 'prices/,menus/', /^f:5:.* looks like a list/],
  ['prices/', 'prices\u200b/', /^f:5:.* invisible character U\+200B/],
  ...[`$\{site}`, '$site', '{{site}}', '{site}', '<site>'].map((name): [string, string, RegExp] => [
    'prices/',
    `prices/${name}/`,
    /^f:5:.* has no variables/,
  ]),
  ['"shop-51"', '0042', /^f:3:.* 0042 is read as the number 42/],
  ['prices/', 'fleet', /belong to "mobius apply"/],
  ['"hq"', '“hq”', /^f:1:7: .* straight double quotes/],
  ['hub = "hq"', '', /must name the datacenter/],
])('%s written as %s is a mistake', (right, wrong, error) => {
  expect(() => validate(FILE.replace(right, wrong))).toThrow(error);
});

test('a damaged file is read, or refused with a line', () => {
  const random = createSeededRandom(1);
  const tokens: readonly string[] = FILE.match(/"[^"]*"|\w+|\s+|./g) ?? [];
  const drawIndex = () => Math.floor(random.between(0, tokens.length));
  for (let round = 0; round < 300; round += 1) {
    const file = tokens.with(drawIndex(), tokens[drawIndex()] ?? '').join('');
    try {
      validate(file);
    } catch (error) {
      expect(error instanceof CommandError && error.message, file).toMatch(/^f:\d+:\d+: /);
    }
  }
});

test('a fleet that outgrows a limit is refused', () => {
  const names = (prefix: string, length: number) =>
    Array.from({ length }, (_, index) => `${prefix}-${index}`);
  const fileOf = (shops: object, service: readonly object[] = []) =>
    JSON.stringify({ hub: 'hq', group: { shops }, service });
  const services = names('db', 31).map((name) => ({ [name]: { allow: 'till@*' } }));
  expect(() =>
    read(fileOf({ sites: 'shop', keys: names('keys', 100).map((name) => `${name}/`) })),
  ).toThrow('101 groups of sites and prefixes');
  expect(() => read(fileOf({ sites: names('shop', 1_000) }, services))).toThrow('31000 pairs');
});

test.each([
  ['"shop-51"', '"shop-51", "west"', 'west is a datacenter'],
  ['"shop-51"', '"shpo-51"', 'f:3:36: there is no site "shpo-51". Did you mean "shop-51"?'],
  ['"shops"', '"shpos"', 'f:2:7: the applied file has no group "shpos". Did you mean "shops"?'],
  ['printer.shop-1', 'printer.wset', 'Did you mean "west"?'],
  ['db.hq', 'ledger.hq', 'may not call ledger'],
])('the servers reveal that %s written as %s is a mistake', (right, wrong, error) => {
  expect(() => planFleet(read(FILE.replace(right, wrong)), APPLIED)).toThrow(error);
});

test('intentions for all services count in tests, and such a denial is not overridden', () => {
  expect(() => planFleet(read(FILE), withRule('allow', '*', '', '*'))).toThrow(
    'office may call db',
  );
  const wider = read(`${FILE} service "mail" { allow = "till@shop-1" }`);
  expect(planFleet(wider, withRule('deny', '*', 'shop-1', '*')).conflicts).toEqual([
    expect.stringContaining('denied *@shop-1 => *'),
  ]);
});

test('what was made by hand is adopted only if the file says the same', () => {
  const byHand = { ...APPLIED, keys: new Map() };
  expect(planFleet(read(FILE), byHand).conflicts).toEqual([]);
  expect(planFleet(read(FILE.replace(', "reports"', '')), byHand).conflicts).toEqual([
    'Somebody has made the intentions of db by hand. The file would remove reports.',
  ]);
  expect(planFleet(read('hub = "hq"'), byHand).changes).toEqual([]);
});

test('the plan names what a suspended site keeps, and a doubtful caller', () => {
  const { access } = withRule('allow', 'till', 'shop-3', 'mail');
  const Exports = [...access.Exports, { Service: 'mail', Peers: ['shop-3'] }];
  const live = {
    ...APPLIED,
    access: { ...access, Exports },
    shares: new Map([...APPLIED.shares, ['news/', ['shop-*']]]),
  };
  expect(planFleet(read(FILE.replace('reports', 'reprots')), live).warnings).toEqual([
    'f:9:40: no caller named reprots is known. Did you mean "reports"?',
    'The keys under news/ still go to shop-3, by a share that the file does not own.',
  ]);
});

test('a site with another number is a new one, and no misspelling', () => {
  const planBeside = (...names: string[]) =>
    planFleet(read(FILE), { ...EMPTY_HUB, invited: new Map(names.map((name) => [name, ['id']])) });
  expect(planBeside('shop', 'shop-2').isApplied).toBe(false);
  expect(() => planBeside('shop1')).toThrow('Did you mean "shop1"?');
});

test('a group can get a similar name while an empty block has the old one', () => {
  const renamed = FILE.replace('"shops"', '"shop"');
  const both = read(`${renamed} group "shops" {}`);
  expect(planFleet(both, APPLIED).conflicts).toEqual([]);
  expect(planFleet(read(renamed), buildAppliedHub(both)).conflicts).toEqual([]);
});

test.each([
  ['printer.', 'pritner.', 'shop-1 exports no service pritner to hq yet. Did you mean "printer"?'],
  ['prices/', 'prcies/', 'f:5:16: the prefix prcies/ is new. Did you mean "prices/"?'],
])('the plan warns if %s becomes %s', (before, after, words) => {
  expect(planFleet(read(FILE.replace(before, after)), APPLIED).warnings).toEqual([
    expect.stringContaining(words),
  ]);
});

test('the plan names a suspension that changes only the calls to other places', () => {
  const file = (list: string) =>
    read(`hub = "hq"\ngroup "shops" {\n sites = ["shop-1"]\n suspended = [${list}]\n}`);
  const planBetween = (before: string, after: string) =>
    describePlan(planFleet(file(after), buildAppliedHub(file(before))), []).join('\n');
  expect(planBetween('', '"shop-1"')).toContain('shop-1 is suspended');
  expect(planBetween('"shop-1"', '')).toContain('shop-1 is no longer suspended');
});
