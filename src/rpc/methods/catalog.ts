/** `Catalog.*`: writes to and reads of the catalog. */

import {
  DatacentersRequest,
  DCSpecificRequest,
  EmptyReply,
  NodeSpecificRequest,
} from '../../model/blocks.ts';
import {
  DeregisterRequest,
  IndexedGatewayServices,
  IndexedNodeServiceList,
  IndexedNodeServices,
  IndexedNodes,
  IndexedServiceList,
  IndexedServiceNodes,
  IndexedServices,
  NodeServiceListRequest,
  RegisterRequest,
  ServiceSpecificRequest,
} from '../../model/catalog/catalog.ts';
import type { OfPeer } from '../../model/peering/peer-name.ts';
import { list, str } from '../../wire/msgpack/schema.ts';
import { ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING, rowsOf } from '../needs.ts';
import { alsoOfPeers, importRights } from '../peer-reads.ts';
import { mayDeregister, mayRegister } from '../permits/registration.ts';
import {
  seesBehindGateway,
  seesNode,
  seesOnNode,
  seesService,
  shownByIds,
  shownList,
} from '../visible.ts';

export const CATALOG_REGISTER: RpcMethod<RegisterRequest, EmptyReply> = {
  name: 'Catalog.Register',
  request: RegisterRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Node }) => Node,
    op: ({ Service, Check, Checks }) =>
      phrase(
        Service && `service ${Service.ID || Service.Service}`,
        [Check, ...(Checks ?? [])].map((check) => check && `check ${check.CheckID || check.Name}`),
      ),
  },
  needs: { permits: mayRegister },
};

export const CATALOG_DEREGISTER: RpcMethod<DeregisterRequest, EmptyReply> = {
  name: 'Catalog.Deregister',
  request: DeregisterRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Node }) => Node,
    op: ({ ServiceID, CheckID }) =>
      phrase(ServiceID && `service ${ServiceID}`, CheckID && `check ${CheckID}`),
  },
  needs: { permits: mayDeregister },
};

export const CATALOG_LIST_DATACENTERS: RpcMethod<DatacentersRequest, readonly string[]> = {
  name: 'Catalog.ListDatacenters',
  request: DatacentersRequest,
  reply: list(str),
  effect: ONLY_READS,
  needs: NOTHING,
  routing: { to: 'here' },
};

export const CATALOG_LIST_NODES = alsoOfPeers<DCSpecificRequest, IndexedNodes>({
  name: 'Catalog.ListNodes',
  request: DCSpecificRequest,
  reply: IndexedNodes,
  effect: ONLY_READS,
  needs: { shown: rowsOf('Nodes', seesNode) },
});

export const CATALOG_LIST_SERVICES = alsoOfPeers<DCSpecificRequest, IndexedServices>({
  name: 'Catalog.ListServices',
  request: DCSpecificRequest,
  reply: IndexedServices,
  effect: ONLY_READS,
  needs: {
    *shown(reply, may) {
      const Services = new Map<string, readonly string[] | null>();
      for (const [name, tags] of reply.Services ?? []) {
        if (seesService(may, name)) Services.set(name, tags);
        yield;
      }
      return { ...reply, Services };
    },
  },
});

export const CATALOG_SERVICE_LIST = alsoOfPeers<DCSpecificRequest, IndexedServiceList>({
  name: 'Catalog.ServiceList',
  request: DCSpecificRequest,
  reply: IndexedServiceList,
  effect: ONLY_READS,
  needs: { shown: rowsOf('Services', (may, { Name }) => seesService(may, Name)) },
});

export const CATALOG_SERVICE_NODES = alsoOfPeers<ServiceSpecificRequest, IndexedServiceNodes>({
  name: 'Catalog.ServiceNodes',
  request: ServiceSpecificRequest,
  reply: IndexedServiceNodes,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: {
    shown: rowsOf(
      'ServiceNodes',
      (may, row, { Connect, ServiceName }) =>
        (!Connect || seesService(may, ServiceName)) && seesOnNode(may, row),
    ),
  },
});

/** The reply is empty if the service has no virtual address. */
export const CATALOG_VIRTUAL_IP = alsoOfPeers<ServiceSpecificRequest, string>({
  name: 'Catalog.VirtualIPForService',
  request: ServiceSpecificRequest,
  reply: str,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: {
    permits: ({ ServiceName, PeerName }: OfPeer<ServiceSpecificRequest>, may) =>
      (PeerName ? importRights(may) : may).allows('service:read', ServiceName),
  },
});

export const CATALOG_NODE_SERVICES = alsoOfPeers<NodeSpecificRequest, IndexedNodeServices>({
  name: 'Catalog.NodeServices',
  request: NodeSpecificRequest,
  reply: IndexedNodeServices,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: {
    shown: (reply, may) => ({ ...reply, NodeServices: shownByIds(reply.NodeServices, may) }),
  },
});

export const CATALOG_NODE_SERVICE_LIST = alsoOfPeers<
  NodeServiceListRequest,
  IndexedNodeServiceList
>({
  name: 'Catalog.NodeServiceList',
  request: NodeServiceListRequest,
  reply: IndexedNodeServiceList,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: {
    shown: (reply, may) => ({ ...reply, NodeServices: shownList(reply.NodeServices, may) }),
  },
});

export const CATALOG_GATEWAY_SERVICES: RpcMethod<ServiceSpecificRequest, IndexedGatewayServices> = {
  name: 'Catalog.GatewayServices',
  request: ServiceSpecificRequest,
  reply: IndexedGatewayServices,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: {
    rights: ({ ServiceName }) => [['service:read', ServiceName]],
    shown: rowsOf('Services', seesBehindGateway),
  },
};
