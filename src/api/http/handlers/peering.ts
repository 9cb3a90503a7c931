/** `/v1/peering…`: the peerings of this datacenter, and what they export and import. */

import { textOf } from '../../../base/errors/text.ts';
import { QueryMeta, type QueryOptions } from '../../../model/blocks.ts';
import { filterFields } from '../../../model/filter/fields.ts';
import * as input from '../../../model/json/input.ts';
import { anyObject, bool, list, object, str } from '../../../model/json/output.ts';
import { jsonOf } from '../../../model/json/record-output.ts';
import {
  ImportedService,
  PeerRoute,
  ResolvedExport,
} from '../../../model/peering/peer-services.ts';
import { PEER_UNREACHED, TOKEN_SPENT } from '../../../model/peering/peering.ts';
import type { RecordCodec } from '../../../model/record.ts';
import { isUnknownMethod } from '../../../rpc/errors.ts';
import type { RpcMethod } from '../../../rpc/method.ts';
import { INTERNAL_EXPORTED_SERVICES_FOR_PEER } from '../../../rpc/methods/internal.ts';
import * as method from '../../../rpc/methods/peering.ts';
import type { HttpContext } from '../context.ts';
import { filterRows } from '../filtered-rows.ts';
import { peeringJson, trustBundleJson } from '../json/peering.ts';
import { serviceSummaryJson } from '../json/ui-summary.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { type Description, type Operation, routesOf } from '../operation.ts';
import { datacenterOf, metaHeaders, peerField, querySource, tokenOf } from '../options.ts';
import { LIST_FILTER, READ, text } from '../parameters.ts';
import { read } from '../plain-operations.ts';
import { type Answerer, answerRead, shown } from '../read.ts';
import { Summaries } from '../ui-summary.ts';
import { decodedBody } from './body.ts';

const UNNAMED = 'Must specify a name to fetch.';

/** A peering belongs to the datacenter of the agent. */
const { dc: _, ...LOCAL_READ } = READ;

const COMMON = { PeerName: input.str, Partition: input.str, Meta: input.map(input.str) };
const tokenInput = input.object(
  { ...COMMON, ServerExternalAddresses: input.list(input.str) },
  { name: 'PeeringGenerateTokenRequest', unknown: 'refuse' },
);
const establishInput = input.object(
  { ...COMMON, PeeringToken: input.str },
  { name: 'PeeringEstablishRequest', unknown: 'refuse' },
);

const tokenJson = object<{ readonly PeeringToken: string }>({ PeeringToken: str });
const peeringsJson = list(peeringJson);
const bundlesJson = list(trustBundleJson);
const routesJson = list(jsonOf(PeerRoute));
const exportsJson = list(jsonOf(ResolvedExport));
const importsJson = list(jsonOf(ImportedService));

