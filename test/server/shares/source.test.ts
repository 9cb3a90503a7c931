/** What the leader of a source answers to its replicas, and what it shows of them. */

import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import {
  PageRequest,
  type PullReply,
  PullRequest,
  ReplicaReport,
} from '../../../src/model/kv/key-share.ts';
import type { Share } from '../../../src/server/shares/records.ts';
import { ShareSource } from '../../../src/server/shares/source.ts';
import { Datacenter, NEVER, share } from './datacenter.ts';

const SECOND_NS = 1e9;

function serving(...shares: readonly Share[]) {
  const hub = new Datacenter().put({ 'p/a': '1', 'q/a': '1' }).shares(...shares);
  const now = { leading: true, confirms: true, silence: '' };
  const source = new ShareSource({
    ...hub,
    leading: () => now.leading,
    confirmLeader: async () => {
      if (!now.confirms) throw new Error('leadership lost');
    },
    others: () => ['shop', 'plant'],
    silenceCause: () => now.silence,
  });
  const pull = (request: Partial<PullRequest> = {}, signal = NEVER, replica = 'shop') =>
    source.pull(replica, PullRequest.of(request), signal);
  const report = (more: Partial<ReplicaReport> = {}) =>
    ReplicaReport.of({ Prefix: 'p/', Digest: hub.tally().digest, Claimed: true, ...more });
  /** Begins a call that waits for news. Its `outcome` is set when it has ended. */
  const wait = async (request: Partial<PullRequest> = {}, signal = NEVER) => {
    const waits = { Seen: (await pull()).Version, MinQueryIndex: 1, MaxQueryTime: 30 * SECOND_NS };
    const call: { outcome?: PullReply | Error } = {};
    const end = (outcome: PullReply | Error) => Object.assign(call, { outcome });
    pull({ ...waits, ...request }, signal).then(end, end);
    await hub.clock.advance(0);
    return call;
  };
  const shown = async () => (await source.list())[0]?.Replicas[0];
  return { hub, now, source, pull, report, wait, shown };
}

describe('the offers', () => {
  test('are those for the proven name, with the consents for that name', async () => {
    const { hub, pull } = serving(
      share('empty/', 'shop', { mayEmpty: true, overwrite: ['plant'] }),
      share('p/', 'sh*', { overwrite: ['shop'] }),
      share('q/', 'plant'),
    );
    expect((await pull({ Replica: 'plant' })).Offers).toEqual([
      {
        Prefix: 'empty/',
        Digest: '0'.repeat(32),
        Keys: 0,
        Bytes: 0,
        Overwrite: false,
        MayEmpty: true,
      },
      {
        Prefix: 'p/',
        Digest: hub.tally().digest,
        Keys: 1,
        Bytes: 4,
        Overwrite: true,
        MayEmpty: false,
      },
    ]);
    expect(hub.requested).toEqual([]);
  });

  test('come only from a leader that is sure to lead', async () => {
    const { now, source, pull } = serving(share('p/'));
    now.confirms = false;
    await expect(pull()).rejects.toThrow('leadership lost');
    now.leading = false;
    await expect(pull()).rejects.toThrow('No cluster leader');
    await expect(source.list()).rejects.toThrow('No cluster leader');
  });

  test.each([
    [{ Claimed: true }, []],
    [{ Claimed: false }, ['shop']],
    [{ Prefix: 'q/' }, ['shop']],
  ])('after the report %j leave the consent to overwrite for %j', async (reported, left) => {
    const { hub, pull, report } = serving(share('p/', '*', { overwrite: ['plant', 'shop'] }));
    const { Offers } = await pull({ Reports: [report(reported)] });
    expect(Offers[0]?.Overwrite).toBe(left.length > 0);
    expect(hub.row('key-shares')).toMatchObject({ shares: [{ overwrite: ['plant', ...left] }] });
  });

  test('lose the consent to empty as soon as the prefix has keys, and no other', async () => {
    const { hub, pull } = serving(share('p/', 'shop', { mayEmpty: true, overwrite: ['shop'] }));
    expect((await pull()).Offers).toMatchObject([{ MayEmpty: false, Overwrite: true }]);
    expect(hub.requested).toEqual([['spend', { prefix: 'p/', overwrite: null, mayEmpty: true }]]);
  });

  test('cost the owner nothing while there is no consent', async () => {
    const { hub, pull, report } = serving(share('p/'));
    await pull({ Reports: [report()] });
    expect(hub.requested).toEqual([]);
  });
});

