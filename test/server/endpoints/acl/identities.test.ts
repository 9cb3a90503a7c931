/** Goal: tokens and roles store valid identities only, each once, in Consul's order. */

import { expect, it } from 'vitest';
import { ACLRole, ACLToken } from '../../../../src/model/acl/acl.ts';
import * as method from '../../../../src/rpc/methods/acl.ts';
import { template } from '../../../acl/builders.ts';
import { aclServer } from './acl-server.ts';

type Given = Partial<Pick<ACLToken, 'ServiceIdentities' | 'NodeIdentities' | 'TemplatedPolicies'>>;

const ALLOWED = "Only alphanumeric characters, '-' and '_' are allowed";
const service = (ServiceName: string, ...places: string[]) => ({
  ServiceName,
  Datacenters: places.length > 0 ? places : null,
});
const node = (NodeName: string, Datacenter: string) => ({ NodeName, Datacenter });

function write(holder: string, given: Given): Promise<Given> {
  const { call } = aclServer();
  if (holder === 'role')
    return call(method.ACL_ROLE_SET, { Role: ACLRole.of({ Name: 'r', ...given }) });
  const token = ACLToken.of({ ...given, Local: holder === 'local token' });
  return call(method.ACL_TOKEN_SET, { ACLToken: token });
}

it.each(['token', 'role'])('a %s without identities has nil for each kind', async (holder) => {
  const none = { ServiceIdentities: null, NodeIdentities: null, TemplatedPolicies: null };
  const empty = { ServiceIdentities: [], NodeIdentities: [], TemplatedPolicies: [] };
  expect([await write(holder, none), await write(holder, empty)]).toMatchObject([none, none]);
});

it.each(['token', 'role'])(
  'a %s has each identity once, with all its datacenters',
  async (holder) => {
    const stored = await write(holder, {
      ServiceIdentities: [
        ...[service('c', 'dc2', 'dc3'), service('a', 'dc1'), service('b'), service('a')],
        ...[service('b', 'dc1'), service('c', 'dc1', 'dc2')],
      ],
      NodeIdentities: [node('b', 'dc1'), node('a', 'dc2'), node('a', 'dc1'), node('b', 'dc1')],
      TemplatedPolicies: [
        ...[template('builtin/node', 'a', ['dc1']), template('builtin/node', 'b')],
        ...[template('builtin/node', 'a', ['dc2', 'dc1']), template('builtin/node', 'b', ['dc1'])],
      ],
    });
    const TemplateID = '00000000-0000-0000-0000-000000000004';
    expect(stored).toMatchObject({
      ServiceIdentities: [service('a'), service('b'), service('c', 'dc1', 'dc2', 'dc3')],
      NodeIdentities: [node('a', 'dc1'), node('a', 'dc2'), node('b', 'dc1')],
      TemplatedPolicies: [
        { ...template('builtin/node', 'a', ['dc1', 'dc2']), TemplateID },
        { ...template('builtin/node', 'b'), TemplateID },
      ],
    });
  },
);

it.each<[Given, string]>([
  [
    { ServiceIdentities: [service('')] },
    'Service identity is missing the service name field on this %',
  ],
  [{ ServiceIdentities: [service('A')] }, `Service identity "A" has an invalid name. ${ALLOWED}`],
  [{ NodeIdentities: [node('', '')] }, 'Node identity is missing the node name field on this %'],
  [{ NodeIdentities: [node('a', '')] }, 'Node identity is missing the datacenter field on this %'],
  [{ NodeIdentities: [node('A', 'dc1')] }, `Node identity has an invalid name. ${ALLOWED}`],
  [
    { TemplatedPolicies: [template('')] },
    'templated policy is missing the template name field on this %',
  ],
  [
    { TemplatedPolicies: [template('builtin/node')] },
    'set the variable Name to the name of the node',
  ],
])('%j is refused', async (given, text) => {
  for (const holder of ['token', 'local token', 'role']) {
    await expect(write(holder, given)).rejects.toThrow(
      text.replace('%', holder.replace('local ', '')),
    );
  }
});

it('a local token names no datacenters for a service', async () => {
  await write('local token', { ServiceIdentities: [service('web')] });
  await expect(
    write('local token', { ServiceIdentities: [service('web', 'dc1')] }),
  ).rejects.toThrow('Service identity "web" cannot specify a list of datacenters on a local token');
});

it('a role without templated policies has nil for them, as in Consul', async () => {
  const Role = ACLRole.of({ Name: 'bare', TemplatedPolicies: [] });
  expect((await aclServer().call(method.ACL_ROLE_SET, { Role })).TemplatedPolicies).toBeNull();
});
