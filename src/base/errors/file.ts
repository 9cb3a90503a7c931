/** File errors with the texts of Go's `os` package, which scripts and test vectors expect. */

import { textOf } from './text.ts';

const WORDS: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
  EISDIR: 'is a directory',
  ENOTDIR: 'not a directory',
  EEXIST: 'file exists',
  ENOSPC: 'no space left on device',
  EROFS: 'read-only file system',
  EMFILE: 'too many open files',
};

/** `open nope.pem: no such file or directory`. */
export function fileErrorText(
  operation: 'exec' | 'open' | 'read' | 'stat',
  path: string,
  error: unknown,
) {
  const code = (error as { readonly code?: unknown } | null)?.code;
  const words = typeof code === 'string' ? WORDS[code] : undefined;
  const reason = words ?? textOf(error);
  const prefix = `${operation} ${path}: `;
  // Errors of the world's disk may name the call already.
  return reason.startsWith(prefix) ? reason : prefix + reason;
}
