/** Reads the ClientHello of a connection before its handshake, whose options depend on it. */

import type { ByteStream } from '../../world/world.ts';
import { type ClientHello, ClientHelloReader } from './client-hello.ts';

const NO_HELLO: ClientHello = { serverName: null, alpn: [] };

/**
 * The server name and the protocols that the client asks for. The stream stays paused, with all its
 * bytes unread. `left` is called if the client closes first; the promise is then never settled.
 */
export function helloOf(stream: ByteStream, left: () => void): Promise<ClientHello> {
  const reader = new ClientHelloReader();
  return new Promise((resolve) => {
    const data = (chunk: Uint8Array): void => {
      const outcome = reader.push(chunk);
      if (outcome.state === 'incomplete') return;
      stream.pause();
      stream.unshift(reader.bytes);
      resolve(outcome.state === 'complete' ? outcome.hello : NO_HELLO);
    };
    stream.listen({ data, end: left, closed: left });
  });
}
