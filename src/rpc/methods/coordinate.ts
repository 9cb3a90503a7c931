/** `Coordinate.*`: estimated round-trip times of nodes and of datacenters. */

import { DCSpecificRequest, EmptyReply, NodeSpecificRequest } from '../../model/blocks.ts';
import {
  CoordinateUpdateRequest,
  type DatacenterMap,
  DatacenterMaps,
  IndexedCoordinates,
} from '../../model/catalog/coordinate.ts';
import { ONLY_READS } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING, rowsOf } from '../needs.ts';
import { allowsOnNode } from '../permits/stored-names.ts';
import { seesNode } from '../visible.ts';

export const COORDINATE_LIST_DATACENTERS: RpcMethod<EmptyReply, readonly DatacenterMap[] | null> = {
  name: 'Coordinate.ListDatacenters',
  request: EmptyReply,
  reply: DatacenterMaps,
  effect: ONLY_READS,
  needs: NOTHING,
  routing: { to: 'here', access: 'read' },
};

export const COORDINATE_LIST_NODES: RpcMethod<DCSpecificRequest, IndexedCoordinates> = {
  name: 'Coordinate.ListNodes',
  request: DCSpecificRequest,
  reply: IndexedCoordinates,
  effect: ONLY_READS,
  needs: { shown: rowsOf('Coordinates', seesNode) },
};

export const COORDINATE_NODE: RpcMethod<NodeSpecificRequest, IndexedCoordinates> = {
  name: 'Coordinate.Node',
  request: NodeSpecificRequest,
  reply: IndexedCoordinates,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: {
    rights: ({ Node }) => [['node:read', Node]],
    permits: ({ Node }, may, stored) => allowsOnNode(may, 'node:read', stored, Node),
  },
};

export const COORDINATE_UPDATE: RpcMethod<CoordinateUpdateRequest, EmptyReply> = {
  name: 'Coordinate.Update',
  request: CoordinateUpdateRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Node }) => Node,
    isRoutine: true,
  },
  needs: {
    rights: ({ Node }) => [['node:write', Node]],
    permits: ({ Node }, may, stored) => allowsOnNode(may, 'node:write', stored, Node),
  },
};
