/** Goal: policies and roles have unique valid names, and the built-in policies keep their rules. */

import { describe, expect, it } from 'vitest';
import { ACLPolicy, ACLRole } from '../../../../src/model/acl/acl.ts';
import { policyHash, roleHash } from '../../../../src/model/acl/hash.ts';
import * as method from '../../../../src/rpc/methods/acl.ts';
import { links, MANAGEMENT_ID, template, uuid } from '../../../acl/builders.ts';
import { aclServer, countingRandom, drawnId } from './acl-server.ts';

const READ_ONLY = { ID: '00000000-0000-0000-0000-000000000002', Name: 'builtin/global-read-only' };
const DOUBTFUL = 'keys "a" { policy = "deny" }';

function server(setup: Parameters<typeof aclServer>[0] = {}) {
  const made = aclServer(setup);
  const { state, call } = made;
  state.policy(1, DOUBTFUL, { Name: 'one' }).policy(2, '', { Name: 'two' });
  state.role(1, { Name: 'one', Policies: links(1) });
  state.role(2, { Name: 'two', TemplatedPolicies: [template('builtin/dns')] });
  const set = {
    Policy: (given: Partial<ACLPolicy>) =>
      call(method.ACL_POLICY_SET, { Policy: ACLPolicy.of(given) }),
    Role: (given: Partial<ACLRole>) => call(method.ACL_ROLE_SET, { Role: ACLRole.of(given) }),
  };
  const read = {
    Policy: async (PolicyID: string, PolicyName = '') =>
      (await call(method.ACL_POLICY_READ, { PolicyID, PolicyName })).Policy,
    Role: async (RoleID: string, RoleName = '') =>
      (await call(method.ACL_ROLE_READ, { RoleID, RoleName })).Role,
  };
  const remove = {
    Policy: (PolicyID: string) => call(method.ACL_POLICY_DELETE, { PolicyID }),
    Role: (RoleID: string) => call(method.ACL_ROLE_DELETE, { RoleID }),
  };
  return { ...made, set, read, remove };
}

describe.each(['Policy', 'Role'] as const)('a %s', (kind) => {
  const small = kind.toLowerCase();
  const slash = kind === 'Policy' ? " a single '/'," : '';

  it('is created under an unused ID, and then read by ID or by name', async () => {
    const { state, set, read } = server({ random: countingRandom() });
    state.policy(0, '', { ID: drawnId(1) }).role(0, { ID: drawnId(1) });
    const created = await set[kind]({ Name: 'new', Description: 'text' });
    expect(created).toMatchObject({ ID: drawnId(2), Name: 'new', Description: 'text' });
    expect([await read[kind](created.ID, 'one'), await read[kind]('', 'new')]).toEqual([
      created,
      created,
    ]);
  });

  it.each(['one', 'ONE', 'other'])('may be written again under the name %s', async (Name) => {
    const { set, read } = server();
    await set[kind]({ ID: uuid(1), Name });
    expect(await read[kind](uuid(1))).toMatchObject({ Name, ModifyIndex: 5 });
  });

  it('keeps the ID that its links have, in whatever letter case a change names it', async () => {
    const changed = await server().set[kind]({ ID: uuid(1).toUpperCase(), Name: 'one' });
    expect(changed.ID).toBe(uuid(1));
  });

  it.each([
    [{}, `Invalid ${kind}: no Name is set`],
    [
      { Name: 'a b' },
      `Invalid ${kind}: invalid Name. Only alphanumeric characters,${slash} '-' and '_' are allowed`,
    ],
    [{ Name: 'One' }, `Invalid ${kind}: A ${kind} with Name "One" already exists`],
    [{ ID: 'x', Name: 'a' }, `${kind} ID invalid UUID`],
    [{ ID: uuid(9), Name: 'a' }, `cannot find ${small} ${uuid(9)}`],
    [{ ID: uuid(1), Name: 'two' }, `Invalid ${kind}: A ${small} with name "two" already exists`],
  ])('is refused as %j', async (given, text) => {
    const { set, refusal } = server();
    expect(await refusal(() => set[kind](given))).toBe(text);
  });

  it('is not reported as written if it is gone again', async () => {
    const { set, refusal } = server({ raftApply: async () => null });
    expect(await refusal(() => set[kind]({ Name: 'a' }))).toBe(
      `Failed to retrieve the ${small} after insertion`,
    );
  });

  it('is deleted once, and named in the answer', async () => {
    const { state, read, remove } = server();
    expect([await remove[kind](uuid(1)), await remove[kind](uuid(1))]).toEqual(['one', '']);
    expect([await read[kind](uuid(1)), state.index]).toEqual([null, 5]);
  });
});

