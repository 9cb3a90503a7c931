/**
 * The S3 calls that backups need: put, read, delete and list objects. Each call is repeated after a
 * temporary failure.
 */

import { createHash } from 'node:crypto';
import type { Bucket } from './bucket.ts';
import type { Answer } from './exchange.ts';
import { Refused, Tries } from './failures.ts';
import { element, elements } from './xml.ts';

const KEYS_PER_PAGE = 500;
const PAGES_MAX = 200;
/** S3's limit for one PUT. */
const OBJECT_BYTES_MAX = 5 * 1024 ** 3;
/**
 * A larger upload sends `Expect: 100-continue` and waits for the store's consent. A store that
 * refuses an upload midway resets the connection, and its reason would be lost.
 */
const UNASKED_BYTES_MAX = 256 * 1024;
/**
 * A download that has received this many bytes before it broke is retried with a fresh count of
 * attempts.
 */
const PROGRESS_BYTES = 64 * 1024;

export interface S3Content {
  readonly bytes: number;
  /** The SHA-256 of the content, in hex. */
  readonly hash: string;
  /**
   * The bytes to upload. Each iteration begins at the first byte, so that an upload can be
   * repeated.
   */
  readonly chunks: AsyncIterable<Uint8Array>;
}

/**
 * The settings for server-side encryption. If they are empty, the default of the bucket applies.
 */
export interface Encryption {
  readonly kind: string;
  readonly kmsKeyId: string;
}

export interface S3Object {
  /** The key of the object without the prefix. */
  readonly name: string;
  readonly bytes: number;
  /** Set if its storage class lets nobody read it before a restore, which takes hours. */
  readonly isArchived?: true;
  /** Set if this is not the current version of its key. */
  readonly versionId?: string;
}

/**
 * Uploads an object with a checksum, which a bucket with Object Lock requires: the SHA-256, or the
 * older `Content-MD5` for a store that refuses that. Resolves with `confirmed` if the store's
 * answer repeats a checksum of these bytes.
 */
export async function putObject(
  bucket: Bucket,
  key: string,
  { bytes, hash, chunks }: S3Content,
  { kind, kmsKeyId }: Encryption,
): Promise<'confirmed' | 'accepted'> {
  if (bytes > OBJECT_BYTES_MAX) {
    throw new Error(`it has ${bytes} bytes, and one upload to S3 takes at most 5 GiB`);
  }
  let md5 = '';
  async function* open(): AsyncGenerator<Uint8Array> {
    const sum = createHash('md5');
    let sent = 0;
    for await (const chunk of chunks) {
      sum.update(chunk);
      sent += chunk.length;
      if (sent === bytes) md5 = sum.copy().digest('hex');
      yield chunk;
    }
    if (sent !== bytes) throw new Error(`the upload has ${sent} bytes instead of ${bytes}`);
  }
  const send = (checksum: Record<string, string>, unsigned: Record<string, string>) => {
    const headers = {
      ...checksum,
      'content-length': String(bytes),
      ...(kind !== '' && { 'x-amz-server-side-encryption': kind }),
      ...(kmsKeyId !== '' && { 'x-amz-server-side-encryption-aws-kms-key-id': kmsKeyId }),
    };
    return bucket.ask({ method: 'PUT', key, headers, unsigned, content: { hash, open } });
  };
  const sha256 = base64Of(hash);
  const expect = bytes > UNASKED_BYTES_MAX ? { expect: '100-continue' } : {};
  const { headers } = await send({ 'x-amz-checksum-sha256': sha256 }, expect).catch(
    async (error: unknown) => {
      if (!(error instanceof Refused && mayBeAboutHeaders(error))) throw error;
      for await (const _ of open());
      return send({ 'content-md5': base64Of(md5) }, error.status === 417 ? {} : expect);
    },
  );
  const repeated = headers.get('x-amz-checksum-sha256');
  if (repeated && repeated !== sha256) {
    throw new Error('the store reports another checksum than that of the upload');
  }
  // An ETag need not be an MD5, for example with KMS, so one that differs proves nothing.
  const etag = headers.get('etag')?.replaceAll('"', '').toLowerCase();
  return repeated || (md5 !== '' && etag === md5) ? 'confirmed' : 'accepted';
}

/**
 * Whether a refusal may be caused by a header that the store does not know. Stores report that in
 * many ways, some as a wrong signature. If the cause is another one, the second attempt shows it
 * again.
 */
function mayBeAboutHeaders({ status, code }: Refused): boolean {
  return [400, 417, 501].includes(status) || code === 'SignatureDoesNotMatch';
}

function base64Of(hex: string): string {
  return Buffer.from(hex, 'hex').toString('base64');
}

export interface ObjectPart {
  readonly key: string;
  readonly versionId?: string | undefined;
  readonly from: number;
  /** The offset after the last wanted byte. It may lie beyond the end of the object. */
  readonly to: number;
}

/**
 * Streams a part of an object. If the connection breaks, a new request continues at the next byte.
 */
