/** A secondary datacenter without token replication: it resolves tokens in the primary. */

import { describe, expect, it } from 'vitest';
import { GLOBAL_MANAGEMENT_ID } from '../../src/acl/builtin.ts';
import { tokenStripper } from '../../src/acl/local-token.ts';
import type { DownPolicy } from '../../src/acl/token-cache.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { ACLPolicy, ACLToken } from '../../src/model/acl/acl.ts';
import {
  ACLExplainRequest,
  ACLPolicySetRequest,
  ACLTokenDeleteRequest,
  ACLTokenListRequest,
  ACLTokenSetRequest,
} from '../../src/model/acl/rpc.ts';
import { DCSpecificRequest, NodeSpecificRequest } from '../../src/model/blocks.ts';
import { InviteGuestRequest } from '../../src/model/people/rpc.ts';
import * as method from '../../src/rpc/methods/acl.ts';
import { OPERATOR_AUTOPILOT_GET_CONFIGURATION } from '../../src/rpc/methods/operator.ts';
import { PEOPLE_INVITE } from '../../src/rpc/methods/people.ts';
import { RemoteTokens } from '../../src/rpc/tokens/remote-tokens.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { aclDatacenters, ROOT, TOKEN_TTL_MS } from '../support/acl/acl-datacenters.ts';

const ALL_RIGHTS = [{ ID: GLOBAL_MANAGEMENT_ID, Name: '' }];
/** Response to a caller with all rights in a datacenter without autopilot. */
const LET_IN = 'autopilot config not initialized yet';

async function datacenters(downPolicy: DownPolicy = 'extend-cache') {
  const simulation = createSimulation({ seed: 4 });
  const settings = { replicatesTokens: false, downPolicy };
  const [primary, secondary] = await simulation.settle(aclDatacenters(simulation, settings));
  secondary.lead();
  await simulation.run(1000);
  /** Response of the secondary to a caller with this token. */
  const ask = (Token: string): Promise<string> =>
    simulation.settle(
      secondary.rpc
        .call(OPERATOR_AUTOPILOT_GET_CONFIGURATION, DCSpecificRequest.of({ Token }))
        .then(() => 'answered', textOf),
    );
  const create = (token: Partial<ACLToken>): Promise<ACLToken> => {
    const request = { ACLToken: ACLToken.of(token), Create: true, Token: ROOT };
    const asked = secondary.rpc.call(method.ACL_TOKEN_SET, ACLTokenSetRequest.of(request));
    return simulation.settle(asked);
  };
  return { simulation, primary, secondary, ask, create };
}

it('accepts tokens of the primary, and rejects them soon after they are deleted', async () => {
  const { simulation, primary, ask, create } = await datacenters();
  const { SecretID, AccessorID } = await create({ Policies: ALL_RIGHTS });
  expect(await ask(SecretID)).toBe(LET_IN);
  expect(await ask('')).toContain('Permission denied');
  expect(await ask('unknown')).toBe('ACL not found');
  const request = ACLTokenDeleteRequest.of({ TokenID: AccessorID, Token: ROOT });
  await simulation.settle(primary.rpc.call(method.ACL_TOKEN_DELETE, request));
  await simulation.run(TOKEN_TTL_MS);
  expect(await ask(SecretID)).toBe('ACL not found');
});

it('explains the rights of a token, also while the primary cannot be reached', async () => {
  const { simulation, primary, secondary, create } = await datacenters();
  const rules = { Name: 'reader', Rules: 'key_prefix "app/" { policy = "read" }' };
  const policy = ACLPolicySetRequest.of({ Policy: ACLPolicy.of(rules), Token: ROOT });
  const { ID } = await simulation.settle(primary.rpc.call(method.ACL_POLICY_SET, policy));
  const token = await create({ Description: 'shop', Policies: [{ ID, Name: '' }] });
  await simulation.run(1000);
  const explain = (request: Partial<ACLExplainRequest>) => {
    const asked = ACLExplainRequest.of({ Method: 'KVS.Get', Name: 'app/x', ...request });
    return simulation.settle(secondary.rpc.call(method.ACL_EXPLAIN, asked));
  };
  const reason = { Right: 'key:read', Allowed: true, Source: 'policy "reader"' };
  const expected = { Description: 'shop', Refused: false, Reasons: [reason] };
  expect(await explain({ Token: token.SecretID })).toMatchObject(expected);
  const { AccessorID } = token;
  expect(await explain({ Token: ROOT, AccessorID })).toMatchObject(expected);
  await expect(explain({ Token: 'unknown' })).rejects.toThrow('ACL not found');

  secondary.cut = true;
  await simulation.run(TOKEN_TTL_MS);
  expect(await explain({ Token: token.SecretID })).toMatchObject(expected);
});