describe('the rules of a policy', () => {
  it('are stored with the hash that replication compares', async () => {
    const policy = await server().set.Policy({ Name: 'team/builtin', Rules: 'acl = "read"' });
    expect(policy).toMatchObject({ Rules: 'acl = "read"', Hash: policyHash(policy) });
  });

  it('must be clear if they are new, but not for a new name', async () => {
    const { set, refusal } = server();
    for (const ID of ['', uuid(2)]) {
      const write = () => set.Policy({ ID, Name: 'new', Rules: DOUBTFUL });
      expect(await refusal(write, 'RulesError')).toContain('unknown rule "keys"');
    }
    expect((await set.Policy({ ID: uuid(1), Name: 'new', Rules: DOUBTFUL })).Name).toBe('new');
  });
});

describe('a built-in policy', () => {
  const Rules = 'acl = "write"';
  const RESERVED = "Invalid Policy: invalid Name. Names cannot be prefixed with '/' or 'builtin/'";

  function withBuiltins() {
    const made = server();
    made.state.policy(0, Rules, { ID: MANAGEMENT_ID, Name: 'renamed' }).policy(0, Rules, READ_ONLY);
    return made;
  }

  it.each([{ ID: MANAGEMENT_ID, Name: 'not-builtin/all' }, READ_ONLY])(
    'may be named %j',
    async (named) => {
      expect(await withBuiltins().set.Policy({ ...named, Rules })).toMatchObject(named);
    },
  );

  it.each<[Partial<ACLPolicy>, string]>([
    [{ ID: '', Name: 'Builtin/own' }, RESERVED],
    [{ Name: 'builtin/all' }, RESERVED],
    [{ Rules: '' }, 'Changing the Rules for the builtin global-management policy is not permitted'],
    [
      { Datacenters: ['dc1'] },
      'Changing the Datacenters of the builtin global-management policy is not permitted',
    ],
  ])('is not written as %j', async (given, text) => {
    const { set, refusal } = withBuiltins();
    const write = () => set.Policy({ ID: MANAGEMENT_ID, Name: 'renamed', Rules, ...given });
    expect(await refusal(write)).toBe(text);
  });

  it.each([{ ID: MANAGEMENT_ID, Name: 'global-management' }, READ_ONLY])(
    'is not deleted: %j',
    async ({ ID, Name }) => {
      const { remove, refusal } = withBuiltins();
      expect(await refusal(() => remove.Policy(ID))).toBe(
        `Delete operation not permitted on the builtin ${Name} policy`,
      );
    },
  );
});

describe('a role', () => {
  it('links to policies by ID or by name, and has no slash in its own name', async () => {
    const { set } = server();
    const role = await set.Role({
      Name: 'new',
      Policies: [{ ID: '', Name: 'two' }, ...links(1, 2)],
    });
    expect(role).toMatchObject({
      Policies: [{ ID: uuid(2) }, { ID: uuid(1) }],
      Hash: roleHash(role),
    });
    await expect(set.Role({ Name: 'a/b' })).rejects.toThrow('invalid Name');
  });

  it('is refused if its policy is deleted just before the write', async () => {
    const { state, deps, remove } = server();
    const raftApply: typeof deps.raftApply = async (...command) => {
      await remove.Policy(uuid(2));
      return deps.raftApply(...command);
    };
    const Role = ACLRole.of({ Name: 'new', Policies: links(2) });
    const write = aclServer({ state, raftApply }).call(method.ACL_ROLE_SET, { Role });
    await expect(write).rejects.toThrow('No such policy');
  });

  it.each([
    [true, true, { Name: '' }],
    [true, false, null],
    [false, true, null],
  ])(
    'in a list that is stale: %s, and for another host: %s',
    async (AllowStale, isRemote, variables) => {
      const remote = isRemote ? { address: '127.0.0.1', port: 1 } : null;
      const { Roles } = await server().call(method.ACL_ROLE_LIST, { AllowStale }, { remote });
      expect(Roles?.[1]?.TemplatedPolicies?.[0]?.TemplateVariables).toEqual(variables);
    },
  );
});

it('lists and batches have the objects that exist, at the index of their table', async () => {
  const { call } = server();
  const [one, two, ids] = [{ Name: 'one' }, { Name: 'two' }, [uuid(2), uuid(9)]];
  const replies = [
    await call(method.ACL_POLICY_LIST),
    await call(method.ACL_POLICY_BATCH_READ, { PolicyIDs: ids }),
    await call(method.ACL_POLICY_BATCH_READ),
    await call(method.ACL_ROLE_LIST, { Policy: uuid(1) }),
    await call(method.ACL_ROLE_BATCH_READ, { RoleIDs: ids }),
    await call(method.ACL_ROLE_BATCH_READ),
  ];
  expect(replies).toMatchObject([
    ...[[one, two], [two], []].map((Policies) => ({ Policies, Index: 2 })),
    ...[[one], [two], []].map((Roles) => ({ Roles, Index: 4 })),
  ]);
});
