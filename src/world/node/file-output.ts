/**
 * Makes a command notice that its output has not reached a file. Node writes each text to a file
 * with one call, and ignores how much of it was taken, so a disk that fills up cuts the output silently.
 */

import { fstatSync, writeSync } from 'node:fs';
import { systemErrorFrom } from '../errors.ts';

/** Returns a function that gives the first failed write. Pipes and terminals stay as they are. */
export function writeFilesWhole(stream: typeof process.stdout): () => Error | undefined {
  let failure: Error | undefined;
  const status = fstatSync(stream.fd);
  if (!stream.isTTY && (status.isFile() || status.isCharacterDevice())) {
    stream._write = (bytes: Uint8Array, _encoding, done) => {
      try {
        for (let at = 0; at < bytes.length;) at += writeSync(stream.fd, bytes, at);
      } catch (error) {
        failure ??= systemErrorFrom(error, 'The output is incomplete');
        return done(failure);
      }
      done();
    };
  }
  return () => failure;
}
