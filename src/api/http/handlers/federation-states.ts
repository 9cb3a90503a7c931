/** `/v1/internal/federation-states…` */

import { list, map } from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/federation-state.ts';
import type { HttpContext } from '../context.ts';
import {
  federationStateJson,
  federationStateResponseJson,
  storedEntryJson,
} from '../json/objects.ts';
import { emptyAnswer, type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { wholeDatacenter } from '../options.ts';
import { READ } from '../parameters.ts';
import { read } from '../plain-operations.ts';
import { answerRead } from '../read.ts';

const statesJson = list(federationStateJson);
const gatewaysJson = map(list(storedEntryJson), '{}');
const STATES_READ = { failedMeta: 'sent' } as const;

export const FEDERATION_STATE_ROUTES = routesOf({
  'GET /v1/internal/federation-states': read({
    ...STATES_READ,
    says: 'Lists the federation states of all datacenters.',
    rpc: method.FEDERATION_STATE_LIST,
    fields: ({ http, context }) => wholeDatacenter(http, context),
    reply: statesJson,
    shows: ({ States }) => States,
  }),
  'GET /v1/internal/federation-states/mesh-gateways': read({
    ...STATES_READ,
    says: 'Lists the mesh gateways of each datacenter.',
    rpc: method.FEDERATION_STATE_LIST_MESH_GATEWAYS,
    fields: ({ http, context }) => wholeDatacenter(http, context),
    reply: gatewaysJson,
    shows: ({ DatacenterNodes }) => DatacenterNodes,
  }),
  'GET /v1/internal/federation-state/{datacenter}': {
    says: 'Shows the federation state of a datacenter.',
    parameters: READ,
    unnamed: 'Bad request: Missing datacenter name',
    rpc: method.FEDERATION_STATE_GET,
    reply: federationStateResponseJson,
    handler: state,
  },
});

async function state(http: HttpRequest, context: HttpContext, name: string): Promise<HttpAnswer> {
  if (name.includes('/')) return emptyAnswer(404);
  return answerRead(http, context, {
    ...STATES_READ,
    method: method.FEDERATION_STATE_GET,
    request: ({ datacenter, options }) => ({
      ...options,
      Filter: '',
      Datacenter: name,
      TargetDatacenter: datacenter,
    }),
    answer: (reply, headers) =>
      reply.State === null
        ? emptyAnswer(404)
        : jsonAnswer(federationStateResponseJson.text(reply), headers),
  });
}