export async function* readObject(bucket: Bucket, part: ObjectPart): AsyncGenerator<Uint8Array> {
  const { key, versionId } = part;
  const query = versionId === undefined ? {} : { versionId };
  let { from: at, to } = part;
  let tries = new Tries(bucket.world);
  let etag: string | undefined;
  while (at < to) {
    const from = at;
    let answer: Answer | undefined;
    try {
      const headers = { range: `bytes=${from}-${to - 1}` };
      answer = await bucket.tryOnce({ method: 'GET', key, query, headers });
      etag ??= answer.headers.get('etag');
      if (etag !== (answer.headers.get('etag') ?? etag)) {
        throw new Error('the object was replaced while it was read');
      }
      to = Math.min(to, objectBytes(answer, from));
      for await (const chunk of answer.body) {
        const wanted = chunk.subarray(0, to - at);
        at += wanted.length;
        yield wanted;
        if (at === to) return;
      }
      if (at === from || answer.status !== 206) return;
    } catch (error) {
      if (error instanceof Refused && error.status === 416) return;
      if (at - from >= PROGRESS_BYTES) tries = new Tries(bucket.world);
      await tries.after(error);
    } finally {
      answer?.close();
    }
  }
}

/**
 * The size of the whole object, if the answer names it. Throws unless its body begins at `from`.
 */
function objectBytes({ status, headers }: Answer, from: number): number {
  const [, first, all] = /^bytes (\d+)-\d+\/(\d+)?/.exec(headers.get('content-range') ?? '') ?? [];
  if (Number(first ?? (status === 206 ? from : 0)) !== from) {
    throw new Error('the store does not answer with the byte range that was asked for');
  }
  return Number(all ?? Number.POSITIVE_INFINITY);
}

/** Deletes an object. In a bucket with versioning, this only hides it behind a delete marker. */
export async function deleteObject(bucket: Bucket, key: string): Promise<void> {
  await bucket.ask({ method: 'DELETE', key }).catch((error: unknown) => {
    // A missing object is no error: an earlier try may have deleted it, and only its answer was
    // lost.
    if (!(error instanceof Refused && error.code === 'NoSuchKey')) throw error;
  });
}

/** The objects directly below `prefix`. */
export async function listObjects(bucket: Bucket, prefix: string): Promise<readonly S3Object[]> {
  const found: S3Object[] = [];
  const markers = { 'continuation-token': 'NextContinuationToken' };
  for await (const xml of pages(bucket, { 'list-type': '2', prefix }, markers)) {
    if (!xml.includes('</ListBucketResult>')) throw new Error('the answer is no list of a bucket');
    found.push(...elements(xml, 'Contents').flatMap((entry) => objectIn(entry, prefix)));
  }
  return found;
}

/**
 * The first version of each key directly below `prefix`, also of keys that were deleted or written
 * again. `undefined` if the store has no such list, or the key may not read it.
 */
export async function listFirstVersions(
  bucket: Bucket,
  prefix: string,
): Promise<readonly S3Object[] | undefined> {
  const found = new Map<string, S3Object & { readonly etag: string }>();
  const markers = { 'key-marker': 'NextKeyMarker', 'version-id-marker': 'NextVersionIdMarker' };
  try {
    for await (const xml of pages(bucket, { versions: '', prefix }, markers)) {
      if (!xml.includes('</ListVersionsResult>')) return undefined;
      // The versions of a key are listed from the newest to the oldest.
      for (const entry of elements(xml, 'Version')) {
        const [object] = objectIn(entry, prefix);
        const etag = element(entry, 'ETag');
        if (object === undefined || (etag && found.get(object.name)?.etag === etag)) continue;
        const isCurrent = element(entry, 'IsLatest') === 'true';
        const version = isCurrent ? {} : { versionId: element(entry, 'VersionId') };
        found.set(object.name, { ...object, ...version, etag });
      }
    }
  } catch (error) {
    if (error instanceof Refused && [400, 403, 404, 405, 501].includes(error.status)) return;
    throw error;
  }
  return [...found.values()];
}

/** Not `GLACIER_IR`, whose objects can be read at once. */
const ARCHIVE_CLASSES = ['GLACIER', 'DEEP_ARCHIVE'];

function objectIn(entry: string, prefix: string): readonly S3Object[] {
  const parts = element(entry, 'Key').split('/');
  const name = parts.at(-1) ?? '';
  // A store that ignores the delimiter also lists what is further down.
  const isBelow = parts.length === prefix.split('/').length;
  if (!isBelow || name === '') return [];
  const isArchived = ARCHIVE_CLASSES.includes(element(entry, 'StorageClass'));
  return [{ name, bytes: Number(element(entry, 'Size')) || 0, ...(isArchived && { isArchived }) }];
}

/**
 * Yields all pages of a listing. `markers` maps each query parameter that selects the next page to
 * the XML element that has its value.
 */
async function* pages(
  bucket: Bucket,
  given: Readonly<Record<string, string>>,
  markers: Readonly<Record<string, string>>,
): AsyncGenerator<string> {
  let next: readonly (readonly [string, string])[] = [];
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const limits = { delimiter: '/', 'max-keys': String(KEYS_PER_PAGE) };
    const query = { ...given, ...limits, ...Object.fromEntries(next) };
    const { text } = await bucket.ask({ method: 'GET', key: '', query });
    yield text;
    if (element(text, 'IsTruncated') !== 'true') return;
    next = Object.entries(markers)
      .map(([parameter, name]) => [parameter, element(text, name)] as const)
      .filter(([, value]) => value !== '');
    if (next.length === 0) throw new Error('the store cuts its list short, and names no next page');
  }
  throw new Error(
    `over ${PAGES_MAX * KEYS_PER_PAGE} objects or versions have this prefix: remove old ones, or choose another prefix`,
  );
}
