/** The streams and calls of an open link, against a bare session at its other end. */

import { getEventListeners } from 'node:events';
import { describe, expect, test } from 'vitest';
import { LINK_LIMITS, LINK_RESUMPTION } from '../../../src/federation/sites/limits.ts';
import { SiteLink } from '../../../src/federation/sites/link.ts';
import { encodeResponse } from '../../../src/wire/rpc/headers.ts';
import type { TunnelMessage } from '../../../src/wire/tunnel/messages.ts';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import { NEVER } from '../../server/shares/datacenter.ts';
import { outcomeOf } from '../../server/sites/leader.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';
import { collect, settle, streamPair } from '../../support/world/stream-pair.ts';

const MIB = 2 ** 20;
const NIL = Uint8Array.of(0xc0);

function linked(kind: 'plain' | 'resuming' = 'plain') {
  const clock = new ManualClock();
  const streamsOf = () =>
    new ResumableStreams({ clock, random: createSeededRandom(1) }, LINK_RESUMPTION);
  const [near, far] = streamPair();
  const [events, opened]: [unknown[], string[]] = [[], []];
  const streams: ByteStream[] = [];
  const link = new SiteLink({
    ...{ connection: near, side: 'acceptor', clock },
    ...(kind === 'resuming' && { resumable: { streams: streamsOf(), peer: 'shop' } }),
    listener: {
      opened: (stream, named, party) => events.push([named, party]) && collect(stream),
      silenceChanged: (isSilent) => events.push(isSilent ? 'silent' : 'heard'),
      closed: ({ message }) => events.push(message),
    },
  });
  const other = new TunnelSession({
    ...{ connection: far, side: 'dialer', clock },
    listener: {
      opened: (stream, [head], use) => opened.push(`${head} ${use}`) && streams.push(stream),
      ...{ message: () => {}, silenceChanged: () => {}, closed: () => {} },
    },
  });
  const call = (signal = NEVER) => link.call('A.B', NIL, { signal, timeoutMs: 1500 });
  return { clock, near, link, other, events, opened, streams, call, theirs: streamsOf() };
}

function answer(stream: ByteStream | undefined, error: string, body: Uint8Array): void {
  stream?.write(encodeResponse({ ServiceMethod: 'A.B', Seq: 1, Error: error }, body));
}

test('the limits are those that src/wire/README.md promises', () => {
  expect(LINK_LIMITS).toMatchObject({
    unreadBytes: 64 * MIB,
    requestBytes: 2 * MIB,
    replyBytes: 32 * MIB,
  });
  expect(LINK_RESUMPTION).toEqual({
    waitMs: 45_000,
    connections: 2048,
    keptBytes: 8 * MIB,
    heldBytes: 64 * MIB,
  });
});

describe('a stream of the other end', () => {
  test('names its kind and its party, and is reset if the kind is unknown', async () => {
    const { other, events } = linked();
    const heads = ['_/calls', '_/news', 'plant/peering', 'plant/mesh', '_/tunnel'];
    const streams = heads.map((head) => collect(other.open([head]) as ByteStream));
    await settle();
    expect(events).toEqual([
      ['calls', undefined],
      ['news', undefined],
      ['peering', 'plant'],
      ['mesh', 'plant'],
    ]);
    expect(streams.map(({ closed }) => closed())).toEqual([false, false, false, false, true]);
  });

  test.each([
    ['resuming', '_/mesh', [['mesh', undefined]]],
    ['resuming', '_/calls', []],
    ['plain', '_/mesh', []],
  ] as const)('is resumable only for sidecars: a %s link gets %s', async (kind, head, expected) => {
    const { other, events, theirs } = linked(kind);
    collect(theirs.open('hub', other, [head]) as ByteStream);
    await settle();
    expect([events, other.streamCount]).toEqual([expected, expected.length]);
  });

  test('is one of 2,000 at once, then of 500 a second, and of 2,048 in all', async () => {
    const { clock, other, events } = linked();
    const taken = async (count: number, ms: number) => {
      await clock.advance(ms);
      for (let at = 0; at < count; at++) other.open(['_/news']);
      await settle();
      return events.splice(0).length;
    };
    expect([await taken(2010, 0), await taken(20, 20), await taken(50, 400)]).toEqual([
      2000, 10, 38,
    ]);
  });
});

