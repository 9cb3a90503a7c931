/** The four calls of S3 that backups need. It follows no redirect, and looks for no credentials. */

import { createHash } from 'node:crypto';
import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { ByteStream, TimerId, World } from '../../world/world.ts';
import { type ProbeAnswer, probeHttp } from '../http/probe.ts';
import { openRoute } from '../http/route.ts';
import { escaped, type S3Credentials, signedHeaders } from './signature.ts';

const CONNECT_MS = 10 * SECOND_MS;
/** Longest time without progress of a request. */
const SILENCE_MS = 60 * SECOND_MS;
/** Both keep an answer below the limit of `probeHttp`. */
const RANGE_BYTES = 896 * 1024;
const KEYS_PER_PAGE = 500;
const ANSWER_BYTES_MAX = 1024 * 1024;
const PAGES_MAX = 200;
/** S3's limit for one PUT. */
const OBJECT_BYTES_MAX = 5 * 1024 ** 3;
const EMPTY_HASH = createHash('sha256').digest('hex');

export type S3World = Pick<World, 'network' | 'disk' | 'proxies' | 'clock'>;

export interface S3Bucket {
  /** Without a slash at its end: the bucket is in its host or is its path. */
  readonly url: string;
  readonly region: string;
  readonly credentials: S3Credentials;
  readonly caPem: readonly string[];
}

export interface S3Content {
  readonly bytes: number;
  /** SHA-256, hex. */
  readonly hash: string;
  readonly chunks: AsyncIterable<Uint8Array>;
}

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  readonly key: string;
  /** In the order of their names. */
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly content?: S3Content;
}

export async function putObject(world: S3World, bucket: S3Bucket, key: string, content: S3Content) {
  if (content.bytes > OBJECT_BYTES_MAX) {
    throw new Error(`it has ${content.bytes} bytes, and one upload to S3 takes at most 5 GiB`);
  }
  const headers = { 'content-length': String(content.bytes) };
  await ask(world, bucket, { method: 'PUT', key, headers, content });
}

/** Some bytes from `offset` on, which must be within the object. */
export async function readObject(world: S3World, bucket: S3Bucket, key: string, offset: number) {
  const headers = { range: `bytes=${offset}-${offset + RANGE_BYTES - 1}` };
  const { status, body } = await ask(world, bucket, { method: 'GET', key, headers });
  if (status !== 206 && offset > 0) throw new Error('the store does not answer with byte ranges');
  return body;
}

export async function deleteObject(world: S3World, bucket: S3Bucket, key: string): Promise<void> {
  await ask(world, bucket, { method: 'DELETE', key });
}

/** The objects directly below `prefix`, by the rest of their keys. */
export async function listObjects(world: S3World, bucket: S3Bucket, prefix: string) {
  const found: { readonly name: string; readonly bytes: number }[] = [];
  let next = '';
  for (let page = 0; page < PAGES_MAX; page += 1) {
    const query = {
      ...(next !== '' && { 'continuation-token': next }),
      delimiter: '/',
      'list-type': '2',
      'max-keys': String(KEYS_PER_PAGE),
      prefix,
    };
    const xml = (await ask(world, bucket, { method: 'GET', key: '', query })).body.toString('utf8');
    if (!xml.includes('</ListBucketResult>')) throw new Error('the answer is no list of a bucket');
    for (const entry of xml.split('<Contents>').slice(1)) {
      const name = element(entry, 'Key').split('/').at(-1) ?? '';
      found.push({ name, bytes: Number(element(entry, 'Size')) || 0 });
    }
    next = element(xml, 'NextContinuationToken');
    if (element(xml, 'IsTruncated') !== 'true' || next === '') return found;
  }
  throw new Error(`over ${PAGES_MAX * KEYS_PER_PAGE} objects have this prefix: choose another one`);
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  apos: "'",
};

/** The text of the first element with this name; '' if there is none. */
function element(xml: string, name: string): string {
  const text = new RegExp(`<${name}>([^<]*)<`).exec(xml)?.[1] ?? '';
  return text.replace(/&(?:([a-z]+)|#(\d{1,4}));/g, (whole, word?: string, code?: string) =>
    word === undefined ? String.fromCharCode(Number(code)) : (ENTITIES[word] ?? whole),
  );
}

async function ask(world: S3World, bucket: S3Bucket, request: S3Request): Promise<ProbeAnswer> {
  const answer = await exchange(world, bucket, request).catch((cause: unknown) => {
    throw new Error(`${new URL(bucket.url).host} cannot be reached: ${textOf(cause)}`, { cause });
  });
  if (answer.status >= 200 && answer.status < 300) return answer;
  const xml = answer.body.toString('utf8');
  const said = ['Code', 'Message', 'Region', 'Endpoint'].flatMap(
    (name) => element(xml, name) || [],
  );
  const reason = printable([answer.statusText, ...said].join(': ').slice(0, 300));
  throw new Error(`${request.method} was answered with ${reason}`);
}

async function exchange(world: S3World, bucket: S3Bucket, request: S3Request) {
  const { network, clock } = world;
  const { method, key, query = {}, headers = {}, content } = request;
  const url = new URL(`${bucket.url}/${key.split('/').map(escaped).join('/')}`);
  url.search = Object.entries(query)
    .map(([name, value]) => `${name}=${escaped(value)}`)
    .join('&');
  const parts = { method, url, headers, bodyHash: content?.hash ?? EMPTY_HASH };
  const signed = signedHeaders(parts, bucket.credentials, bucket.region, clock.now());
  let timer: TimerId | undefined;
  const watched = (stream: ByteStream): ByteStream => {
    if (timer !== undefined) clock.clearTimeout(timer);
    const late = () => stream.destroy(new Error(`no progress in ${SILENCE_MS / SECOND_MS} s`));
    timer = clock.setTimeout(late, SILENCE_MS);
    return stream;
  };
  try {
    const { stream, target, header } = await openRoute(world, url, {
      timeoutMs: CONNECT_MS,
      dial: async (host, port) =>
        watched(await network.connectTcp({ host, port, timeoutMs: CONNECT_MS })),
      secure: (plain, servername) =>
        network.tlsClient(plain, {
          caPem: bucket.caPem,
          servername,
          verify: 'name',
          minVersion: 'TLSv1.2',
          handshakeTimeoutMs: CONNECT_MS,
        }),
    });
    async function* streamed(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) {
        if (timer === undefined) return;
        watched(stream);
        yield chunk;
      }
    }
    const own = Object.entries({ ...signed, 'user-agent': 'mobius' });
    const all = { ...header, ...Object.fromEntries(own.map(([name, value]) => [name, [value]])) };
    const sent = { method, target, host: url.host, header: all, body: '' };
    const body = { streamed: content && streamed(content.chunks) };
    return await probeHttp(stream, { ...sent, ...body }, ANSWER_BYTES_MAX);
  } finally {
    if (timer !== undefined) clock.clearTimeout(timer);
    timer = undefined;
  }
}
