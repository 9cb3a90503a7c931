/** The buffer that joined streams read into. An idle connection has none of its own. */

/**
 * With 256 KiB a byte takes a quarter more CPU time. It is also the most that is held for a slow
 * peer, as in Envoy.
 */
export const READ_BYTES = 1024 * 1024;

/** All direct streams read into this one. Its content is valid until the next read. */
export const READ_BUFFER = new Uint8Array(READ_BYTES);
