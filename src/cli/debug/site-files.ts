/**
 * Checks the flight recording that an untrusted site sends for an archive. A file is stored only as the
 * entries that were read from it, written again without control characters, and all files together have
 * a limit. Their names are made here, from numbers.
 */

import { gzipSync } from 'node:zlib';
import { printable } from '../../base/text/printable.ts';
import { entriesOfFile } from './ring-text.ts';

/** Of text. A recorder begins a new file after 1 MiB. */
const FILE_BYTES_MAX = 4 * 1024 * 1024;
const BYTES_MAX = 128 * 1024 * 1024;
const FILES_MAX = 1_024;

export class SiteFiles {
  readonly #site: string;
  #bytes = 0;
  #files = 0;

  constructor(site: string) {
    this.#site = site;
  }

  /** Returns the file to store. Throws beyond a limit. */
  check(content: Uint8Array): Uint8Array {
    const { entries, bytes } = entriesOfFile(content, undefined, FILE_BYTES_MAX);
    if (bytes === 0 || bytes > FILE_BYTES_MAX)
      throw new Error(`the site ${this.#site} has sent a file that is damaged or too large`);
    const text = Buffer.from(entries.map((one) => `${printable(JSON.stringify(one))}\n`).join(''));
    this.#bytes += Math.max(bytes, text.length);
    this.#files += 1;
    if (this.#bytes > BYTES_MAX || this.#files > FILES_MAX)
      throw new Error(`the site ${this.#site} has sent as much as one archive takes`);
    return gzipSync(text);
  }
}