export const PEERING_ROUTES = routesOf(
  {
    'POST /v1/peering/token': {
      says: 'Makes the token with which another cluster establishes a peering.',
      rpc: method.PEERING_TOKEN,
      body: tokenInput,
      reply: tokenJson,
      handler: generateToken,
    },
    'POST /v1/peering/establish': {
      says: 'Establishes a peering with the token of another cluster.',
      rpc: method.PEERING_ESTABLISH,
      body: establishInput,
      reply: anyObject,
      handler: establish,
    },
    'GET /v1/peerings': {
      says: 'Lists the peerings.',
      parameters: LOCAL_READ,
      rpc: method.PEERING_LIST,
      reply: peeringsJson,
      handler: (http, context) =>
        orEmpty('[]', () =>
          localRead(
            http,
            context,
            method.PEERING_LIST,
            {},
            shown(peeringsJson, ({ Peerings }) => Peerings),
          ),
        ),
    },
    'GET /v1/peering/{name}': {
      says: 'Shows a peering, and why it fails if it does.',
      parameters: LOCAL_READ,
      unnamed: UNNAMED,
      rpc: method.PEERING_READ,
      reply: peeringJson,
      handler: (http, context, Name) =>
        localRead(http, context, method.PEERING_READ, { Name }, ({ Peering }, headers) => {
          if (Peering !== null) return jsonAnswer(peeringJson.text(Peering), headers);
          throw new HttpError(404, `Peering not found for ${JSON.stringify(Name)}`, headers);
        }),
    },
    'DELETE /v1/peering/{name}': {
      says: 'Ends a peering, and removes its imports on both sides.',
      unnamed: UNNAMED,
      rpc: method.PEERING_DELETE,
      async handler(http, { rpc, agent }, Name) {
        await rpc.call(method.PEERING_DELETE, { Name, Token: tokenOf(http, agent) }, http.signal);
        return emptyAnswer();
      },
    },
    'GET /v1/exported-services': {
      says: 'Lists the exported services with their peers.',
      reply: exportsJson,
      ...serviceList(method.PEERING_EXPORTS, ResolvedExport, (all) => exportsJson.text(all)),
    },
    'GET /v1/imported-services': {
      says: 'Lists the imported services with their peers.',
      reply: importsJson,
      ...serviceList(method.PEERING_IMPORTS, ImportedService, (all) => importsJson.text(all)),
    },
    'GET /v1/internal/peering/routes': {
      says: 'Lists what the built-in gateway carries for peers.',
      parameters: LOCAL_READ,
      rpc: method.PEERING_ROUTES,
      reply: routesJson,
      handler: (http, context) =>
        orEmpty('[]', () =>
          localRead(
            http,
            context,
            method.PEERING_ROUTES,
            {},
            shown(routesJson, ({ Routes }) => Routes),
          ),
        ),
    },
    'GET /v1/internal/peering/inheritance': {
      says: 'Says whether a deleted peer has left exports.',
      parameters: { ...LOCAL_READ, name: text('Its name.') },
      rpc: method.PEERING_INHERITANCE,
      reply: bool,
      handler: (http, context) =>
        localRead(
          http,
          context,
          method.PEERING_INHERITANCE,
          { Name: http.query.get('name') },
          shown(bool, ({ HasLeftExports }) => HasLeftExports),
        ),
    },
    'GET /v1/internal/peering/roots': {
      says: 'Lists the roots of peers, for the built-in sidecar.',
      parameters: {
        ...LOCAL_READ,
        service: text('Only those of the peers that may call this service.'),
      },
      rpc: method.PEERING_TRUST_BUNDLES,
      reply: bundlesJson,
      handler: (http, context) => {
        const ServiceName = http.query.get('service');
        const fields = { ServiceName, Kind: ServiceName === '' ? 'mesh-gateway' : '' };
        const answer = shown(bundlesJson, (reply: Bundles) => reply.Bundles);
        return orEmpty('[]', () =>
          localRead(http, context, method.PEERING_TRUST_BUNDLES, fields, answer),
        );
      },
    },
  },
  { check: refuseOtherDatacenter },
).concat(
  routesOf({
    'GET /v1/internal/ui/exported-services': read({
      says: 'Lists the services for one peer.',
      parameters: { peer: text('The name of the peer.') },
      rpc: INTERNAL_EXPORTED_SERVICES_FOR_PEER,
      fields: ({ http, context }) => {
        const peer = peerField(http);
        if (peer.PeerName === '') throw badRequest('must provide PeerName: add ?peer=NAME');
        const Source = querySource(http, context.agent.own);
        return { ServiceKind: '', UseServiceKind: false, NodesOnly: false, Source, ...peer };
      },
      reply: list(serviceSummaryJson),
      shows: ({ Services }, http, { agent }) => {
        const summaries = new Summaries();
        summaries.names = (Services ?? []).map(({ Name }) => Name);
        for (const name of summaries.names) summaries.add(name);
        return Array.from(summaries, (one) => ({ ...one, Datacenter: datacenterOf(http, agent) }));
      },
    }),
  }),
);

type Bundles = ReturnType<typeof method.PEERING_TRUST_BUNDLES.reply.zero>;

