/** Goal: a server gives each token the rights that the store has for it now. */

import { describe, expect, it, vi } from 'vitest';
import { accessorIn, StoreTokens } from '../../src/acl/store-tokens.ts';
import { tokenParts } from '../../src/acl/token-rules.ts';
import { ACLPolicy, ACLRole, ACLToken } from '../../src/model/acl/acl.ts';
import { createLog, type LogLine } from '../../src/world/log/log.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { limitCachesToHeapOf } from '../support/world/small-heap.ts';
import {
  AclStore,
  ANONYMOUS_ID,
  links,
  refusalOf,
  START_MS,
  template,
  timeAt,
  uuid,
} from './builders.ts';

const reads = (key: string) => `key "${key}" { policy = "read" }`;
const service = (ServiceName: string, Datacenters: string[] | null = null) => ({
  ServiceName,
  Datacenters,
});

function server(defaultPolicy: 'allow' | 'deny' = 'deny') {
  const [state, clock, lines] = [new AclStore(), new ManualClock(START_MS), [] as LogLine[]];
  const log = createLog((line) => lines.push(line));
  const options = { store: state.store, clock, datacenter: 'dc1', defaultPolicy };
  const tokens = new StoreTokens({ ...options, log });
  const keysOf = (secret: string) =>
    ['a', 'ab', 'b'].filter((key) => tokens.resolve(secret).allows('key:read', key));
  const refusal = (secret: string) => refusalOf('TokenError', () => tokens.resolve(secret));
  return { state, clock, lines, options, tokens, keysOf, refusal };
}

describe('a secret', () => {
  it('is refused if it is unknown', async () => {
    const { tokens, refusal } = server('allow');
    expect(await refusal('s1')).toBe('ACL not found');
    expect([tokens.has('s1'), tokens.tokenOf('s1')]).toEqual([false, null]);
  });

  it.each(['allow', 'deny', 'manage'])('is refused as %s, also if it is stored', async (name) => {
    const { state, refusal } = server();
    state.token(1, { SecretID: name });
    expect(await refusal(name)).toBe('Cannot resolve root ACL');
  });

  it.each(['', 'anonymous'])('is the anonymous token as %j, stored or not', (secret) => {
    const { state, keysOf } = server();
    expect([keysOf(secret), server('allow').keysOf(secret)]).toEqual([[], ['a', 'ab', 'b']]);
    state.policy(1, reads('a')).token(2, { SecretID: 'anonymous', Policies: links(1) });
    expect(keysOf(secret)).toEqual(['a']);
  });

  it('is refused from the moment at which its token expires', async () => {
    const { state, clock, tokens, refusal, keysOf } = server();
    state.token(1, { ExpirationTime: timeAt(1, 500e6) });
    await clock.advance(1499);
    expect([keysOf('s1'), tokens.has('s1')]).toEqual([[], true]);
    await clock.advance(1);
    expect([await refusal('s1'), tokens.has('s1')]).toEqual(['ACL not found', false]);
  });

  it('is refused once its token is deleted', async () => {
    const { state, tokens, refusal } = server();
    state.token(1);
    tokens.resolve('s1');
    expect(tokens.has('s1')).toBe(true);
    state.deleteToken(1);
    expect([tokens.has('s1'), await refusal('s1')]).toEqual([false, 'ACL not found']);
  });

  it('leads to the accessor ID of its token', () => {
    const { view } = new AclStore().token(1);
    const accessors = ['s1', 's2', '', 'anonymous'].map((secret) => accessorIn(view, secret));
    expect(accessors).toEqual([uuid(1), '', ANONYMOUS_ID, ANONYMOUS_ID]);
  });
});

