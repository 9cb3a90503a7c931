/** Goal: a server of a secondary takes each part of a token's rights from where it is current. */

import { describe, expect, it } from 'vitest';
import { StoreTokens } from '../../../src/acl/store-tokens.ts';
import {
  SecondaryTokens,
  type SecondaryTokensOptions,
} from '../../../src/rpc/tokens/secondary-tokens.ts';
import { ROWS } from '../../../src/state/rows/table.ts';
import { AclStore, links, refusalOf, START_MS, timeAt } from '../../acl/builders.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { TokenServer } from './token-server.ts';

const KEYS = ['all of the primary', 'token of the primary', 'all local'];
const reads = (at: number) => `key "${KEYS[at]}" { policy = "read" }`;

/** The key that the token `s1` reads tells where its parts came from. */
function secondary(has: string, options: Partial<SecondaryTokensOptions> = {}) {
  const [rpc, state, clock] = [new TokenServer(), new AclStore(), new ManualClock(START_MS)];
  rpc.state.policy(1, reads(0)).token(1, { Policies: links(1), Description: 'primary' });
  if (has.includes('policies')) state.policy(1, reads(1)).policy(2, reads(2));
  if (has.includes('tokens')) state.token(1, { Policies: links(2), Description: 'local' });
  if (has.includes('joined')) state.metadata(ROWS.joined.name, 'dc1');
  const shared = { store: state.store, clock, datacenter: 'dc2', defaultPolicy: 'deny' } as const;
  const tokens = new SecondaryTokens({
    ...{ ...shared, rpc, own: new StoreTokens(shared), primaryDatacenter: 'dc1' },
    ...{ downPolicy: 'extend-cache', tokenTtlMs: 100, replicatesTokens: false, ...options },
  });
  const keysOf = async (secret = 's1') => {
    const may = await tokens.resolve(secret);
    return KEYS.filter((key) => may.allows('key:read', key));
  };
  const refusal = (secret = 's1') => refusalOf('TokenError', () => tokens.resolve(secret));
  return { rpc, clock, tokens, keysOf, refusal };
}

it.each([
  ['nothing', true, 'all of the primary', 'primary'],
  ['policies', true, 'token of the primary', 'primary'],
  ['policies, tokens, joined', true, 'all local', 'local'],
  ['policies, tokens, joined', false, 'token of the primary', 'primary'],
  ['policies, tokens', false, 'all local', 'local'],
])('with %s and token replication %s, it takes %s', async (has, replicatesTokens, key, from) => {
  const { keysOf, tokens } = secondary(has, { replicatesTokens });
  expect([await keysOf(), (await tokens.tokenOf('s1'))?.Description]).toEqual([[key], from]);
});

describe.each(['nothing', 'policies'])('a secondary that has %s', (has) => {
  it('asks the primary again after the TTL of tokens', async () => {
    const { rpc, clock, keysOf, refusal } = secondary(has);
    await keysOf();
    expect(rpc.questions[0]).toMatchObject({ Datacenter: 'dc1' });
    rpc.state.deleteToken(1);
    await clock.advance(99);
    expect(await keysOf()).toHaveLength(1);
    await clock.advance(1);
    expect(await refusal()).toBe('ACL not found');
  });

  it('does not remember that a token is unknown', async () => {
    const { rpc, keysOf, refusal, tokens } = secondary(has);
    expect([await refusal(''), await tokens.tokenOf('')]).toEqual(['ACL not found', null]);
    rpc.state.token(2, { SecretID: 'anonymous', Policies: links(1) });
    expect(await keysOf('')).toHaveLength(1);
  });

  it('refuses expired tokens, root names, and local tokens of the primary', async () => {
    const { rpc, refusal } = secondary(has);
    rpc.state.token(2, { ExpirationTime: timeAt(0) }).token(3, { Local: true });
    expect([await refusal('s2'), await refusal('allow'), await refusal('s3')]).toEqual([
      'ACL not found',
      'Cannot resolve root ACL',
      'Permission denied: This is a local token in datacenter "dc1"',
    ]);
  });

  it('goes on enforcing ACLs if the primary has none', async () => {
    const { rpc, refusal } = secondary(has);
    rpc.fail('ACL support disabled');
    expect(await refusal()).toBe('Permission denied');
  });

  it('follows the down policy, and says so when the token itself is wanted', async () => {
    const { rpc, keysOf, tokens } = secondary(has, { downPolicy: 'allow' });
    rpc.fail('No path to datacenter');
    expect(await keysOf()).toEqual(KEYS);
    expect(await refusalOf('TokenError', () => tokens.tokenOf('s1'))).toBe(
      'the token cannot be read from dc1: acl.down_policy "allow" decides',
    );
  });
});
