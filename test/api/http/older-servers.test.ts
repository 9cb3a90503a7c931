/** Goal: while one server announces an older version, nothing is written that it would misread. */

import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ServiceSpecificRequest } from '../../../src/model/catalog/catalog.ts';
import * as tags from '../../../src/model/cluster/consul-tags.ts';
import { CATALOG_VIRTUAL_IP } from '../../../src/rpc/methods/catalog.ts';
import { ROOT } from '../../support/acl/acl-agent.ts';
import { type AclCluster, startAclCluster } from '../../support/acl/acl-cluster.ts';

const NODE = { Node: 'external', Address: '10.9.0.1' };
const Check = { Node: 'external', CheckID: 'held', Name: 'held', Type: 'session' };
const DENY = { Action: 'deny' };
const Targets = [{ Datacenter: 'dc2' }];

let cluster: AclCluster;
/** The version that the other agents find in the tags of the follower. */
let followerVersion = '2.0.0';

beforeAll(async () => {
  const { serverOfMember } = tags;
  vi.spyOn(tags, 'serverOfMember').mockImplementation((member) => {
    const ofConsul = followerVersion.startsWith('1.') && { ft_status: '0', ft_v: '0' };
    const older = {
      ...member,
      tags: { ...member.tags, ...ofConsul, build: `${followerVersion}:` },
    };
    return serverOfMember(member.name === 'follower' ? older : member);
  });
  cluster = await startAclCluster();
  await cluster.root('PUT /v1/catalog/register', NODE);
});
afterAll(async () => {
  vi.restoreAllMocks();
  await cluster.stop();
});

const put = (path: string, body: unknown) =>
  cluster.ask('client', `PUT /v1/${path}`, { token: ROOT, body });
const kv = (Verb: string) => ({ KV: { Verb, Key: 'a' } });

it.each([
  ['checks of the type "session"', 21, 'catalog/register', { ...NODE, Check }],
  ['checks of the type "session"', 21, 'catalog/register', { ...NODE, Checks: [Check] }],
  ['checks of the type "session"', 21, 'txn', [{ Check: { Verb: 'set', Check } }]],
  ['the verb "get-or-empty" beside writes', 14, 'txn', [kv('set'), kv('get-or-empty')]],
  [
    'Targets in a failover',
    14,
    'config',
    { Kind: 'service-resolver', Name: 'far', Failover: { '*': { Targets } } },
  ],
  ['intentions as config entries', 9, 'connect/intentions/exact?source=a&destination=b', DENY],
  [
    'intentions as config entries',
    9,
    'config',
    { Kind: 'service-intentions', Name: 'c', Sources: [{ Name: 'a', ...DENY }] },
  ],
])('refuses %s before 1.%i, at %s', async (feature, since, path, body) => {
  followerVersion = `1.${since - 1}.9`;
  const { status, text } = await put(path, body);
  expect(status).not.toBe(200);
  expect(text.replaceAll('\\"', '"')).toContain(`do not know ${feature}: follower. Upgrade`);
  followerVersion = `1.${since}.0`;
  expect(await put(path, body)).toMatchObject({ status: 200 });
});

it('answers get-or-empty among reads, which are not written to the log', async () => {
  followerVersion = '1.9.1';
  expect(await put('txn', [kv('get-or-empty')])).toMatchObject({ status: 200 });
});

it.each([
  ['1.13.9', { Datacenters: ['dc2'] }],
  ['1.14.0', { Datacenters: null, Targets }],
])('stores the targets of a prepared query for %s as %j', async (version, stored) => {
  followerVersion = version;
  const query = { Name: `for-${version}`, Service: { Service: 'far', Failover: { Targets } } };
  const { ID } = await cluster.root<{ ID: string }>('POST /v1/query', query, 'client');
  expect(await cluster.root(`GET /v1/query/${ID}`)).toMatchObject([
    { Service: { Failover: stored } },
  ]);
});

it('assigns no virtual address before 1.12', async () => {
  const Service = { Service: 'web', Port: 7, Connect: { Native: true } };
  await cluster.root('PUT /v1/catalog/register', { ...NODE, Service });
  const request = ServiceSpecificRequest.of({ ServiceName: 'web', Token: ROOT });
  const address = () =>
    cluster.simulation.settle(cluster.agents.client.context.rpc.call(CATALOG_VIRTUAL_IP, request));
  followerVersion = '1.11.9';
  expect(await address()).toBe('');
  followerVersion = '1.12.0';
  expect(await address()).toBe('240.0.0.1');
});
