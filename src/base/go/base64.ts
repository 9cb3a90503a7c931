/** Base64 as Go's standard decoder accepts it: padded, line breaks skipped, errors with offset. */

const NO_DIGIT = /[^A-Za-z0-9+/]/g;
const PAD = '=';

export type Base64Outcome =
  | { readonly ok: true; readonly bytes: Buffer }
  | { readonly ok: false; readonly error: string };

/** Decodes text of the standard alphabet; the error text is that of Go's library. */
export function decodeGoBase64(text: string): Base64Outcome {
  const bytes = Buffer.from(text, 'base64');
  // Node skips what is not base64. Encoding the bytes again shows faster than a search that it has not.
  const at = bytes.toString('base64') === text ? null : corruptAt(text);
  if (at !== null) return { ok: false, error: `illegal base64 data at input byte ${at}` };
  return { ok: true, bytes };
}

/** The offset at which Go's decoder reports an error; `null` when the text is valid. */
function corruptAt(text: string): number | null {
  let digits = 0;
  for (let from = 0; ; ) {
    NO_DIGIT.lastIndex = from;
    const at = NO_DIGIT.exec(text)?.index ?? text.length;
    digits = (digits + at - from) % 4;
    if (at === text.length) return digits === 0 ? null : text.length - digits;
    if (text.charAt(at) === PAD) return paddingFault(text, at, digits);
    if (!isBreak(text.charAt(at))) return at;
    from = at + 1;
  }
}

/**
 * The offset of an error in the padding at `at`, which follows `digits` digits of the last group of
 * four; `null` when the padding is valid.
 */
function paddingFault(text: string, at: number, digits: number): number | null {
  if (digits < 2) return at;
  let next = afterBreaks(text, at + 1);
  if (digits === 2) {
    if (next === text.length) return text.length;
    if (text.charAt(next) !== PAD) return next - 1;
    next = afterBreaks(text, next + 1);
  }
  return next < text.length ? next : null;
}

function afterBreaks(text: string, from: number): number {
  let at = from;
  while (at < text.length && isBreak(text.charAt(at))) at += 1;
  return at;
}

function isBreak(char: string): boolean {
  return char === '\n' || char === '\r';
}