describe('a call that has seen the offers', () => {
  test.each([
    [7, 7000],
    [600, 600_000],
    [3600, 1_800_000],
  ])('and may wait %i s ends after %i ms, and leaves nothing behind', async (seconds, ms) => {
    const { hub, wait } = serving(share('p/'));
    await hub.clock.advance(1000);
    const call = await wait({ MaxQueryTime: seconds * SECOND_NS });
    await hub.put({ 'q/b': '1' }).clock.advance(ms - 1);
    expect(call.outcome).toBeUndefined();
    await hub.clock.advance(1);
    expect(call.outcome).toMatchObject({ Offers: [{ Keys: 1 }] });
    expect([hub.clock.armed, hub.state.store.waiting]).toEqual([0, 0]);
  });

  test.each([
    ['a key is written', (hub: Datacenter) => hub.put({ 'p/b': '1' }), [{ Keys: 2 }]],
    ['its share ends', (hub: Datacenter) => hub.shares(), []],
  ])('ends when %s', async (_, change, Offers) => {
    const { hub, wait } = serving(share('p/'));
    const call = await wait();
    await change(hub).clock.advance(0);
    expect(call.outcome).toMatchObject({ Offers });
  });

  test('does not wait unless it asks to', async () => {
    const { wait } = serving(share('p/'));
    expect((await wait({ MinQueryIndex: 0 })).outcome).toBeDefined();
  });

  test.each([
    [{}, false],
    [{ Digest: 'other' }, true],
    [{ Digest: 'other', Hold: 'own-keys' }, false],
  ])('with the report %j is answered at once: %s', async (reported, isAnswered) => {
    const { wait, report } = serving(share('p/'), share('q/'));
    expect((await wait({ Reports: [report(reported)] })).outcome !== undefined).toBe(isAnswered);
  });

  test('ends when its caller has left', async () => {
    const { hub, wait } = serving(share('p/'));
    const caller = new AbortController();
    const call = await wait({}, caller.signal);
    caller.abort(new Error('left'));
    await hub.clock.advance(0);
    expect([call.outcome, hub.clock.armed]).toEqual([new Error('left'), 0]);
  });

  test('leaves no listener on the signal of its caller', async () => {
    const { hub, wait } = serving(share('p/'));
    const { signal } = new AbortController();
    const call = await wait({}, signal);
    await hub.clock.advance(30_000);
    expect([call.outcome !== undefined, getEventListeners(signal, 'abort')]).toEqual([true, []]);
  });

  test('fails within five seconds after the server has stopped leading', async () => {
    const { hub, now, wait } = serving(share('p/'));
    const call = await wait();
    now.leading = false;
    await hub.clock.advance(4999);
    expect(call.outcome).toBeUndefined();
    await hub.clock.advance(1);
    expect(call.outcome).toMatchObject({ message: 'No cluster leader' });
  });

  test.each(['shop', 'plant'])('is one of at most eight, with a share for %s', async (to) => {
    const { hub, pull, wait } = serving(share('p/', to));
    for (let calls = 0; calls < 8; calls++) await wait();
    await expect(pull()).rejects.toThrow('shop has too many calls under way');
    await pull({}, NEVER, 'plant');
    await hub.clock.advance(30_000);
    await pull();
  });
});

describe('a page', () => {
  const pageOf = (Prefix: string) => ({ Page: PageRequest.of({ Prefix }) });

  test('is given of a prefix that is offered', async () => {
    const { pull } = serving(share('p/'), share('r/'));
    expect((await pull(pageOf('p/'))).Page?.Set).toMatchObject([{ Key: 'p/a' }]);
  });

  test.each(['q/', '', 'p', 'p/a'])('is refused of %j', async (prefix) => {
    const { pull } = serving(share('p/'), share('q/', 'plant'));
    await expect(pull(pageOf(prefix))).rejects.toThrow('the prefix is not shared with shop');
  });

  /** The clock moves while the page is made. */
  async function afterPageOf(workMs: number) {
    const served = serving(share('p/'));
    const { clock, store } = served.hub;
    await clock.advance(10_000);
    const [monotonic, { follow }] = [clock.monotonic.bind(clock), store];
    store.follow = (follower) => {
      clock.monotonic = () => monotonic() + workMs;
      return follow(follower);
    };
    await served.pull(pageOf('p/'));
    return served;
  }

  test.each([
    [100, 300],
    [1000, 2000],
  ])('that took %i ms makes the replica wait %i ms for the next', async (workMs, restMs) => {
    const { hub, pull } = await afterPageOf(workMs);
    let isAnswered = false;
    void pull(pageOf('p/')).then(() => {
      isAnswered = true;
    });
    await hub.clock.advance(restMs - 1);
    expect(isAnswered).toBe(false);
    await hub.clock.advance(1);
    expect(isAnswered).toBe(true);
  });

  test('waits even for the last millisecond of that pause', async () => {
    const { hub, pull } = await afterPageOf(100);
    await hub.clock.advance(299);
    const answered: PullReply[] = [];
    void pull(pageOf('p/')).then((reply) => answered.push(reply));
    await hub.clock.advance(0);
    expect(answered).toHaveLength(0);
    await hub.clock.advance(1);
    expect(answered).toHaveLength(1);
  });

  test('is not made for a caller that has left meanwhile', async () => {
    const { pull } = await afterPageOf(0);
    await expect(pull(pageOf('p/'), AbortSignal.abort(new Error('left')))).rejects.toThrow('left');
  });
});

