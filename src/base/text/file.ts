/**
 * Decodes the text of a file: UTF-8 or UTF-16, with or without a byte-order mark. Anything else is
 * refused with line and column, because a guess could change a value silently.
 */

import { isUtf8 } from 'node:buffer';

export type FileText =
  | { readonly ok: true; readonly text: string }
  /** The first character that cannot be decoded; both count from 1. */
  | { readonly ok: false; readonly line: number; readonly column: number };

const LINE_FEED = 0x0a;

export function textOfFile(bytes: Uint8Array): FileText {
  const encoding = utf16Of(bytes) ?? 'utf-8';
  try {
    return { ok: true, text: new TextDecoder(encoding, { fatal: true }).decode(bytes) };
  } catch {
    return { ok: false, ...firstFault(bytes) };
  }
}

/**
 * By the byte-order mark, or by a zero byte next to the first character, which is ASCII in
 * settings.
 */
function utf16Of([first, second]: Uint8Array): 'utf-16le' | 'utf-16be' | undefined {
  if (first === undefined || second === undefined) return undefined;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0)) return 'utf-16be';
  return undefined;
}

function firstFault(bytes: Uint8Array): { readonly line: number; readonly column: number } {
  let line = 1;
  let column = 1;
  for (let at = 0; at < bytes.length; ) {
    const lead = bytes[at] ?? 0;
    const length = lead < 0x80 ? 1 : lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if (!isUtf8(bytes.subarray(at, at + length))) break;
    at += length;
    column = lead === LINE_FEED ? 1 : column + 1;
    if (lead === LINE_FEED) line += 1;
  }
  return { line, column };
}

/** Line and column, from 1, of the character at `offset`. */
export function placeIn(
  text: string,
  offset: number,
): { readonly line: number; readonly column: number } {
  const before = text.slice(0, offset).split(/\r\n?|\n/);
  return { line: before.length, column: (before.at(-1) ?? '').length + 1 };
}
