/**
 * Writes and reads the mark by which an unencrypted backup in the data directory names its
 * datacenter's signing key. The mark is the comment of the gzip header (RFC 1952, 2.3.1), which all
 * readers of snapshots skip. It proves nothing; it only keeps a datacenter that was started again
 * without its data from removing the backups from before.
 */

const HEADER_BYTES = 10;
const FLAGS_AT = 3;
const HAS_COMMENT = 0x10;
const PREFIX = 'mobius backup by ';
const MARK_BYTES_MAX = 128;

/**
 * Inserts `signer`, the fingerprint of the datacenter's signing key, as a comment into the gzip
 * header of `archive`. That header must have no optional fields.
 */
export async function* marked(
  archive: AsyncIterable<Uint8Array>,
  signer: string,
): AsyncGenerator<Uint8Array> {
  let head: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of archive) {
    if (head === undefined) {
      yield chunk;
      continue;
    }
    head = Buffer.concat([head, chunk]);
    if (head.length < HEADER_BYTES) continue;
    head[FLAGS_AT] = HAS_COMMENT;
    const comment = Buffer.from(`${PREFIX}${signer}\0`);
    yield Buffer.concat([head.subarray(0, HEADER_BYTES), comment, head.subarray(HEADER_BYTES)]);
    head = undefined;
  }
}

/**
 * Reads the fingerprint of the signing key from the gzip comment in the first bytes of a backup;
 * `undefined` for a backup of an older format, which has none.
 */
export function markIn(beginning: Uint8Array): string | undefined {
  if (beginning[FLAGS_AT] !== HAS_COMMENT) return undefined;
  const after = Buffer.from(beginning.subarray(HEADER_BYTES, MARK_BYTES_MAX)).toString('latin1');
  const [comment = ''] = after.split('\0');
  return comment.startsWith(PREFIX) ? comment.slice(PREFIX.length) : undefined;
}
