/**
 * Connects two streams: forwards bytes in both directions, with backpressure and half-close.
 * Nothing is inspected or stored.
 */

import type { ByteStream } from '../../world/world.ts';

export interface SpliceCounters {
  /** Called with the number of bytes from `near` to `far`, and back. */
  forward(bytes: number): void;
  backward(bytes: number): void;
}

export interface Splice {
  /** Closes both streams. */
  destroy(error?: Error): void;
}

/** `done` is called once, when both streams are closed; `error` is set if one of them failed. */
export function splice(
  near: ByteStream,
  far: ByteStream,
  counters: SpliceCounters,
  done: (error?: Error) => void,
): Splice {
  let open = 2;
  let failure: Error | undefined;
  const closed = (other: ByteStream, orderly: boolean, error?: Error): void => {
    failure ??= error;
    open -= 1;
    if (open === 0) done(failure);
    // After a normal end, the other stream must still send its buffered data.
    else if (!orderly) other.destroy(error);
  };
  const join = (from: ByteStream, to: ByteStream, count: (bytes: number) => void): void => {
    let ended = false;
    from.listen({
      data: (chunk) => {
        count(chunk.length);
        if (!to.write(chunk)) from.pause();
      },
      end: () => {
        ended = true;
        to.end();
      },
      // The write buffer of `from` is empty again, so `to` may continue reading.
      drain: () => to.resume(),
      closed: (error) => closed(to, ended && error === undefined, error),
    });
  };
  join(near, far, counters.forward);
  join(far, near, counters.backward);
  return {
    destroy: (error) => {
      near.destroy(error);
      far.destroy(error);
    },
  };
}

/** Closes a stream that has no listener yet. */
export function discard(stream: ByteStream): void {
  stream.listen({ data: () => {} });
  stream.destroy();
}
