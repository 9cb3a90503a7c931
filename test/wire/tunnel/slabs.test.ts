/** Goal: the memory of frames is used again, and no byte of one connection ever appears in another. */

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ResumableStreams } from '../../../src/wire/tunnel/resumable.ts';
import { TunnelSession } from '../../../src/wire/tunnel/session.ts';
import { releaseMemory, takeMemory } from '../../../src/wire/tunnel/slabs.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream, StreamListener } from '../../../src/world/world.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const CONNECTIONS = 3;
const SIDES = ['dialer', 'acceptor'] as const;
type Side = (typeof SIDES)[number];
const otherOf = (side: Side): Side => (side === 'dialer' ? 'acceptor' : 'dialer');

test('a released slab serves the next frame of about its size', () => {
  const first = takeMemory(60_000);
  releaseMemory(first.subarray(100));
  const [second, third] = [takeMemory(59_000), takeMemory(59_000)];
  expect(second.buffer).toBe(first.buffer);
  expect(third.buffer).not.toBe(first.buffer);
});

test('memory has the size that was asked for, and takes at most twice that', () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 300_000 }), (bytes) => {
      const memory = takeMemory(bytes);
      expect(memory.length).toBe(bytes);
      expect(memory.buffer.byteLength).toBeLessThanOrEqual(2 * bytes);
      releaseMemory(memory);
    }),
  );
});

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
    const number = this.pairs.length;
    const stream = this.#streams.dialer.open('other', this.#sessions.dialer, [
      'hub/0123456789abcdef',
    ]);
    if (stream instanceof Error) throw stream;
    const pair = { dialer: new User(stream, 2 * number + 10, 2 * number + 11) };
    this.pairs.push(pair);
    await this.settle();
    return pair;
  }

  /** Delivers at most `bytes` of what `from` has sent, and returns how many that were. */
  async deliver(from: Side, bytes: number): Promise<number> {
    await this.#clock.advance(0);
    const waiting = Buffer.concat(this.#wire[from].splice(0));
    this.#wire[from].push(waiting.subarray(bytes));
    if (waiting.length > 0) this.#readers[otherOf(from)]?.data(waiting.subarray(0, bytes));
    return Math.min(waiting.length, bytes);
  }

  async settle(): Promise<void> {
    const all = Number.MAX_SAFE_INTEGER;
    while ((await this.deliver('dialer', all)) + (await this.deliver('acceptor', all)) > 0);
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
  does: fc.constantFrom('write', 'write', 'write', 'write', 'deliver', 'deliver', 'cut', 'reset'),
  side: fc.constantFrom(...SIDES),
  connection: fc.nat(CONNECTIONS - 1),
  // Few sizes, so that connections often need the same slabs.
  bytes: fc.constantFrom(100, 5_000, 7_000, 30_000, 32_000),
});

test('under resumption and resets, each connection gets its own bytes, and all of them', async () => {
  const steps = fc.array(step, { minLength: 20, maxLength: 30 });
  const property = fc.asyncProperty(steps, async (story) => {
    const tunnel = new Tunnel();
    const open: Partial<Record<Side, User>>[] = [];
    while (open.length < CONNECTIONS) open.push(await tunnel.open());
    for (const { does, side, connection, bytes } of story) {
      const user = open[connection]?.[side];
      if (does === 'write') user?.write(bytes);
      else if (does === 'deliver') await tunnel.deliver(side, bytes);
      else if (does === 'cut') await tunnel.cut();
      else {
        user?.stream.reset();
        open[connection] = await tunnel.open();
      }
    }
    await tunnel.settle();
    const users = tunnel.pairs.flatMap((pair) => Object.values(pair));
    expect(users.filter(({ strangeChunks }) => strangeChunks > 0).length).toBe(0);
    for (const { dialer, acceptor } of open) {
      expect([dialer?.isClosed, acceptor?.isClosed]).toEqual([false, false]);
      expect([dialer?.received, acceptor?.received]).toEqual([acceptor?.sent, dialer?.sent]);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});
