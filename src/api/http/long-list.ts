/** JSON responses of any length. Long ones are generated while they are sent, in short turns. */

import { type JsonOutput, partsOf, sequence, shortTextOf } from '../../model/json/output.ts';
import { countWhileSent } from '../../rpc/client/answer-room.ts';
import { findFairQueue } from '../../world/queue/fair-queue.ts';
import { Turns } from '../../world/turns.ts';
import type { Clock } from '../../world/world.ts';
import { begunJson, keepingJson, keepJson, keptJson } from './kept-json.ts';
import { type HttpAnswer, jsonAnswer } from './message.ts';

type Headers = Readonly<Record<string, string>>;

/** Minimum length of a slice, in characters. A slice ends with the item that reaches it. */
const SLICE_CHARACTERS = 32_768;
/** A slice that waits is a text, its bytes, and perhaps an indented or encrypted form of those. */
const COPIES_OF_SLICE = 4;
/** What a list takes for an item, whose rows it shares with the store. */
const ITEM_BYTES = 64;

/** The response for a list. */
export function listAnswer<T>(
  item: JsonOutput<T>,
  items: Iterable<T>,
  headers: Headers,
  clock: Clock,
): HttpAnswer {
  return longAnswer(sequence(item), items, headers, clock);
}

/**
 * JSON that is complete within one turn is sent as a normal response. Longer JSON is sent without a
 * `Content-Length`, and is cut off at an item that cannot be read.
 */
export function longAnswer<T>(
  output: JsonOutput<T>,
  value: T,
  headers: Headers,
  clock: Clock,
): HttpAnswer {
  const known = keptJson(output, value);
  if (known !== undefined) return jsonAnswer(known, headers);
  const short = shortTextOf(output, value);
  if (short !== undefined) {
    keepJson(output, value, short);
    return jsonAnswer(short, headers);
  }
  const begun = begunJson(output, value);
  if (begun !== undefined) return chunked(begun, headers);
  const turns = new Turns(clock);
  const text = new SlicedText(partsOf(output, value));
  let first = text.next();
  while (!text.over && !turns.over) first += text.next();
  if (text.over) {
    keepJson(output, value, first);
    return jsonAnswer(first, headers);
  }
  const rest = countWhileSent(findFairQueue(clock).current, goneOnWith(first, text, turns));
  const items = Array.isArray(value) ? value.length : 0;
  const heldBytes = COPIES_OF_SLICE * Math.max(first.length, SLICE_CHARACTERS) + items * ITEM_BYTES;
  return { ...chunked(keepingJson(output, value, rest, clock), headers), heldBytes };
}

function chunked(chunks: AsyncIterable<Uint8Array>, headers: Headers): HttpAnswer {
  return { ...jsonAnswer('', headers), body: null, chunks };
}

async function* goneOnWith(
  first: string,
  text: SlicedText,
  turns: Turns,
): AsyncGenerator<Uint8Array> {
  if (first !== '') yield Buffer.from(first);
  await turns.next();
  while (!text.over) {
    const slice = text.next();
    if (slice !== '') yield Buffer.from(slice);
    if (turns.over) await turns.next();
  }
}

/** Pieces of a text, joined to slices. */
class SlicedText {
  over = false;
  readonly #pieces: Iterator<string>;

  constructor(pieces: Iterator<string>) {
    this.#pieces = pieces;
  }

  /** Returns the next slice. It is short or empty after a step that generates no text. */
  next(): string {
    let slice = '';
    while (slice.length < SLICE_CHARACTERS) {
      const next = this.#pieces.next();
      if (next.done === true) this.over = true;
      if (next.done === true || next.value === '') break;
      slice += next.value;
    }
    return slice;
  }
}
