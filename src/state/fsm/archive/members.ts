/**
 * The snapshot archive (`consul snapshot save`): gzip of a tar file with `meta.json`, `state.bin`
 * and `SHA256SUMS`, in this order. It is written (pack.ts) and read (read.ts) as a stream, because
 * the state may be too large to keep in memory.
 */

export const META = 'meta.json';
export const STATE = 'state.bin';
export const SUMS = 'SHA256SUMS';

/** Most bytes of an unpacked archive; a larger one is refused. */
export const ARCHIVE_BYTES_MAX = 4_294_967_296;
