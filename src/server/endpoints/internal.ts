/** `Internal.*` and `Coordinate.*` on a server. */

import { joinedErrors } from '../../base/errors/joined.ts';
import { textOf } from '../../base/errors/text.ts';
import type {
  CheckServiceNode,
  IndexedNodesWithGateways,
  ServiceDumpRequest,
} from '../../model/catalog/catalog.ts';
import type {
  Coordinate,
  CoordinateUpdateRequest,
  DatacenterMap,
} from '../../model/catalog/coordinate.ts';
import type { ServiceTopology } from '../../model/catalog/topology.ts';
import type { EventFireRequest, EventFireResponse } from '../../model/cluster/event.ts';
import { CHECK_SERVICE_NODE_FIELDS, NODE_INFO_FIELDS } from '../../model/filter/fields.ts';
import { intentionsDefault } from '../../model/intention/default.ts';
import type { OfPeer } from '../../model/peering/peer-name.ts';
import { RpcError, type RpcOrigin, type ServedMethod, serve } from '../../rpc/method.ts';
import * as coordinate from '../../rpc/methods/coordinate.ts';
import * as method from '../../rpc/methods/internal.ts';
import { seesInstance, seesNode } from '../../rpc/visible.ts';
import { followedLists } from '../../state/store/followed-lists.ts';
import {
  coordinates,
  gatewayIntentions,
  gatewayServiceDump,
  gatewayServices,
  INGRESS_GATEWAY,
  instancesOfKind,
  nodeCoordinates,
  nodeDump,
  nodeInfo,
  serviceDump,
  serviceTopology,
} from '../../state/store/index.ts';
import { TERMINATING_GATEWAY } from '../../state/store/read/gateways.ts';
import { gatewayInstances } from '../../state/store/read/health.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { Needs, ReadDeps } from './deps.ts';
import { answerList, followed } from './list.ts';
import { answerRead, queryMeta, questionOf, withSteps } from './read.ts';
import { prepareCatalogFilter } from './read-filter.ts';

/** Dimensions of a coordinate. */
const DIMENSIONS = 8;

interface CoordinateDeps extends ReadDeps {
  /** Coordinates of the servers of all datacenters, as far as they are known. */
  datacenterMaps(): readonly DatacenterMap[];
  /** Adds a coordinate to the next batch that is written to the store. */
  updateCoordinate(coordinate: Coordinate): void;
}

interface InternalDeps extends ReadDeps, Needs<'acls' | 'intentionPolicy'> {
  /** Fires a user event in the LAN pool. `name` is the user's, without prefix. */
  fireEvent(name: string, payload: Uint8Array): Promise<void>;
}

export function internalEndpoints(deps: InternalDeps): readonly ServedMethod[] {
  return [
    serve(method.INTERNAL_NODE_INFO, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = nodeInfo(reader, request.Node);
        return { index, result: { Dump: result } };
      }),
    ),

    serve(method.INTERNAL_NODE_DUMP, async (request, origin) => {
      // With ACLs the filter is applied to what the token may see, but refused before any wait.
      const nodes = { fields: NODE_INFO_FIELDS, sees: seesNode };
      await prepareCatalogFilter(deps, request, origin, nodes);
      const asked = deps.acls === null ? request : { ...request, Filter: '' };
      return answerList(deps, asked, origin, {
        as: 'Dump',
        rows: nodeDump,
        ...nodes,
      });
    }),

    serve(method.INTERNAL_SERVICE_DUMP, (request, origin) =>
      answerServiceDump(deps, request, origin),
    ),

    serve(method.INTERNAL_SERVICE_TOPOLOGY, async (request, origin) => {
      const { ServiceName, ServiceKind } = request;
      if (ServiceName === '') throw new RpcError('Must provide a service name');
      if (ServiceKind !== '' && ServiceKind !== INGRESS_GATEWAY) {
        throw new RpcError(`unsupported kind ${JSON.stringify(ServiceKind)}`);
      }
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = serviceTopology(
          reader,
          ServiceName,
          ServiceKind,
          intentionsDefault(deps),
        );
        const reply = (found: ServiceTopology) => ({
          ServiceTopology: found,
          FilteredByACLs: false,
        });
        return { index, result: withSteps(result, reply) };
      });
    }),

    serve(method.INTERNAL_GATEWAY_SERVICE_DUMP, async (request, origin) => {
      if (request.ServiceName === '') throw new RpcError('Must provide gateway name');
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = gatewayServiceDump(reader, request.ServiceName);
        return { index, result: { Dump: result.length === 0 ? null : result } };
      });
    }),

    serve(method.INTERNAL_GATEWAY_INTENTIONS, async (request, origin) => {
      const [gateway, ...more] = request.Match?.Entries ?? [];
      if (gateway === undefined || more.length > 0) {
        const count = gateway === undefined ? 0 : more.length + 1;
        throw new RpcError(`Expected 1 gateway name, got ${count}`);
      }
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = gatewayIntentions(reader, gateway.Name);
        return { index, result: { Intentions: result, DataOrigin: '' } };
      });
    }),

    serve(method.INTERNAL_SERVICE_GATEWAYS, async (request, origin) => {
      const { ServiceName, ServiceKind } = request;
      if (ServiceName === '') throw new RpcError('Must provide a service name');
      if (ServiceKind !== INGRESS_GATEWAY && ServiceKind !== TERMINATING_GATEWAY) {
        throw new RpcError(`unsupported kind ${JSON.stringify(ServiceKind)}`);
      }
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = gatewayInstances(reader, ServiceName, ServiceKind);
        return { index, result: { Nodes: [...result] } };
      });
    }),

    serve(method.INTERNAL_EVENT_FIRE, (request) => fireEvent(deps, request)),
  ];
}

