/** `Peering.*` on a server. */

import { GATEWAY_KIND } from '../../federation/gateway-addresses.ts';
import { isLinked } from '../../federation/sites/records.ts';
import { PEERING } from '../../model/config-entry/server-versions.ts';
import { isLive, PROXY_SUFFIX } from '../../model/peering/peering.ts';
import { PEERING_DISABLED } from '../../rpc/errors.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/peering.ts';
import { maxIndex } from '../../state/store/index-rows.ts';
import { peeringsTable } from '../../state/store/later-tables.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { bundlesFor, consumersOf, exportedNames } from '../../state/store/read/exports.ts';
import { peeringByName, peerings, trustBundles } from '../../state/store/read/peering.ts';
import { nameKey } from '../../state/store/table.ts';
import {
  configEntriesTable,
  servicesTable,
  systemMetadataTable,
} from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { DialDeps } from '../peering/dial.ts';
import { hasLeftExports, noteFormerPeer } from '../peering/former-peers.ts';
import { gatewayRoutes } from '../peering/gateway-routes.ts';
import { establish, generateToken, refuseSite, spendToken } from '../peering/offers.ts';
import { type PeeringsView, withStatus } from '../peering/view.ts';
import { markDeleted } from '../peering/writes.ts';
import { requireFeature } from './config-entry-write.ts';
import type { Needs, WriteDeps } from './deps.ts';
import { answerRead, leadingCurrent, withSteps } from './read.ts';

export interface PeeringAccess extends Pick<DialDeps, 'network'> {
  readonly view: () => PeeringsView;
}

interface PeeringDeps extends WriteDeps, Needs<'connect' | 'lanMembers'> {
  /** Absent with `peering.enabled = false`. */
  readonly peering?: PeeringAccess | undefined;
}

export function peeringEndpoints(deps: PeeringDeps): readonly ServedMethod[] {
  return [...writes(deps), ...reads(deps), ...serviceLists(deps)];
}

function writes(deps: PeeringDeps): readonly ServedMethod[] {
  const ready = async (): Promise<PeeringAccess> => {
    if (deps.peering === undefined) throw new RpcError(PEERING_DISABLED);
    await leadingCurrent(deps);
    return deps.peering;
  };
  return [
    serve(method.PEERING_TOKEN, async (request) => {
      await ready();
      requireFeature(deps, PEERING);
      if (!deps.connect.enabled) {
        throw new RpcError(
          "connect.enabled must be set to true in the server's configuration when generating peering tokens",
        );
      }
      return { PeeringToken: await generateToken(deps, request) };
    }),
    serve(method.PEERING_ESTABLISH, async (request) => {
      const { network } = await ready();
      requireFeature(deps, PEERING);
      await establish({ ...deps, network }, request);
      return {};
    }),
    serve(method.PEERING_EXCHANGE_SECRET, async (request) => {
      await ready();
      return { StreamSecret: await spendToken(deps, request) };
    }),
    serve(method.PEERING_DELETE, async ({ Name }) => {
      await ready();
      const peering = peeringByName(deps.store.view(), Name);
      if (isLinked(peering)) refuseSite(deps.store.view(), Name);
      if (peering?.DeletedAt !== null) return {};
      await noteFormerPeer(deps, peering.Name);
      await markDeleted(deps, peering);
      return {};
    }),
  ];
}

function reads(deps: PeeringDeps): readonly ServedMethod[] {
  const shown = (reader: StoreReader) => {
    const { index, result } = peerings(reader);
    const view = deps.peering?.view() ?? new Map();
    return { index, result: result.map((one) => withStatus(one, view)) };
  };
  return [
    serve(method.PEERING_LIST, (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = shown(reader);
        return { index, result: { Peerings: result } };
      }),
    ),
    serve(method.PEERING_READ, (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = shown(reader);
        const found = result.find(({ Name }) => Name === nameKey(request.Name));
        return { index, result: { Peering: found ?? null } };
      }),
    ),
    serve(method.PEERING_INHERITANCE, (request, origin) =>
      answerRead(deps, request, origin, (reader) => ({
        index: maxIndex(
          reader,
          configEntriesTable.name,
          systemMetadataTable.name,
          peeringsTable.name,
        ),
        result: { HasLeftExports: hasLeftExports(reader, request.Name) },
      })),
    ),
    serve(method.PEERING_TRUST_BUNDLE, (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = trustBundles(reader);
        const found = result.find(({ PeerName }) => PeerName === nameKey(request.Name));
        return { index, result: { Bundle: found ?? null } };
      }),
    ),
    serve(method.PEERING_TRUST_BUNDLES, (request, origin) => {
      const { ServiceName, Kind } = request;
      if (ServiceName === '' && Kind !== GATEWAY_KIND) {
        throw new RpcError('one of service or kind "mesh-gateway" must be provided');
      }
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } =
          Kind === GATEWAY_KIND ? trustBundles(reader) : bundlesFor(reader, ServiceName);
        return { index, result: { Bundles: result } };
      });
    }),
  ];
}

function serviceLists(deps: PeeringDeps): readonly ServedMethod[] {
  return [
    serve(method.PEERING_ROUTES, (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = gatewayRoutes(reader, deps.datacenter);
        return { index, result: withSteps(result, (Routes) => ({ Routes })) };
      }),
    ),
    serve(method.PEERING_EXPORTS, (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = exportedNames(reader);
        const Services = result.map((Service) => ({
          Service,
          Consumers: { Peers: [...consumersOf(reader, Service)].sort() },
        }));
        return { index, result: { Services } };
      }),
    ),
    serve(method.PEERING_IMPORTS, (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const all = peerings(reader);
        let { index } = all;
        const Services = all.result.filter(isLive).flatMap(({ Name: SourcePeer }) => {
          const imports = catalogReader(reader, SourcePeer);
          index = Math.max(index, maxIndex(imports, servicesTable.name));
          const names = Array.from(imports.unwatched.rows(servicesTable.by.name), ({ service }) =>
            service.Kind === '' ? service.Service : service.Service.slice(0, -PROXY_SUFFIX.length),
          );
          return [...new Set(names)].sort().map((Service) => ({ Service, SourcePeer }));
        });
        return { index, result: { Services } };
      }),
    ),
  ];
}
