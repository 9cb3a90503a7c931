/**
 * The URL parameters that many operations have, and what becomes of one that has no effect on its
 * route. Clients add their common options to every request, so most are only named in a header and
 * in the log. Those without which the request would read or write more than was asked are refused.
 */

import { type HttpAnswer, type HttpRequest, prefixedBadRequest } from './message.ts';
import { refuseNamespace } from './options.ts';
import { NO_QUERY } from './query.ts';
import type { Route } from './router.ts';

const IGNORED_HEADER = 'X-Mobius-Ignored-Parameters';

/** `scopes.ts` refuses the last two if they name anything but this cluster. */
export const EVERYWHERE = ['token', 'pretty', 'partition', 'sameness-group'];
/** The client chooses the names, so the header has limits. */
const SHOWN = { namesMax: 8, lengthMax: 64 };
const NOTHING: readonly string[] = [];
/** Routes that would act on the default namespace in place of the one that `ns` names. */
const NAMESPACED = /^\/v1\/(acl\/|catalog\/(de)?register$|agent\/connect\/ca\/leaf\/)/;

export interface Parameter {
  /** `flag`: its presence counts. `texts`: it may be repeated. */
  readonly type: 'flag' | 'text' | 'texts' | 'whole';
  readonly says: string;
  /** Set if its value may be a secret, or is a user's free text: the audit stream leaves it out. */
  readonly isWithheld?: true;
}

export type Parameters = Readonly<Record<string, Parameter>>;

export const flag = (says: string): Parameter => ({ type: 'flag', says });
export const text = (says: string): Parameter => ({ type: 'text', says });
export const withheld = (says: string): Parameter => ({ type: 'text', says, isWithheld: true });
export const texts = (says: string): Parameter => ({ type: 'texts', says });
export const whole = (says: string): Parameter => ({ type: 'whole', says });

export const DC = { dc: text('The datacenter, if it is not that of the agent.') };
/** A read that a server answers. */
export const ASK = {
  ...DC,
  stale: flag('Any server may answer, also without a leader.'),
  consistent: flag('The leadership is verified before the answer.'),
  leader: flag('The usual consistency, even if `discovery_max_stale` is set.'),
};
export const BLOCKING = {
  index: whole('Wait until `X-Consul-Index` differs from this.'),
  wait: text('How long to wait at most, such as `30s`.'),
};
/** A blocking query. */
export const READ = {
  ...ASK,
  max_stale: text('Any server may answer that is at most so far behind, such as `5s`.'),
  ...BLOCKING,
};
export const CACHED = { cached: flag('The cache of the agent may answer.') };
export const LIST_FILTER = {
  filter: withheld('Only the items for which this expression is true.'),
};
export const NEAR = { near: text('Sort by the round trip from this node, or from `_agent`.') };
export const PEER = { peer: text('Read what is imported from this peer.') };
export const CAS = {
  cas: whole('Write only if `ModifyIndex` is still this; 0: only if there is none.'),
};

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
    if (value === '' && ['filter', 'ns', 'dc', 'peer'].includes(name)) continue;
    if (name === 'dc' && value === ownDatacenter) continue;
    if (name === 'filter') throw refusal(name, `${method} ${path} has no filter`);
    if (name === 'peer') throw refusal(name, `${method} ${path} has no data of peers`);
    if (name === 'cas' && method !== 'GET')
      throw refusal(name, `${method} ${path} compares no index`);
    if (name === 'ns' && value !== 'default' && NAMESPACED.test(path)) refuseNamespace(http);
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
