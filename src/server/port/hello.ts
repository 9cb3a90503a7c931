/** Reads the ClientHello of a connection before its handshake, whose options depend on it. */

import { ClientHelloReader } from '../../federation/gateway/client-hello.ts';
import type { ByteStream } from '../../world/world.ts';

/**
 * The ALPN protocols that the client offers. The stream stays paused, with all its bytes unread.
 * `left` is called if the client closes first; the promise is then never settled.
 */
export function offeredProtocols(stream: ByteStream, left: () => void): Promise<readonly string[]> {
  const reader = new ClientHelloReader();
  return new Promise((resolve) => {
    const data = (chunk: Uint8Array): void => {
      const outcome = reader.push(chunk);
      if (outcome.state === 'incomplete') return;
      stream.pause();
      stream.unshift(reader.bytes);
      resolve(outcome.state === 'complete' ? outcome.hello.alpn : []);
    };
    stream.listen({ data, end: left, closed: left });
  });
}
