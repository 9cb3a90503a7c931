/** Files in the format of `age` (age-encryption.org/v1). The library is loaded at its first use. */

import { textOf } from '../base/errors/text.ts';

const MAGIC = 'age-encryption.org/v1\n';
/** The size of the format's chunks: encrypting one takes under a millisecond. */
const PIECE_BYTES = 65_536;

type Chunks = AsyncIterable<Uint8Array>;

const library = () => import('age-encryption');

export function isAgeFile(beginning: Uint8Array): boolean {
  return Buffer.from(beginning.subarray(0, MAGIC.length)).toString('latin1') === MAGIC;
}

/** A secret key: `AGE-SECRET-KEY-1…`. */
export async function newIdentity(): Promise<string> {
  return (await library()).generateX25519Identity();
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

export async function* encrypted(plain: Chunks, recipients: readonly string[]): Chunks {
  const encrypter = new (await library()).Encrypter();
  for (const recipient of recipients) encrypter.addRecipient(recipient);
  yield* await encrypter.encrypt(streamOf(plain));
}

/** Throws if no identity fits, and at the place where the file was changed or cut. */
export async function* decrypted(sealed: Chunks, identities: readonly string[]): Chunks {
  const decrypter = new (await library()).Decrypter();
  for (const identity of identities) decrypter.addIdentity(identity);
  try {
    yield* await decrypter.decrypt(streamOf(sealed));
  } catch (cause) {
    const text = textOf(cause);
    if (text.includes('no identity matched')) {
      throw new Error('it was encrypted to another recovery key', { cause });
    }
    throw /invalid (ghash )?tag|HMAC/.test(text)
      ? new Error('it is damaged, or was cut short', { cause })
      : cause;
  }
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
