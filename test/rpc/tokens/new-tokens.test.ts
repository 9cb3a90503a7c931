/** Goal: a request waits for the copy of a new token, briefly, and for no token that does not exist. */

import { expect, it } from 'vitest';
import { textOf } from '../../../src/base/errors/text.ts';
import { withNewTokens } from '../../../src/rpc/tokens/new-tokens.ts';
import { granted } from '../../acl/builders.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { TokenServer } from './token-server.ts';

const MAY = granted();
const UNKNOWN = 'ACL not found';

/** A server of `dc2` that lacks the token `s1`, which the leaders `ahead` have. */
function behind(ahead = ['dc1'], how: 'at once' | 'later' = 'at once') {
  const [rpc, clock] = [new TokenServer(), new ManualClock()];
  rpc.state.token(1).token(2, { Local: true });
  const here = { failure: UNKNOWN as string | null };
  const own = () => {
    if (here.failure !== null) throw new Error(here.failure);
    return MAY;
  };
  const options = { rpc, clock, datacenter: 'dc2', ahead: () => ahead };
  const resolve = withNewTokens(options, how === 'later' ? async () => own() : own);
  /** Each outcome with its time. */
  const outcomes: string[] = [];
  const ask = async (secret = 's1'): Promise<void> => {
    const outcome = await (async () => resolve(secret))().then(() => 'accepted', textOf);
    outcomes.push(`${outcome} at ${clock.monotonic()}`);
  };
  return { rpc, clock, here, resolve, outcomes, ask };
}

it('a known token takes no promise and no question', () => {
  const { here, resolve, rpc } = behind();
  here.failure = null;
  expect(resolve('s1')).toBe(MAY);
  expect(rpc.asked()).toEqual([]);
});

it.each(['at once', 'later'] as const)(
  'a token that is refused %s waits for its copy',
  async (how) => {
    const { rpc, clock, here, outcomes, ask } = behind(['dc1'], how);
    void ask();
    void ask();
    await clock.advance(50);
    here.failure = null;
    await clock.advance(50);
    expect(outcomes).toEqual(['accepted at 60', 'accepted at 60']);
    expect(rpc.questions).toMatchObject([{ TokenID: 's1', Datacenter: 'dc1', AllowStale: false }]);
    expect(clock.armed).toBe(0);
  },
);

it.each([
  ['exists', 's1', ['dc1'], 3000],
  ['is local in this datacenter', 's2', ['dc1', 'dc2'], 3000],
  ['is local in another datacenter', 's2', ['dc1'], 0],
  ['does not exist', 's3', ['dc1'], 0],
  ['could be nowhere else', 's1', [], 0],
])('without a copy, a token that %s is refused in time', async (_, secret, ahead, ms) => {
  const { clock, outcomes, ask } = behind(ahead);
  void ask(secret);
  await clock.advance(ms + 20);
  expect(outcomes).toEqual([`${UNKNOWN} at ${ms}`]);
});

it('another error is passed on at once, before the wait and during it', async () => {
  const { rpc, clock, here, outcomes, ask } = behind();
  void ask();
  await clock.advance(10);
  here.failure = 'Cannot resolve root ACL';
  void ask('s3');
  await clock.advance(10);
  expect(outcomes).toEqual(['Cannot resolve root ACL at 10', 'Cannot resolve root ACL at 20']);
  expect(rpc.questions).toHaveLength(1);
});

it('a failed question leaves the token unknown, and the next request asks again', async () => {
  const { rpc, clock, outcomes, ask } = behind();
  rpc.fail('No path to datacenter');
  for (let request = 0; request < 2; request += 1) {
    void ask();
    await clock.advance(0);
  }
  expect([outcomes, rpc.questions.length]).toEqual([[`${UNKNOWN} at 0`, `${UNKNOWN} at 0`], 2]);
});

it('a silent leader is given a second, for at most 64 tokens at a time', async () => {
  const { rpc, clock, outcomes, ask } = behind();
  rpc.intercept = () => new Promise(() => {});
  for (let token = 0; token <= 64; token += 1) void ask(`s${token}`);
  await clock.advance(1000);
  expect(outcomes).toEqual([`${UNKNOWN} at 0`, ...Array(64).fill(`${UNKNOWN} at 1000`)]);
  expect(rpc.questions[0]?.signal).toMatchObject({ reason: { message: 'no answer from dc1' } });
});

it('a server that no other is ahead of refuses an unknown token without a promise', () => {
  const { resolve } = behind([]);
  expect(() => void Promise.resolve(resolve('s1')).catch(() => {})).toThrow(UNKNOWN);
});