describe('a stream of this end', () => {
  test.each([
    ['plain', ['_/mesh plain', 'plant/peering plain']],
    ['resuming', ['_/mesh resumable', 'plant/peering plain']],
  ] as const)('of a %s link opens as %j', async (kind, expected) => {
    const { link, opened } = linked(kind);
    link.open('mesh');
    link.open('peering', 'plant');
    await settle();
    expect(opened).toEqual(expected);
  });

  test('for a sidecar sends a whole window without waiting for an acknowledgement', async () => {
    const { link, streams } = linked('resuming');
    const stream = link.open('mesh') as ByteStream;
    stream.write(Buffer.alloc(MIB / 4));
    await settle();
    const arrived = collect(streams[0] as ByteStream);
    await settle();
    expect(arrived.bytes().length).toBeGreaterThanOrEqual(MIB / 4);
  });

  test('for a sidecar leaves the last 128 places to calls and peerings', async () => {
    const { link, call } = linked();
    const fill = (kind: 'mesh' | 'peering') => {
      for (let count = 0; ; count++) {
        const stream = link.open(kind);
        if (stream instanceof Error) return [count, stream.message];
      }
    };
    expect(fill('mesh')).toEqual([1920, 'the link carries 1920 connections']);
    expect(fill('peering')).toEqual([128, 'the link carries 2048 connections']);
    expect(await outcomeOf(call())).toBe('the link carries 2048 connections');
  });
});

describe('a call', () => {
  test.each([1, 2 * MIB])('gets a reply of %i bytes, and leaves nothing behind', async (length) => {
    const { clock, other, opened, streams, call } = linked();
    const [{ signal }, timers] = [new AbortController(), clock.armed];
    const reply = call(signal);
    await settle();
    const request = collect(streams[0] as ByteStream);
    const body = Buffer.concat([Buffer.from([0xc6, 0, 0, 0, 0]), Buffer.alloc(length, 7)]);
    body.writeUInt32BE(length, 1);
    answer(streams[0], '', body);
    expect((await reply).equals(body)).toBe(true);
    await settle();
    expect([opened, request.bytes().includes('A.B')]).toEqual([['_/calls plain'], true]);
    expect([
      clock.armed,
      getEventListeners(signal, 'abort'),
      request.closed() || request.ended(),
    ]).toEqual([timers, [], true]);
    other.close(new Error('done'));
  });

  test('fails with the error of the other end, marked as that', async () => {
    const { streams, call } = linked();
    const reply = call();
    await settle();
    answer(streams[0], 'no leader', NIL);
    await expect(reply).rejects.toMatchObject({ name: 'AnsweredError', message: 'no leader' });
  });

  test('ends when its caller leaves, and does not begin afterwards', async () => {
    const { opened, call } = linked();
    const caller = new AbortController();
    const first = outcomeOf(call(caller.signal));
    caller.abort(new Error('left'));
    expect([await first, await outcomeOf(call(caller.signal))]).toEqual(['left', 'left']);
    await settle();
    expect(opened).toHaveLength(1);
  });

  test('is one of 32 at a time, each with its time limit', async () => {
    const { clock, call } = linked();
    for (const _ of ['first', 'again']) {
      const calls = Array.from({ length: 33 }, () => outcomeOf(call()));
      await clock.advance(1500);
      expect(await Promise.all(calls)).toEqual([
        ...Array(32).fill('no answer within 1.5 s'),
        '32 calls are in progress on the link: try again',
      ]);
    }
  });
});

test('a link reports when it falls silent, is heard again, and is closed', async () => {
  const { clock, near, link, events } = linked();
  near.pause();
  await clock.advance(3000);
  expect(link.isSilent).toBe(true);
  near.resume();
  await settle();
  link.close('why');
  expect([link.isSilent, near.destroyed, ...events]).toEqual([
    false,
    true,
    'silent',
    'heard',
    'why',
  ]);
});

test('a message of a tunnel closes the link', async () => {
  const { other, events } = linked();
  other.send({ type: 'of-a-later-release' } as unknown as TunnelMessage);
  other.send({ type: 'refused', reason: 'why' } as unknown as TunnelMessage);
  await settle();
  expect(events).toEqual(['the other end has sent a message of a tunnel']);
});
