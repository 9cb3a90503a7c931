/** Goal: each kind of row is shown only with the rights to all names in it. */

import { describe, expect, it } from 'vitest';
import { type Authorizer, MANAGE_ALL } from '../../src/acl/authorizer.ts';
import { managementToken } from '../../src/acl/builtin.ts';
import {
  CheckServiceNode,
  GatewayService,
  IndexedNodeDump,
  Node,
  NodeInfo,
  NodeService,
  ServiceInfo,
} from '../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../src/model/catalog/health-check.ts';
import { ServiceTopology } from '../../src/model/catalog/topology.ts';
import { Intention } from '../../src/model/intention/intention.ts';
import { PreparedQuery } from '../../src/model/prepared-query/prepared-query.ts';
import * as visible from '../../src/rpc/visible.ts';
import { atOnce } from '../../src/world/turns.ts';
import { expectNeeds, granted } from '../acl/builders.ts';

const [NODE, WEB] = ['node:read n1', 'service:read web'];
const n1 = Node.of({ Node: 'n1' });
const [web, db] = [NodeService.of({ Service: 'web' }), NodeService.of({ Service: 'db' })];
const instance = (Service: NodeService | null, node: Node | null = n1) =>
  CheckServiceNode.of({ Node: node, Service });
const link = GatewayService.of({ Gateway: { Name: 'edge' }, Service: { Name: 'web' } });
const intention = (SourceName: string, DestinationName: string) =>
  Intention.of({ SourceName, DestinationName });

it.each<[string, (may: Authorizer) => boolean, string[]]>([
  ['a check of a node', (may) => visible.seesOnNode(may, { Node: 'n1', ServiceName: '' }), [NODE]],
  ['a service', (may) => visible.seesOnNode(may, { Node: 'n1', ServiceName: 'web' }), [NODE, WEB]],
  ['an instance', (may) => visible.seesInstance(may, instance(web)), [NODE, WEB]],
  ['an empty instance', (may) => visible.seesInstance(may, instance(null, null)), ['node:read']],
  ['a session', (may) => visible.seesSession(may, n1), ['session:read n1']],
  ['a service behind a gateway', (may) => visible.seesBehindGateway(may, link), [WEB]],
  ['the name of a service', (may) => visible.seesServiceName(may, { Name: 'web' }), [WEB]],
  [
    'a link of a gateway',
    (may) => visible.seesServiceInfo(may, ServiceInfo.of({ GatewayService: link })),
    ['service:read edge', WEB],
  ],
  [
    'a node without a link',
    (may) => visible.seesServiceInfo(may, ServiceInfo.of({ Node: n1 })),
    [NODE],
  ],
  [
    'an intention from a',
    (may) => visible.seesIntention(may, intention('a', 'b')),
    ['intention:read a'],
  ],
  [
    'an intention to b',
    (may) => visible.seesIntention(may, intention('a', 'b')),
    ['intention:read b'],
  ],
])('shows %s', (_, sees, rights) => {
  expectNeeds(rights, sees);
});

it('shows no intention by the right to the empty name', () => {
  expect(visible.seesIntention(granted('intention:read'), intention('', 'b'))).toBe(false);
});

describe('the services of one node', () => {
  it('are those that the token may read', () => {
    const may = granted(NODE, WEB);
    const byIds = visible.shownByIds({ Node: n1, Services: { w: web, d: db } }, may);
    expect(byIds).toEqual({ Node: n1, Services: { w: web } });
    const list = visible.shownList({ Node: n1, Services: [web, db] }, may);
    expect(list).toEqual({ Node: n1, Services: [web] });
    expect(visible.shownList({ Node: n1, Services: null }, may).Services).toBeNull();
  });

  it.each([n1, null])('look like those of an unknown node without the right to it', (node) => {
    const may = granted(WEB);
    expect(visible.shownByIds({ Node: node, Services: { web } }, may)).toBeNull();
    expect(visible.shownByIds(null, may)).toBeNull();
    const list = visible.shownList({ Node: node, Services: [web] }, may);
    expect(list).toEqual({ Node: null, Services: null });
  });
});

