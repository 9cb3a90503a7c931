/**
 * Lets all hosts of a seed share the certificates and keys that one of them has parsed, for the rest
 * of the process. Both are immutable, and OpenSSL needs about a millisecond for each.
 */

import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { replace } from './repeatable.ts';

const { X509Certificate, createPrivateKey } = crypto;

/** Forgets what the last seed has parsed. */
export function parseOnce(): void {
  const certificateOf = remembering((source) => new X509Certificate(source));
  const keyOf = remembering(createPrivateKey);
  replace(crypto, {
    X509Certificate: new Proxy(X509Certificate, {
      construct: (_, [source]) => certificateOf(source),
    }),
    createPrivateKey: keyOf,
  });
  syncBuiltinESMExports();
}

function remembering<T>(parse: (source: string | Buffer) => T): (source: string | Buffer) => T {
  const parsed = new Map<string, T>();
  return (source) => {
    if (typeof source !== 'string' && !(source instanceof Uint8Array)) return parse(source);
    const text = Buffer.from(source).toString('latin1');
    const value = parsed.get(text) ?? parse(source);
    parsed.set(text, value);
    return value;
  };
}
