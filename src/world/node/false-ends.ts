/**
 * Finds the broken connections that Node reports as if they had ended in good order. A proxy must
 * not pass those on as an end, or a service takes half of an upload for the whole.
 *
 * Node documents no way to tell, so these checks look at the handle of the socket. If the handle
 * lacks what they need, they find nothing.
 */

import { readSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { codeOf } from '../errors.ts';

interface SocketHandle {
  readonly fd?: number;
  readonly reading?: boolean;
  /** Gets no buffer at the end of the stream, and after an error. */
  onread?: (this: SocketHandle, buffer?: ArrayBuffer) => unknown;
  /** The TCP handle below a TLS handle. */
  readonly _parent?: { readStart?(): number; readStop?(): number };
}

function handleOf(socket: Socket): SocketHandle | undefined {
  return (socket as unknown as { readonly _handle?: SocketHandle | null })._handle ?? undefined;
}

const ONE_BYTE = new Uint8Array(1);

/**
 * The error behind the reported end of a TCP stream, if there is one. When bytes and a reset arrive
 * together, libuv reads the bytes and then reports an end without reading again.
 */
export function errorBehindEnd(source: Socket | number): unknown {
  const fd = typeof source === 'number' ? source : (handleOf(source)?.fd ?? -1);
  try {
    if (fd >= 0) readSync(fd, ONE_BYTE, 0, 1, null);
    return undefined;
  } catch (error) {
    return codeOf(error) === 'EAGAIN' ? undefined : error;
  }
}

/**
 * Whether an end that is read after this failed write is a true one. The system reports a reset only once,
 * so a read then finds a plain end. But the code is `EPIPE` only if the peer's end came before its reset.
 */
export function cameAfterEnd(writeError: Error): boolean {
  return codeOf(writeError) === 'EPIPE';
}

/** Whether the system knows that nobody would read what is written to this socket. It sends nothing. */
export function refusesWrites(source: Socket | number): boolean {
  const fd = typeof source === 'number' ? source : (handleOf(source)?.fd ?? -1);
  try {
    if (fd >= 0) writeSync(fd, ONE_BYTE, 0, 0);
    return false;
  } catch (error) {
    return codeOf(error) !== 'EAGAIN';
  }
}

/**
 * Calls `truncated`, before the socket reports its end, if TCP has ended without TLS's
 * close_notify. That is what the system sends for a process that was killed.
 *
 * libuv stops reading at the end of TCP, and goes on after a close_notify, which is only bytes to
 * it. A request to start reading fails with `EALREADY` in the second case alone.
 */
export function watchForTruncation(socket: Socket, truncated: () => void): void {
  const handle = handleOf(socket);
  const ofSocket = handle?.onread;
  if (handle === undefined || ofSocket === undefined) return;
  handle.onread = function (buffer) {
    // A socket that is not reading cannot have met the end of TCP.
    if (buffer === undefined && this.reading && this._parent?.readStart?.() === 0) {
      this._parent.readStop?.();
      truncated();
    }
    return ofSocket.call(this, buffer);
  };
}
