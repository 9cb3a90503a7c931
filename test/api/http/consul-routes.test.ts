/** Goal: every route of Consul 1.9 and 1.16 exists with its methods, or is listed with a reason. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { HTTP_ROUTE_TABLE } from '../../../src/api/http/routes.ts';

/** Routes that clients of Consul may use and that do not exist here. */
const ABSENT: Readonly<Record<string, string>> = {};

const listed = readFileSync(new URL('fixtures/consul-routes.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split(' ') as [path: string, ...methods: string[]]);

it('has every route, with at least the methods of Consul', () => {
  const ours = new Map(HTTP_ROUTE_TABLE.routes.map((route) => [route.path, route.methods]));
  const missing = listed.filter(([path, ...methods]) => {
    const served: readonly string[] = ours.get(path) ?? [];
    return !ours.has(path) || !methods.every((method) => served.includes(method));
  });
  expect(missing.map(([path]) => path)).toEqual(Object.keys(ABSENT));
});
