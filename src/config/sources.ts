/** Reads the sources of configuration in order: files, folders and HCL on the command line. */

import { fileErrorText } from '../base/errors/file.ts';
import { jsonFault } from '../base/json/fault.ts';
import { textOfFile } from '../base/text/file.ts';
import { HclError, parseHcl } from '../base/text/hcl.ts';
import type { Disk } from '../world/world.ts';
import { warnOfBlocks } from './block-warnings.ts';
import { checkFragment, type Fragment, type NamedFragment } from './fragment.ts';
import { type ConfigIssue, fileIssue, warning } from './issues.ts';

export type ConfigFormat = 'hcl' | 'json';

/** Maximum number of files per folder; a folder with more is rejected. */
const FILES_MAX = 10_000;

export interface ReadSources {
  readonly fragments: readonly NamedFragment[];
  /** The files that hold nothing, not even a comment. */
  readonly emptyFiles: readonly string[];
  readonly issues: readonly ConfigIssue[];
}

/**
 * Reads `paths`, files and folders, in order. `format` overrides the file extensions. A file that is
 * named itself is read whatever its extension; only stray files in a folder are skipped.
 */
export async function readSources(
  disk: Disk,
  paths: readonly string[],
  format: ConfigFormat | undefined,
): Promise<ReadSources> {
  const fragments: NamedFragment[] = [];
  const issues: ConfigIssue[] = [];
  const emptyFiles: string[] = [];
  for (const path of paths) {
    const names = await filesAt(disk, path);
    if (typeof names === 'string') {
      const text = `config: Open failed on ${path}. ${names}`;
      issues.push(fileIssue('file.unreadable', path, text));
      continue;
    }
    for (const name of names) {
      const kind = format ?? formatOf(name);
      if (kind === undefined && name !== path) {
        issues.push(warning('file.skipped', skipped(name)));
        continue;
      }
      const read = await readOne(disk, name, kind);
      // Nested folders are skipped.
      if (read === undefined) continue;
      fragments.push({ source: name, fragment: read.fragment });
      issues.push(...read.issues);
      if (read.isEmpty) emptyFiles.push(name);
    }
  }
  return { fragments, emptyFiles, issues };
}

/** Parses and checks one text; `name` is used in the issues. */
export function parseSource(
  name: string,
  text: string,
  format: ConfigFormat,
): { readonly fragment: Fragment; readonly issues: readonly ConfigIssue[] } {
  try {
    const content: unknown = format === 'json' ? parseJson(text) : parseHcl(text);
    const { fragment, issues } = checkFragment(name, content, format);
    return { fragment, issues: [...issues, ...warnOfBlocks(name, text, format, fragment)] };
  } catch (error) {
    if (error instanceof HclError) return malformed(name, error.message);
    if (error instanceof SyntaxError) return malformed(name, jsonFault(text));
    throw error;
  }
}

/** An empty file has no settings. */
function parseJson(text: string): unknown {
  return text.trim() === '' ? {} : JSON.parse(text);
}

function malformed(name: string, reason: string): ReturnType<typeof parseSource> {
  return { fragment: new Map(), issues: [fileIssue('file.malformed', name, reason)] };
}

/** Returns the paths of the files, or the reason why they cannot be listed. */
async function filesAt(disk: Disk, path: string): Promise<readonly string[] | string> {
  try {
    const names = await disk.list(path);
    if (names.length > FILES_MAX) return `more than ${FILES_MAX} files`;
    return names.map((name) => `${path.replace(/(?<!\/)\/+$/, '')}/${name}`);
  } catch (error) {
    if (codeOf(error) === 'ENOTDIR') return [path];
    return fileErrorText('open', path, error);
  }
}

async function readOne(
  disk: Disk,
  path: string,
  format: ConfigFormat | undefined,
): Promise<(ReturnType<typeof parseSource> & { readonly isEmpty?: boolean }) | undefined> {
  try {
    const read = textOfFile(await disk.readFile(path));
    if (!read.ok) return malformed(path, `At ${read.line}:${read.column}: illegal UTF-8 encoding`);
    const parsed = parseSource(path, read.text, format ?? formatOfText(read.text));
    return { ...parsed, isEmpty: read.text.trim() === '' };
  } catch (error) {
    if (codeOf(error) === 'EISDIR') return undefined;
    const text = `config: ReadFile failed on ${path}: ${fileErrorText('open', path, error)}`;
    return { fragment: new Map(), issues: [fileIssue('file.unreadable', path, text)] };
  }
}

function skipped(name: string): string {
  return `skipping file ${name}, extension must be .hcl or .json, or config format must be set`;
}

function formatOf(name: string): ConfigFormat | undefined {
  if (name.endsWith('.json')) return 'json';
  return name.endsWith('.hcl') ? 'hcl' : undefined;
}

/** Settings in JSON are one object, and those in HCL begin with a key or a comment. */
function formatOfText(text: string): ConfigFormat {
  return text.trimStart().startsWith('{') ? 'json' : 'hcl';
}

function codeOf(error: unknown): unknown {
  return (error as { readonly code?: unknown } | null)?.code;
}
