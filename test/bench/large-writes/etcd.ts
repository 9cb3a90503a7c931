/** Writes to etcd over gRPC, which costs it much less than its gateway for JSON. */

import { once } from 'node:events';
import { connect } from 'node:http2';
import protobuf from 'protobufjs';
import type { Caller } from '../everyday/load.ts';

/** The tag of a protobuf field that holds bytes or a message. */
const tag = (field: number): number => (field << 3) | 2;

/** One key is a `Put`; several are a `Txn` without conditions. */
function encoded(keys: readonly string[], value: Uint8Array): Uint8Array {
  const writer = protobuf.Writer.create();
  for (const key of keys) {
    // `TxnRequest.success`, and in it `RequestOp.request_put`.
    if (keys.length > 1) writer.uint32(tag(2)).fork().uint32(tag(2)).fork();
    writer.uint32(tag(1)).string(key).uint32(tag(2)).bytes(value);
    if (keys.length > 1) writer.ldelim().ldelim();
  }
  return writer.finish();
}

export async function etcdCaller(
  address: string,
  nextKeys: () => readonly string[],
  value: Uint8Array,
): Promise<Caller> {
  const session = connect(`http://${address}`);
  await once(session, 'connect');
  return {
    call: async () => {
      const keys = nextKeys();
      const message = encoded(keys, value);
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(message.length, 1);
      const stream = session.request({
        ':method': 'POST',
        ':path': `/etcdserverpb.KV/${keys.length > 1 ? 'Txn' : 'Put'}`,
        'content-type': 'application/grpc',
        te: 'trailers',
      });
      let outcome: Readonly<Record<string, unknown>> = {};
      for (const event of ['response', 'trailers']) {
        stream.on(event, (headers) => {
          outcome = headers;
        });
      }
      stream.write(prefix);
      await once(stream.end(message).resume(), 'close');
      if (outcome['grpc-status'] !== '0') throw new Error(`etcd: ${outcome['grpc-message']}`);
    },
    close: () => session.destroy(),
  };
}
