/**
 * Serves `federation set-address`. Datacenters normally tell each other their addresses, which fails
 * if both have moved. The given address is added to the local copy of the other's federation state,
 * by which servers and gateways dial. The next state that the other publishes replaces it.
 */

import { splitHostPort } from '../../base/text/host-port.ts';
import { isDiscovery, readGatewayAddress } from '../../federation/gateway-address.ts';
import { FEDERATION_META, GATEWAY_KIND } from '../../federation/gateway-addresses.ts';
import { hubIn, writeGivenAddress } from '../../federation/sites/records.ts';
import { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { Node } from '../../model/catalog/node.ts';
import { NodeService } from '../../model/catalog/service.ts';
import {
  FederationState,
  FederationStateRequest,
} from '../../model/federation/federation-state.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { OPERATOR_SET_ADDRESS } from '../../rpc/methods/set-address.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { Needs, WriteDeps } from './deps.ts';

const GIVEN = 'given-address';

export function setAddressEndpoints(deps: WriteDeps & Needs<'status'>): readonly ServedMethod[] {
  const { status, datacenter, store, raftApply } = deps;
  if (status === undefined) return [];
  return [
    serve(OPERATOR_SET_ADDRESS, async ({ Name, Address }) => {
      const read = readGatewayAddress(Address);
      const link = status.links().get(Name);
      if (!read.ok || isDiscovery(Address))
        throw new RpcError(`${JSON.stringify(Address)} is not HOST:PORT`);
      if (hubIn(store.view())?.name === Name) {
        await writeGivenAddress(raftApply, read.address);
        return { Refusal: '' };
      }
      if (!status.throughGateways) {
        return { Refusal: `${datacenter} federates without gateways: use "join -wan"` };
      }
      if (Name === datacenter) {
        return { Refusal: `${Name} is this datacenter, whose gateways publish their -wan-address` };
      }
      if (link === undefined) return { Refusal: `${datacenter} knows no datacenter ${Name}` };
      if (link.state === 'up') return { Refusal: `${datacenter} reaches ${Name} already` };
      const known = federationState(store.view(), Name).result;
      const others = (known?.MeshGateways ?? []).filter(({ Service }) => Service?.ID !== GIVEN);
      const State = FederationState.of({
        // Any state that the primary sends counts as newer than this one.
        PrimaryModifyIndex: 1,
        ...known,
        Datacenter: Name,
        MeshGateways: [gatewayAt(Name, read.address, others[0]), ...others],
      });
      const request = FederationStateRequest.of({ Datacenter: datacenter, Op: 'upsert', State });
      await raftApply(COMMAND_TYPES.FederationState, FederationStateRequest, request);
      return { Refusal: '' };
    }),
  ];
}

/**
 * A gateway at the given address. It has the names of a known gateway, so that tokens which may see
 * that one see it too.
 */
function gatewayAt(
  Datacenter: string,
  address: string,
  model: CheckServiceNode | undefined,
): CheckServiceNode {
  const { host: Address, port: Port } = splitHostPort(address);
  return CheckServiceNode.of({
    Node: Node.of({ Node: model?.Node?.Node ?? GIVEN, Datacenter, Address }),
    Service: NodeService.of({
      Kind: GATEWAY_KIND,
      ID: GIVEN,
      Service: model?.Service?.Service ?? GATEWAY_KIND,
      Address,
      Port,
      Meta: { ...model?.Service?.Meta, [FEDERATION_META]: '1' },
      TaggedAddresses: { wan: { Address, Port } },
      Weights: { Passing: 1, Warning: 1 },
    }),
  });
}
