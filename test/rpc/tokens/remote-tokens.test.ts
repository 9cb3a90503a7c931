/** Goal: a client agent gives a token the rights that the servers have for it, and asks seldom. */

import { describe, expect, it } from 'vitest';
import { ACLPolicy, ACLToken } from '../../../src/model/acl/acl.ts';
import { RemoteTokens, type RemoteTokensOptions } from '../../../src/rpc/tokens/remote-tokens.ts';
import { errorOf, links, refusalOf, START_MS, timeAt, uuid } from '../../acl/builders.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { limitCachesToHeapOf } from '../../support/world/small-heap.ts';
import { TokenServer } from './token-server.ts';

const reads = (key: string) => `key "${key}" { policy = "read" }`;
const ALL = ['TokenRead', 'RoleResolve', 'PolicyResolve'];

/** The token `s1` reads `a` by its policy 1, and `b` by policy 2 of its role 5. */
function client(options: Partial<RemoteTokensOptions> = {}) {
  const [rpc, clock] = [new TokenServer(), new ManualClock(START_MS)];
  const { state } = rpc;
  state.policy(1, reads('a')).policy(2, reads('b')).policy(3, reads('c'));
  state.role(4, { Policies: links(1) }).role(5, { Policies: links(2) });
  state.token(1, { Policies: links(1), Roles: links(4, 5) });
  const tokens = new RemoteTokens({
    ...{ rpc, clock, datacenter: 'dc1', defaultPolicy: 'deny', downPolicy: 'extend-cache' },
    ...{ tokenTtlMs: 1000, roleTtlMs: 1000, policyTtlMs: 1000, ...options },
  });
  const keysOf = async (secret = 's1') => {
    const may = await tokens.resolve(secret);
    return [...'abc'].filter((key) => may.allows('key:read', key)).join('');
  };
  const refusal = (secret = 's1') => refusalOf('TokenError', () => tokens.resolve(secret));
  return { rpc, clock, state, tokens, keysOf, refusal };
}

describe('a token', () => {
  it('is read from any server, with its roles and each of its policies once', async () => {
    const { rpc, keysOf } = client();
    expect(await keysOf()).toBe('ab');
    const asking = { Token: 's1', Datacenter: 'dc1', AllowStale: true };
    expect(rpc.questions).toMatchObject([
      { ...asking, TokenID: 's1' },
      { ...asking, RoleIDs: [uuid(4), uuid(5)] },
      { ...asking, PolicyIDs: [uuid(1), uuid(2)] },
    ]);
  });

  it('without links takes one question, and has the default policy', async () => {
    const { rpc, state, keysOf, tokens } = client({ defaultPolicy: 'allow' });
    state.token(2, { SecretID: 'anonymous' });
    expect([await keysOf(''), await tokens.accessorOf('')]).toEqual(['abc', uuid(2)]);
    expect([await tokens.accessorOf('s1'), rpc.asked()]).toEqual([uuid(1), ['TokenRead', ...ALL]]);
  });

  it('has no rights by links for which the servers send nil', async () => {
    const { rpc, keysOf } = client();
    rpc.intercept = ({ name }) =>
      name === 'TokenRead' ? undefined : { Roles: null, Policies: null };
    expect(await keysOf()).toBe('');
  });

  it('is refused when it expires, although it is cached', async () => {
    const { state, clock, keysOf, refusal } = client();
    state.token(1, { ExpirationTime: timeAt(0, 1e6) });
    await keysOf();
    await clock.advance(1);
    expect(await refusal()).toBe('ACL not found');
  });

  it('is refused without a question if it is a root name', async () => {
    const { rpc, refusal } = client();
    expect([await refusal('manage'), rpc.asked()]).toEqual(['Cannot resolve root ACL', []]);
  });

  it('is valid only in its own datacenter if it is local', async () => {
    const [here, there] = [client(), client({ primaryDatacenter: 'dc0', downPolicy: 'allow' })];
    for (const { state } of [here, there]) state.token(1, { Local: true, Policies: links(1) });
    expect(await here.keysOf()).toBe('a');
    expect(await there.refusal()).toBe(
      'Permission denied: This is a local token in datacenter "dc0"',
    );
  });

  it.each(['allow', 'extend-cache'] as const)(
    'with a policy that cannot be read is refused, and not left to the down policy %s',
    async (downPolicy) => {
      const { state, clock, keysOf, refusal } = client({ downPolicy });
      await keysOf();
      state.policy(1, 'key "a" { policy = "never" }');
      await clock.advance(1000);
      expect(await refusal()).toContain('Invalid key policy');
    },
  );
});

