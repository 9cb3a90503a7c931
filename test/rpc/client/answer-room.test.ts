// The answers that an agent holds are limited by its memory.

import { expect, it } from 'vitest';
import { textOf } from '../../../src/base/errors/text.ts';
import { AnswerRoom, countWhileSent } from '../../../src/rpc/client/answer-room.ts';
import { CallStream } from '../../../src/rpc/client/call-stream.ts';
import { encode, str } from '../../../src/wire/msgpack/schema.ts';
import { encodeResponse } from '../../../src/wire/rpc/headers.ts';
import { createClientJob } from '../../../src/world/queue/job.ts';
import { settle, streamPair } from '../../support/world/stream-pair.ts';

const MEMORY_BYTES = 16 * 1024;

/** Lets answers of these sizes arrive together. Returns the error of each, or ''. */
async function receive(room: AnswerRoom, sizes: readonly number[]): Promise<readonly string[]> {
  const calls = sizes.map((size) => {
    const [near, far] = streamPair();
    const outcome = new CallStream(near, room).exchange(Buffer.of(0)).then(() => '', textOf);
    const bytes = encodeResponse(
      { ServiceMethod: 'Txn.Read', Seq: 1, Error: '' },
      encode(str, 'a'.repeat(size)),
    );
    far.write(bytes.subarray(0, -1));
    return { outcome, finish: () => far.write(bytes.subarray(-1)) };
  });
  await settle();
  for (const { finish } of calls) finish();
  return Promise.all(calls.map(({ outcome }) => outcome));
}

it('refuses an answer of more than a sixteenth of the memory, and says what to do', async () => {
  expect(await receive(new AnswerRoom(MEMORY_BYTES), [1_000, 1_100])).toEqual([
    '',
    expect.stringContaining('the most that this agent passes on: read less at once'),
  ]);
  expect(await receive(new AnswerRoom(2 * MEMORY_BYTES), [1_100])).toEqual(['']);
});

it('ends the largest of too many answers, and has all its room again afterwards', async () => {
  const room = new AnswerRoom(MEMORY_BYTES);
  const errors = await receive(room, [900, 1_000, 900, 900, 900]);
  expect(errors).toEqual(['', expect.stringContaining('this one is the largest'), '', '', '']);
  expect(await receive(room, [1_000, 1_000, 1_000, 1_000])).toEqual(['', '', '', '']);
});

it('counts answers until their slow clients have read them, or have left', async () => {
  const room = new AnswerRoom(MEMORY_BYTES);
  async function* generate(): AsyncGenerator<Uint8Array> {
    for (;;) yield Buffer.of(0);
  }
  const responses = [1_000, 900, 900, 900, 900].map((size) => {
    const job = createClientJob('', '10.0.0.1');
    room.noteReceived(job, [Buffer.alloc(size)]);
    return countWhileSent(job, generate());
  });
  const readOn = () => Promise.all(responses.map((one) => one.next().then(() => '', textOf)));
  await readOn();
  expect(await readOn()).toEqual([expect.stringContaining('is the largest'), '', '', '', '']);
  for (const response of responses) await response.return(undefined);
  expect(await receive(room, [1_000, 1_000, 1_000, 1_000])).toEqual(['', '', '', '']);
});

it('refuses a long answer while too many wait to be decoded, but no short one', () => {
  const room = new AnswerRoom(1_600_000);
  const receiveBytes = (size: number) =>
    room.noteReceived(createClientJob('', '10.0.0.1'), [Buffer.alloc(size)]);
  const noteDecoded = receiveBytes(100_000);
  receiveBytes(100_000);
  expect(() => receiveBytes(70_000)).toThrow(
    'answers arrive faster than this agent passes them on',
  );
  expect(() => receiveBytes(10_000)).not.toThrow();
  noteDecoded?.();
  expect(() => receiveBytes(70_000)).not.toThrow();
});
