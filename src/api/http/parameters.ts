/**
 * What becomes of a URL parameter that has no effect on its route. Clients add their common options
 * to every request, so most are only named in a header and in the log. Those without which the
 * request would read or write more than was asked are refused.
 */

import { type HttpAnswer, type HttpRequest, prefixedBadRequest } from './message.ts';
import { refuseNamespace } from './options.ts';
import { NO_QUERY } from './query.ts';
import { ROUTE_PARAMETERS } from './route-parameters.ts';
import type { Route } from './router.ts';

const IGNORED_HEADER = 'X-Mobius-Ignored-Parameters';

/** `scopes.ts` refuses the last three if they name anything but this cluster. */
const EVERYWHERE = ['token', 'pretty', 'peer', 'partition', 'sameness-group'];
/** The client chooses the names, so the header has limits. */
const SHOWN = { namesMax: 8, lengthMax: 64 };
const NOTHING: readonly string[] = [];

/** The routes with their parameters. A route that the table lacks takes none. */
export function withParameters<Context>(
  routes: readonly Route<Context>[],
): readonly Route<Context>[] {
  return routes.map((route) => {
    const listed = ROUTE_PARAMETERS[route.path.slice('/v1/'.length)] ?? '';
    if (listed === '*') return route;
    const sets = route.methods.map((method) => {
      const names = typeof listed === 'string' ? listed : (listed[method] ?? '');
      return [method, new Set([...EVERYWHERE, ...names.split(' ').filter(Boolean)])] as const;
    });
    return { ...route, parameters: new Map(sets) };
  });
}

/** The names of the parameters without effect. Throws an HttpError (400) for one that is refused. */
export function ignoredParameters(
  { path, parameters }: Pick<Route<never>, 'path' | 'parameters'>,
  http: HttpRequest,
  ownDatacenter = '',
): readonly string[] {
  const { query, method } = http;
  const taken = query === NO_QUERY ? undefined : parameters?.get(method);
  if (taken === undefined) return NOTHING;
  let ignored: string[] | undefined;
  for (const name of query.names()) {
    if (taken.has(name)) continue;
    const value = query.get(name);
    // These ask for what happens without them.
    if (value === '' && (name === 'filter' || name === 'ns' || name === 'dc')) continue;
    if (name === 'dc' && value === ownDatacenter) continue;
    if (name === 'filter') throw refusal(name, `${method} ${path} has no filter`);
    if (name === 'cas' && method !== 'GET')
      throw refusal(name, `${method} ${path} compares no index`);
    if (name === 'ns' && value !== 'default' && path.startsWith('/v1/acl/')) refuseNamespace(http);
    ignored ??= [];
    // The escapes keep line breaks out of the header.
    if (ignored.length < SHOWN.namesMax) ignored.push(escaped(name));
  }
  return ignored ?? NOTHING;
}

export function withIgnored(answer: HttpAnswer, names: readonly string[]): HttpAnswer {
  if (names.length === 0) return answer;
  return { ...answer, headers: { ...answer.headers, [IGNORED_HEADER]: names.join(', ') } };
}

function escaped(name: string): string {
  return encodeURIComponent(name).slice(0, SHOWN.lengthMax);
}

function refusal(name: string, why: string): Error {
  return prefixedBadRequest(`unsupported parameter "${name}": ${why}`);
}
