/**
 * Headers of msgpack-RPC. An exchange is a request header and a body, answered by a response header
 * and a body; the four values follow one another without length or separator.
 */

import { encode, str, struct, type TypeOf, u64 } from '../msgpack/schema.ts';

export const RequestHeader = struct({ ServiceMethod: str, Seq: u64 });
export type RequestHeader = TypeOf<typeof RequestHeader>;

/**
 * `From` is the path of a write through the agents, and `Form` what a read would like in place of its
 * reply. Consul skips both.
 */
export const PathHeader = struct(
  { ...RequestHeader.fields, From: str, Form: str },
  { omitEmpty: ['From', 'Form'] },
);
export type PathHeader = TypeOf<typeof PathHeader>;

export const ResponseHeader = struct({ ServiceMethod: str, Seq: u64, Error: str });
export type ResponseHeader = TypeOf<typeof ResponseHeader>;

/** Body of an error response, and of a void argument or reply: the empty map. */
export const EMPTY_BODY: Uint8Array = Uint8Array.of(0x80);

/** A whole request or response in one buffer, so that it is sent in as few frames as possible. */
export function encodeRequest(
  { ServiceMethod, Seq }: RequestHeader,
  body: Uint8Array,
  From = '',
  Form = '',
): Buffer {
  return Buffer.concat([encode(PathHeader, { ServiceMethod, Seq, From, Form }), body]);
}

export function encodeResponse(header: ResponseHeader, body: Uint8Array): Buffer {
  return Buffer.concat([encode(ResponseHeader, header), body]);
}