/** Consul ignores `dc`, and so changes the peerings of another datacenter than the one that is meant. */
function refuseOtherDatacenter(http: HttpRequest, { agent }: HttpContext): void {
  const asked = datacenterOf(http, agent);
  if (asked === agent.own.datacenter) return;
  throw badRequest(
    `Each datacenter has its own peerings: ask an agent of ${JSON.stringify(asked)}.`,
  );
}

function localRead<Fields extends object, Reply extends QueryMeta>(
  http: HttpRequest,
  context: HttpContext,
  rpc: RpcMethod<QueryOptions & Fields, Reply>,
  fields: Fields,
  answer: Answerer<NoInfer<Reply>>,
): HttpAnswer | Promise<HttpAnswer> {
  return answerRead(http, context, {
    method: rpc,
    request: ({ options }) => ({ ...options, Filter: '', ...fields }),
    answer,
  });
}

/** For lists that are empty where the servers are too old to have peers. */
async function orEmpty(
  empty: string,
  answer: () => HttpAnswer | Promise<HttpAnswer>,
): Promise<HttpAnswer> {
  try {
    return await answer();
  } catch (error) {
    if (!isUnknownMethod(textOf(error))) throw error;
    return jsonAnswer(empty, metaHeaders(QueryMeta.of({ KnownLeader: true })));
  }
}

function serviceList<Row>(
  rpc: RpcMethod<QueryOptions, QueryMeta & { readonly Services: readonly Row[] }>,
  row: RecordCodec<Row>,
  json: (rows: readonly Row[]) => string,
): Required<Pick<Description, 'parameters' | 'rpc'>> & Pick<Operation, 'handler'> {
  return {
    parameters: { ...LOCAL_READ, ...LIST_FILTER },
    rpc,
    async handler(http, context) {
      const filter = (rows: readonly Row[]) =>
        filterRows(http, context.clock, rows, filterFields(row));
      // An invalid filter is refused before any wait.
      await filter([]);
      return localRead(http, context, rpc, {}, async ({ Services }, headers) =>
        jsonAnswer(json(await filter(Services)), headers),
      );
    },
  };
}

function requireNoPartition(partition: string): void {
  if (partition === '' || partition === 'default') return;
  throw badRequest('Partition can only be "default": mobius has no admin partitions');
}

async function generateToken(http: HttpRequest, { rpc, agent }: HttpContext): Promise<HttpAnswer> {
  const { PeerName, Partition, Meta, ServerExternalAddresses } = await decodedBody(
    http,
    tokenInput,
  );
  requireNoPartition(Partition);
  if (PeerName === '') {
    throw badRequest('PeerName is required in the payload when generating a new peering token.');
  }
  const request = {
    PeerName,
    Meta,
    ServerExternalAddresses: ServerExternalAddresses ?? [],
    Token: tokenOf(http, agent),
  };
  return jsonAnswer(tokenJson.text(await rpc.call(method.PEERING_TOKEN, request, http.signal)));
}

async function establish(http: HttpRequest, { rpc, agent }: HttpContext): Promise<HttpAnswer> {
  const { Partition, ...fields } = await decodedBody(http, establishInput);
  requireNoPartition(Partition);
  const missing = (['PeerName', 'PeeringToken'] as const).find((name) => fields[name] === '');
  if (missing)
    throw badRequest(`${missing} is required in the payload when establishing a peering.`);
  try {
    await rpc.call(
      method.PEERING_ESTABLISH,
      { ...fields, Token: tokenOf(http, agent) },
      http.signal,
    );
    return jsonAnswer('{}');
  } catch (error) {
    const why = textOf(error);
    if (why.includes(TOKEN_SPENT)) throw new HttpError(403, why.slice(why.indexOf(TOKEN_SPENT)));
    if (why.includes(PEER_UNREACHED))
      throw new HttpError(503, why.slice(why.indexOf(PEER_UNREACHED)));
    throw error;
  }
}
