/** Goal: reads of tokens show what is in effect, and an agent gets only what its token links to. */

import { describe, expect, it } from 'vitest';
import { ACLToken } from '../../../../src/model/acl/acl.ts';
import type { ACLTokenListRequest } from '../../../../src/model/acl/rpc.ts';
import * as method from '../../../../src/rpc/methods/acl.ts';
import { expandedToken } from '../../../../src/server/endpoints/acl/expanded.ts';
import { links, template, timeAt, uuid } from '../../../acl/builders.ts';
import { aclServer } from './acl-server.ts';

const service = (ServiceName: string, Datacenters: string[] | null = null) => ({
  ServiceName,
  Datacenters,
});

/** Token 1 has policy 1 and role 5, which has policy 2. Token 4 has expired. */
function server() {
  const made = aclServer();
  made.state
    .policy(1, 'key "a" { policy = "write" } operator = "read"')
    .policy(2, 'key_prefix "b" { policy = "write" }')
    .policy(3, '')
    .role(5, { Policies: links(2, 9), NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc2' }] })
    .role(6)
    .token(1, {
      Policies: links(1, 9),
      Roles: links(5, 9),
      ServiceIdentities: [service('web', ['dc3'])],
    })
    .token(2, { Local: true, TemplatedPolicies: [template('builtin/service', 'web', ['dc4'])] })
    .token(3, {
      Rules: 'acl = "read"',
      Type: 'client',
      TemplatedPolicies: [template('builtin/node', 'web')],
    })
    .token(4, { ExpirationTime: timeAt(0), TemplatedPolicies: [template('builtin/dns')] })
    .token(7);
  return made;
}

describe('one token', () => {
  const read = (TokenID: string, more: object = {}) =>
    server().call(method.ACL_TOKEN_READ, { TokenID, TokenIDType: 'secret', ...more });
  const PLAIN = {
    ...{ ExpandedPolicies: null, ExpandedRoles: null, Redacted: false },
    ...{ AgentACLDefaultPolicy: '', AgentACLDownPolicy: '', ResolvedByAgent: '' },
  };

  it('is found by its secret or by its accessor ID, and says where it is stored', async () => {
    const found = { ...PLAIN, Token: { SecretID: 's1' }, Index: 10 };
    expect(await read('s1')).toMatchObject({ ...found, SourceDatacenter: 'dc1' });
    const byAccessor = await read(uuid(1), { TokenIDType: 'accessor', Datacenter: 'DC1' });
    expect(byAccessor).toMatchObject({ ...found, SourceDatacenter: 'DC1' });
  });

  it.each([uuid(1), 's4'])('is not found by the secret %s', async (secret) => {
    expect(await read(secret, { Expanded: true })).toMatchObject({ ...PLAIN, Token: null });
  });

  it('is expanded with all that decides about its rights', async () => {
    expect(await read('s1', { Expanded: true })).toMatchObject({
      ExpandedPolicies: [
        { Name: 'p1' },
        { Description: 'synthetic policy for service identity "web"', Datacenters: ['dc3'] },
        { Name: 'p2' },
        { Description: 'synthetic policy for node identity "n1"', Datacenters: ['dc2'] },
      ],
      ExpandedRoles: [{ Name: 'r5' }],
      AgentACLDefaultPolicy: 'deny',
      AgentACLDownPolicy: 'extend-cache',
      ResolvedByAgent: 'server1',
    });
    expect((await read('s2', { Expanded: true })).ExpandedPolicies).toMatchObject([
      { Description: expect.stringContaining('builtin/service'), Datacenters: ['dc4'] },
    ]);
    const bare = await read('s7', { Expanded: true });
    expect(bare).toMatchObject({ ExpandedPolicies: null, ExpandedRoles: null });
  });
});

describe('the list of tokens', () => {
  const BOTH = { IncludeLocal: true, IncludeGlobal: true };

  it.each<[Partial<ACLTokenListRequest>, string]>([
    [{}, 's1 s2 s3 s7'],
    [{ IncludeLocal: false }, 's1 s3 s7'],
    [{ IncludeGlobal: false }, 's2'],
    [{ Policy: uuid(1) }, 's1'],
    [{ Role: uuid(6) }, ''],
    [{ AuthMethod: 'ci' }, ''],
    [{ ServiceName: 'Web' }, 's1 s2'],
    [{ ServiceName: 'db' }, ''],
  ])('has with %j the unexpired tokens %j', async (filter, secrets) => {
    const { Tokens } = await server().call(method.ACL_TOKEN_LIST, { ...BOTH, ...filter });
    expect(Tokens?.map(({ SecretID }) => SecretID).join(' ')).toBe(secrets);
  });

  it('marks legacy tokens, and leaves out their rules', async () => {
    const { Tokens } = await server().call(method.ACL_TOKEN_LIST, BOTH);
    expect(Tokens?.map(({ Legacy }) => Legacy)).toEqual([false, false, true, false]);
    expect(Tokens?.[2]).not.toHaveProperty('Rules');
  });

  it('takes one filter at a time', async () => {
    const { call, refusal } = server();
    const list = () => call(method.ACL_TOKEN_LIST, { Policy: uuid(1), ServiceName: 'web' });
    expect(await refusal(list)).toBe(
      'can only filter by one of policy, role, serviceName, or methodName at a time',
    );
  });
});

it('a batch for replication has expired tokens too, and variables for every template', async () => {
  const { call } = server();
  expect(
    await call(method.ACL_TOKEN_BATCH_READ, { AccessorIDs: [uuid(4), uuid(9)] }),
  ).toMatchObject({
    Tokens: [{ SecretID: 's4', TemplatedPolicies: [{ TemplateVariables: { Name: '' } }] }],
    ...{ Redacted: false, Removed: false, Index: 10 },
  });
  expect((await call(method.ACL_TOKEN_BATCH_READ)).Tokens).toEqual([]);
});

describe('an agent that resolves a token', () => {
  const ids = (numbers: number[] | null) => numbers?.map(uuid) ?? null;
  const policies = async (Token: string, numbers: number[] | null) =>
    (await server().call(method.ACL_POLICY_RESOLVE, { Token, PolicyIDs: ids(numbers) })).Policies;
  const roles = async (Token: string, numbers: number[] | null) =>
    (await server().call(method.ACL_ROLE_RESOLVE, { Token, RoleIDs: ids(numbers) })).Roles;

  it('gets the policies and roles of that token that still exist', async () => {
    expect(await policies('s1', [1, 2, 9])).toMatchObject([{ Name: 'p1' }, { Name: 'p2' }]);
    expect(await roles('s1', [5, 9])).toMatchObject([{ Name: 'r5' }]);
    expect([await policies('s7', null), await roles('s7', null)]).toEqual([[], []]);
  });

  it.each([
    ['s1', [1, 3], [5, 6], 'Permission denied'],
    ['s7', [1], [5], 'Permission denied'],
    ['s4', [], [], 'ACL not found'],
  ])('gets no others with %s', async (secret, policyNumbers, roleNumbers, text) => {
    await expect(policies(secret, policyNumbers)).rejects.toThrow(text);
    await expect(roles(secret, roleNumbers)).rejects.toThrow(text);
  });
});

describe('a question about rights', () => {
  const ask = (...Requests: { Resource: string; Segment: string; Access: string }[]) =>
    server().call(method.ACL_AUTHORIZE, {
      Token: 's1',
      Requests: Requests.length ? Requests : null,
    });

  it.each([
    ['key', 'a', 'Write', true],
    ['key', 'ab', 'read', false],
    ['key', 'b', 'write-prefix', true],
    ['operator', '', 'read', true],
    ['operator', '', 'write', false],
  ])('for %s %j and %s is answered with %s', async (Resource, Segment, Access, Allow) => {
    expect(await ask({ Resource, Segment, Access })).toEqual([
      { Resource, Segment, Access, Allow },
    ]);
  });

  it.each([
    ['keys', 'read', 'Invalid ACL resource requested: "keys"'],
    ['node', 'list', 'Invalid access level for node resource: list'],
    ['node', 'read-all', 'Invalid access level for node resource: read-all'],
    ['service', 'write-any', 'Invalid access level for service resource: write-any'],
  ])('for %s and %s is refused', async (Resource, Access, text) => {
    await expect(ask({ Resource, Segment: '', Access })).rejects.toThrow(text);
  });

  it('may be empty', async () => {
    expect(await ask()).toEqual([]);
  });
});

it('an expanded read leaves nothing behind in the next plain one', async () => {
  const { call } = server();
  await call(method.ACL_TOKEN_READ, { TokenID: 's1', Expanded: true });
  expect(await call(method.ACL_TOKEN_READ, { TokenID: 's1' })).toMatchObject({
    ...{ ExpandedPolicies: null, ExpandedRoles: null },
    ...{ AgentACLDefaultPolicy: '', AgentACLDownPolicy: '', ResolvedByAgent: '' },
  });
});

it('the expansion of a token skips links to deleted objects', () => {
  const { deps, state } = server();
  const token = ACLToken.of({ Policies: links(9, 1), Roles: links(9, 6) });
  expect(expandedToken(deps, state.view, token)).toMatchObject({
    ExpandedPolicies: [{ Name: 'p1' }],
    ExpandedRoles: [{ Name: 'r6' }],
  });
});
