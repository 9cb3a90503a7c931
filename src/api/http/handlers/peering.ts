/**
 * `/v1/peering…` (since Consul 1.13): this cluster has no peers. Clients that first list the peers
 * get an empty list; only requests for a new peering are refused.
 */

import type { HttpContext } from '../context.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import type { Route } from '../router.ts';
import { rest } from './path.ts';

const ONE = '/v1/peering/';
/** The headers of a list that was never written. */
const EMPTY_META = {
  'X-Consul-Index': '1',
  'X-Consul-Knownleader': 'true',
  'X-Consul-Lastcontact': '0',
};

export const PEERING_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/peerings', methods: ['GET'], handler: none },
  { path: '/v1/exported-services', methods: ['GET'], handler: none },
  { path: '/v1/imported-services', methods: ['GET'], handler: none },
  { path: '/v1/peering/token', methods: ['POST'], handler: create },
  { path: '/v1/peering/establish', methods: ['POST'], handler: create },
  { path: ONE, methods: ['GET', 'DELETE'], handler: one },
  { path: '/v1/internal/ui/exported-services', methods: ['GET'], handler: exported },
];

function none(): HttpAnswer {
  return jsonAnswer('[]', EMPTY_META);
}

/** The services that a peer may use (since Consul 1.14). */
async function exported({ query }: HttpRequest): Promise<HttpAnswer> {
  if (query.get('peer') === '') throw new Error('must provide PeerName');
  return jsonAnswer('[]', EMPTY_META);
}

async function one(http: HttpRequest): Promise<HttpAnswer> {
  const name = rest(http.path, ONE);
  if (name === '') throw badRequest('Must specify a name to fetch.');
  if (http.method === 'DELETE') return emptyAnswer();
  throw new HttpError(404, `Peering not found for ${JSON.stringify(name)}`);
}

/** The error of a Consul server whose peering is disabled. */
async function create(): Promise<never> {
  throw new Error(
    'rpc error: code = FailedPrecondition desc = peering must be enabled to use this endpoint',
  );
}
