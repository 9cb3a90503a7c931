/**
 * A caller can ask for a reply in the form in which it will pass it on, such as the JSON of an HTTP
 * response. It then needs not decode the reply, and the server makes that form once for all callers.
 *
 *     request header   { ServiceMethod, Seq, Form: "passing gzip" }
 *     request          as always
 *     response header  as always
 *     reply            [Index, LastContact, KnownLeader, isCompressed, body], or the usual struct
 *
 * The call is checked, limited, counted and repeated like any other, and the form is made from the
 * reply that the caller would have got. A server may always send that reply instead: it does so for
 * a form that it does not know, for a long reply, and for one that it has from another server.
 */

import { QueryMeta } from '../model/blocks.ts';
import type { Codec } from '../wire/msgpack/codec.ts';
import { MalformedError, type MsgpackReader } from '../wire/msgpack/reader.ts';
import { written } from '../wire/msgpack/writer.ts';
import type { RpcMethod } from './method.ts';

/** The first protocol whose servers make forms. Others are not asked for one. */
export const FORMS = { sinceProtocol: 2 } as const;

const FIELDS = 5;
const { Index, LastContact } = QueryMeta.fields;

/** A text, or its bytes in UTF-8, which may be compressed with gzip. */
export interface FormBody {
  readonly content: string | Uint8Array;
  readonly isCompressed: boolean;
}

/** Makes one form of the replies of one method. `undefined`: this reply is sent as it is. */
export type FormMaker = (reply: unknown) => FormBody | undefined;

/** A reply in a form. It has the metadata of the read, which routing and headers depend on. */
export class FormedReply implements QueryMeta, FormBody {
  readonly Index: number;
  readonly LastContact: number;
  readonly KnownLeader: boolean;
  readonly ConsistencyLevel = '';
  readonly NotModified = false;
  readonly isCompressed: boolean;
  readonly content: string | Uint8Array;

  constructor(reader: MsgpackReader) {
    if (reader.arrayHeader() !== FIELDS) throw new MalformedError('not a reply in a form');
    this.Index = Index.decode(reader);
    this.LastContact = LastContact.decode(reader);
    this.KnownLeader = reader.bool();
    this.isCompressed = reader.bool();
    this.content = this.isCompressed ? reader.raw() : reader.string();
  }
}

/** The bytes that a server sends in place of `reply`; `undefined` if it has no such form. */
export function encodeInForm(reply: unknown, make: FormMaker): Uint8Array | undefined {
  const body = make(reply);
  if (body === undefined) return undefined;
  const meta = reply as QueryMeta;
  return written((writer) => {
    writer.arrayHeader(FIELDS);
    Index.encode(writer, meta.Index);
    LastContact.encode(writer, meta.LastContact);
    writer.bool(meta.KnownLeader);
    writer.bool(body.isCompressed);
    if (typeof body.content === 'string') writer.string(body.content);
    else writer.raw(body.content);
  });
}

/** The same method, whose calls ask for `form`. */
export function askingForForm<Request, Reply>(
  method: RpcMethod<Request, Reply>,
  form: string,
): RpcMethod<Request, Reply | FormedReply> {
  const usual: Codec<Reply | FormedReply> = method.reply;
  const { steps } = usual;
  const isFormed = (reader: MsgpackReader): boolean => reader.peek() === 'array';
  const reply: Codec<Reply | FormedReply> = {
    ...usual,
    decode: (reader) => (isFormed(reader) ? new FormedReply(reader) : usual.decode(reader)),
    ...(steps && {
      steps: {
        encode: steps.encode,
        *decode(reader) {
          return isFormed(reader) ? new FormedReply(reader) : yield* steps.decode(reader);
        },
      },
    }),
  };
  return { ...(method as RpcMethod<Request, Reply | FormedReply>), reply, form };
}
