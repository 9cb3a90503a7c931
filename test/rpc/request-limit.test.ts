/** Goal: a server takes as many reads and writes per second as configured, and says so beyond that. */

import { describe, expect, it } from 'vitest';
import type { EffectKind } from '../../src/rpc/effect.ts';
import {
  RequestLimit,
  type RequestLimitRules,
  requestKind,
} from '../../src/rpc/server/request-limit.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { allMethods } from '../support/protocols/all-methods.ts';
import { ManualClock } from '../support/world/manual-clock.ts';

const METHODS = await allMethods();
const CALLER = { address: '10.0.0.5', port: 4000 };

const named = (name: string) => METHODS.get(name) ?? expect.fail(`there is no method ${name}`);

it.each([
  [
    'write',
    'KVS.Apply Session.Renew ACL.Login ACL.TokenClone ConnectCA.Sign HostAccess.Token Site.Call',
  ],
  [
    'read',
    'KVS.Get ACL.TokenList KeyShare.Pull Internal.KeyringOperation AutoConfig.InitialConfiguration',
  ],
  ['exempt', 'Status.Leader Operator.RaftRemovePeerByID Restart.Order Site.Remove'],
  [
    'exempt',
    'Membership.Exchange Membership.Expel Membership.Term Membership.Verdict Secrets.Exchange Secrets.Rotate',
  ],
])('counts as %s: %s', (kind, names) => {
  for (const name of names.split(' ')) expect(requestKind(named(name)), name).toBe(kind);
});

it('counts a new method by its effect', () => {
  const kindOf = (does: EffectKind) => requestKind({ name: 'Later.Method', effect: { does } });
  expect([kindOf('change'), kindOf('read'), kindOf('read secrets')]).toEqual([
    'write',
    'read',
    'read',
  ]);
});

function start(rules: Partial<RequestLimitRules>, role: 'leader' | 'follower' = 'follower') {
  const clock = new ManualClock();
  const log = createMemoryLog();
  const counted: unknown[] = [];
  const limit = new RequestLimit(
    { mode: 'enforcing', readRate: null, writeRate: null, ...rules },
    {
      clock,
      log,
      metrics: { count: (...count) => counted.push(count) },
      leading: () => role === 'leader',
    },
  );
  /** How many of `count` requests are admitted. */
  const admitted = (method: string, count: number): number => {
    let all = 0;
    for (let at = 0; at < count; at++) {
      try {
        limit.admit(named(method), CALLER);
        all += 1;
      } catch {}
    }
    return all;
  };
  return { limit, clock, log, counted, admitted };
}

describe('a server that enforces its limits', () => {
  it('takes ten seconds of requests at once, then as many as the rate', async () => {
    const { clock, admitted } = start({ readRate: 2, writeRate: 1 });
    expect([admitted('KVS.Get', 50), admitted('KVS.Apply', 50)]).toEqual([20, 10]);
    await clock.advance(3_000);
    expect([admitted('KVS.Get', 50), admitted('KVS.Apply', 50)]).toEqual([6, 3]);
    expect(admitted('Status.Leader', 50)).toBe(50);
    expect(admitted('Operator.RaftGetConfiguration', 50)).toBe(50);
  });

  it('names another server as the way out, unless only the leader can answer', () => {
    const elsewhere = 'rate limit exceeded, try again later or against a different server';
    const later =
      'rate limit exceeded for operation that can only be performed by the leader, try again later';
    const follower = start({ readRate: 0, writeRate: 0 }).limit;
    expect(() => follower.admit(named('KVS.Get'), null)).toThrow(elsewhere);
    expect(() => follower.admit(named('KVS.Apply'), null)).toThrow(elsewhere);
    const leader = start({ readRate: 0, writeRate: 0 }, 'leader').limit;
    expect(() => leader.admit(named('KVS.Get'), null)).toThrow(elsewhere);
    expect(() => leader.admit(named('KVS.Apply'), null)).toThrow(later);
  });

  it('applies new rules at once, and keeps the count of an equal rate', () => {
    const { limit, admitted } = start({ readRate: 1, writeRate: 1 });
    expect([admitted('KVS.Get', 20), admitted('KVS.Apply', 20)]).toEqual([10, 10]);
    limit.set({ mode: 'enforcing', readRate: 2, writeRate: 1 });
    expect([admitted('KVS.Get', 50), admitted('KVS.Apply', 20)]).toEqual([20, 0]);
    limit.set({ mode: 'disabled', readRate: 0, writeRate: 0 });
    expect([admitted('KVS.Get', 50), admitted('KVS.Apply', 20)]).toEqual([50, 20]);
  });
});

it('a permissive server admits everything, and reports what is above the limit', () => {
  const { log, counted, admitted } = start({ mode: 'permissive', readRate: 0.1 });
  expect(admitted('KVS.Get', 2)).toBe(2);
  expect(log.lines).toMatchObject([
    {
      level: 'debug',
      text: 'RPC exceeded allowed rate limit',
      fields: {
        rpc: 'KVS.Get',
        source_addr: '10.0.0.5:4000',
        limit_type: 'global/read',
        limit_enforced: false,
      },
    },
  ]);
  const labels = { limit_type: 'global/read', op: 'KVS.Get', mode: 'permissive' };
  expect(counted).toEqual([['rpc.rate_limit.exceeded', labels]]);
});
