/** Methods for tests, and the calling side of a stream that one end of a link serves. */

import { CallStream } from '../../../src/rpc/client/call-stream.ts';
import { ONLY_READS } from '../../../src/rpc/effect.ts';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import { NOTHING } from '../../../src/rpc/needs.ts';
import type { SiteLinkServer } from '../../../src/server/sites/end.ts';
import { decode, encode, str, struct, type TypeOf, u64 } from '../../../src/wire/msgpack/schema.ts';
import { encodeRequest } from '../../../src/wire/rpc/headers.ts';
import { streamPair } from '../../support/world/stream-pair.ts';

export const Question = struct({
  Datacenter: str,
  Token: str,
  Text: str,
  MinQueryIndex: u64,
  MaxQueryTime: u64,
});
export type Question = TypeOf<typeof Question>;
export type Asking = RpcMethod<Question, string>;

export function methodNamed(name: string, more: Partial<Asking> = {}): Asking {
  return { name, request: Question, reply: str, effect: ONLY_READS, needs: NOTHING, ...more };
}

/** Opens a stream, and returns both of its ends. */
export function opening(
  end: SiteLinkServer,
  ...[kind, party]: [Parameters<SiteLinkServer['opened']>[1], string?]
) {
  const [near, far] = streamPair();
  end.opened(far, kind, party);
  return { near, far };
}

/** Resolves with the reply, or with the text of the error. The stream is closed afterwards. */
export async function callAt<Request, Reply>(
  end: SiteLinkServer,
  method: RpcMethod<Request, Reply>,
  request: Partial<Request> = {},
  { near } = opening(end, 'calls'),
): Promise<Reply | string> {
  const body = encode(method.request, { ...method.request.zero(), ...request });
  const answer = await new CallStream(near)
    .exchange(encodeRequest({ ServiceMethod: method.name, Seq: 1 }, body))
    .catch(({ message }: Error) => ({ error: message, body: Buffer.of() }));
  near.destroy();
  return answer.error || decode(method.reply, answer.body as Buffer);
}
