/** Goal: the memory of frames is used again, and no byte of one connection ever appears in another. */

import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { borrowCopy } from '../../../src/base/spare-buffers.ts';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { encodeFrame, RESUMABLE } from '../../../src/wire/tunnel/resumable-frames.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { encodeHeader, FLAG, FRAME } from '../../../src/wire/yamux/frames.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream, StreamListener } from '../../../src/world/world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const CONNECTIONS = 3;
const ALL = Number.MAX_SAFE_INTEGER;
const SIDES = ['dialer', 'acceptor'] as const;
type Side = (typeof SIDES)[number];
const otherOf = (side: Side): Side => (side === 'dialer' ? 'acceptor' : 'dialer');

/** One end of a connection. Each byte that it sends is its mark, which no other end has. */
class User {
  sent = 0;
  received = 0;
  strangeChunks = 0;
  isClosed = false;
  readonly stream: ByteStream;
  readonly #mark: number;

  constructor(stream: ByteStream, mark: number, expected: number) {
    this.stream = stream;
    this.#mark = mark;
    stream.lendChunks?.();
    stream.listen({
      data: (chunk) => {
        this.received += chunk.length;
        if (!Buffer.alloc(chunk.length, expected).equals(chunk)) this.strangeChunks += 1;
      },
      closed: () => {
        this.isClosed = true;
      },
    });
  }

  write(bytes: number): void {
    this.sent += bytes;
    this.stream.write(Buffer.alloc(bytes, this.#mark));
  }
}

/** Two ends of a tunnel, whose bytes wait on the wire until the test delivers or loses them. */
class Tunnel {
  readonly pairs: Partial<Record<Side, User>>[] = [];
  readonly #clock = new ManualClock();
  readonly #streams = { dialer: this.#newStreams(), acceptor: this.#newStreams() };
  readonly #readers: Partial<Record<Side, StreamListener>> = {};
  #wire: Record<Side, Buffer[]> = { dialer: [], acceptor: [] };
  #sessions = { dialer: this.#newSession('dialer'), acceptor: this.#newSession('acceptor') };

  async open(): Promise<Partial<Record<Side, User>>> {
    const pair = this.begin();
    await this.settle();
    return pair;
  }

  /** Opens a connection, whose first bytes are still on the wire. */
  begin(): Partial<Record<Side, User>> {
    const number = this.pairs.length;
    const stream = this.#streams.dialer.open('other', this.#sessions.dialer, [
      'hub/0123456789abcdef',
    ]);
    if (stream instanceof Error) throw stream;
    const pair = { dialer: new User(stream, 2 * number + 10, 2 * number + 11) };
    this.pairs.push(pair);
    return pair;
  }

  /** Delivers at most `bytes` of what `from` has sent, and returns how many that were. */
  async deliver(from: Side, bytes: number): Promise<number> {
    const waiting = await this.take(from);
    this.#wire[from].push(waiting.subarray(bytes));
    if (waiting.length > 0) this.receive(otherOf(from), waiting.subarray(0, bytes));
    return Math.min(waiting.length, bytes);
  }

