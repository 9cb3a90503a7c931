/** Goal: the API from before Consul 1.4 shows and changes only the tokens that it can represent. */

import { expect, it } from 'vitest';
import {
  ACLAuthMethod,
  ACLAuthMethodBatchSetRequest,
  type ACLToken,
} from '../../../../src/model/acl/acl.ts';
import { LegacyACL } from '../../../../src/model/acl/legacy.ts';
import { purposeOf } from '../../../../src/model/acl/token-purpose.ts';
import { ACL_APPLY, ACL_GET, ACL_LIST } from '../../../../src/rpc/methods/acl-legacy.ts';
import { COMMAND_TYPES } from '../../../../src/state/fsm/command-types.ts';
import { tokenBySecret } from '../../../../src/state/store/read/acl.ts';
import { errorOf, links, MANAGEMENT_ID, template, timeAt, uuid } from '../../../acl/builders.ts';
import { aclServer, countingRandom, drawnId } from './acl-server.ts';

const Rules = 'key "a" { policy = "read" }';

function server() {
  const made = aclServer({ random: countingRandom() });
  const { state, call } = made;
  state.policy(0, '', { ID: MANAGEMENT_ID }).policy(1, '').role(2);
  return {
    ...made,
    apply: (Op: string, given: Partial<LegacyACL>) =>
      call(ACL_APPLY, { Op, ACL: LegacyACL.of({ Type: 'client', ...given }) }),
    stored: (secret: string) => tokenBySecret(state.view, secret).result,
  };
}

it('creates a token with rules under unused IDs, and answers with its secret', async () => {
  const { state, apply, stored } = server();
  state.token(0, { AccessorID: drawnId(1), SecretID: drawnId(2) });
  expect(await apply('set', { Name: 'old', Rules })).toBe(drawnId(3));
  expect(stored(drawnId(3))).toMatchObject({
    ...{ AccessorID: drawnId(4), Description: 'old', Type: 'client', Rules },
    ...{ Policies: null, CreateTime: timeAt(0) },
  });
});

it('changes a token in place, and gives a management token all rights', async () => {
  const { state, apply, stored } = server();
  state.token(1, { Type: 'client', CreateTime: timeAt(-5), Policies: [] });
  expect(await apply('set', { ID: 's1', Type: 'management' })).toBe('s1');
  expect(stored('s1')).toMatchObject({
    ...{ AccessorID: uuid(1), CreateTime: timeAt(-5), Type: 'management' },
    Policies: [{ ID: MANAGEMENT_ID }],
  });
});

it('gives no token the purpose of the first management token', async () => {
  const { apply, stored } = server();
  const token = stored(await apply('set', { Name: 'Master Token', Type: 'management' }));
  expect(token && purposeOf(token)).toBe('');
});

it.each<Partial<ACLToken>>([
  { Type: '' },
  { Policies: links(1) },
  { Roles: links(2) },
  { ServiceIdentities: [{ ServiceName: 'web', Datacenters: null }] },
  { NodeIdentities: [{ NodeName: 'n1', Datacenter: 'dc1' }] },
  { TemplatedPolicies: [template('builtin/dns')] },
  { AuthMethod: 'ci' },
  { ExpirationTime: timeAt(60) },
])('does not change a token with %j', async (token) => {
  const { state, apply, refusal } = server();
  const AuthMethods = [ACLAuthMethod.of({ Name: 'ci', Type: 'jwt' })];
  state.apply(COMMAND_TYPES.ACLAuthMethodSet, ACLAuthMethodBatchSetRequest, { AuthMethods });
  state.token(1, { Type: 'client', ...token });
  expect(await refusal(() => apply('set', { ID: 's1' }))).toBe(
    'Cannot use legacy endpoint to modify a non-legacy token',
  );
});

it.each<[string, Partial<LegacyACL>, string]>([
  ['force-set', {}, 'Invalid ACL Operation'],
  ['set', { Type: '' }, 'Invalid ACL Type'],
  ['set', { ID: 'manage' }, 'Permission denied: Cannot modify root ACL'],
  [
    'set',
    { Rules: 'key_prefix "" { policy = "deny" }' },
    'ACL rule compilation failed: Failed to parse ACL rules: unknown rule "key_prefix"',
  ],
  ['delete', {}, 'Missing ACL ID'],
  ['delete', { ID: 'anonymous' }, 'Permission denied: Cannot delete anonymous token'],
])('refuses to %s %j', async (Op, given, text) => {
  const { apply, refusal } = server();
  expect(await refusal(() => apply(Op, given))).toContain(text);
});

it('deletes a token by its secret, with one write', async () => {
  const { state, apply, stored } = server();
  state.token(1);
  const answers = [await apply('delete', { ID: 's1' }), await apply('delete', { ID: 's1' })];
  expect([answers, stored('s1'), state.index]).toEqual([['', ''], null, 5]);
});

it('shows the unexpired tokens of its own types, and lists the global ones', async () => {
  const { state, call } = server();
  state.token(1, { Type: 'client', Description: 'old', Rules }).token(2, { Type: 'management' });
  state.token(3).token(4, { Type: 'client', ExpirationTime: timeAt(0) });
  state.token(5, { Type: 'client', Local: true });
  const first = { ID: 's1', Name: 'old', Type: 'client', Rules, CreateIndex: 4, ModifyIndex: 4 };
  expect(await call(ACL_LIST)).toMatchObject({ ACLs: [first, { ID: 's2' }], Index: 8 });
  const get = async (ACL: string) => (await call(ACL_GET, { ACL })).ACLs;
  expect(await Promise.all(['s1', 's3', 's4', 's9'].map(get))).toEqual([[first], [], [], []]);
});

it('the refusal of rules keeps its cause', async () => {
  const error = await errorOf(() => server().apply('set', { Rules: 'key {' }));
  expect(error.cause).toMatchObject({ name: 'RulesError' });
});