describe('an unknown token', () => {
  it('is refused after the leader was asked, and works once it exists', async () => {
    const { rpc, state, tokens, keysOf, refusal } = client();
    expect([await refusal('s2'), rpc.asked()]).toEqual([
      'ACL not found',
      ['TokenRead', 'TokenRead!'],
    ]);
    expect([await tokens.tokenOf('s2'), await tokens.accessorOf('s2')]).toEqual([null, '']);
    state.token(2, { Policies: links(3) });
    expect(await keysOf('s2')).toBe('c');
  });

  it('of a follower works if the leader has it', async () => {
    const { rpc, keysOf } = client();
    rpc.fail('rpc error: ACL not found', ({ AllowStale }) => AllowStale);
    expect(await keysOf()).toBe('ab');
    expect(rpc.asked()).toEqual(ALL.flatMap((name) => [name, `${name}!`]));
  });

  it('is not let in by the down policy if the leader does not answer', async () => {
    const { rpc, refusal } = client({ downPolicy: 'allow' });
    rpc.fail('No cluster leader', ({ AllowStale }) => !AllowStale);
    expect(await refusal('s2')).toBe('ACL not found');
  });

  it('is refused at once while there is no leader', async () => {
    const { rpc, refusal } = client();
    rpc.intercept = () => ({ Token: null, KnownLeader: false });
    expect([await refusal(), rpc.asked()]).toEqual(['ACL not found', ['TokenRead']]);
  });
});

describe('the cache', () => {
  it.each([
    ['tokenTtlMs', ['TokenRead']],
    ['roleTtlMs', ['RoleResolve', 'PolicyResolve']],
    ['policyTtlMs', ['PolicyResolve']],
  ])('reads after %s only %j, and keeps unchanged rights', async (ttl, asked) => {
    const { rpc, clock, tokens } = client({ [ttl]: 100 });
    const before = await tokens.resolve('s1');
    rpc.asked();
    await clock.advance(99);
    await tokens.resolve('s1');
    expect(rpc.asked()).toEqual([]);
    await clock.advance(1);
    expect(await tokens.resolve('s1')).toBe(before);
    expect(rpc.asked()).toEqual(asked);
  });

  it.each<[string, (state: TokenServer['state']) => unknown, string]>([
    ['tokenTtlMs', (state) => state.token(1, { Policies: links(3) }), 'c'],
    ['roleTtlMs', (state) => state.role(5, { Policies: links(3) }), 'ac'],
    ['policyTtlMs', (state) => state.policy(1, reads('c')), 'bc'],
  ])('follows a change after %s', async (ttl, change, keys) => {
    const { state, clock, keysOf } = client({ [ttl]: 100 });
    await keysOf();
    change(state);
    await clock.advance(100);
    expect(await keysOf()).toBe(keys);
  });

  it('ends a deleted token', async () => {
    const { state, clock, keysOf, refusal } = client({ tokenTtlMs: 100 });
    await keysOf();
    state.deleteToken(1);
    await clock.advance(100);
    expect(await refusal()).toBe('ACL not found');
  });

  it('takes the new rules of a policy that a restore has left at its index', async () => {
    const { rpc, state, clock, keysOf } = client();
    const restored = new TokenServer();
    restored.state.policy(1, reads('c'));
    state.token(2, { Policies: links(1) });
    expect(await keysOf('s2')).toBe('a');
    rpc.intercept = (question) =>
      question.PolicyIDs && restored.call({ name: question.name } as never, question);
    await clock.advance(1000);
    expect(await keysOf('s2')).toBe('c');
  });

  it.each(['rpc error: Permission denied', 'rpc error: ACL not found'])(
    'reads the token again if its links are refused with %j',
    async (text) => {
      const { rpc, state, clock, keysOf } = client({ policyTtlMs: 100 });
      await keysOf();
      state.token(1, { Policies: links(3) });
      rpc.fail(text, ({ PolicyIDs }) => PolicyIDs?.includes(uuid(1)) === true);
      await clock.advance(100);
      expect(await keysOf()).toBe('c');
    },
  );

  it('gives up after five such reads', async () => {
    const { rpc, refusal } = client();
    rpc.fail('Permission denied', ({ name }) => name === 'PolicyResolve');
    expect(await refusal()).toBe('Permission denied');
    expect(rpc.asked()).toHaveLength(5 * ALL.length);
  });
});

