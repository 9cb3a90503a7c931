/** `/v1/discovery-chain/:service` */

import { MESH_GATEWAY_MODES, MeshGatewayConfig } from '../../../model/catalog/service-parts.ts';
import type {
  CompiledDiscoveryChain,
  DiscoveryChainRequest,
} from '../../../model/discovery-chain/discovery-chain.ts';
import {
  duration,
  type InputOf,
  object as objectInput,
  str as strInput,
} from '../../../model/json/input.ts';
import { nullable, object } from '../../../model/json/output.ts';
import { inputOf } from '../../../model/json/record-input.ts';
import { DISCOVERY_CHAIN_GET } from '../../../rpc/methods/discovery-chain.ts';
import type { HttpContext } from '../context.ts';
import { chainJson } from '../json/objects.ts';
import {
  badRequest,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { refuseNamespace } from '../options.ts';
import { CACHED, READ, text } from '../parameters.ts';
import { answerRead } from '../read.ts';
import { decodedText } from './body.ts';

const overridesInput = objectInput(
  {
    OverrideMeshGateway: inputOf(MeshGatewayConfig),
    OverrideProtocol: strInput,
    OverrideConnectTimeout: duration,
  },
  { name: 'discoveryChainReadRequest', unknown: 'refuse values' },
);
const replyJson = object<{ readonly Chain: CompiledDiscoveryChain | null }>({
  Chain: nullable(chainJson),
});

export const DISCOVERY_CHAIN_ROUTES = routesOf(
  {
    'GET /v1/discovery-chain/{service}': {
      says: 'Shows how requests to a service are routed.',
      rpc: DISCOVERY_CHAIN_GET,
      handler: chain,
    },
    'POST /v1/discovery-chain/{service}': {
      says: 'Shows how requests to a service are routed with the settings of an upstream.',
      body: overridesInput,
      rpc: DISCOVERY_CHAIN_GET,
      handler: chain,
    },
  },
  {
    parameters: {
      ...READ,
      ...CACHED,
      'compile-dc': text('The datacenter that the requests come from.'),
    },
    check: refuseNamespace,
    unnamed: 'Bad request: Missing chain name',
    reply: replyJson,
  },
);

async function chain(http: HttpRequest, context: HttpContext, Name: string): Promise<HttpAnswer> {
  const overrides = http.method === 'POST' ? await overridesOf(http) : overridesInput.zero();
  return answerRead(http, context, {
    failedMeta: 'sent',
    consistency: 'sent',
    cached: 'offered',
    method: DISCOVERY_CHAIN_GET,
    request: ({ datacenter, options }): DiscoveryChainRequest => ({
      ...options,
      Filter: '',
      ...overrides,
      Name,
      EvaluateInDatacenter: http.query.get('compile-dc'),
      EvaluateInNamespace: 'default',
      EvaluateInPartition: namesPartition(http) ? 'default' : null,
      Datacenter: datacenter,
    }),
    answer: ({ Chain }, headers) => jsonAnswer(replyJson.text({ Chain }), headers),
  });
}

/** Such a client expects the IDs of Consul 1.11 and later, which have the partition in them. */
function namesPartition({ query, headers }: HttpRequest): boolean {
  return query.has('partition') || headers['x-consul-partition'] !== undefined;
}

async function overridesOf(http: HttpRequest): Promise<InputOf<typeof overridesInput>> {
  const text = (await http.body()).toString('utf8');
  const overrides = decodedText(text, overridesInput, (violation) =>
    prefixedBadRequest(violation.replace(/^Request decode failed/, 'Request decoding failed')),
  );
  if (!MESH_GATEWAY_MODES.has(overrides.OverrideMeshGateway.Mode)) {
    throw badRequest('Invalid OverrideMeshGateway.Mode parameter');
  }
  return overrides;
}
