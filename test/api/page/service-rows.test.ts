import { expect, it } from 'vitest';
import { serviceRows } from '../../../src/api/page/app/views/services/rows.ts';

const summary = (Name: string, ChecksWarning = 0, ChecksCritical = 0) => ({
  ...{ Name, ChecksWarning, ChecksCritical },
  ...{ Tags: null, Nodes: null, InstanceCount: 1 },
});

it('a service has the worst health of any datacenter, and the sick come first', () => {
  const rows = serviceRows([
    [summary('d'), summary('b', 1), summary('c'), summary('a')],
    undefined,
    [summary('b'), summary('c', 0, 1)],
  ]);
  expect(rows.map(({ name, health }) => `${name} ${health}`)).toEqual([
    'c critical',
    'b warning',
    'a passing',
    'd passing',
  ]);
});