describe('when a question fails', () => {
  it.each(ALL)('%s is not repeated, and the down policy decides', async (failing) => {
    const { rpc, tokens, keysOf } = client({ downPolicy: 'allow' });
    rpc.fail('connection refused', ({ name }) => name === failing);
    expect([await keysOf(), rpc.asked()]).toEqual(['abc', ALL.slice(0, ALL.indexOf(failing) + 1)]);
    expect([await tokens.tokenOf('s1'), await tokens.accessorOf('s1')]).toEqual([null, '']);
  });

  it('a client follows servers without ACLs, but a secondary does not follow its primary', async () => {
    const [agent, secondary] = [client(), client({ primaryDatacenter: 'dc0' })];
    for (const { rpc } of [agent, secondary]) rpc.fail('ACL support disabled');
    expect([await agent.keysOf(), await secondary.refusal()]).toEqual(['abc', 'Permission denied']);
  });
});

it('a token with a single role has the rights of that role', async () => {
  const { state, keysOf } = client();
  state.token(2, { Roles: links(5) });
  expect(await keysOf('s2')).toBe('b');
});

it('unchanged rights are renewed without the help of the down policy', async () => {
  const { clock, keysOf } = client({ downPolicy: 'deny' });
  await keysOf();
  await clock.advance(1000);
  expect(await keysOf()).toBe('ab');
});

it('the refusal for a policy that cannot be read keeps its cause', async () => {
  const { state, keysOf } = client();
  state.policy(1, 'key "a" { policy = "never" }');
  expect((await errorOf(keysOf)).cause).toMatchObject({ name: 'RulesError' });
});

describe('the memory of an agent', () => {
  it('has room for 1024 tokens in a small heap, and drops first what is not in use', async () => {
    limitCachesToHeapOf(64);
    const { rpc, tokens } = client();
    const Token = ACLToken.zero();
    rpc.intercept = () => ({ Token });
    for (let at = 0; at < 1024; at += 1) await tokens.resolve(`s${at}`);
    rpc.asked();
    for (let at = 0; at < 1024; at += 1) {
      await tokens.resolve('s0');
      await tokens.resolve(`more ${at}`);
    }
    expect(rpc.asked()).toHaveLength(1024);
    for (let at = 0; at < 1024; at += 1) await tokens.resolve(`still more ${at}`);
    rpc.asked();
    for (const secret of ['s0', 's1']) await tokens.resolve(secret);
    expect(rpc.questions.map(({ TokenID }) => TokenID)).toEqual(['s1']);
  });

  it('has room for 1,000 tokens with a service identity in a heap of 128 MB', async () => {
    limitCachesToHeapOf(128);
    const { rpc, tokens } = client();
    const ServiceIdentities = [{ ServiceName: 'a-name-of-usual-length', Datacenters: null }];
    rpc.intercept = () => ({ Token: ACLToken.of({ ServiceIdentities }) });
    for (let at = 0; at < 2_000; at += 1) await tokens.resolve(uuid(at % 1_000));
    expect(rpc.asked()).toHaveLength(1_000);
  });

  it('has room for the parsed rules of 1024 policies, which tokens share', async () => {
    limitCachesToHeapOf(64);
    const { rpc, tokens } = client();
    const parsed: string[] = [];
    // The syntax of a policy is read only when its rules are parsed.
    const policyOf = (ID: string) =>
      Object.defineProperty(
        {
          ...ACLPolicy.of({ ID }),
        },
        'Syntax',
        {
          enumerable: false,
          get() {
            parsed.push(ID);
            return 2;
          },
        },
      );
    let [Policies, secrets] = [links(), 0];
    rpc.intercept = ({ PolicyIDs }) =>
      PolicyIDs ? { Policies: PolicyIDs.map(policyOf) } : { Token: ACLToken.of({ Policies }) };
    const parsedFor = async (...numbers: number[]) => {
      Policies = links(...numbers);
      await tokens.resolve(`s${++secrets}`);
      return parsed.splice(0).length;
    };
    expect(await parsedFor(...Array(1024).keys())).toBe(1024);
    expect([await parsedFor(0), await parsedFor(1024), await parsedFor(0)]).toEqual([0, 1, 0]);
    await parsedFor(...Array.from({ length: 4096 }, (_, at) => 2048 + at));
    expect(await parsedFor(1)).toBe(1);
  });
});
