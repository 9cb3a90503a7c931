/** Goal: no handler runs, and no reply leaves, beyond the rights that the token has at that time. */

import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import type { Authorizer } from '../../src/acl/authorizer.ts';
import { type GuardDeps, guarded } from '../../src/rpc/guard.ts';
import { RpcError, type RpcOrigin, type ServedMethod } from '../../src/rpc/method.ts';
import { denied, type Needs, NOTHING, rowsOf } from '../../src/rpc/needs.ts';
import { any } from '../../src/wire/msgpack/schema.ts';
import { AclStore, errorOf, granted, refusalOf, uuid } from '../acl/builders.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { settle } from '../support/world/stream-pair.ts';
import { WorkingClock } from '../support/world/working-clock.ts';

interface Request {
  readonly Token?: string;
  readonly MinQueryIndex?: number;
  readonly Asked?: unknown;
}

interface Reply {
  readonly Keys: readonly string[];
  readonly Index?: number;
}

const [A, B] = ['key:read a', 'key:read b'];
const LACKS = `Permission denied: token with AccessorID '${uuid(1)}' lacks permission`;
const READS_A: Needs<Request, Reply> = { rights: () => [['key:read', 'a']] };
const filtering = (): Needs<Request, Reply> => ({
  shown: rowsOf('Keys', (may, key) => may.allows('key:read', key)),
});

/** The store is at index 5, the reply at index 2. A query above index 0 waits until `wake`. */
function method(needs: Needs<Request, Reply>, rights: string[], more: Partial<GuardDeps> = {}) {
  const state = new AclStore();
  for (const number of [1, 2, 3, 4, 5]) state.token(number);
  const client = new AbortController();
  const now = {
    may: granted(...rights) as Authorizer | null,
    reply: { Keys: ['a', 'b'], Index: 2 } as Reply,
    secrets: [] as string[],
    handled: 0,
    filtered: 0,
    watches: new Set<() => void>(),
    wake: () => {},
  };
  const handle = (request: Request | null, { signal }: RpcOrigin) => {
    now.handled += 1;
    if (!request?.MinQueryIndex) return now.reply;
    return new Promise<Reply>((resolve, reject) => {
      now.wake = () => resolve(now.reply);
      signal.throwIfAborted();
      signal.addEventListener('abort', () => reject(signal.reason));
    });
  };
  const resolve = (secret: string) => {
    now.secrets.push(secret);
    if (now.may === null) throw new Error('ACL not found');
    return now.may;
  };
  const watch = (_secret: string, _may: Authorizer, changed: () => void) => {
    now.watches.add(changed);
    return () => void now.watches.delete(changed);
  };
  const served = guarded(
    { method: { name: 'Test.Read', request: any, reply: any, needs }, handle } as ServedMethod,
    { resolve, settings: { keyListPolicy: false } },
    {
      store: state.store,
      clock: new ManualClock(),
      rights: { watch },
      untilCurrent: () => null,
      ...more,
    },
  );
  const filtered = () => {
    now.filtered += 1;
  };
  const origin = { remote: null, signal: client.signal, filtered };
  const call = (request: Request | null = {}) =>
    served.handle(request && { Token: 's1', ...request }, origin);
  const change = (...next: string[]) => {
    now.may = granted(...next);
    for (const changed of now.watches) changed();
  };
  return {
    now,
    client,
    call,
    change,
    refusal: (request?: Request) => refusalOf('RpcError', () => call(request)),
  };
}

describe('before the handler', () => {
  it('a caller with all rights is answered without a promise', () => {
    const { now, call } = method({ ...READS_A, permits: () => true, refused: () => null }, [A]);
    expect(call()).toBe(now.reply);
    expect(now.secrets).toEqual(['s1']);
  });

  it('a caller is told the first right that it lacks', async () => {
    const rights = () => ['a', 'b', 'c'].map((key) => ['key:read', key] as const);
    const { now, refusal } = method({ rights }, [A]);
    expect([await refusal(), now.handled]).toEqual([`${LACKS} 'key:read' on "b"`, 0]);
  });

  it('a method may have its own words for that', async () => {
    expect(await method({ ...READS_A, refusal: () => 'No way' }, []).refusal()).toBe('No way');
  });

  it('a call without a request is anonymous', () => {
    const { now, call } = method({}, []);
    expect([call(null), now.secrets]).toEqual([now.reply, ['']]);
  });

  it.each<[string, Needs<Request, Reply>, Partial<GuardDeps>]>([
    ['needs none', { ...filtering(), ...NOTHING }, {}],
    ['has another proof', { ...filtering(), ...READS_A }, { isProven: () => true }],
  ])('the token is not looked at if the call %s', (_, needs, deps) => {
    const { now, call } = method(needs, [], deps);
    expect(call()).toBe(now.reply);
    expect(now.secrets).toEqual([]);
  });

  it('the token is resolved only when the store is current', async () => {
    const { now, refusal } = method(READS_A, [A], { untilCurrent: settle, isProven: () => false });
    const refused = refusal();
    now.may = granted();
    expect(await refused).toBe(`${LACKS} 'key:read' on "a"`);
    const allowed = method(READS_A, [A], { untilCurrent: settle });
    expect(await allowed.call()).toBe(allowed.now.reply);
  });

  it.each([
    [{ deep: ['x', 'db'] }, ` on "db"`],
    [{ deep: ['x', null], bytes: Buffer.from('db') }, ''],
  ])(
    'a refusal by stored data shows a name only if it is in the request: %#',
    async (Asked, on) => {
      const { refusal } = method({ permits: (_, may) => may.allows('service:write', 'db') }, []);
      expect(await refusal({ Asked })).toBe(`${LACKS} 'service:write'${on}`);
    },
  );

  it('a refusal for which no right is to blame says no more', async () => {
    expect(await method({ permits: () => false }, []).refusal()).toBe('Permission denied');
  });

  it('a reply that lists refusals takes the place of the handler', () => {
    const { now, call } = method({ refused: () => ({ Keys: ['refused'] }) }, []);
    expect([call(), now.handled]).toEqual([{ Keys: ['refused'] }, 0]);
  });
});

