/** zlib works in other threads, which take real time: a seed would not repeat its run. */

import { Transform } from 'node:stream';
import type * as Zlib from 'node:zlib';

/** For `vi.mock('node:zlib')`: streams that convert their whole input at its end. */
export function synchronousZlib(zlib: typeof Zlib): object {
  const streamOf = (convert: (input: Buffer) => Buffer) => () => {
    const chunks: Buffer[] = [];
    const stream = new Transform({
      transform(chunk: Buffer, _, done) {
        chunks.push(chunk);
        Object.assign(stream, { bytesWritten: Buffer.concat(chunks).length });
        done();
      },
      flush: (done) => done(null, convert(Buffer.concat(chunks))),
    });
    return stream;
  };
  return { ...zlib, createGzip: streamOf(zlib.gzipSync), createGunzip: streamOf(zlib.gunzipSync) };
}
