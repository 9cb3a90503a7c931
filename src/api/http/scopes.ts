/**
 * Parameters with which later versions of Consul direct a request to other data: a sameness group
 * or a partition. Ignoring one would read or write the data of this cluster.
 */

import { type HttpRequest, prefixedBadRequest } from './message.ts';
import { NO_QUERY, type Query } from './query.ts';

/** Each with the values that stand for the data of this cluster. */
const PARAMETERS: readonly (readonly [name: string, own: readonly string[], lacks: string])[] = [
  ['sameness-group', [''], 'sameness groups'],
  ['partition', ['', 'default'], 'admin partitions'],
];

/** Throws an HttpError (400). Namespaces are refused by the routes, with Consul's texts. */
export function refuseOtherScopes(query: Query, headers: HttpRequest['headers']): void {
  const partition = headers['x-consul-partition'];
  if (partition !== undefined && partition !== '' && partition !== 'default') {
    throw refusal('X-Consul-Partition', 'admin partitions');
  }
  if (query === NO_QUERY) return;
  for (const [name, own, lacks] of PARAMETERS) {
    if (query.has(name) && !own.includes(query.get(name))) throw refusal(name, lacks);
  }
}

function refusal(name: string, lacks: string): Error {
  return prefixedBadRequest(`unsupported parameter "${name}": mobius has no ${lacks}`);
}
