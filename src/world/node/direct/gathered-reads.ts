/**
 * Reads a socket of Node without allocating, and gathers what arrives in one turn of the event loop.
 * A TLS socket would deliver each record of 16 KiB in a new buffer, for a write of its own.
 */

import type { Socket } from 'node:net';
import { READ_BYTES, readLimit } from './buffers.ts';
import { bindings, type Handle, handleOf } from './handles.ts';

/** The largest TLS record. A shorter read that comes alone is passed on at once. */
const RECORD_BYTES = 16 * 1024;

const READ = new Uint8Array(4 * RECORD_BYTES);
const GATHERED = new Uint8Array(READ_BYTES);

type Deliver = (lent: Uint8Array) => void;

/** All sockets share the buffer; it has the bytes of one at a time. */
let owner: Deliver | undefined;
let length = 0;
let isFlushDue = false;

function flush(): void {
  const [deliver, bytes] = [owner, length];
  owner = undefined;
  length = 0;
  deliver?.(GATHERED.subarray(0, bytes));
}

function gather(deliver: Deliver, bytes: number): void {
  if (owner !== deliver || length + bytes > readLimit()) flush();
  GATHERED.set(READ.subarray(0, bytes), length);
  owner = deliver;
  length += bytes;
  if (bytes < RECORD_BYTES && length === bytes) flush();
  else if (!isFlushDue) {
    isFlushDue = true;
    setImmediate(() => {
      isFlushDue = false;
      flush();
    });
  }
}

export class GatheredReads {
  readonly #socket: Socket;
  readonly #handle: Handle;
  #isOver = false;

  /** A chunk is valid only during the call. The socket still reports its end and its errors. */
  constructor(socket: Socket, deliver: Deliver) {
    const handle = handleOf(socket);
    const ofSocket = handle.onread;
    this.#socket = socket;
    this.#handle = handle;
    handle.useUserBuffer(READ);
    handle.onread = () => {
      const bytes = bindings().readBytes();
      if (bytes > 0) gather(deliver, bytes);
      if (bytes >= 0) return undefined;
      this.#isOver = true;
      flush();
      ofSocket.call(handle);
      return undefined;
    };
  }

  setReading(reading: boolean): void {
    if (this.#isOver || this.#socket.destroyed) return;
    // Otherwise the socket may start to read a second time, which is an error.
    this.#handle.reading = reading;
    if (reading) this.#handle.readStart();
    else this.#handle.readStop();
  }
}