describe('a dump of nodes', () => {
  const checks = (...names: string[]) =>
    names.map((ServiceName) => HealthCheck.of({ ServiceName }));
  const Dump = ['n1', 'n2'].map((name) =>
    NodeInfo.of({ Node: name, Services: [web, db], Checks: checks('', 'web', 'db') }),
  );
  const shown = (filter?: string, reply = IndexedNodeDump.of({ Dump, Index: 7 })) =>
    atOnce(visible.shownDump(reply, granted(NODE, WEB), filter));

  it('has the nodes, services and checks that the token may read', () => {
    const seen = NodeInfo.of({ Node: 'n1', Services: [web], Checks: checks('', 'web') });
    expect(shown()).toEqual(IndexedNodeDump.of({ Dump: [seen], Index: 7 }));
    expect(shown('', IndexedNodeDump.zero()).Dump).toEqual([]);
  });

  it('is filtered by what is left', () => {
    expect(shown('Services.Service == web').Dump).toHaveLength(1);
    expect(shown('Services.Service == db').Dump).toHaveLength(0);
  });
});

it('leaves out the datacenters of which the token may see no instance', () => {
  const nodes = { a: [instance(web), instance(db)], b: [instance(db)], c: null };
  const may = granted(NODE, WEB);
  expect(atOnce(visible.shownDatacenters(nodes, may))).toEqual({ a: [instance(web)] });
  expect(atOnce(visible.shownDatacenters(null, may))).toEqual({});
});

it.each([
  [[web], [web], false],
  [null, null, false],
  [[web, db], [web], true],
  [[web], [db, web], true],
])('says whether a topology %# lacks something', (up, down, filtered) => {
  const topology = (...sides: (NodeService[] | null)[]) => {
    const [Upstreams = null, Downstreams = null] = sides.map(
      (side) => side?.map((one) => instance(one)) ?? null,
    );
    return ServiceTopology.of({ Upstreams, Downstreams });
  };
  expect(visible.shownTopology(granted(NODE, WEB), topology(up, down))).toEqual({
    topology: topology(up && [web], down && [web]),
    filtered,
  });
});

it.each<[string, string, string, 'shown' | 'hidden', string | undefined]>([
  ['q', 'secret', 'acl:write', 'hidden', 'secret'],
  ['', 'secret', 'acl:write', 'hidden', 'secret'],
  ['q', 'secret', 'query:read q', 'hidden', '<hidden>'],
  ['q', '', 'query:read q', 'hidden', ''],
  ['q', 'secret', 'acl:read', 'shown', undefined],
  ['', 'secret', 'acl:read', 'shown', '<hidden>'],
  ['', 'secret', 'query:read', 'hidden', undefined],
])(
  'the query %j with the token %j, for %s and nameless ones %s',
  (Name, Token, right, how, seen) => {
    const shown = visible.shownQuery(granted(right), PreparedQuery.of({ Name, Token }), how);
    expect(shown).toEqual(seen === undefined ? null : PreparedQuery.of({ Name, Token: seen }));
  },
);

it('services without a node need the right to the empty name', () => {
  const services = { Node: null, Services: { web } };
  expectNeeds(['node:read'], (may) => visible.shownByIds(services, may) !== null);
});

it('a dump of nil is empty also for a token that may read everything', () => {
  expect(atOnce(visible.shownDump(IndexedNodeDump.zero(), MANAGE_ALL)).Dump).toEqual([]);
});

it("the secret in a query is replaced by Consul's word for a hidden one", () => {
  const { SecretID } = managementToken({ accessor: 'a', secret: 's', description: '' });
  const query = PreparedQuery.of({ Token: SecretID });
  expect(visible.shownQuery(granted(), query, 'shown')?.Token).toBe('<hidden>');
});
