/** Files in the format of `age` (age-encryption.org/v1). The library is loaded at its first use. */

import { createHash } from 'node:crypto';
import { textOf } from '../base/errors/text.ts';

const MAGIC = 'age-encryption.org/v1\n';
/** The size of the format's chunks: encrypting one takes under a millisecond. */
const PIECE_BYTES = 65_536;

/** A header is parsed in memory before anything is known about its author. This fits 60 of the largest keys. */
export const HEADER_BYTES_MAX = 131_072;
const HEADER_END = '\n--- ';
/** Of the 32 bytes of a marked identity, these are random; the rest is their hash. */
export const MARKED_RANDOM_BYTES = 24;
const IDENTITY_PREFIX = 'age-secret-key-';
/** Begins an identity of our own form, which opens one file: the hash of its header, and its file key. */
export const FILE_IDENTITY_PREFIX = 'MOBIUS-FILE-KEY-';

/** The bytes are not a whole age file. */
export class AgeDamage extends Error {
  override readonly name = 'AgeDamage';
}

/** A section of the header. Readers skip the types that they do not know. */
export interface Stanza {
  readonly type: string;
  readonly body: Uint8Array;
}

type Chunks = AsyncIterable<Uint8Array>;

const load = () => Promise.all([import('age-encryption'), import('@scure/base')]);
let loaded: ReturnType<typeof load> | undefined;

/** Imports once: each import takes real time, which a simulation does not have. */
async function library() {
  loaded ??= load();
  const [age, { bech32 }] = await loaded;
  return { ...age, bech32 };
}

export function isAgeFile(beginning: Uint8Array): boolean {
  return Buffer.from(beginning.subarray(0, MAGIC.length)).toString('latin1') === MAGIC;
}

/** A secret key: `AGE-SECRET-KEY-1…`. */
export async function newIdentity(): Promise<string> {
  return (await library()).generateX25519Identity();
}

/**
 * An ordinary identity that `isMarked` recognizes. The mark is in the key itself, and so survives a
 * password manager. 192 random bits are more than the 128 bits that the curve protects.
 */
export async function markedIdentity(random: Uint8Array): Promise<string> {
  const { bech32 } = await library();
  return bech32.encodeFromBytes(IDENTITY_PREFIX, withMark(random)).toUpperCase();
}

/** True by chance for one in 2^64 other identities. */
export async function isMarked(identity: string): Promise<boolean> {
  const { bech32 } = await library();
  const { prefix, bytes } = bech32.decodeToBytes(identity);
  return prefix === IDENTITY_PREFIX && withMark(bytes).equals(bytes);
}

function withMark(bytes: Uint8Array): Buffer {
  const random = bytes.subarray(0, MARKED_RANDOM_BYTES);
  const mark = createHash('sha256').update('mobius recovery key\n').update(random).digest();
  return Buffer.concat([random, mark], 32);
}

/** The public key of an identity: `age1…`. */
export async function recipientOf(identity: string): Promise<string> {
  return (await library()).identityToRecipient(identity);
}

/** Why files cannot be encrypted to `text`. It may be a secret, so the answer does not repeat it. */
export async function recipientViolation(text: string): Promise<string | undefined> {
  if (/^AGE-SECRET-KEY-/i.test(text)) {
    return 'this is the secret key: give its public key, which begins with age1';
  }
  try {
    const encrypter = new (await library()).Encrypter();
    encrypter.addRecipient(text);
    await encrypter.encrypt('');
    return undefined;
  } catch {
    return 'this is no public key of age: one begins with age1, and "age-keygen -y" prints it';
  }
}

export async function* encrypted(
  plain: Chunks,
  recipients: readonly string[],
  extra?: Stanza,
): Chunks {
  const age = await library();
  const encrypter = new age.Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  if (extra !== undefined) {
    encrypter.addRecipient({ wrapFileKey: () => [new age.Stanza([extra.type], extra.body)] });
  }
  yield* await encrypter.encrypt(streamOf(plain));
}

/** Reads the header in the beginning of a file. `opens`: one of the identities fits. */
export async function headerOf(beginning: Uint8Array, identities: readonly string[]) {
  const bytes = Buffer.from(beginning.subarray(0, HEADER_BYTES_MAX));
  refuseEndless(bytes);
  const decrypter = new (await library()).Decrypter();
  let stanzas: readonly Stanza[] = [];
  decrypter.addIdentity({
    unwrapFileKey(all: readonly { args: string[]; body: Uint8Array }[]) {
      stanzas = all.map(({ args, body }) => ({ type: args[0] ?? '', body }));
      return null;
    },
  });
  for (const identity of identities) decrypter.addIdentity(unwrapperOf(identity));
  const opens = await decrypter.decryptHeader(bytes).then(
    () => true,
    (cause: unknown) => (isOtherKey(cause) ? false : Promise.reject(damage(cause))),
  );
  return { stanzas, opens };
}

