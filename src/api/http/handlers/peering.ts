/**
 * `/v1/peering…` (since Consul 1.13): this cluster has no peers. Clients that first list the peers
 * get an empty list; only requests for a new peering are refused.
 */

import { any, list } from '../../../model/json/output.ts';
import type { HttpContext } from '../context.ts';
import {
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { LIST_FILTER, text } from '../parameters.ts';

/** The headers of a list that was never written. */
const EMPTY_META = {
  'X-Consul-Index': '1',
  'X-Consul-Knownleader': 'true',
  'X-Consul-Lastcontact': '0',
};

const UNNAMED = 'Must specify a name to fetch.';
const NEW_PEERING: Operation = {
  says: 'Fails as in a Consul whose peering is disabled.',
  handler: create,
};

export const PEERING_ROUTES = routesOf({
  'GET /v1/peerings': { says: 'Lists the peers: there are none.', reply: list(any), handler: none },
  'GET /v1/exported-services': {
    says: 'Lists the services for peers: there are none.',
    parameters: LIST_FILTER,
    reply: list(any),
    handler: none,
  },
  'GET /v1/imported-services': {
    says: 'Lists the services of peers: there are none.',
    parameters: LIST_FILTER,
    reply: list(any),
    handler: none,
  },
  'POST /v1/peering/token': NEW_PEERING,
  'POST /v1/peering/establish': NEW_PEERING,
  'GET /v1/peering/{name}': {
    says: 'Answers 404, because there are no peers.',
    unnamed: UNNAMED,
    handler: one,
  },
  'DELETE /v1/peering/{name}': {
    says: 'Does nothing, because there are no peers.',
    unnamed: UNNAMED,
    handler: one,
  },
  'GET /v1/internal/ui/exported-services': {
    says: 'Lists the services for one peer: there are none.',
    parameters: { peer: text('The name of the peer.') },
    reply: list(any),
    handler: exported,
  },
});

function none(): HttpAnswer {
  return jsonAnswer('[]', EMPTY_META);
}

/** The services that a peer may use (since Consul 1.14). */
async function exported({ query }: HttpRequest): Promise<HttpAnswer> {
  if (query.get('peer') === '') throw new Error('must provide PeerName');
  return jsonAnswer('[]', EMPTY_META);
}

async function one(http: HttpRequest, _context: HttpContext, name: string): Promise<HttpAnswer> {
  if (http.method === 'DELETE') return emptyAnswer();
  throw new HttpError(404, `Peering not found for ${JSON.stringify(name)}`);
}

/** The error of a Consul server whose peering is disabled. */
async function create(): Promise<never> {
  throw new Error(
    'rpc error: code = FailedPrecondition desc = peering must be enabled to use this endpoint',
  );
}