async function answerServiceDump(
  deps: InternalDeps,
  request: OfPeer<ServiceDumpRequest>,
  origin: RpcOrigin,
): Promise<IndexedNodesWithGateways> {
  const instances = { fields: CHECK_SERVICE_NODE_FIELDS, sees: seesInstance };
  const filter = prepareCatalogFilter(deps, request, origin, instances);
  const { passes, key } = filter instanceof Promise ? await filter : filter;
  const { UseServiceKind, ServiceKind, Filter, PeerName: peer = '' } = request;
  const question = questionOf('dump', UseServiceKind, ServiceKind, key);
  const isWatched = request.MinQueryIndex > 0 || followedLists(deps.store).has({ question, peer });
  const isFollowed =
    isWatched && deps.store.view().count(servicesTable) <= followedLists(deps.store).itemsMax;
  // Instances are joined with their nodes while the response is written: 50,000 joined ones are
  // much work for the garbage collector. Not for other servers, which need their number first,
  // nor for watches of gateways, which would keep an old state of the store in memory.
  // A watched list is joined only once, and then kept up to date.
  const isLazy = !isFollowed && Filter === '' && !UseServiceKind && origin.remote === null;
  type Found = Pick<IndexedNodesWithGateways, 'Nodes' | 'Gateways'>;
  return answerRead<Found>(deps, request, origin, (reader) => {
    const { index, result } = request.UseServiceKind
      ? instancesOfKind(reader, request.ServiceKind)
      : serviceDump(reader);
    const gateways = request.NodesOnly ? { index: 0, result: [] } : gatewayServices(reader);
    const Gateways = gateways.result.length === 0 ? null : gateways.result;
    const asked = { question, peer, view: deps.store.view() };
    const rows = { rows: result, passes, nodeOf: nodeOfInstance };
    return {
      index: Math.max(index, gateways.index),
      result: isLazy
        ? { Nodes: result, Gateways }
        : withSteps(followed(deps, asked, rows), (Nodes) => ({ Nodes, Gateways })),
    };
  });
}

const nodeOfInstance = ({ Node }: CheckServiceNode): string => Node?.Node ?? '';

async function fireEvent(
  deps: InternalDeps,
  { Name, Payload }: EventFireRequest,
): Promise<EventFireResponse> {
  try {
    await deps.fireEvent(Name, Payload ?? Buffer.alloc(0));
  } catch (error) {
    const text = `error broadcasting event to segment "": ${textOf(error)}`;
    throw new RpcError(joinedErrors([text]), { cause: error });
  }
  return queryMeta(deps, 0);
}

export function coordinateEndpoints(deps: CoordinateDeps): readonly ServedMethod[] {
  return [
    serve(coordinate.COORDINATE_LIST_DATACENTERS, async () => deps.datacenterMaps()),

    serve(coordinate.COORDINATE_LIST_NODES, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = coordinates(reader);
        return { index, result: { Coordinates: result } };
      }),
    ),

    serve(coordinate.COORDINATE_NODE, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => {
        const { index, result } = nodeCoordinates(reader, request.Node);
        return { index, result: { Coordinates: result } };
      }),
    ),

    serve(coordinate.COORDINATE_UPDATE, async (request) => {
      requireUsable(request);
      deps.updateCoordinate({ Node: request.Node, Segment: request.Segment, Coord: request.Coord });
      return {};
    }),
  ];
}

function requireUsable({ Coord }: CoordinateUpdateRequest): void {
  if (Coord === null || Coord.Vec?.length !== DIMENSIONS) {
    throw new RpcError('incompatible coordinate');
  }
  const numbers = [...Coord.Vec, Coord.Error, Coord.Adjustment, Coord.Height];
  if (!numbers.every(Number.isFinite)) throw new RpcError('invalid coordinate');
}
