/** Requests to the API of an agent, checked against the descriptions of its operations. */

import type { Operations } from './api-types.ts';

export type OperationKey = keyof Operations;
/** The names in the path, and the URL parameters. */
export type ValuesOf<Key extends OperationKey> = Operations[Key]['values'];
export type BodyOf<Key extends OperationKey> = Operations[Key]['body'];
export type ReplyOf<Key extends OperationKey> = Operations[Key]['reply'];

/** A path with its query. Its type says what JSON the agent answers there. */
export type Target<Reply> = string & { readonly reply?: Reply };

export type Verb = 'GET' | 'PUT' | 'POST' | 'DELETE';

export type Parameters = Readonly<Record<string, string | number | boolean | undefined>>;

/** The values may be left out if the path has no names. */
type Given<Key extends OperationKey> = Key extends `${string}{${string}`
  ? [values: ValuesOf<Key>]
  : [values?: ValuesOf<Key>];

export function verbOf(key: OperationKey): Verb {
  return key.slice(0, key.indexOf(' ')) as Verb;
}

/** The target of a request. Names and parameters are escaped. */
export function api<Key extends OperationKey>(
  key: Key,
  ...given: Given<Key>
): Target<ReplyOf<Key>> {
  return targetOf(key, given[0] ?? {});
}

/** As `api`, for callers that have checked the values themselves. */
export function targetOf(key: OperationKey, values: object): string {
  const { path, query } = placed(key, values);
  return withQuery(path, query);
}

/** The path with its names, and the values that are left for its query. */
export function placed(key: OperationKey, values: object): { path: string; query: Parameters } {
  const query = new Map(Object.entries(values));
  const path = key.slice(key.indexOf(' ') + 1).replace(/\{(\w+)\}/g, (_, name: string) => {
    const value = encodeURIComponent(query.get(name));
    query.delete(name);
    return value;
  });
  return { path, query: Object.fromEntries(query) };
}

/** `path` with a query. `true` gives a bare name; `false`, `undefined` and '' are left out. */
export function withQuery(path: string, parameters: Parameters): string {
  const query = Object.entries(parameters)
    .filter(([, value]) => value !== undefined && value !== false && value !== '')
    .map(([name, value]) => (value === true ? name : `${name}=${encodeURIComponent(`${value}`)}`));
  if (query.length === 0) return path;
  return `${path}${path.includes('?') ? '&' : '?'}${query.join('&')}`;
}
