/**
 * Goal: subflows multiply a transfer's rate on a lossy line, open only there, and change no byte and no
 * ending, whatever happens to them. Real sessions and charts run on a model of TCP.
 */

import { expect, test, vi } from 'vitest';
import { SUBFLOWS_MAX } from '../../../src/wire/tunnel/limits.ts';
import { encodePiece, framePiece, PIECE_FLAG } from '../../../src/wire/tunnel/pieces.ts';
import { encodeHeader, FRAME } from '../../../src/wire/yamux/frames.ts';
import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { ByteStream } from '../../../src/world/world.ts';
import { PacedCalls } from '../../support/federation/paced-calls.ts';
import type { LineShape } from '../../support/world/lossy-line.ts';

const LOSSY: LineShape = {
  ...{ bytesPerMs: 1_250, roundTripMs: 120, queueMs: 100 },
  ...{ loss: 0.015, congestion: 'cubic' },
};
const PLAIN_BYTES_PER_MS_MAX = 250;
const countOpen = ({ subflows }: PacedCalls): number =>
  subflows.filter((one) => !one.isClosed).length;

async function startDownload(shape: LineShape, seed: number, ends: 'both' | 'hub' = 'both') {
  const calls = new PacedCalls(shape, seed);
  calls.allowSubflows(ends === 'both' ? calls.tunnels : [calls.tunnels[1]]);
  const [sidecar, other] = [await calls.connect(), await calls.connect()];
  const download = calls.download(sidecar);
  await calls.clock.advance(10_000);
  return { calls, sidecar, other, download };
}

/** Resolves with the rate of a plain download on the same line. */
async function downloadPlainly({ line, clock }: PacedCalls, forMs: number): Promise<number> {
  const [near, far] = line.connect();
  let bytes = 0;
  near.listen({
    data: ({ length }) => {
      bytes += length;
    },
  });
  far.write(new Uint8Array(PLAIN_BYTES_PER_MS_MAX * forMs));
  await clock.advance(forMs);
  return bytes / forMs;
}

test.each([101, 102])(
  'a download gets thrice the rate, and then its subflows close (seed %i)',
  async (seed) => {
    const { calls, other, download } = await startDownload(LOSSY, seed);
    const { bytesPerMs, medianMs } = await calls.askBeside(other, download, 20_000);
    expect(medianMs).toBeLessThan(1.5 * LOSSY.roundTripMs);
    download.stream.reset();
    await calls.clock.advance(10_000);
    expect(countOpen(calls)).toBe(0);
    expect(calls.windows.writeBytes).toBe(new PacedCalls(LOSSY, seed).windows.writeBytes);
    expect(bytesPerMs).toBeGreaterThan(3 * (await downloadPlainly(calls, 120_000)));
  },
);

test.each<[string, Partial<LineShape>]>([
  ['a line without loss', { loss: 0, bytesPerMs: 500 }],
  ['a thin line', { bytesPerMs: 32, queueMs: 500 }],
  ['bbr', { congestion: 'bbr', bytesPerMs: 500 }],
])('%s gets no subflow', async (_, change) => {
  const { calls } = await startDownload({ ...LOSSY, ...change }, 101);
  await calls.clock.advance(10_000);
  expect(calls.subflows).toEqual([]);
});

test('beside an end without subflows, a download goes on in the tunnel', async () => {
  const { calls, sidecar, download } = await startDownload(LOSSY, 101, 'hub');
  expect((await calls.askBeside(sidecar, download, 20_000)).bytesPerMs).toBeGreaterThan(70);
  expect(calls.subflows).toEqual([]);
});

test('when the line becomes full, a plain download keeps a third of it', async () => {
  const { calls } = await startDownload(LOSSY, 101);
  expect(countOpen(calls)).toBeGreaterThan(3);
  calls.line.shape = { ...LOSSY, bytesPerMs: 120 };
  expect(await downloadPlainly(calls, 60_000)).toBeGreaterThan(120 / 3);
});

test.each<[string, Partial<LineShape>]>([
  ['a policer', { bytesPerMs: 500, roundTripMs: 50, queueMs: 5, loss: 0 }],
  ['a short queue on a long line', { bytesPerMs: 500, queueMs: 15, loss: 0 }],
  ['a short queue and random loss', { bytesPerMs: 250, queueMs: 20, loss: 0.01 }],
])(
  'behind %s, subflows give up, and the download has the rate of one connection',
  async (_, change) => {
    const shape = { ...LOSSY, ...change };
    const ratesWith = async (ends: 'both' | 'hub') => {
      const { calls, other, download } = await startDownload(shape, 101, ends);
      await calls.clock.advance(15_000);
      return { calls, ...(await calls.askBeside(other, download, 20_000)) };
    };
    const [spread, single] = [await ratesWith('both'), await ratesWith('hub')];
    expect(spread.bytesPerMs).toBeGreaterThan(0.8 * single.bytesPerMs);
    expect(countOpen(spread.calls)).toBe(0);
  },
);

test('a line that loses many packets at random keeps its subflows', async () => {
  const { calls } = await startDownload({ ...LOSSY, loss: 0.06 }, 101);
  await calls.clock.advance(60_000);
  expect(countOpen(calls)).toBeGreaterThan(3);
});

test('so does a line that is cut for seconds', async () => {
  const { calls } = await startDownload(LOSSY, 101);
  calls.line.shape = { ...LOSSY, loss: 1 };
  await calls.clock.advance(2_000);
  calls.line.shape = LOSSY;
  await calls.clock.advance(30_000);
  expect(countOpen(calls)).toBeGreaterThan(3);
});