describe('the rights of a token', () => {
  it.each<[string, (state: AclStore) => unknown]>([
    ['policy', (state) => state.policy(1, reads('b'))],
    ['role', (state) => state.role(3, { Policies: links(2) })],
    ['token', (state) => state.token(4, { Policies: links(2) })],
  ])('follow a change of its %s', (_, change) => {
    const { state, keysOf } = server();
    state
      .policy(1, reads('a'))
      .policy(2, reads('b'))
      .role(3, { Policies: links(1) });
    state.token(4, { Roles: links(3) });
    expect(keysOf('s4')).toEqual(['a']);
    change(state);
    expect(keysOf('s4')).toEqual(['b']);
  });

  it('stay the same object while they are unchanged, and are shared with equal tokens', () => {
    const { state, tokens } = server();
    state.policy(1, reads('a')).token(2, { Policies: links(1) });
    const before = tokens.resolve('s2');
    state.kv('set', 'k');
    expect(tokens.resolve('s2')).toBe(before);
    state.policy(9, '').token(3, { Policies: links(1) });
    expect(tokens.resolve('s2')).toBe(before);
    expect(tokens.resolve('s3')).toBe(before);
  });

  it('are not looked up again until an ACL object changes', () => {
    const { state, tokens } = server();
    state.token(1);
    tokens.resolve('s1');
    state.kv('set', 'k');
    const lookups = vi.spyOn(state.view, 'first');
    tokens.resolve('s1');
    expect([tokens.has('s1'), lookups.mock.calls]).toEqual([true, []]);
  });

  it('are not shared between tokens that differ in any part', () => {
    const { state, tokens } = server();
    state.policy(1, reads('a')).policy(2, reads('b'));
    const kinds = [1, 2].flatMap((number): Partial<ACLToken>[] => [
      { Policies: links(number) },
      { Rules: reads(`k${number}`) },
      { ServiceIdentities: [service(`x${number}`)] },
      { NodeIdentities: [{ NodeName: `x${number}`, Datacenter: 'dc1' }] },
      { TemplatedPolicies: [template('builtin/node', `x${number}`)] },
    ]);
    for (const [at, kind] of kinds.entries()) state.token(at, kind);
    expect(new Set(kinds.map((_, at) => tokens.resolve(`s${at}`))).size).toBe(kinds.length);
  });

  it('take rules in the token, and in a policy of the legacy syntax, as prefixes', () => {
    const { state, keysOf } = server();
    state.policy(1, reads('a'), { Syntax: 1 }).policy(2, reads('a'), { Syntax: 2 });
    state.token(1, { Policies: links(1) }).token(2, { Policies: links(2) });
    state.token(3, { Rules: reads('a') });
    expect(['s1', 's2', 's3'].map(keysOf)).toEqual([['a', 'ab'], ['a'], ['a', 'ab']]);
  });

  it('are refused as a whole if a policy cannot be read', async () => {
    const { state, tokens } = server('allow');
    state.policy(1, 'key "a" { policy = "never" }').token(1, { Policies: links(1) });
    expect(await refusalOf('RulesError', () => tokens.resolve('s1'))).toContain('Invalid key');
  });
});

it('warns once of a stored policy with a part that has no effect, if it has a log', () => {
  const { state, keysOf, lines, options } = server();
  state.policy(1, 'key "a" { policy = "read" x = 1 }').policy(2, reads('b'));
  state.token(1, { Policies: links(1) }).token(2, { Policies: links(1, 2) });
  expect(['s1', 's2'].map(keysOf)).toEqual([['a'], ['a', 'b']]);
  expect(lines).toMatchObject([
    {
      level: 'warn',
      text: 'a part of an ACL policy has no effect: correct its rules',
      fields: { policy: 'p1', problem: 'unknown key "x" in key "a": it takes policy' },
    },
  ]);
  expect(new StoreTokens(options).resolve('s1').allows('key:read', 'a')).toBe(true);
});

it('collects from a token and its roles what is valid in the datacenter, each part once', () => {
  const places = [null, [], ['dc2', 'dc1'], ['dc2']];
  const policies = places.map((Datacenters, at) => ACLPolicy.of({ ID: uuid(at), Datacenters }));
  const rights = {
    Policies: links(0, 1, 2, 3, 9),
    ServiceIdentities: places.map((where, at) => service(`s${at}`, where)),
    NodeIdentities: ['dc1', 'dc2'].map((Datacenter) => ({ NodeName: Datacenter, Datacenter })),
    TemplatedPolicies: places.map((where, at) => template('builtin/node', `t${at}`, where)),
  };
  const targets = {
    policy: (id: string) => policies.find(({ ID }) => ID === id),
    role: (id: string) => (id === uuid(5) ? ACLRole.of(rights) : undefined),
  };
  for (const token of [rights, { Roles: links(5, 6) }, { ...rights, Roles: links(5) }]) {
    expect(tokenParts(ACLToken.of(token), 'dc1', targets)).toEqual({
      policies: policies.slice(0, 3),
      services: ['s0', 's1', 's2'],
      nodes: ['dc1'],
      templates: rights.TemplatedPolicies.slice(0, 3),
      legacy: '',
    });
  }
});

it('keeps the rights of 10,240 tokens from another datacenter, and drops those that are not used', () => {
  limitCachesToHeapOf(128);
  const { state, tokens } = server();
  state.policy(1, reads('a'));
  const first = ACLToken.of({ SecretID: 'first', Policies: links(1) });
  const other = ACLToken.zero();
  tokens.rightsOf(first);
  for (let at = 1; at < 10_240; at += 1) tokens.rightsOf({ ...other, SecretID: `s${at}` });
  const lookups = vi.spyOn(state.view, 'first');
  const isLookedUp = () => {
    lookups.mockClear();
    expect(tokens.rightsOf(first).allows('key:read', 'a')).toBe(true);
    return lookups.mock.calls.some(([, key]) => key === uuid(1));
  };
  expect(isLookedUp()).toBe(false);
  for (let at = 0; at < 60_000; at += 1) tokens.rightsOf({ ...other, SecretID: `more ${at}` });
  expect(isLookedUp()).toBe(true);
});
