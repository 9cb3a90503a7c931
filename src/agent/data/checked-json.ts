/**
 * JSON objects whose first field is a checksum of the rest of the file, on a line of its own.
 *
 * Consul ignores the field. When it writes the file, the field is gone, or no
 * longer has its own line. Such a file has no checksum, and is taken as it is, like one from which an
 * operator has deleted that line in order to edit it.
 */

import { crc32 } from 'node:zlib';

const HEAD = /^\{\n {2}"checksum": "([0-9a-f]{8})",?/;

export function checksumOf(text: string): string {
  return crc32(text).toString(16).padStart(8, '0');
}

export function checkedJson(value: object, layout: 'compact' | 'indented' = 'compact'): string {
  const fields = JSON.stringify(value, null, layout === 'indented' ? 2 : 0).slice(1);
  const rest = `\n${fields.trimStart().replace(/^"/, '  "')}\n`;
  return `{\n  "checksum": "${checksumOf(rest)}"${fields === '}' ? '' : ','}${rest}`;
}

export function hasChecksum(text: string): boolean {
  return HEAD.test(text);
}

/** The object without its checksum; `undefined` if the text is damaged. No error quotes a secret. */
export function readCheckedJson(text: string): Readonly<Record<string, unknown>> | undefined {
  const [head, sum] = HEAD.exec(text) ?? [];
  if (head !== undefined && checksumOf(text.slice(head.length)) !== sum) return undefined;
  try {
    const value: unknown = JSON.parse(text.replace(/^\uFEFF/, ''));
    if (typeof value !== 'object' || value === null || Array.isArray(value)) return undefined;
    return Object.fromEntries(Object.entries(value).filter(([name]) => name !== 'checksum'));
  } catch {
    return undefined;
  }
}
