/**
 * Collects the frames that a tunnel sends in one pass of the event loop, and writes them together.
 * All tunnels share one buffer, so an idle tunnel holds no memory for it.
 */

import type { ByteStream } from '../../world/world.ts';

const BUFFER_BYTES = 512 * 1024;

let buffer: Uint8Array | undefined;
let owner: ByteStream | undefined;
let length = 0;

export function append(connection: ByteStream, bytes: Uint8Array): void {
  if (owner !== connection) flushOutput();
  buffer ??= new Uint8Array(BUFFER_BYTES);
  for (let at = 0; at < bytes.length;) {
    if (length === BUFFER_BYTES) flushOutput();
    const size = Math.min(bytes.length - at, BUFFER_BYTES - length);
    buffer.set(size === bytes.length ? bytes : bytes.subarray(at, at + size), length);
    owner = connection;
    length += size;
    at += size;
  }
}

export function flushOutput(): void {
  const [connection, bytes] = [owner, buffer?.subarray(0, length)];
  owner = undefined;
  length = 0;
  if (connection === undefined || bytes === undefined) return;
  connection.write(connection.copyWrites === undefined ? bytes.slice() : bytes);
}
