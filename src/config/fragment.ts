/**
 * Checks one source of configuration against the known keys, and merges sources: a later scalar
 * replaces the earlier one, lists are appended, maps merge by key, objects field by field.
 */

import { isDefinitionKey, readDefinitions } from './definitions.ts';
import { type ConfigIssue, fileIssue } from './issues.ts';
import { CONFIG_KEYS, CONFIG_OBJECTS, type KeyKind } from './keys.ts';
import { isObject, notList, notMap, unconvertible } from './type-words.ts';

/** Dotted key → value of the key's type. */
export type Fragment = ReadonlyMap<string, unknown>;

/** The settings of one source, and its name: a file, or the command line. */
export interface NamedFragment {
  readonly source: string;
  readonly fragment: Fragment;
}

export interface CheckedFragment {
  readonly fragment: Fragment;
  readonly issues: readonly ConfigIssue[];
}

/** The blocks of these keys add up over all files. `port-blocks.ts` reads them. */
export const LABELLED_BLOCKS = ['expose', 'reach', 'follow'];

/** The Go type to which each decoder converts a number. */
const NUMBERS = { hcl: 'int', json: 'float64' } as const;

/** Checks the parsed content of a file. `file` is named in the issues. Keys match in any case. */
export function checkFragment(
  file: string,
  content: unknown,
  format: 'hcl' | 'json' = 'hcl',
): CheckedFragment {
  const fragment = new Map<string, unknown>();
  const issues: ConfigIssue[] = [];
  if (!isObject(content)) {
    issues.push(fileIssue('file.malformed', file, 'the content is not an object'));
    return { fragment, issues };
  }
  const unknown: ConfigIssue[] = [];
  const invalid: ConfigIssue[] = [];
  const takeDefinitions = (key: string, written: string, value: unknown): void => {
    const read = readDefinitions({ file, key, written, format }, value);
    issues.push(...read.wrong);
    unknown.push(...read.unknown);
    invalid.push(...read.invalid);
    fragment.set(key, mergeValue(key, fragment.get(key), read.definitions));
  };
  const visit = (prefix: string, holder: Readonly<Record<string, unknown>>): void => {
    for (const [name, value] of Object.entries(holder)) {
      const written = prefix === '' ? name : `${prefix}.${name}`;
      const key = written.toLowerCase();
      const kind = CONFIG_KEYS.get(key)?.kind;
      if (isDefinitionKey(key)) takeDefinitions(key, written, value);
      else if (LABELLED_BLOCKS.includes(key)) {
        fragment.set(key, mergeValue(key, fragment.get(key), [value ?? []].flat()));
      } else if (kind !== undefined) {
        const text = store(fragment, key, kind, value, format);
        if (text !== undefined) issues.push(fileIssue('type.wrong', file, text, key));
      } else if (CONFIG_OBJECTS.has(key)) {
        const object = Array.isArray(value) && value.length === 1 ? value[0] : value;
        if (isObject(object)) visit(key, object);
        else if (object !== null)
          issues.push(fileIssue('type.wrong', file, notMap(key, value, NUMBERS[format]), key));
      } else {
        unknown.push(fileIssue('key.unknown', file, `invalid config key ${written}`, key));
      }
    }
  };
  visit('', content);
  // Wrong types are reported before unknown keys, as in Consul.
  if (issues.length > 0) return { fragment, issues };
  return { fragment, issues: unknown.length > 0 ? unknown : invalid };
}

/** Merges `fragments`; later ones override earlier ones. */
export function mergeFragments(fragments: readonly Fragment[]): Fragment {
  const merged = new Map<string, unknown>();
  for (const fragment of fragments) {
    for (const [key, value] of fragment) merged.set(key, mergeValue(key, merged.get(key), value));
  }
  return merged;
}

function mergeValue(key: string, before: unknown, value: unknown): unknown {
  const kind = CONFIG_KEYS.get(key)?.kind;
  if (before === undefined) return value;
  if (kind === 'list' || Array.isArray(before)) {
    return [...(before as unknown[]), ...(Array.isArray(value) ? value : [value])];
  }
  if (kind === 'map') return { ...(before as object), ...(value as object) };
  return value;
}

/** Stores a checked value; returns the issue if the value is invalid. */
function store(
  fragment: Map<string, unknown>,
  key: string,
  kind: KeyKind,
  written: unknown,
  format: 'hcl' | 'json',
): string | undefined {
  if (written === null) return undefined;
  // The first release wanted a text here. The key has no effect, and causes a warning.
  if (key === 'non_voting_server' && typeof written === 'string') {
    return store(fragment, key, kind, written === 'true', format);
  }
  const given = kind === 'list' || kind === 'map' ? withoutNulls(written) : written;
  const problem = problemOf(key, kind, given, NUMBERS[format]);
  if (problem !== undefined) return problem;
  fragment.set(key, unwrapped(kind, given));
  return undefined;
}

/** Go reads a `null` inside a list or map of strings as an empty string. */
function withoutNulls(value: unknown): unknown {
  if (value === null) return '';
  if (Array.isArray(value)) return value.map(withoutNulls);
  if (!isObject(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, inner]) => [name, withoutNulls(inner)]),
  );
}

/** HCL writes a block as a list of one element. */
function unwrapped(kind: KeyKind, value: unknown): unknown {
  if (kind !== 'map' || !Array.isArray(value)) return value;
  return Object.assign({}, ...value);
}

/** Returns the error text if the type is wrong. `number` is one of `NUMBERS`. */
function problemOf(
  key: string,
  kind: KeyKind,
  value: unknown,
  number: 'int' | 'float64',
): string | undefined {
  const mismatch = (path: string, wanted: string, item: unknown): string =>
    unconvertible(path, wanted, item, number);
  switch (kind) {
    case 'string':
    case 'duration':
      return typeof value === 'string' ? undefined : mismatch(key, 'string', value);
    case 'bool':
      return typeof value === 'boolean' ? undefined : mismatch(key, 'bool', value);
    case 'int':
      return Number.isInteger(value) ? undefined : mismatch(key, 'int', value);
    case 'float':
      return typeof value === 'number' ? undefined : mismatch(key, 'float64', value);
    case 'list': {
      if (!Array.isArray(value)) {
        return notList(key, value);
      }
      const at = value.findIndex((item) => typeof item !== 'string');
      return at < 0 ? undefined : mismatch(`${key}[${at}]`, 'string', value[at]);
    }
    case 'map':
      return mapProblem(key, Array.isArray(value) ? value : [value], number);
    case 'opaque':
      return undefined;
  }
}

function mapProblem(
  key: string,
  parts: readonly unknown[],
  number: 'int' | 'float64',
): string | undefined {
  for (const part of parts) {
    if (!isObject(part)) return notMap(key, part, number);
    for (const [name, value] of Object.entries(part)) {
      if (typeof value !== 'string')
        return unconvertible(`${key}[${name}]`, 'string', value, number);
    }
  }
  return undefined;
}