it('serves policies and roles to client agents, but no local tokens of the primary', async () => {
  const { simulation, primary, secondary, create } = await datacenters();
  const remote = new RemoteTokens({
    ...{ rpc: secondary.rpc, clock: secondary.world.clock, datacenter: 'dc2' },
    ...{ defaultPolicy: 'deny', downPolicy: 'deny' },
    ...{ tokenTtlMs: TOKEN_TTL_MS, roleTtlMs: TOKEN_TTL_MS, policyTtlMs: TOKEN_TTL_MS },
  });
  const { SecretID } = await create({ Policies: ALL_RIGHTS });
  const may = await simulation.settle(remote.resolve(SecretID));
  expect(may.allows('key:write', 'a')).toBe(true);

  const local = ACLTokenSetRequest.of({ ACLToken: ACLToken.of({ Local: true }), Token: ROOT });
  await simulation.settle(primary.rpc.call(method.ACL_TOKEN_SET, local));
  const which = { IncludeLocal: true, IncludeGlobal: true, Token: ROOT };
  const list = secondary.rpc.call(method.ACL_TOKEN_LIST, ACLTokenListRequest.of(which));
  const { Tokens } = await simulation.settle(list);
  expect(Tokens?.map(({ Local }) => Local)).toEqual([false, false, false]);
});

it('stores no tokens itself', async () => {
  const { create } = await datacenters();
  await expect(create({ Local: true })).rejects.toThrow('Local tokens are disabled');
});

it('invites no guest, whose line could never work', async () => {
  const { simulation, secondary } = await datacenters();
  const Guest = { Name: 'bob', Groups: ['it'], Reads: [], Sites: [], Devices: [], ForMs: 60_000 };
  const invited = secondary.rpc.call(PEOPLE_INVITE, InviteGuestRequest.of({ Guest, Token: ROOT }));
  await expect(simulation.settle(invited)).rejects.toThrow('Local tokens are disabled');
});

describe('without a connection to its primary', () => {
  it.each<[DownPolicy, string, string]>([
    ['allow', LET_IN, LET_IN],
    ['deny', 'Permission denied', 'Permission denied'],
    ['extend-cache', LET_IN, 'Permission denied'],
    ['async-cache', LET_IN, 'Permission denied'],
  ])('behaves as configured by down_policy %s', async (downPolicy, known, unknown) => {
    const { simulation, secondary, ask } = await datacenters(downPolicy);
    expect(await ask(ROOT)).toBe(LET_IN);
    secondary.cut = true;
    await simulation.run(TOKEN_TTL_MS);
    expect(await ask(ROOT)).toBe(known);
    expect(await ask('never seen')).toBe(unknown);
  });
});

it('a request to another datacenter is sent without a local token', async () => {
  const { secondary, primary } = await datacenters();
  const request = ACLTokenSetRequest.of({
    ACLToken: ACLToken.of({ Local: true }),
    Create: true,
    Token: ROOT,
  });
  const { SecretID } = await primary.rpc.call(method.ACL_TOKEN_SET, request);
  const leaving = tokenStripper(primary.fsm.store);
  const asked = NodeSpecificRequest.of({ Datacenter: 'dc2', Node: 'a' });
  expect(leaving({ ...asked, Token: SecretID })).toEqual({ ...asked, Token: '' });
  expect(leaving({ ...asked, Token: ROOT }).Token).toBe(ROOT);
  const self = { TokenID: SecretID, TokenIDType: 'secret', Token: SecretID };
  expect(JSON.stringify(leaving(self))).not.toContain(SecretID);
  expect(tokenStripper(secondary.fsm.store)(self)).toBe(self);
});
