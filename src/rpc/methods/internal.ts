/** `Internal.*`: methods that servers and agents use among themselves. */

import { DCSpecificRequest, NodeSpecificRequest } from '../../model/blocks.ts';
import {
  IndexedCheckServiceNodes,
  IndexedNodeDump,
  IndexedNodesWithGateways,
  ServiceDumpRequest,
  ServiceSpecificRequest,
} from '../../model/catalog/catalog.ts';
import {
  IndexedExportedServiceList,
  IndexedPeeredServiceList,
  IndexedServiceList,
  PeerServicesRequest,
} from '../../model/catalog/service-lists.ts';
import { Overview } from '../../model/catalog/sums.ts';
import { IndexedServiceDump, IndexedServiceTopology } from '../../model/catalog/topology.ts';
import { ManualAddressesRequest, ManualAddressesResponse } from '../../model/catalog/virtual-ip.ts';
import {
  EventFireRequest,
  EventFireResponse,
  KeyringRequest,
  KeyringResponses,
} from '../../model/cluster/event.ts';
import { IndexedIntentions, IntentionQueryRequest } from '../../model/intention/intention.ts';
import { ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { rowsOf, shownRows } from '../needs.ts';
import { alsoOfPeers } from '../peer-reads.ts';
import {
  seesBehindGateway,
  seesInstance,
  seesIntention,
  seesServiceInfo,
  seesServiceName,
  shownDump,
  shownTopology,
} from '../visible.ts';

export const INTERNAL_NODE_INFO = alsoOfPeers<NodeSpecificRequest, IndexedNodeDump>({
  name: 'Internal.NodeInfo',
  request: NodeSpecificRequest,
  reply: IndexedNodeDump,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: { shown: (reply, may) => shownDump(reply, may) },
});

export const INTERNAL_NODE_DUMP = alsoOfPeers<DCSpecificRequest, IndexedNodeDump>({
  name: 'Internal.NodeDump',
  request: DCSpecificRequest,
  reply: IndexedNodeDump,
  effect: ONLY_READS,
  needs: { shown: (reply, may, { Filter }) => shownDump(reply, may, Filter) },
});

export const INTERNAL_SERVICE_DUMP = alsoOfPeers<ServiceDumpRequest, IndexedNodesWithGateways>({
  name: 'Internal.ServiceDump',
  request: ServiceDumpRequest,
  reply: IndexedNodesWithGateways,
  effect: ONLY_READS,
  needs: {
    *shown(reply, may) {
      const nodes = yield* shownRows(reply.Nodes, (one) => seesInstance(may, one));
      const links = yield* shownRows(reply.Gateways, (one) => seesBehindGateway(may, one));
      return { ...reply, Nodes: nodes, Gateways: links };
    },
  },
});

export const INTERNAL_SERVICE_TOPOLOGY: RpcMethod<ServiceSpecificRequest, IndexedServiceTopology> =
  {
    name: 'Internal.ServiceTopology',
    request: ServiceSpecificRequest,
    reply: IndexedServiceTopology,
    effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
    needs: {
      rights: ({ ServiceName }) => [['service:read', ServiceName]],
      shown: (reply, may) => {
        if (reply.ServiceTopology === null) return reply;
        const { topology, filtered } = shownTopology(may, reply.ServiceTopology);
        return { ...reply, ServiceTopology: topology, FilteredByACLs: filtered };
      },
    },
  };

export const INTERNAL_GATEWAY_SERVICE_DUMP: RpcMethod<ServiceSpecificRequest, IndexedServiceDump> =
  {
    name: 'Internal.GatewayServiceDump',
    request: ServiceSpecificRequest,
    reply: IndexedServiceDump,
    effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
    needs: {
      rights: ({ ServiceName }) => [['service:read', ServiceName]],
      shown: (reply, may) => ({
        ...reply,
        Dump: reply.Dump?.filter((one) => seesServiceInfo(may, one)) ?? null,
      }),
    },
  };

/** The services that a service may call according to intentions. */
export const INTERNAL_INTENTION_UPSTREAMS: RpcMethod<ServiceSpecificRequest, IndexedServiceList> = {
  name: 'Internal.IntentionUpstreams',
  request: ServiceSpecificRequest,
  reply: IndexedServiceList,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: { shown: rowsOf('Services', seesServiceName) },
};

/** The same for destinations outside the mesh that have a name in it. */
export const INTERNAL_INTENTION_UPSTREAMS_DESTINATION: RpcMethod<
  ServiceSpecificRequest,
  IndexedServiceList
> = { ...INTERNAL_INTENTION_UPSTREAMS, name: 'Internal.IntentionUpstreamsDestination' };

/** The services that other clusters export to this one. */
export const INTERNAL_PEERED_UPSTREAMS: RpcMethod<DCSpecificRequest, IndexedPeeredServiceList> = {
  name: 'Internal.PeeredUpstreams',
  request: DCSpecificRequest,
  reply: IndexedPeeredServiceList,
  effect: ONLY_READS,
  needs: { rights: () => [['service:write-any']] },
};

/**
 * Servers of Consul 1.16 forward this call to the leader, which may be a server of this program.
 */
export const INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS: RpcMethod<
  ManualAddressesRequest,
  ManualAddressesResponse
> = {
  name: 'Internal.AssignManualServiceVIPs',
  request: ManualAddressesRequest,
  reply: ManualAddressesResponse,
  effect: {
    does: 'change',
    object: ({ Service }) => Service,
    command: ({ Service }) => ({ Name: 'assign virtual addresses', words: [Service], Service }),
  },
  needs: { rights: () => [['mesh:write']] },
  routing: { to: 'datacenter', access: 'write' },
};

/** The services that this cluster exports, by the name of the peer. */
export const INTERNAL_EXPORTED_PEERED_SERVICES: RpcMethod<
  DCSpecificRequest,
  IndexedExportedServiceList
> = {
  name: 'Internal.ExportedPeeredServices',
  request: DCSpecificRequest,
  reply: IndexedExportedServiceList,
  effect: ONLY_READS,
  needs: {
    shown: (reply, may) => ({
      ...reply,
      Services: Object.fromEntries(
        Object.entries(reply.Services ?? {})
          .map(([peer, services]) => [
            peer,
            (services ?? []).filter((one) => seesServiceName(may, one)),
          ])
          .filter(([, services]) => services?.length),
      ),
    }),
  },
};

/** The only entry of `Match` names the gateway. */
export const INTERNAL_GATEWAY_INTENTIONS: RpcMethod<IntentionQueryRequest, IndexedIntentions> = {
  name: 'Internal.GatewayIntentions',
  request: IntentionQueryRequest,
  reply: IndexedIntentions,
  effect: ONLY_READS,
  needs: {
    rights: ({ Match }) => [['service:read', Match?.Entries?.[0]?.Name ?? '']],
    shown: rowsOf('Intentions', seesIntention),
  },
};

/**
 * Any server may fire the event, so the request has the options of a read. It is routed as a write,
 * because a retry would deliver the event twice.
 */
export const INTERNAL_EVENT_FIRE: RpcMethod<EventFireRequest, EventFireResponse> = {
  name: 'Internal.EventFire',
  request: EventFireRequest,
  reply: EventFireResponse,
  effect: { does: 'change', object: ({ Name }) => phrase('event', Name) },
  needs: { rights: ({ Name }) => [['event:write', Name]] },
  routing: { to: 'leader', access: 'write' },
};

/** Handled by the server that receives it, which calls the other datacenters itself. */
export const INTERNAL_KEYRING_OPERATION: RpcMethod<KeyringRequest, KeyringResponses> = {
  name: 'Internal.KeyringOperation',
  request: KeyringRequest,
  reply: KeyringResponses,
  effect: {
    does: 'change',
    object: () => 'the gossip keys',
    op: ({ Operation }) => Operation,
    instead: ({ Operation }) => (Operation === 'list' ? 'read secrets' : undefined),
    command: ({ Operation, Forwarded }) =>
      Operation === 'list' || Forwarded ? undefined : { Name: `keyring -${Operation}` },
  },
  // As in Consul: it writes nothing to the log.
  limitedAs: 'read',
  needs: {
    rights: ({ Operation }) => [[Operation === 'list' ? 'keyring:read' : 'keyring:write']],
    refusal: ({ Operation }) =>
      Operation === 'list'
        ? 'Reading keyring denied by ACLs'
        : 'Modifying keyring denied due to ACLs',
  },
  routing: { to: 'here', access: 'write' },
};

/** The same, handled by any server of the datacenter that the request names. */
export const KEYRING_OPERATION_THERE: RpcMethod<KeyringRequest, KeyringResponses> = {
  ...INTERNAL_KEYRING_OPERATION,
  routing: { to: 'datacenter', access: 'write' },
};

export const INTERNAL_CATALOG_OVERVIEW: RpcMethod<DCSpecificRequest, Overview> = {
  name: 'Internal.CatalogOverview',
  request: DCSpecificRequest,
  reply: Overview,
  effect: ONLY_READS,
  needs: { rights: () => [['operator:read']] },
};

/** The instances of the gateways of one kind that lead to a service. */
export const INTERNAL_SERVICE_GATEWAYS: RpcMethod<
  ServiceSpecificRequest,
  IndexedCheckServiceNodes
> = {
  name: 'Internal.ServiceGateways',
  request: ServiceSpecificRequest,
  reply: IndexedCheckServiceNodes,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: {
    rights: ({ ServiceName }) => [['service:read', ServiceName]],
    shown: rowsOf('Nodes', (may, one) => seesInstance(may, one)),
  },
};

export const INTERNAL_EXPORTED_SERVICES_FOR_PEER: RpcMethod<
  PeerServicesRequest,
  IndexedServiceList
> = {
  name: 'Internal.ExportedServicesForPeer',
  request: PeerServicesRequest,
  reply: IndexedServiceList,
  effect: ONLY_READS,
  needs: {
    shown: rowsOf('Services', (may, one) => may.allows('mesh:write') || seesServiceName(may, one)),
  },
};
