/**
 * `Peering.*`: cluster peerings, which belong to one datacenter. Consul has these methods only in
 * gRPC. Its agents call them that way, and so are its servers called.
 */

import { QueryMeta, QueryOptions, WriteRequest } from '../../model/blocks.ts';
import { PeeringDescription } from '../../model/peering/peer-name.ts';
import { ImportedService, PeerRoute, ResolvedExport } from '../../model/peering/peer-services.ts';
import { Peering, TrustBundle } from '../../model/peering/peering.ts';
import { bool, list, pointer, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import * as proto from '../../wire/protobuf-message.ts';
import { ONLY_READS, phrase } from '../effect.ts';
import type { GrpcForm, RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

export const PEERING_SERVICE = 'hashicorp.consul.internal.peering.PeeringService';
export const PEER_STREAM_SERVICE = 'hashicorp.consul.internal.peerstream.PeerStreamService';

type Fields = Parameters<typeof proto.message>[0];

function inGrpc(method: string, request: Fields, reply: Fields, service = PEERING_SERVICE) {
  const grpc: GrpcForm = {
    path: `/${service}/${method}`,
    request: proto.message(request),
    reply: proto.message(reply),
  };
  return { sinceProtocol: 1, grpc };
}

const Nothing = struct({});
const NamedRead = struct({ Name: str, ...QueryOptions.fields });
type NamedRead = TypeOf<typeof NamedRead>;
const BY_NAME = { Name: [1, proto.text] } as const;
const WRITES = { rights: () => [['peering:write'] as const] };
const READS = { rights: () => [['peering:read'] as const] };

const TokenRequest = struct({
  ...PeeringDescription.fields,
  ServerExternalAddresses: list(str),
  ...WriteRequest.fields,
});
export type TokenRequest = TypeOf<typeof TokenRequest>;

export const PEERING_TOKEN: RpcMethod<TokenRequest, { readonly PeeringToken: string }> = {
  name: 'Peering.GenerateToken',
  request: TokenRequest,
  reply: struct({ PeeringToken: str }),
  effect: {
    does: 'change',
    object: ({ PeerName }) => PeerName,
    command: (request) => ({ Name: 'peering generate-token', words: [request.PeerName] }),
  },
  needs: WRITES,
  ...inGrpc(
    'GenerateToken',
    {
      PeerName: [1, proto.text],
      Meta: [5, proto.mapOf(proto.text)],
      ServerExternalAddresses: [6, proto.texts],
    },
    { PeeringToken: [1, proto.text] },
  ),
};

const EstablishRequest = struct({
  PeerName: PeeringDescription.fields.PeerName,
  PeeringToken: str,
  Meta: PeeringDescription.fields.Meta,
  ...WriteRequest.fields,
});
export type EstablishRequest = TypeOf<typeof EstablishRequest>;

export const PEERING_ESTABLISH: RpcMethod<EstablishRequest, object> = {
  name: 'Peering.Establish',
  request: EstablishRequest,
  reply: Nothing,
  effect: {
    does: 'change',
    object: ({ PeerName }) => PeerName,
    command: (request) => ({ Name: 'peering establish', words: [request.PeerName] }),
  },
  needs: WRITES,
  ...inGrpc(
    'Establish',
    {
      PeerName: [1, proto.text],
      PeeringToken: [2, proto.text],
      Meta: [4, proto.mapOf(proto.text)],
    },
    {},
  ),
};

export const PEERING_DELETE: RpcMethod<WriteRequest & { readonly Name: string }, object> = {
  name: 'Peering.Delete',
  request: struct({ Name: str, ...WriteRequest.fields }),
  reply: Nothing,
  effect: {
    does: 'change',
    object: ({ Name }) => Name,
    command: (request) => ({ Name: 'peering delete', words: [request.Name] }),
  },
  needs: WRITES,
  ...inGrpc('PeeringDelete', BY_NAME, {}),
};

const peering = proto.rawMessageOf(Peering);
const OnePeering = struct({ Peering: pointer(peering), ...QueryMeta.fields });
const AllPeerings = struct({ Peerings: list(peering), ...QueryMeta.fields });

export const PEERING_READ: RpcMethod<NamedRead, TypeOf<typeof OnePeering>> = {
  name: 'Peering.Read',
  request: NamedRead,
  reply: OnePeering,
  effect: { does: 'read', object: ({ Name }) => Name },
  needs: READS,
  ...inGrpc('PeeringRead', BY_NAME, { Peering: [1, proto.nested(Peering)] }),
};

export const PEERING_LIST: RpcMethod<QueryOptions, TypeOf<typeof AllPeerings>> = {
  name: 'Peering.List',
  request: QueryOptions,
  reply: AllPeerings,
  effect: ONLY_READS,
  needs: READS,
  ...inGrpc('PeeringList', {}, { Peerings: [1, proto.repeated(Peering)], Index: [2, proto.index] }),
};

const bundle = proto.rawMessageOf(TrustBundle);
const OneBundle = struct({ Bundle: pointer(bundle), ...QueryMeta.fields });
const Bundles = struct({ Bundles: list(bundle), ...QueryMeta.fields });

/** The roots of one peer, for proxies that call its services. */
export const PEERING_TRUST_BUNDLE: RpcMethod<NamedRead, TypeOf<typeof OneBundle>> = {
  name: 'Peering.TrustBundle',
  request: NamedRead,
  reply: OneBundle,
  effect: { does: 'read', object: ({ Name }) => Name },
  needs: { rights: () => [['service:write-any']] },
  ...inGrpc('TrustBundleRead', BY_NAME, {
    Index: [1, proto.index],
    Bundle: [2, proto.nested(TrustBundle)],
  }),
};

const BundlesRequest = struct({ ServiceName: str, Kind: str, ...QueryOptions.fields });

/** The roots of the peers that may call a service; of all peers for the kind `mesh-gateway`. */
export const PEERING_TRUST_BUNDLES: RpcMethod<
  TypeOf<typeof BundlesRequest>,
  TypeOf<typeof Bundles>
> = {
  name: 'Peering.TrustBundles',
  request: BundlesRequest,
  reply: Bundles,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: {
    rights: ({ ServiceName }) => [
      ServiceName ? ['service:write', ServiceName] : ['service:write-any'],
    ],
  },
  ...inGrpc(
    'TrustBundleListByService',
    { ServiceName: [1, proto.text], Kind: [4, proto.text] },
    { Index: [1, proto.index], Bundles: [2, proto.repeated(TrustBundle)] },
  ),
};

const Exports = struct({ Services: list(ResolvedExport), ...QueryMeta.fields });
const Imports = struct({ Services: list(ImportedService), ...QueryMeta.fields });
const Routes = struct({ Routes: list(PeerRoute), ...QueryMeta.fields });

/** This and the next two are not part of Consul. */
export const PEERING_EXPORTS: RpcMethod<QueryOptions, TypeOf<typeof Exports>> = {
  name: 'Peering.Exports',
  request: QueryOptions,
  reply: Exports,
  effect: ONLY_READS,
  needs: { rights: () => [['mesh:read']] },
  sinceProtocol: 1,
};

export const PEERING_IMPORTS: RpcMethod<QueryOptions, TypeOf<typeof Imports>> = {
  name: 'Peering.Imports',
  request: QueryOptions,
  reply: Imports,
  effect: ONLY_READS,
  needs: { rights: () => [['mesh:read']] },
  sinceProtocol: 1,
};

/** With this right a token reads all imports, and every gateway has it. */
export const PEERING_ROUTES: RpcMethod<QueryOptions, TypeOf<typeof Routes>> = {
  name: 'Peering.Routes',
  request: QueryOptions,
  reply: Routes,
  effect: ONLY_READS,
  needs: { rights: () => [['service:write-any']] },
  sinceProtocol: 1,
};

const Inheritance = struct({ HasLeftExports: bool, ...QueryMeta.fields });

/** Whether a new peer of this name would get the exports of a deleted one. Not part of Consul. */
export const PEERING_INHERITANCE: RpcMethod<NamedRead, TypeOf<typeof Inheritance>> = {
  name: 'Peering.Inheritance',
  request: NamedRead,
  reply: Inheritance,
  effect: { does: 'read', object: ({ Name }) => Name },
  needs: READS,
  sinceProtocol: 2,
};

const ExchangeRequest = struct({ PeerID: str, EstablishmentSecret: str });
export type ExchangeRequest = TypeOf<typeof ExchangeRequest>;

/** Spends a token. The secret in it is the only proof of the caller, which is another cluster. */
export const PEERING_EXCHANGE_SECRET: RpcMethod<
  ExchangeRequest,
  { readonly StreamSecret: string }
> & { readonly grpc: GrpcForm } = {
  name: 'Peering.ExchangeSecret',
  request: ExchangeRequest,
  reply: struct({ StreamSecret: str }),
  effect: { does: 'change', object: ({ PeerID }) => phrase('the secret of the peering', PeerID) },
  needs: NOTHING,
  ...inGrpc(
    'ExchangeSecret',
    { PeerID: [1, proto.text], EstablishmentSecret: [2, proto.text] },
    { StreamSecret: [1, proto.text] },
    PEER_STREAM_SERVICE,
  ),
};

/** Consul's text. Its status in gRPC ends the attempts of the dialer. */
export const WRONG_ESTABLISHMENT_SECRET = 'invalid peering establishment secret';
