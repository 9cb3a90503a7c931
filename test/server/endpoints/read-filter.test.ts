// A filter is applied only to what its caller may read, and only while somebody waits for it.

import { expect, it } from 'vitest';
import { ServiceSpecificRequest } from '../../../src/model/catalog/catalog.ts';
import { OwnCall } from '../../../src/rpc/method.ts';
import { HEALTH_SERVICE_NODES } from '../../../src/rpc/methods/health.ts';
import { healthEndpoints } from '../../../src/server/endpoints/health.ts';
import { guardedAll } from '../../../src/server/endpoints/index.ts';
import { awaitSharedResult, runSharedSteps } from '../../../src/server/endpoints/shared-steps.ts';
import { Selection } from '../../../src/state/store/selection.ts';
import { withRules } from '../../acl/builders.ts';
import { CatalogReaders } from '../../support/store/catalog-readers.ts';
import { simulatedServer } from '../../support/store/simulated-server.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { WorkingClock } from '../../support/world/working-clock.ts';

const NONE = withRules('');
const WEB = withRules('node_prefix "" { policy = "read" } service "web" { policy = "read" }');
const RIGHTS = new Map([
  ['none', NONE],
  ['web', WEB],
  ['no nodes', withRules('service "web" { policy = "read" }')],
]);

function createCatalog(note: string): StoreHarness {
  const state = new StoreHarness();
  state.node('n1', { Address: note });
  state.service('n1', { Service: 'web', ID: 'web', Address: note });
  state.check('n1', { CheckID: 'alive', ServiceID: 'web', ServiceName: 'web', Output: note });
  return state;
}

const LISTS = [
  ['catalog/nodes', 'Address'],
  ['catalog/services', 'ServiceAddress'],
  ['catalog/service/web', 'ServiceAddress'],
  ['catalog/node/n1', 'Address'],
  ['catalog/node-services/n1', 'Address'],
  ['health/service/web', 'Service.Address'],
  ['health/checks/web', 'Output'],
  ['health/node/n1', 'Output'],
  ['health/state/any', 'Output'],
  ['internal/ui/services', 'Service.Address'],
];

// The refusal shows whether the filter has met the text.
it.each(LISTS)('%s does not filter what the caller may not read', async (path, field) => {
  const readers = new CatalogReaders(createCatalog('a'.repeat(30_000)).store, RIGHTS);
  const target = `/v1/${path}?filter=${encodeURIComponent(`${field} matches "#.{1000}"`)}`;
  // The second answer is cached, and must not be given to other rights.
  for (const _ of [1, 2]) expect(await readers.http(target, 'none')).toMatch(/^200 /);
  if (path !== 'catalog/services') expect(await readers.http(target, 'no nodes')).toMatch(/^200 /);
  expect(await readers.http(target, 'web')).toContain('too much work');
});

it.each(LISTS)('%s finishes a filter that pauses within a record', async (path, field) => {
  const readers = new CatalogReaders(createCatalog('a'.repeat(300)).store, RIGHTS);
  const read = (test: string) =>
    readers.http(`/v1/${path}?filter=${encodeURIComponent(`${field} ${test}`)}`, 'web');
  expect(await read('matches "#.{1000}"')).toBe(await read('== "b"'));
  expect(await read('matches "#.{1000}|a$"')).toBe(await read('!= "b"'));
});

it('filters the rows that a token gains while its query waits', async () => {
  const state = createCatalog('a');
  const clock = new ManualClock();
  let rights = NONE;
  const deps = simulatedServer({ state, clock, acls: { resolve: () => rights } });
  const served = guardedAll(deps, healthEndpoints(deps)).find(
    ({ method }) => method.name === HEALTH_SERVICE_NODES.name,
  );
  const request = ServiceSpecificRequest.of({
    ServiceName: 'web',
    Filter: 'Service.ID matches "2$"',
    MinQueryIndex: state.index,
  });
  const reply = served?.handle(request, new OwnCall());
  await clock.advance(0);
  rights = WEB;
  state.service('n1', { Service: 'web', ID: 'web2' });
  await clock.advance(0);
  expect(await reply).toMatchObject({ Nodes: [{ Service: { ID: 'web2' } }] });
});

it.each([
  [[0], 'fulfilled'],
  [[1], 'fulfilled'],
  [[0, 1], 'rejected'],
])('shared work of which the callers %j leave is %s', async (leaving, status) => {
  const clock = new WorkingClock();
  const clients = [new AbortController(), new AbortController()] as const;
  const steps = Selection.of('abcdefgh').collect();
  const result = runSharedSteps(steps, clock, new OwnCall(clients[0].signal));
  const joined = awaitSharedResult(result, clock, new OwnCall(clients[1].signal));
  for (const at of leaving) clients[at]?.abort();
  expect(await Promise.allSettled([joined])).toMatchObject([{ status }]);
});
