/** Indents a JSON response for `?pretty`. A long one is indented in turns, at the pace of its client. */

import { Indenter } from '../../base/json/indent.ts';
import { Turns } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import { type HttpAnswer, isJson } from './message.ts';

const SLICE_BYTES = 8 * 1024;
const WHOLE_BYTES_MAX = 32 * 1024;
const QUOTE = 0x22;
const COMMA = 0x2c;
const BACKSLASH = 0x5c;

/** `clock` is absent for a request that the agent makes itself. */
export async function indentAnswer(
  pending: HttpAnswer | Promise<HttpAnswer>,
  clock: Clock | undefined,
): Promise<HttpAnswer> {
  const turns = clock && new Turns(clock);
  const answer = await pending;
  if (!isJson(answer)) return answer;
  const { chunks, body } = answer;
  if (chunks !== undefined) return { ...answer, chunks: indentChunks(chunks, turns) };
  // Such bytes are cached JSON, of which each client would otherwise hold a larger copy.
  if (body instanceof Uint8Array && body.length > WHOLE_BYTES_MAX) {
    return { ...answer, body: null, chunks: indentChunks(sliceAfterValues(body), turns) };
  }
  const text = typeof body === 'string' ? body : Buffer.from(body ?? '').toString();
  return { ...answer, body: `${new Indenter().indent(text)}\n` };
}

/** Each chunk must end after a value, as those of generated JSON do. */
async function* indentChunks(
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  turns: Turns | undefined,
): AsyncGenerator<Uint8Array> {
  const indenter = new Indenter();
  const decoder = new TextDecoder();
  for await (const chunk of chunks) {
    if (turns?.over) await turns.next();
    yield Buffer.from(indenter.indent(decoder.decode(chunk)));
  }
  yield Buffer.from('\n');
}

function* sliceAfterValues(json: Uint8Array): Generator<Uint8Array> {
  let start = 0;
  let isInText = false;
  for (let at = 0; at < json.length; at++) {
    const byte = json[at];
    if (byte === BACKSLASH) at += 1;
    else if (byte === QUOTE) isInText = !isInText;
    else if (byte === COMMA && !isInText && at - start >= SLICE_BYTES) {
      yield json.subarray(start, at);
      start = at;
    }
  }
  yield json.subarray(start);
}
