/** Goal: a caller changes and sees only those services and checks of an agent that it has rights to. */

import { expect, it } from 'vitest';
import type { CheckDefinition, Registration } from '../../../src/agent/local/definitions.ts';
import { guardedLocal, visibleLocal } from '../../../src/api/http/local-guard.ts';
import type { LocalServices } from '../../../src/api/http/local-services.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { errorOf, granted } from '../../acl/builders.ts';
import { definition, localAgent, localService } from './local-agent.ts';

type Write = (local: LocalServices) => Promise<void>;

const [NODE, WEB, DB] = ['node:write n1', 'service:write web', 'service:write db'];
const PROXY = {
  ...{ Kind: 'connect-proxy', ID: 'proxy', Service: 'proxy' },
  Proxy: { ...NodeService.zero().Proxy, DestinationServiceName: 'db' },
};
const FOR_DB_1 = {
  Kind: 'connect-proxy',
  Proxy: { ...PROXY.Proxy, DestinationServiceName: 'web', DestinationServiceID: 'db-1' },
};

function registration(service: Partial<NodeService> = {}, ...checks: CheckDefinition[]) {
  return {
    service: localService({ ID: 'web', Service: 'web', ...service }),
    checks,
    sidecar: null,
  };
}
const register =
  (given: Registration): Write =>
  (local) =>
    local.registerService(given, 'keep');
const withCheck = (id: string) => register(registration({}, definition(id, 'web')));
const ALIAS: CheckDefinition = {
  ...definition('alias'),
  run: { kind: 'alias', node: '', service: 'db-1' },
};

function guard(rights: readonly string[], isStarted = true) {
  const { local, calls } = localAgent();
  return { calls, local: guardedLocal(local, granted(...rights), { node: 'n1', isStarted }) };
}

it.each<[string, Write, string[]]>([
  ['register a service', withCheck('new'), [WEB]],
  ['replace a service', register(registration({ ID: 'db-1' })), [WEB, DB]],
  ['register a proxy', register(registration(PROXY)), ['service:write proxy', DB]],
  [
    'register a mesh gateway',
    register(registration({ Kind: 'mesh-gateway' })),
    [WEB, 'mesh:write'],
  ],
  [
    'register a sidecar',
    register({ ...registration(), sidecar: { service: localService(PROXY), checks: null } }),
    [WEB, 'service:write proxy', DB],
  ],
  ["take the ID of another service's check", withCheck('db-up'), [WEB, DB]],
  ['take the ID of a check of the node', withCheck('disk'), [WEB, NODE]],
  ["take the ID of gossip's check", withCheck('serfHealth'), [WEB, NODE]],
  ['put the node into maintenance', withCheck('_node_maintenance'), [WEB, NODE]],
  ['put a service into maintenance', withCheck('_service_maintenance:db-1'), [WEB, DB]],
  ['replace a service in another case', register(registration({ ID: 'DB-1' })), [WEB, DB]],
  ['take the ID of a check in another case', withCheck('DB-up'), [WEB, DB]],
  ["take the ID of gossip's check in another case", withCheck('serfhealth'), [WEB, NODE]],
  ['take the ID of maintenance in another case', withCheck('_Node_Maintenance'), [WEB, NODE]],
  ['take that of a service in another case', withCheck('_Service_Maintenance:DB-1'), [WEB, DB]],
  ["register a proxy for another service's instance", register(registration(FOR_DB_1)), [WEB, DB]],
  ['deregister a service', (local) => local.deregisterService('db-1'), [DB]],
  ['register a check of the node', (local) => local.registerCheck(definition('new')), [NODE]],
  ['register a check', (local) => local.registerCheck(definition('new', 'db-1')), [DB]],
  ['register an alias', (local) => local.registerCheck(ALIAS), [NODE, 'service:read db']],
  ['register a service with an alias', register(registration({}, ALIAS)), [WEB, 'service:read db']],
  ['move a check', (local) => local.registerCheck(definition('disk', 'db-1')), [DB, NODE]],
  ['deregister a check', (local) => local.deregisterCheck('db-up'), [DB]],
  ['deregister a check of the node', (local) => local.deregisterCheck('disk'), [NODE]],
  ['update a check', (local) => local.updateTtl('db-up', 'passing', 'fine'), [DB]],
])('to %s needs each of its rights', async (_, write, rights) => {
  const [allowed, unguarded] = [guard(rights), localAgent()];
  await write(allowed.local);
  await write(unguarded.local);
  expect(allowed.calls).toEqual(unguarded.calls);
  for (const missing of rights) {
    const { local, calls } = guard(rights.filter((right) => right !== missing));
    const error = await errorOf(() => write(local));
    expect([error, calls], missing).toMatchObject([{ status: 403 }, []]);
    expect(error.message).toContain(`lacks permission '${missing.split(' ')[0]}'`);
  }
});

it('a mesh gateway needs only its name unless `start` has set the agent up', async () => {
  const { local, calls } = guard([WEB], false);
  await register(registration({ Kind: 'mesh-gateway' }))(local);
  expect(calls).toHaveLength(1);
});

it('a refusal does not reveal the name of the service that would be replaced', async () => {
  expect(
    await errorOf(() => register(registration({ ID: 'db-1' }))(guard([WEB]).local)),
  ).toMatchObject({
    message: `Permission denied: token lacks permission 'service:write' on "web"`,
    lacked: ['service:write', 'web'],
  });
});

it.each<[string, Write]>([
  ['service', (local) => local.deregisterService('x')],
  ['check', (local) => local.deregisterCheck('x')],
  ['check', (local) => local.updateTtl('x', 'passing', '')],
])('an unknown %s is not found, whatever the rights are', async (kind, write) => {
  expect(await errorOf(() => write(guard([]).local))).toMatchObject({
    status: 404,
    message: `Unknown ${kind} ID "x". Ensure that the ${kind} ID is passed, not the ${kind} name.`,
  });
});

it.each([
  [[], [], []],
  [['service:read db'], ['db-1'], ['db-up']],
  [['node:read n1'], [], ['disk']],
])('a caller with %j sees the services %j and the checks %j', (rights, services, checks) => {
  const view = visibleLocal(localAgent().local, granted(...rights), 'n1').view();
  expect([[...view.services.keys()], [...view.checks.keys()]]).toEqual([services, checks]);
});

it('all other calls are passed on unchanged', async () => {
  const changed = () => {};
  const use = async (local: LocalServices) => {
    expect(local.onChange(changed)).toBe(changed);
    expect([...local.view().services.keys()]).toEqual(['db-1']);
    local.proxyListens('p');
    local.proxyJudged('p', 'problem');
    await local.registerService(registration(), 'replace');
    await local.deregisterService('db-1');
    await local.registerCheck(definition('new'));
    await local.deregisterCheck('disk');
    await local.updateTtl('disk', 'passing', 'fine');
  };
  const [plain, seeing, writing] = [localAgent(), localAgent(), guard([NODE, WEB, DB])];
  await use(plain.local);
  await use(visibleLocal(seeing.local, granted('service:read db'), 'n1'));
  await use(writing.local);
  expect([seeing.calls, writing.calls]).toEqual([plain.calls, plain.calls]);
});