/** Writes `bytes` in chunks of random sizes, and then ends as it is told. */
function sendAll(stream: ByteStream, bytes: Uint8Array, seed: number, finish: () => void) {
  const random = createSeededRandom(seed);
  let at = 0;
  return (): void => {
    while (at < bytes.length) {
      const from = at;
      at += Math.ceil(random.between(0, 40_000));
      const hasRoom = stream.write(bytes.slice(from, at));
      if (at >= bytes.length) finish();
      if (!hasRoom) return;
    }
  };
}

test.each([1, 2, 3, 4, 5, 6])(
  'bytes and endings keep their order while subflows are closed and cut (seed %i)',
  async (seed) => {
    const random = createSeededRandom(seed);
    const calls = new PacedCalls({ ...LOSSY, loss: 0.02 }, seed);
    calls.allowSubflows();
    const transfers = [];
    for (const ending of ['end', 'reset', 'end', 'reset'] as const) {
      const ends = await calls.connectPlainly();
      const [from, to] = random.float() < 0.5 ? ends : [ends[1], ends[0]];
      const bytes = random.bytes(Math.ceil(random.between(1e6, 2e6)));
      const seen = { chunks: [] as Uint8Array[], ending: 'none' };
      const finish = () => (ending === 'end' ? from.end() : from.resetAfterWrites?.());
      const drain = sendAll(from, bytes, seed, finish);
      from.listen({ data: () => {}, drain });
      to.listen({
        data: (chunk) => void seen.chunks.push(chunk),
        end: () => Object.assign(seen, { ending: 'end' }),
        broken: () => {},
        closed: () => Object.assign(seen, { ending: 'reset' }),
      });
      transfers.push({ bytes, ending, seen, drain });
    }
    for (const { drain } of transfers) drain();
    for (let left = 200; left > 0 && transfers.some(({ seen }) => seen.ending === 'none'); left--) {
      await calls.clock.advance(random.between(0, 2_000));
      const open = calls.subflows.filter((one) => !one.isClosed);
      const share = random.float() < 0.1 ? 1 : 0.1;
      for (const one of open.filter(() => random.float() < share)) {
        const end = random.float() < 0.5 ? one : one.peer;
        if (random.float() < 0.5) end.destroy();
        else end.isCut = true;
      }
    }
    expect(calls.subflows.length).toBeGreaterThan(3);
    for (const { bytes, ending, seen } of transfers)
      expect([Buffer.concat(seen.chunks).equals(bytes), seen.ending]).toEqual([true, ending]);
  },
);

test('the subflows close with their tunnel, and then nothing more arrives', async () => {
  const { calls, download } = await startDownload(LOSSY, 101);
  calls.tunnels[0].close(new Error('its right is withdrawn'));
  const { bytes } = download;
  expect([calls.subflows.length > 3, countOpen(calls)]).toEqual([true, 0]);
  await calls.clock.advance(5_000);
  expect(download.bytes).toBe(bytes);
});

test.each([101, 102, 103])(
  'a reset just before the end of its tunnel arrives, though pieces are missing (seed %i)',
  async (seed) => {
    const calls = new PacedCalls(LOSSY, seed);
    calls.allowSubflows();
    const [atSite, atHub] = await calls.connectPlainly();
    const closed = vi.fn();
    atSite.listen({ data: () => {}, closed });
    const drain = sendAll(atHub, new Uint8Array(30e6), seed, () => {});
    atHub.listen({ data: () => {}, drain });
    drain();
    await calls.clock.advance(10_000);
    expect(countOpen(calls)).toBeGreaterThan(3);
    calls.line.shape = { ...LOSSY, loss: 0 };
    for (const { peer } of calls.subflows) peer.isCut = true;
    atHub.reset();
    calls.tunnels[1].close(new Error('its site is removed'));
    await calls.clock.advance(1_000);
    expect(closed).toHaveBeenCalledOnce();
  },
);

test('a connection with a wrong ticket, or with none, is closed', async () => {
  const { calls } = await startDownload(LOSSY, 101);
  const [wrong, mute] = [calls.dialSubflow(), calls.dialSubflow()];
  wrong.write(new Uint8Array(16));
  await calls.clock.advance(2_000);
  expect([wrong.isClosed, mute.isClosed]).toEqual([true, false]);
  await calls.clock.advance(10_000);
  expect([mute.isClosed, calls.tunnels[1].isOver]).toEqual([true, false]);
});

test('a tunnel has no more subflows than the limit, however many show its ticket', async () => {
  const { calls } = await startDownload(LOSSY, 101);
  for (let left = 20; left > 0; left -= 1) calls.dialSubflow().write(calls.ticket);
  await calls.clock.advance(3_000);
  expect(countOpen(calls)).toBeLessThanOrEqual(SUBFLOWS_MAX);
});

const pieceOf = (number: number, bytes: number): Uint8Array =>
  framePiece(number, encodePiece({ streamId: 0, flags: 0, data: new Uint8Array(bytes) }));

test.each<[string, readonly Uint8Array[]]>([
  ['a piece far ahead', [pieceOf(5_000, 1)]],
  ['too many early bytes', Array.from({ length: 300 }, (_, at) => pieceOf(at + 1, 8_000))],
  ['an answer to no piece', [encodeHeader(FRAME.windowUpdate, PIECE_FLAG, 1e9, 0)]],
])('%s ends the tunnel, and leaves nothing held', async (_, frames) => {
  const { calls, download } = await startDownload(LOSSY, 101);
  download.stream.reset();
  calls.line.shape = { ...LOSSY, loss: 0 };
  const subflow = calls.dialSubflow();
  subflow.write(calls.ticket);
  await calls.clock.advance(1_000);
  for (const frame of frames) subflow.write(frame);
  await calls.clock.advance(7_000);
  expect([calls.tunnels[1].isOver, calls.windows.heldBytes]).toEqual([true, 0]);
});
