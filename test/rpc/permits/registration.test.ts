/** Goal: a write to the catalog needs the rights to all that it creates, replaces or removes. */

import { describe, expect, it } from 'vitest';
import {
  DeregisterRequest,
  NodeService,
  RegisterRequest,
} from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';
import { lacksGatewayRight } from '../../../src/rpc/permits/gateway.ts';
import { mayDeregister, mayRegister } from '../../../src/rpc/permits/registration.ts';
import { expectNeeds, granted, refusalOf, uuid } from '../../acl/builders.ts';
import { catalog, N1, proxyOf } from './catalog-store.ts';

type Request = Partial<RegisterRequest> & { unknownFields?: object };

const [NODE, WEB, DB] = ['node:write n1', 'service:write web', 'service:write db'];
const service = (Service: string, ID = '') => NodeService.of({ ID, Service });
const check = (CheckID: string, ServiceID = '', more: Partial<HealthCheck> = {}) =>
  HealthCheck.of({ CheckID, ServiceID, ...more });
const requestOf = (request: Request) => ({ ...RegisterRequest.zero(), ...N1, ...request });

it.each<[string, Request, string[]]>([
  ['an unchanged node', {}, []],
  [
    'a node with empty maps for none',
    { ID: '', Node: 'bare', NodeMeta: {}, TaggedAddresses: {} },
    [],
  ],
  ['another address', { Address: '10.0.0.2' }, [NODE]],
  ['other tagged addresses', { TaggedAddresses: null }, [NODE]],
  ['other metadata', { NodeMeta: { rack: 'b' } }, [NODE]],
  ['a field of a later version', { unknownFields: { Zone: Uint8Array.of(1) } }, [NODE]],
  ['another ID', { ID: uuid(2) }, [NODE]],
  ['an ID that is no UUID', { ID: 'x' }, [NODE]],
  ['a name in other letter case', { Node: 'N1', ID: '' }, ['node:write N1', NODE]],
  ['a name that differs only in letter case', { Node: 'N1' }, ['node:write N1', NODE]],
  ['a new node', { Node: 'n2', ID: '', SkipNodeUpdate: true }, ['node:write n2']],
  ['the ID of another node', { Node: 'n2' }, ['node:write n2', NODE]],
  ['a change that is skipped', { Address: '10.0.0.2', SkipNodeUpdate: true }, []],
  ['a service', { Service: service('web') }, [WEB]],
  ['a service in place of another', { Service: service('web', 'db-1') }, [WEB, DB]],
  ['a service named like an instance', { Service: service('db-1') }, ['service:write db-1', DB]],
  ['a proxy', { Service: proxyOf('web') }, ['service:write proxy', WEB]],
  ['a check of the node', { Check: check('new', '', { Node: 'n1' }) }, [NODE]],
  ['a check of a stored service', { Checks: [check('new', 'db-1')] }, [DB]],
  ['several checks', { Checks: [check('a', 'db-1')], Check: check('b') }, [DB, NODE]],
  ['a service and its check', { Service: service('web'), Check: check('c', 'web') }, [WEB]],
  ['an instance and its check', { Service: service('web', 'w'), Check: check('c', 'w') }, [WEB]],
  [
    "a service and another's check",
    { Service: service('web'), Check: check('c', 'db-1') },
    [WEB, DB],
  ],
  [
    "the ID of another's check",
    { Service: service('web'), Check: check('db-up', 'web') },
    [WEB, DB],
  ],
  ['the ID of a check of the node', { Check: check('disk', 'db-1') }, [DB, NODE]],
  ['that ID as a name', { Check: check('', 'db-1', { Name: 'disk' }) }, [DB, NODE]],
  ["the ID of gossip's check", { Check: check('serfHealth', 'db-1') }, [DB, NODE]],
])('to register %s needs %j', (_, request, rights) => {
  const { view } = catalog();
  expectNeeds(rights, (may) => mayRegister(requestOf(request), may, view));
});

it.each([
  [
    check('c', '', { Node: 'n2' }),
    "Node 'n2' for check 'c' doesn't match register request node 'n1'",
  ],
  [check('c', 'none'), "Unknown service 'none' for check 'c'"],
])('a check that is not on this node is refused: %#', async (Check, text) => {
  const register = () => mayRegister(requestOf({ Check }), granted(NODE), catalog().view);
  expect(await refusalOf('RpcError', register)).toBe(text);
});