test('a replica with shares is silent until it calls, and 15 s after its last call', async () => {
  const { hub, source, wait } = serving(share('p/'));
  expect(source.silent()).toEqual(['shop']);
  await wait();
  for (const ms of [29_000, 16_000]) {
    await hub.clock.advance(ms);
    expect(source.silent()).toEqual([]);
  }
  await hub.clock.advance(1);
  expect(source.silent()).toEqual(['shop']);
});

describe('the list of shares', () => {
  const row = (Replica: string, more: object = {}) => ({
    ...{ Prefix: 'p/', Source: 'hub', Replica, State: 'unknown', LagMs: null, Problem: '' },
    ...more,
  });

  test('has each datacenter that fits, and each that is named and gone', async () => {
    const { source } = serving(share('none/', 'x*'), share('p/', '*p* old'));
    const Problem = 'hub knows no old any more. If it was removed, run "mobius kv unshare p/ old"';
    expect(await source.list()).toEqual([
      { Prefix: 'none/', To: ['x*'], Keys: 0, Replicas: [] },
      {
        ...{ Prefix: 'p/', To: ['*p*', 'old'], Keys: 1 },
        Replicas: [row('old', { Problem }), row('plant'), row('shop')],
      },
    ]);
  });

  test('gives the known cause of a silence, even of a datacenter that is gone', async () => {
    const { now, source, pull, report } = serving(share('p/', 'old plant shop'));
    await pull({ Reports: [report()] });
    now.silence = 'the link is down';
    const Problem = now.silence;
    expect((await source.list())[0]?.Replicas).toEqual([
      row('old', { Problem }),
      row('plant', { Problem }),
      row('shop', { Problem, State: 'current', LagMs: 0 }),
    ]);
  });

  test.each([
    [{}, { State: 'current', LagMs: 0 }],
    [{ Digest: 'other' }, { State: 'behind', LagMs: 250 }],
    [{ Claimed: false }, { State: 'behind' }],
    [
      { Claimed: false, Hold: 'own-keys', Problem: 'why' },
      { State: 'own-keys', Problem: 'why' },
    ],
    [{ Hold: 'empty-source' }, { State: 'empty-source', LagMs: 0 }],
    [{ Hold: 'refused' }, { State: 'refused', LagMs: 0 }],
    [{ Hold: 'current' }, { State: 'failing', LagMs: 0 }],
    [{ Problem: '\u001b[2J' }, { State: 'current', LagMs: 0, Problem: '\\u001b[2J' }],
    [
      { Problem: 'x'.repeat(401) },
      { State: 'current', LagMs: 0, Problem: `${'x'.repeat(400)}… (401 characters)` },
    ],
    [{ Prefix: 'q/' }, {}],
  ])(
    'shows what a replica has reported, as far as it is harmless (%#)',
    async (reported, expected) => {
      const { hub, pull, report, shown } = serving(share('p/'));
      await pull({ Reports: [report(reported)] });
      await hub.clock.advance(250);
      expect(await shown()).toEqual(row('shop', expected));
    },
  );

  test('is unknown for the metrics until a replica has asked', () => {
    expect(serving(share('p/')).source.replicasOf(share('p/'))).toEqual([row('shop')]);
  });

  test('shows a replica as unknown if its share ends while the keys are counted', async () => {
    const { hub, pull, report, shown } = serving(share('p/'), share('q/', 'plant'));
    await pull({ Reports: [report()] });
    const { follow } = hub.store;
    hub.store.follow = (follower) => {
      hub.shares();
      return follow(follower);
    };
    expect(await shown()).toEqual(row('shop'));
  });

  test('shows a prefix within another one by the report of the outer one', async () => {
    const { source, pull, report } = serving(share('a/'), share('p/'), share('p/q/'));
    await pull({ Reports: [report()] });
    const states = (await source.list()).map(({ Replicas }) => Replicas[0]?.State);
    expect(states).toEqual(['unknown', 'current', 'current']);
  });
});

describe('the memory of a source', () => {
  test('has one feed for each prefix, until that is no longer shared', async () => {
    const { hub, source, pull, report, shown } = serving(share('p/'), share('q/'));
    await pull({ Reports: [report()] });
    await source.list();
    expect(hub.followers).toBe(2);
    hub.shares(share('p/'));
    expect([(await shown())?.State, hub.followers]).toEqual(['current', 1]);
    hub.shares(share('p/'), share('q/'));
    await source.list();
    expect(hub.followers).toBe(2);
  });

  test.each(['steps down', 'has a damaged record'])(
    'is freed after the next write when it %s, with the reports',
    async (why) => {
      const { hub, now, pull, report, shown } = serving(share('p/'));
      await pull({ Reports: [report()] });
      if (why === 'steps down') now.leading = false;
      else hub.setRow('key-shares', '{');
      await hub.put({ 'p/a': '2' }).clock.advance(1000);
      expect(hub.followers).toBe(0);
      now.leading = true;
      hub.shares(share('p/'));
      expect((await shown())?.State).toBe('unknown');
    },
  );

  test('has nothing of a caller without shares', async () => {
    const { hub, source, pull } = serving(share('p/', 'plant'));
    await pull();
    hub.shares(share('p/'));
    expect(source.silent()).toEqual(['shop']);
  });
});
