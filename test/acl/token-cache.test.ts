/** Goal: how long an answer about a token counts, and what applies while no server answers. */

import { describe, expect, it } from 'vitest';
import { isKnownCaller } from '../../src/acl/known-caller.ts';
import { TokenError } from '../../src/acl/store-tokens.ts';
import { TokenCache, type TokenCacheOptions } from '../../src/acl/token-cache.ts';
import { cacheBytesMax } from '../../src/world/cache-limits.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { errorOf, granted } from './builders.ts';

interface Numbered {
  readonly freshUntilMs: number;
  readonly secret: string;
  /** How many requests there were up to this one. */
  readonly number: number;
}

const DOWN = new Error('No known Consul servers');
const DISABLED = new Error('rpc error: ACL support disabled');

/** Answers are fresh for 100 ms. */
function cached(options: Partial<TokenCacheOptions<Numbered>> = {}) {
  const clock = new ManualClock();
  const server = { failure: null as Error | null, before: [] as (number | undefined)[] };
  const cache = new TokenCache<Numbered>({
    clock,
    downPolicy: 'extend-cache',
    defaultPolicy: 'deny',
    sizeOf: () => ({ bytes: 0.4 * cacheBytesMax('rights') }),
    extendedMs: 50,
    whenDisabled: 'follow',
    isUnknown: ({ secret }) => secret === 'unknown',
    async ask(secret, before) {
      const number = server.before.push(before?.number);
      if (server.failure !== null) throw server.failure;
      return { secret, number, freshUntilMs: clock.monotonic() + 100 };
    },
    ...options,
  });
  /** The number of the answer, or what the rights in its place allow. */
  const of = async (secret = 'a') => {
    const found = await cache.of(secret);
    if (!('instead' in found)) return found.number;
    expect(isKnownCaller(secret, found.instead)).toBe(false);
    if (found.instead.allows('acl:write')) return 'everything';
    return found.instead.allows('key:write', 'k') ? 'all but ACLs' : 'nothing';
  };
  /** Caches an answer, lets it grow old, and makes the next requests fail. */
  const failLater = async (failure: Error) => {
    await of();
    await clock.advance(100);
    server.failure = failure;
  };
  return { clock, server, of, failLater };
}

describe('while the servers answer', () => {
  it('asks again when an answer is no longer fresh, and passes the old one on', async () => {
    const { clock, server, of } = cached();
    await of();
    await clock.advance(99);
    expect(await of()).toBe(1);
    await clock.advance(1);
    expect([await of(), server.before]).toEqual([2, [undefined, 1]]);
  });

  it('asks once for callers with the same token', async () => {
    const { of } = cached();
    expect(await Promise.all([of('a'), of('a'), of('b')])).toEqual([1, 1, 2]);
  });

  it('does not remember that a token is unknown', async () => {
    const { of } = cached();
    expect([await of('unknown'), await of('unknown')]).toEqual([1, 2]);
  });

  it('beyond its limit, drops the oldest answer that was not used again', async () => {
    const { of } = cached();
    const numbers: unknown[] = [];
    for (const secret of 'abacab') numbers.push(await of(secret));
    expect(numbers).toEqual([1, 2, 1, 3, 1, 4]);
  });

  it('with async-cache, gives the old answer at once, and the new one next time', async () => {
    const { clock, of } = cached({ downPolicy: 'async-cache' });
    expect(await of()).toBe(1);
    await clock.advance(100);
    expect(await of()).toBe(1);
    await clock.advance(0);
    expect(await of()).toBe(2);
  });
});

describe('while no server answers', () => {
  const denied = { name: 'TokenError', message: 'Permission denied', cause: DOWN };

  it('extend-cache uses the old answer, and asks again after a pause', async () => {
    const { clock, server, of, failLater } = cached();
    await failLater(DOWN);
    expect(await of()).toBe(1);
    server.failure = null;
    await clock.advance(49);
    expect(await of()).toBe(1);
    await clock.advance(1);
    expect(await of()).toBe(3);
  });

  it('async-cache goes on with the old answer', async () => {
    const { clock, of, failLater } = cached({ downPolicy: 'async-cache' });
    await failLater(DOWN);
    await of();
    await clock.advance(0);
    expect(await of()).toBe(1);
  });

  it('allow gives all rights but those to ACLs', async () => {
    const { of, failLater } = cached({ downPolicy: 'allow' });
    await failLater(DOWN);
    expect(await of()).toBe('all but ACLs');
  });

  it('deny refuses also a token that was known', async () => {
    const { of, failLater } = cached({ downPolicy: 'deny', defaultPolicy: 'allow' });
    await failLater(DOWN);
    expect(await errorOf(of)).toMatchObject(denied);
  });

  it('the default policy decides about a token that was never seen', async () => {
    const [strict, open] = [cached(), cached({ defaultPolicy: 'allow' })];
    for (const { server } of [strict, open]) server.failure = DOWN;
    expect(await errorOf(strict.of)).toMatchObject(denied);
    expect(await open.of()).toBe('all but ACLs');
  });
});

describe('a refusal of the servers', () => {
  it.each([new Error('rpc error: Permission denied'), new TokenError('no such rights')])(
    'is not overruled by the down policy: %s',
    async (failure) => {
      const { of, failLater } = cached({ downPolicy: 'allow' });
      await failLater(failure);
      const error = await errorOf(of);
      expect(error).toMatchObject({ name: 'TokenError', message: failure.message });
      expect(error.cause ?? error).toBe(failure);
    },
  );

  it('ends the old answer of async-cache', async () => {
    const { clock, of, failLater } = cached({ downPolicy: 'async-cache' });
    await failLater(new TokenError('no such rights'));
    await of();
    await clock.advance(0);
    await expect(of()).rejects.toThrow('no such rights');
  });
});

describe('servers without ACLs', () => {
  it('make a client allow everything, and ask again after two minutes', async () => {
    const { clock, server, of, failLater } = cached();
    await failLater(DISABLED);
    expect(await of()).toBe('everything');
    server.failure = null;
    await clock.advance(119_999);
    expect(await of('b')).toBe('everything');
    await clock.advance(1);
    expect(await of('b')).toBe(3);
  });

  it('do not stop the checks of a server', async () => {
    const { server, of } = cached({ whenDisabled: 'go on' });
    server.failure = DISABLED;
    await expect(of()).rejects.toThrow('Permission denied');
  });
});

it('knows a caller only by a confirmed token that is not the anonymous one', () => {
  const known = ['s1', '', 'anonymous'].map((secret) => isKnownCaller(secret, granted()));
  expect(known).toEqual([true, false, false]);
});
