/**
 * Reads the requests of xDS: `DiscoveryRequest` and `DeltaDiscoveryRequest` of Envoy's
 * `discovery.proto`. A request may have 50 MiB, and two of its bytes can stand for an object. So
 * only the fields that the agent uses become values, and their number and length are checked first.
 * The name of the proxy is read separately, because the rights of the caller depend on it.
 */

import protobuf from 'protobufjs';
import { GrpcError } from '../../wire/grpc/status.ts';
import { LENGTH } from '../../wire/protobuf-writer.ts';
import type { ExchangeForm, ProxyRequest } from './protocol.ts';
import { NAME_LENGTH_MAX, NAME_TOO_LONG, NAMES_MAX, TOO_MANY_NAMES } from './stream-limits.ts';

/** The proxy that a request names. Some proxies name themselves only in their first request. */
export interface NamedProxy {
  readonly id: string;
  /** Its node in the catalog, if it has no agent; else ''. */
  readonly node: string;
}

/** Whether the token of a stream is known to allow its proxy. */
type Sender = 'allowed' | 'unchecked';

/** Numbers of the fields of a request; 0: this form lacks the field. */
const NUMBERS = {
  changes: { node: 1, type: 2, names: 3, unsubscribed: 4, known: 5, nonce: 6, error: 7 },
  'whole state': { node: 2, type: 4, names: 3, unsubscribed: 0, known: 0, nonce: 5, error: 6 },
} as const;
const NODE = { id: 1, metadata: 3 } as const;
const PAIR = { key: 1, value: 2 } as const;
const STRUCT_FIELDS = 1;
const STRING_VALUE = 3;
const STATUS_MESSAGE = 2;
/** The wire types of groups, which nest without a length. xDS has none. */
const GROUPS: readonly number[] = [3, 4];

/** Fields of one request, nested ones included: three full lists, one of them of pairs. */
const FIELDS_MAX = 6 * NAMES_MAX;
/** The texts that are read of one request before the rights of its sender are known. */
const UNCHECKED_TEXTS_MAX = 20_000;
const TOO_MANY_UNCHECKED = `a proxy that is not registered with this agent may send ${UNCHECKED_TEXTS_MAX} names and versions at once: register the proxy first`;
/** UTF-8 has up to three bytes for one UTF-16 unit. */
const NAME_BYTES_MAX = 3 * NAME_LENGTH_MAX;
/** The rest of a longer reason is dropped. */
const REASON_BYTES_MAX = 1024 * 1024;

/** Throws a `GrpcError` past a limit, and another error for bytes that are no message. */
export function proxyIn(message: Uint8Array, form: ExchangeForm): NamedProxy | undefined {
  const fields = new Fields(message, 'unchecked');
  let [id, node] = ['', ''];
  const readMetadata = (pairEnd: number): void => {
    let [key, value] = ['', ''];
    fields.each(pairEnd, (number, end) => {
      if (number === PAIR.key) key = fields.text(end, NAME_BYTES_MAX);
      else if (number === PAIR.value && key === 'node_name') {
        fields.only(end, STRING_VALUE, (textEnd) => {
          value = fields.name(textEnd);
        });
      }
    });
    if (key === 'node_name') node = value;
  };
  fields.only(message.length, NUMBERS[form].node, (nodeEnd) =>
    fields.each(nodeEnd, (number, end) => {
      if (number === NODE.id) id = fields.name(end);
      else if (number === NODE.metadata) fields.only(end, STRUCT_FIELDS, readMetadata);
    }),
  );
  return id === '' ? undefined : { id, node };
}

/** Throws as `proxyIn` does. */
export function requestIn(
  message: Uint8Array,
  form: ExchangeForm,
  sender: Sender = 'allowed',
): ProxyRequest {
  const fields = new Fields(message, sender);
  const numbers = NUMBERS[form];
  const names: string[] = [];
  const unsubscribed: string[] = [];
  const known: Record<string, string> = Object.create(null);
  let [type, nonce, refusal] = ['', '', ''];
  fields.each(message.length, (number, end) => {
    if (number === numbers.type) type = fields.name(end);
    else if (number === numbers.nonce) nonce = fields.name(end);
    else if (number === numbers.names) names.push(fields.name(end));
    else if (number === numbers.unsubscribed) unsubscribed.push(fields.name(end));
    else if (number === numbers.known) readPair(fields, end, known);
    else if (number === numbers.error) refusal = reasonIn(fields, end);
  });
  if (Math.max(names.length, unsubscribed.length) > NAMES_MAX) throw exhausted(TOO_MANY_NAMES);
  return { type, nonce, refusal, names, unsubscribed, known };
}

function readPair(fields: Fields, pairEnd: number, into: Record<string, string>): void {
  let [key, value] = ['', ''];
  fields.each(pairEnd, (number, end) => {
    if (number === PAIR.key) key = fields.name(end);
    else if (number === PAIR.value) value = fields.name(end);
  });
  into[key] = value;
}

function reasonIn(fields: Fields, statusEnd: number): string {
  let reason = '';
  fields.only(statusEnd, STATUS_MESSAGE, (end) => {
    reason = fields.text(end, REASON_BYTES_MAX);
  });
  return reason || 'no reason given';
}

function exhausted(text: string): GrpcError {
  return new GrpcError('ResourceExhausted', text);
}

/** Walks over the fields of a message and of the messages in it, without making objects of them. */
class Fields {
  readonly #bytes: Buffer;
  readonly #reader: protobuf.Reader;
  #left = FIELDS_MAX;
  #textsLeft: number;

  constructor(message: Uint8Array, sender: Sender) {
    this.#textsLeft = sender === 'allowed' ? FIELDS_MAX : UNCHECKED_TEXTS_MAX;
    this.#bytes = Buffer.from(message.buffer, message.byteOffset, message.length);
    this.#reader = protobuf.Reader.create(this.#bytes);
  }

  /** Calls `visit` at the start of each text or message before `end`, with the end of that field. */
  each(end: number, visit: (number: number, end: number) => void): void {
    const reader = this.#reader;
    while (reader.pos < end) {
      this.#left -= 1;
      if (this.#left < 0) throw exhausted(TOO_MANY_NAMES);
      const tag = reader.uint32();
      const [number, wire] = [tag >>> 3, tag & 7];
      if (number === 0 || GROUPS.includes(wire)) throw new RangeError(`invalid tag ${tag}`);
      if (wire !== LENGTH) {
        reader.skipType(wire);
        continue;
      }
      const fieldEnd = reader.uint32() + reader.pos;
      if (fieldEnd <= end) visit(number, fieldEnd);
      reader.pos = fieldEnd;
    }
    if (reader.pos > end) throw new RangeError('a field is longer than its message');
  }

  only(end: number, wanted: number, visit: (end: number) => void): void {
    this.each(end, (number, fieldEnd) => number === wanted && visit(fieldEnd));
  }

  /** The current field as a text, cut after `bytesMax`. */
  text(end: number, bytesMax: number): string {
    this.#textsLeft -= 1;
    if (this.#textsLeft < 0) throw exhausted(TOO_MANY_UNCHECKED);
    const start = this.#reader.pos;
    return this.#bytes.toString('utf8', start, Math.min(end, start + bytesMax));
  }

  name(end: number): string {
    if (end - this.#reader.pos > NAME_BYTES_MAX) throw exhausted(NAME_TOO_LONG);
    return this.text(end, NAME_BYTES_MAX);
  }
}
