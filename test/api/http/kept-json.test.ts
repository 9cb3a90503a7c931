/** JSON that is generated while it is sent, as it gets into the cache. */

import { beforeEach, expect, it } from 'vitest';
import { begunJson, keepingJson, keptJson } from '../../../src/api/http/kept-json.ts';
import { MEMOIZED_BYTES, memoize, startMemoizing } from '../../../src/base/memoize.ts';
import { sequence, str } from '../../../src/model/json/output.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

const OUTPUT = sequence(str);

let rows: readonly string[];
let keptBytes: number;

beforeEach(() => {
  rows = ['a'];
  keptBytes = 0;
  generated = 0;
  startMemoizing(rows, (bytes) => {
    keptBytes += bytes;
    return true;
  });
});

async function* json(): AsyncGenerator<Uint8Array> {
  yield Buffer.from('["a"');
  yield Buffer.from(']');
}

let generated: number;

/** A response with the rows, as the client reads it. */
function respond(): AsyncIterator<Uint8Array> {
  const begun = begunJson(OUTPUT, rows);
  if (begun === undefined) generated += 1;
  const chunks = begun ?? keepingJson(OUTPUT, rows, json(), new ManualClock());
  return chunks[Symbol.asyncIterator]();
}

async function readOn(response: AsyncIterator<Uint8Array>): Promise<string> {
  let text = '';
  for (;;) {
    const next = await response.next();
    if (next.done === true) return text;
    text += Buffer.from(next.value).toString();
  }
}

function kept(): string | undefined {
  return keptJson(OUTPUT, rows)?.toString();
}

it('is generated once for all responses that are sent at the same time', async () => {
  const slow = respond();
  await slow.next();
  expect(await readOn(respond())).toBe('["a"]');
  expect(kept()).toBe('["a"]');
  expect(await readOn(slow)).toBe(']');
  expect([generated, keptBytes]).toEqual([1, MEMOIZED_BYTES + 5]);
});

it('is completed by the next response after a client has disconnected', async () => {
  const gone = respond();
  await gone.next();
  await gone.return?.();
  expect(kept()).toBeUndefined();
  expect(await readOn(respond())).toBe('["a"]');
  expect([generated, kept()]).toEqual([1, '["a"]']);
});

it('is generated again after a failure', async () => {
  async function* broken(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('["a"');
    throw new Error('a row cannot be read');
  }
  const [first, second] = [keepingJson(OUTPUT, rows, broken(), new ManualClock()), respond()];
  await expect(readOn(second)).rejects.toThrow('a row cannot be read');
  await expect(readOn(first[Symbol.asyncIterator]())).rejects.toThrow('a row cannot be read');
  expect(await readOn(respond())).toBe('["a"]');
});

it('is not cached when it is too long, and reaches all readers', async () => {
  const chunk = Buffer.alloc(1024 * 1024, ' ');
  async function* long(): AsyncGenerator<Uint8Array> {
    for (let sent = 0; sent < 10; sent++) yield chunk;
  }
  const first = keepingJson(OUTPUT, rows, long(), new ManualClock())[Symbol.asyncIterator]();
  const second = respond();
  await second.next();
  expect((await readOn(first)).length).toBe(10 * chunk.length);
  expect((await readOn(second)).length).toBe(9 * chunk.length);
  expect([kept(), begunJson(OUTPUT, rows)]).toEqual([undefined, undefined]);
});

it('counts once, however many requests have derived it', () => {
  for (let request = 0; request < 3; request++) memoize(rows, OUTPUT, '["a"]', 5);
  expect(keptBytes).toBe(MEMOIZED_BYTES + 5);
});
