/**
 * Parses JSON without loss: integers beyond 2^53 (such as KV flags) become bigints. `JSON.parse` of
 * this Node version does not pass the source text to its reviver, so such integers are marked
 * before parsing.
 */

export type ExactJson =
  | null
  | boolean
  | number
  | bigint
  | string
  | readonly ExactJson[]
  | { readonly [key: string]: ExactJson };

const MARK = '\u0000int:';
/** A string literal or a complete number, so that digits of a fraction do not match alone. */
const STRING_OR_NUMBER = /"(?:[^"\\]|\\.)*"?|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;
const LONG_INTEGER = /^-?\d{16,}$/;

/** Throws a SyntaxError as `JSON.parse` does. */
export function parseJsonExactly(text: string): ExactJson {
  const marked = text.replace(STRING_OR_NUMBER, (found) =>
    LONG_INTEGER.test(found) ? JSON.stringify(`${MARK}${found}`) : found,
  );
  return JSON.parse(marked, (_key, value: ExactJson) =>
    typeof value === 'string' && value.startsWith(MARK) ? exact(value.slice(MARK.length)) : value,
  ) as ExactJson;
}

function exact(digits: string): number | bigint {
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : BigInt(digits);
}