describe('after the handler', () => {
  it('the caller learns whether something was left out', () => {
    const { now, call, change } = method(filtering(), [A, B]);
    expect(call()).toBe(now.reply);
    now.reply = { Keys: [...'ababab'] };
    expect(call()).toBe(now.reply);
    expect(now.filtered).toBe(0);
    change(A);
    expect([call(), now.filtered]).toEqual([{ Keys: ['a', 'a', 'a'] }, 1]);
  });

  it('a filter may return its reply without steps, also nil', () => {
    for (const reply of [{ Keys: [] }, null, 'text']) {
      expect(method({ shown: () => reply as Reply }, []).call()).toBe(reply);
    }
  });

  it('rows are filtered in turns if that takes long', async () => {
    const quick = method(filtering(), [A]);
    const slow = method(filtering(), [A], { clock: new WorkingClock() });
    for (const { now } of [quick, slow]) now.reply = { Keys: [...'b'.repeat(20)] };
    expect(quick.call()).toEqual({ Keys: [] });
    await expect(slow.call()).resolves.toEqual({ Keys: [] });
  });

  it('a reply that is refused as a whole names the right', async () => {
    const shown = (reply: Reply, may: Authorizer) => {
      if (!may.allows('mesh:read')) throw denied();
      return reply;
    };
    expect(await method({ shown }, []).refusal()).toBe(`${LACKS} 'mesh:read'`);
  });

  it('another error of a filter is passed on', async () => {
    const shown = () => {
      throw new RpcError('invalid filter');
    };
    expect(await method({ shown }, []).refusal()).toBe('invalid filter');
  });

  it.each([
    [2, 5],
    [9, 9],
    [0, 0],
    [undefined, undefined],
  ])('new rights raise the index %s of a filtered reply to %s', (Index, raised) => {
    const { now, call, change } = method(filtering(), [A]);
    now.reply = { Keys: ['a', 'b'], ...(Index !== undefined && { Index }) };
    expect(call()).toEqual({ Keys: ['a'], Index });
    change(B);
    expect(call()).toEqual({ Keys: ['b'], Index: raised });
  });
});

describe('a blocking query', () => {
  const WAITS = { MinQueryIndex: 2 };

  it('is refused at its end if the token has lost the right', async () => {
    const { now, refusal, change } = method(READS_A, [A]);
    const refused = refusal(WAITS);
    expect(now.watches.size).toBe(0);
    change();
    now.wake();
    expect(await refused).toBe(`${LACKS} 'key:read' on "a"`);
  });

  it('is filtered by the rights at its end, and leaves no watch behind', async () => {
    const { now, call, client } = method(filtering(), [A]);
    const reply = call(WAITS);
    now.may = granted(B);
    now.wake();
    expect([await reply, now.handled]).toEqual([{ Keys: ['b'], Index: 2 }, 1]);
    expect([now.watches.size, getEventListeners(client.signal, 'abort')]).toEqual([0, []]);
  });

  it('ends with a higher index when new rights show more', async () => {
    const { call, change } = method(filtering(), [A]);
    const reply = call(WAITS);
    change(A, B);
    expect(await reply).toEqual({ Keys: ['a', 'b'], Index: 5 });
  });

  it('does not wait if the rights have changed since the answer that the client has', async () => {
    const { now, call, change } = method(filtering(), [A]);
    await call();
    change(B);
    expect(await Promise.race([call(WAITS), settle()])).toEqual({ Keys: ['b'], Index: 5 });
    const next = call({ MinQueryIndex: 5 });
    expect(await Promise.race([next, settle()])).toBeUndefined();
    now.wake();
    expect(await next).toEqual({ Keys: ['b'], Index: 5 });
  });

  it('fails when its token is deleted', async () => {
    const { now, call, change } = method(filtering(), [A]);
    const reply = call(WAITS);
    change();
    now.may = null;
    await expect(reply).rejects.toThrow('ACL not found');
  });

  it.each(['before', 'during'])('ends if the client leaves %s the wait', async (when) => {
    const { call, client } = method(filtering(), [A]);
    const gone = new Error('client disconnected');
    if (when === 'before') client.abort(gone);
    const failure = errorOf(() => call(WAITS));
    client.abort(gone);
    expect(await Promise.race([failure, settle()])).toBe(gone);
  });
});

describe('a call with another proof than a token', () => {
  it('gets no list of refusals', () => {
    const needs = { refused: () => ({ Keys: ['refused'] }) };
    const { now, call } = method(needs, [], { isProven: () => true });
    expect(call()).toBe(now.reply);
  });

  it('is not filtered if the proof has become valid during its wait', async () => {
    let isProven = false;
    const { now, call } = method(filtering(), [A], { isProven: () => isProven });
    const reply = call({ MinQueryIndex: 2 });
    isProven = true;
    now.wake();
    expect(await reply).toBe(now.reply);
  });
});
