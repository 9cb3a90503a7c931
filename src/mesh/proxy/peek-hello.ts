/** Reads a caller's ClientHello within a time limit, so that a sidecar can fit its handshake to it. */

import type { ClientHello } from '../../federation/gateway/client-hello.ts';
import { helloOf } from '../../federation/gateway/unread-hello.ts';
import { handshakeTimeout, TlsError } from '../../world/errors.ts';
import type { ByteStream, Clock } from '../../world/world.ts';

/** Its bytes stay unread. Rejects as a handshake would, and closes the stream, if none comes. */
export function peekHello(clock: Clock, stream: ByteStream, timeoutMs: number) {
  return new Promise<ClientHello>((resolve, reject) => {
    let isSettled = false;
    const fail = (error: Error): void => {
      if (isSettled) return;
      isSettled = true;
      clock.clearTimeout(timer);
      stream.destroy();
      reject(error);
    };
    const timer = clock.setTimeout(() => fail(handshakeTimeout(timeoutMs)), timeoutMs);
    const left = (): void => fail(new TlsError('closed', 'tls: handshake: EOF'));
    void helloOf(stream, left).then((hello) => {
      // From here on, the handshake finds a stream that has closed meanwhile.
      isSettled = true;
      clock.clearTimeout(timer);
      resolve(hello);
    });
  });
}