type Header = readonly { readonly args: string[]; readonly body: Uint8Array }[];

/** An identity that opens this file and no other, and tells nothing about `identities`. Throws if none of them fits. */
export async function fileIdentityOf(beginning: Uint8Array, identities: readonly string[]) {
  const decrypter = new (await library()).Decrypter();
  let hash = '';
  decrypter.addIdentity({
    unwrapFileKey(header: Header) {
      hash = hashOfHeader(header);
      return null;
    },
  });
  for (const identity of identities) decrypter.addIdentity(identity);
  const fileKey = await decrypter.decryptHeader(
    Buffer.from(beginning.subarray(0, HEADER_BYTES_MAX)),
  );
  return `${FILE_IDENTITY_PREFIX}${hash}-${Buffer.from(fileKey).toString('hex')}`.toUpperCase();
}

function hashOfHeader(header: Header): string {
  const stanzas = header.map(({ args, body }) => [args, Buffer.from(body).toString('base64')]);
  return createHash('sha256')
    .update(JSON.stringify(stanzas))
    .digest('hex')
    .slice(0, 32)
    .toUpperCase();
}

/** The library takes the first file key that it is offered, so each is offered only for its own header. */
function unwrapperOf(identity: string) {
  if (!identity.startsWith(FILE_IDENTITY_PREFIX)) return identity;
  const [hash, fileKey = ''] = identity.slice(FILE_IDENTITY_PREFIX.length).split('-');
  return {
    unwrapFileKey: (header: Header) =>
      hashOfHeader(header) === hash ? Buffer.from(fileKey, 'hex') : null,
  };
}

/**
 * Throws if no identity fits, an `AgeDamage` at the place where the file was changed or cut, and any
 * error of `sealed` as it is.
 */
export async function* decrypted(sealed: Chunks, identities: readonly string[]): Chunks {
  const decrypter = new (await library()).Decrypter();
  for (const identity of identities) decrypter.addIdentity(unwrapperOf(identity));
  const failures: unknown[] = [];
  async function* watched(): Chunks {
    try {
      yield* withShortHeader(sealed);
    } catch (error) {
      failures.push(error);
      throw error;
    }
  }
  try {
    yield* await decrypter.decrypt(streamOf(watched()));
  } catch (cause) {
    if (failures.length > 0) throw failures[0];
    if (isOtherKey(cause)) throw new Error('it was encrypted to another recovery key', { cause });
    throw damage(cause);
  }
}

/** Holds the chunks back until the header is known to end within the limit. */
async function* withShortHeader(chunks: Chunks): Chunks {
  let held: Uint8Array[] | undefined = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    if (held === undefined) {
      yield chunk;
      continue;
    }
    held.push(chunk);
    bytes += chunk.length;
    if (bytes < HEADER_BYTES_MAX) continue;
    refuseEndless(Buffer.concat(held, HEADER_BYTES_MAX));
    yield* held;
    held = undefined;
  }
  yield* held ?? [];
}

function refuseEndless(beginning: Buffer): void {
  if (beginning.length < HEADER_BYTES_MAX) return;
  if (!isAgeFile(beginning)) throw new AgeDamage('it is not encrypted');
  const end = beginning.indexOf(HEADER_END);
  if (end >= 0 && beginning.includes('\n', end + 1)) return;
  throw new AgeDamage(`its header is longer than ${HEADER_BYTES_MAX} bytes`);
}

function isOtherKey(error: unknown): boolean {
  return textOf(error).includes('no identity matched');
}

function damage(cause: unknown): AgeDamage {
  return new AgeDamage('it is damaged, or was cut short', { cause });
}

function streamOf(chunks: Chunks): ReadableStream<Uint8Array> {
  const pieces = (async function* () {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
        yield chunk.subarray(at, at + PIECE_BYTES);
      }
    }
  })();
  return new ReadableStream({
    async pull(controller) {
      const next = await pieces.next();
      if (next.done) controller.close();
      else controller.enqueue(next.value);
    },
    cancel: async () => void (await pieces.return()),
  });
}
