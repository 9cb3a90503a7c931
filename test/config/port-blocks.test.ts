/** Goal: the blocks of all files add up, and a wrong one keeps the agent from starting. */

import { expect, test } from 'vitest';
import { loadPlan, requestOfPaths } from '../../src/config/load.ts';
import { parseSource } from '../../src/config/sources.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';

function load(...blocks: readonly string[]) {
  const simulation = createSimulation({ seed: 1 });
  const { world } = simulation.host({ name: 'one', addresses: ['10.0.0.1'] });
  const pieces = ['server = true, data_dir = "/data"', ...blocks];
  return simulation.settle(loadPlan({ ...requestOfPaths([], undefined), pieces }, world, 'one'));
}

test('blocks in HCL and JSON add up', async () => {
  const loaded = await load(
    'expose "printer" { to = "192.168.1.50:9100", allow = ["office@hq"] }',
    '{"Expose": {"db": {"To": 5432, "check": "none"}}, "follow": {"Shops": {"ports": "15000-15999"}}}',
    'reach "db.HQ" { as = "till", address = "/run/db.sock" }',
  );
  expect(loaded.ok && loaded.plan.definitions.ports).toMatchObject({
    sidecars: [
      { Service: 'printer', Host: '192.168.1.50', Port: 9100, Allow: ['office@hq'] },
      { Service: 'db', Host: '', Port: 5432, Check: 'none' },
      { Kind: 'reach', As: 'till', Datacenter: 'hq', Host: '/run/db.sock', Port: 0 },
    ],
    follows: [{ group: 'shops', host: '', portMin: 15_000, portMax: 15_999 }],
  });
});

test.each([
  [
    'expose "db" { to = 1, alow = [] }',
    'expose "db": there is no field "alow". Did you mean "allow"?',
  ],
  ['expose "db" {}', '"to" must be PORT'],
  ['expose { to = 1 }', 'needs a name'],
  [
    'reach "a" { as = "b", port = 1 } reach "c" { as = "b", port = 1 }',
    'another block has this port',
  ],
  [
    'reach "a" { as = "b", port = 1 } reach "c" { as = "b", port = 1, address = "0.0.0.0" }',
    'another block has this port',
  ],
  ['follow "shops" {}', '"ports" must be the range'],
  ['follow "shops" { ports = 1, address = "/run/a" }', 'no socket'],
  ['server = false, follow "shops" { ports = 1 }', 'only a server'],
])('%s is refused', async (block, words) => {
  expect(await load(block)).toMatchObject({ ok: false, text: expect.stringContaining(words) });
});

test.each([
  ['reach "db" {\n as = "till"\n port = 1\n port = 2\n}', 'flag-1.hcl:4:2: port is given twice'],
  ['expose "db" { to = 1, allow = ["a"], allow = ["b"] }', 'allow is given twice'],
  ['follow "shops" { ports = 1, ports = 2 }', 'ports is given twice'],
  ['reach "db" { as = 007, port = 1 }', '007 is read as the number 7'],
])('%s starts, with a warning', async (block, words) => {
  expect(await load(block)).toMatchObject({
    ok: true,
    warnings: expect.arrayContaining([expect.stringContaining(words)]),
  });
});

test('two blocks of one name add up in HCL, and get a warning in JSON', () => {
  const hcl = 'reach "db" { as = "a", port = 1 } reach "db" { as = "a", port = 2 }';
  expect(parseSource('f', hcl, 'hcl').issues).toEqual([]);
  const json = '{"reach": {"db": {"as": "a", "port": 1}, "db": {"as": "a", "port": 2}}}';
  expect(parseSource('f', json, 'json').issues).toMatchObject([
    { text: expect.stringContaining('db is given twice') },
  ]);
});
