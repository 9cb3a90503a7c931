/** Base64 as Go's standard decoder accepts it: padded, line breaks skipped. */

const DIGITS_AND_PADDING = /^[A-Za-z0-9+/]*={0,2}$/;

export type Base64Outcome =
  { readonly ok: true; readonly bytes: Buffer } | { readonly ok: false; readonly error: string };

export function decodeGoBase64(text: string): Base64Outcome {
  const bytes = Buffer.from(text, 'base64');
  // Node skips what is not base64. Encoding the bytes again shows faster than a search that it has not.
  if (bytes.toString('base64') === text) return { ok: true, bytes };
  const plain = text.replaceAll(/[\r\n]/g, '');
  const isValid = plain.length % 4 === 0 && DIGITS_AND_PADDING.test(plain);
  return isValid ? { ok: true, bytes } : { ok: false, error: 'illegal base64 data' };
}
