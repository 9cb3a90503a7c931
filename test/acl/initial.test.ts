/** Goal: a new leader creates the built-in objects that are missing, and leaves the others alone. */

import { expect, it } from 'vitest';
import { managementToken } from '../../src/acl/builtin.ts';
import { writeInitialAcls } from '../../src/acl/initial.ts';
import { policyHash, tokenHash } from '../../src/model/acl/hash.ts';
import { policyById, tokenBySecret } from '../../src/state/store/read/acl.ts';
import { isZeroTime } from '../../src/wire/msgpack/time.ts';
import { simulatedServer } from '../support/store/simulated-server.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { AclStore, ANONYMOUS_ID, MANAGEMENT_ID, START_MS, START_S } from './builders.ts';

function leader(state = new AclStore()) {
  const server = simulatedServer({ state, clock: new ManualClock(START_MS) });
  return {
    state,
    lead: (initialManagement = '') => writeInitialAcls({ ...server, initialManagement }),
    policy: (id: string) => policyById(state.view, id).result,
    token: (secret: string) => tokenBySecret(state.view, secret).result,
  };
}

function everything(level: string, afterOperator: readonly string[]): string {
  const block = (resource: string, more = '') =>
    `${resource}_prefix "" {\n\tpolicy = "${level}"${more}\n}`;
  const plain = (resource: string) => `${resource} = "${level}"`;
  return [
    ...['', plain('acl'), block('agent'), block('event'), block('key'), plain('keyring')],
    ...[block('node'), plain('operator'), ...afterOperator.map(plain), block('query')],
    ...[block('service', `\n\tintentions = "${level}"`), block('session')],
  ].join('\n');
}

it("writes Consul's two built-in policies", async () => {
  const { lead, policy } = leader();
  await lead();
  expect(policy(MANAGEMENT_ID)).toMatchObject({
    Name: 'global-management',
    Description: 'Builtin Policy that grants unlimited access',
    Rules: everything('write', []),
  });
  expect(policy('00000000-0000-0000-0000-000000000002')).toMatchObject({
    Name: 'builtin/global-read-only',
    Description: 'A built-in policy that grants read-only access to all Consul features',
    Rules: everything('read', ['mesh', 'peering']),
  });
});

it('writes an anonymous token without rights, and leaves the bootstrap open', async () => {
  const { lead, token, state } = leader();
  await lead();
  expect(token('anonymous')).toMatchObject({
    AccessorID: ANONYMOUS_ID,
    Description: 'Anonymous Token',
    Policies: null,
    CreateTime: { unixSeconds: START_S },
  });
  expect(state.row('acl-token-bootstrap')).toBeUndefined();
});

it('writes nothing the second time', async () => {
  const { lead, state } = leader();
  await lead('root');
  const { index } = state;
  await lead('root');
  expect(state.index).toBe(index);
});

it('restores the rules of a built-in policy, under the name that an operator gave it', async () => {
  const { lead, policy } = leader(new AclStore().policy(0, '', { ID: MANAGEMENT_ID, Name: 'all' }));
  await lead();
  const stored = policy(MANAGEMENT_ID);
  expect(stored).toMatchObject({ Name: 'all', Rules: everything('write', []) });
  expect(stored?.Hash).toEqual(stored && policyHash(stored));
});

it('keeps the text that a later Consul has given the management policy', async () => {
  const Rules = everything('write', ['mesh', 'peering']);
  const { lead, policy } = leader(new AclStore().policy(0, Rules, { ID: MANAGEMENT_ID }));
  await lead();
  expect(policy(MANAGEMENT_ID)).toMatchObject({ Rules });
});

it('counts the first configured management token as the bootstrap, and adds a later one', async () => {
  const { lead, token, state } = leader();
  await lead('first');
  await lead('second');
  expect(state.row('acl-token-bootstrap')).toBe(token('first')?.CreateIndex);
  for (const secret of ['first', 'second']) {
    expect(token(secret)).toMatchObject({
      Description: 'Master Token',
      Type: 'management',
      Policies: [{ ID: MANAGEMENT_ID }],
      CreateTime: { unixSeconds: START_S },
    });
  }
});

it('makes a management token with its hash, and without a time unless one is given', () => {
  const token = managementToken({ accessor: 'a', secret: 's', description: 'd' });
  expect(token.Policies).toEqual([{ ID: MANAGEMENT_ID, Name: '' }]);
  expect([token.Hash, isZeroTime(token.CreateTime)]).toEqual([tokenHash(token), true]);
});