describe('to deregister', () => {
  const requestFor = (what: Partial<DeregisterRequest>) =>
    DeregisterRequest.of({ Node: 'n1', ...what });

  it.each<[Partial<DeregisterRequest>, string]>([
    [{}, NODE],
    [{ ServiceID: 'db-1' }, DB],
    [{ ServiceID: 'db-1' }, NODE],
    [{ ServiceID: 'db-1', CheckID: 'disk' }, DB],
    [{ CheckID: 'db-up' }, DB],
    [{ CheckID: 'disk' }, NODE],
  ])('%j, %s is enough', (what, right) => {
    const { view } = catalog();
    expectNeeds([right], (may) => mayDeregister(requestFor(what), may, view));
  });

  it('a check of the node, the right to every service is not enough', () => {
    const may = granted(DB, 'service:write');
    expect(mayDeregister(requestFor({ CheckID: 'disk' }), may, catalog().view)).toBe(false);
  });

  it.each([
    [{ ServiceID: 'x' }, "Unknown service 'x'"],
    [{ CheckID: 'x' }, "Unknown check 'x'"],
  ])('%j, which does not exist, is an error without the right to the node', async (what, text) => {
    const deregister = (...rights: string[]) =>
      mayDeregister(requestFor(what), granted(...rights), catalog().view);
    expect([await refusalOf('RpcError', deregister), deregister(NODE)]).toEqual([text, true]);
  });
});

describe('a mesh gateway', () => {
  const wan = { wan: { Address: '10.1.0.1', Port: 443 } };
  const gateway = (more: Partial<NodeService> = {}) =>
    NodeService.of({
      Kind: 'mesh-gateway',
      ID: 'g',
      Service: 'web',
      TaggedAddresses: wan,
      ...more,
    });

  it.each(['mesh:write', 'service:write mesh-gateway'])('needs %s under `start`', (right) => {
    const { view } = catalog().metadata('agent-ca', '{}');
    expectNeeds([WEB, right], (may) => mayRegister(requestOf({ Service: gateway() }), may, view));
    expectNeeds([WEB], (may) => mayRegister(requestOf({ Service: service('web') }), may, view));
    const other = gateway({ Kind: 'ingress-gateway' });
    expectNeeds([WEB], (may) => mayRegister(requestOf({ Service: other }), may, view));
  });

  it('needs only its name elsewhere', () => {
    const { view } = catalog();
    expectNeeds([WEB], (may) => mayRegister(requestOf({ Service: gateway() }), may, view));
  });

  it.each<[Partial<NodeService>, boolean]>([
    [{ Tags: ['new'], Meta: {} }, false],
    [{ TaggedAddresses: { ...wan, lan: wan.wan } }, false],
    [{ Kind: 'Mesh-Gateway' }, true],
    [{ Service: 'other' }, true],
    [{ Address: '10.0.0.9' }, true],
    [{ Port: 1 }, true],
    [{ TaggedAddresses: null }, true],
    [{ TaggedAddresses: { wan: { ...wan.wan, Port: 8443 } } }, true],
    [{ Meta: { 'consul-wan-federation': '1' } }, true],
  ])('that is stored needs the right for the change %j: %s', (change, lacks) => {
    expect(lacksGatewayRight(gateway(change), gateway(), granted())).toBe(lacks);
  });
});

it('an ID that is no UUID is left to the endpoint to refuse, also if a stored node has it', () => {
  const store = catalog();
  store.node('old', { ID: 'x' });
  const request = requestOf({ Node: 'n2', ID: 'x' });
  expectNeeds(['node:write n2'], (may) => mayRegister(request, may, store.view));
});

it('the check of a renamed instance belongs to the new name', () => {
  const store = catalog();
  store.service('n1', { ID: 'db-1', Service: 'cache' });
  const request = requestOf({ Service: service('web'), Check: check('db-up', 'web') });
  expectNeeds([WEB, 'service:write cache'], (may) => mayRegister(request, may, store.view));
});