  /** Removes what `from` has sent from the wire. */
  async take(from: Side): Promise<Buffer> {
    await this.#clock.advance(0);
    return Buffer.concat(this.#wire[from].splice(0));
  }

  receive(side: Side, bytes: Uint8Array): void {
    this.#readers[side]?.data(bytes);
  }

  async settle(): Promise<void> {
    while ((await this.deliver('dialer', ALL)) + (await this.deliver('acceptor', ALL)) > 0);
  }

  /** Loses what is on the wire, and resumes the connections in a new tunnel. */
  async cut(): Promise<void> {
    for (const side of SIDES) this.#sessions[side].close(new Error('cut'));
    await this.#clock.advance(1_000);
    this.#wire = { dialer: [], acceptor: [] };
    this.#sessions = { dialer: this.#newSession('dialer'), acceptor: this.#newSession('acceptor') };
    for (const side of SIDES) this.#streams[side].resume('other', this.#sessions[side]);
  }

  #newStreams(): ResumableStreams {
    return new ResumableStreams({ clock: this.#clock, random: createSeededRandom(1) });
  }

  #newSession(side: Side): TunnelSession {
    const connection: Partial<ByteStream> = {
      bufferedBytes: 0,
      listen: (listener) => {
        this.#readers[side] = listener;
      },
      write: (chunk) => this.#wire[side].push(Buffer.from(chunk)) > 0,
      destroy: () => {},
    };
    const accepted = (stream: ByteStream): void => {
      const number = this.pairs.length - 1;
      const pair = this.pairs[number] ?? {};
      pair.acceptor = new User(stream, 2 * number + 11, 2 * number + 10);
    };
    const session: TunnelSession = new TunnelSession({
      ...{ connection: connection as ByteStream, side, clock: this.#clock },
      listener: {
        opened: (carrier) => this.#streams[side].accept('other', session, carrier, accepted),
        ...{ message: () => {}, silenceChanged: () => {}, closed: () => {} },
      },
    });
    return session;
  }
}

const step = fc.record({
  does: fc.constantFrom(
    'write',
    'write',
    'write',
    'write',
    'deliver',
    'deliver',
    'pause',
    'resume',
    'cut',
    'reset',
  ),
  side: fc.constantFrom(...SIDES),
  connection: fc.nat(CONNECTIONS - 1),
  // Few sizes, so that connections often need the same buffers. The largest fills a window.
  bytes: fc.constantFrom(100, 17_000, 30_000, 32_000, 140_000, 300_000),
});

test('under resumption and resets, each connection gets its own bytes, and all of them', async () => {
  const steps = fc.array(step, { minLength: 20, maxLength: 30 });
  const property = fc.property(steps, async (story) => {
    const tunnel = new Tunnel();
    const open: Partial<Record<Side, User>>[] = [];
    while (open.length < CONNECTIONS) open.push(await tunnel.open());
    for (const { does, side, connection, bytes } of story) {
      const user = open[connection]?.[side];
      if (does === 'write') user?.write(bytes);
      else if (does === 'deliver') await tunnel.deliver(side, bytes);
      else if (does === 'pause') user?.stream.pause();
      else if (does === 'resume') user?.stream.resume();
      else if (does === 'cut') await tunnel.cut();
      else {
        user?.stream.reset();
        open[connection] = await tunnel.open();
      }
    }
    const users = tunnel.pairs.flatMap((pair) => Object.values(pair));
    for (const { stream } of users) stream.resume();
    await tunnel.settle();
    expect(users.filter(({ strangeChunks }) => strangeChunks > 0).length).toBe(0);
    for (const { dialer, acceptor } of open) {
      expect([dialer?.isClosed, acceptor?.isClosed]).toEqual([false, false]);
      expect([dialer?.received, acceptor?.received]).toEqual([acceptor?.sent, dialer?.sent]);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test('a connection that was opened on a dead line goes on in the next tunnel', async () => {
  const property = fc.property(fc.nat(200), fc.nat(2), async (arrivedBytes, moreCuts) => {
    const tunnel = new Tunnel();
    const pair = tunnel.begin();
    pair.dialer?.write(100);
    await tunnel.deliver('dialer', arrivedBytes);
    for (let cut = 0; cut <= moreCuts; cut += 1) await tunnel.cut();
    await tunnel.settle();
    pair.acceptor?.write(50);
    await tunnel.settle();
    expect([pair.acceptor?.received, pair.dialer?.received]).toEqual([100, 50]);
  });
  await fc.assert(property, { numRuns: 40, examples: [[0, 0]] });
});

test('a connection that was answered does not begin again at an end that has lost it', async () => {
  const tunnel = new Tunnel();
  const pair = await tunnel.open();
  const { dialer, acceptor } = pair;
  acceptor?.write(50);
  await tunnel.settle();
  dialer?.write(100);
  acceptor?.stream.reset();
  await tunnel.cut();
  await tunnel.settle();
  expect(dialer?.isClosed).toBe(true);
  expect(pair.acceptor).toBe(acceptor);
});

test('an acknowledgement of bytes that still wait ends its connection, and no other', async () => {
  const tunnel = new Tunnel();
  const [first, second] = [await tunnel.open(), await tunnel.open()];
  // The tunnel takes 256 KiB at first, so most of the second write waits in its carrier.
  second.dialer?.write(200_000);
  first.dialer?.write(200_000);
  await tunnel.deliver('dialer', ALL);
  const ack = encodeFrame(RESUMABLE.ack, 200_000);
  const header = encodeHeader(FRAME.data, FLAG.none, 1, ack.length);
  tunnel.receive('dialer', Buffer.concat([await tunnel.take('acceptor'), header, ack]));
  // Other connections take the buffers that the acknowledgements have released.
  for (const _ of [1, 2]) borrowCopy(Buffer.alloc(200_000, 12));
  await tunnel.settle();
  expect([first.dialer?.isClosed, first.acceptor?.strangeChunks]).toEqual([true, 0]);
  expect(second.acceptor).toMatchObject({ received: 200_000, strangeChunks: 0, isClosed: false });
});

test('a long transfer copies most bytes only twice, and uses its memory again', async () => {
  const tunnel = new Tunnel();
  const { dialer, acceptor } = await tunnel.open();
  const chunk = Buffer.alloc(64 * 1024, 10);
  const transfer = async (): Promise<number> => {
    let bytes = 0;
    for (let round = 0; round < 8; round += 1) {
      do bytes += chunk.length;
      while (dialer?.stream.write(chunk));
      await tunnel.settle();
    }
    return bytes;
  };
  const [allocate, set] = [
    vi.spyOn(Buffer, 'allocUnsafeSlow'),
    vi.spyOn(Uint8Array.prototype, 'set'),
  ];
  onTestFinished(() => void vi.restoreAllMocks());
  const bytes = await transfer();
  const sum = (sizes: readonly number[]) => sizes.reduce((all, size) => all + size, 0);
  expect(acceptor?.received).toBe(bytes);
  // Once into the kept frame, and once into the output of the tunnel. A few wait before that.
  expect(sum(set.mock.calls.map(([from]) => from.length)) / bytes).toBeLessThan(2.2);
  expect(sum(allocate.mock.calls.map(([size]) => size)) / bytes).toBeLessThan(0.6);
});

test.each(SIDES)(
  'a break of the %s follows its last bytes, also across an outage',
  async (side) => {
    const tunnel = new Tunnel();
    const pair = await tunnel.open();
    pair[side]?.write(600_000);
    pair[side]?.stream.resetAfterWrites?.();
    await tunnel.deliver(side, 100_000);
    await tunnel.cut();
    await tunnel.settle();
    expect(pair[otherOf(side)]).toMatchObject({ received: 600_000, isClosed: true });

    const short = await tunnel.open();
    short[side]?.write(1_000);
    short[side]?.stream.resetAfterWrites?.();
    await tunnel.cut();
    await tunnel.settle();
    expect(short[otherOf(side)]).toMatchObject({ received: 1_000, isClosed: true });
  },
);
