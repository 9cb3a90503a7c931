/** The methods of `Internal.*` that proxies and gateways of Consul 1.10 and later depend on. */

import { intentionsDefault } from '../../model/intention-default.ts';
import { ipFamily } from '../../model/ip.ts';
import { type ManualAddressesResponse, ServiceVirtualIP } from '../../model/virtual-ip.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/internal.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import {
  intentionDestinations,
  intentionUpstreams,
  peeredUpstreams,
} from '../../state/store/index.ts';
import { requireConnect } from './connect-ca.ts';
import type { EndpointDeps } from './deps.ts';
import { answerRead } from './read.ts';

/** Maximum number of virtual IPs that can be assigned to one service by hand (Consul 1.16). */
const MANUAL_ADDRESSES_MAX = 8;

export function meshServiceEndpoints(deps: EndpointDeps): readonly ServedMethod[] {
  const otherwise = intentionsDefault(deps);
  const upstreams = (
    described: typeof method.INTERNAL_INTENTION_UPSTREAMS,
    read: typeof intentionUpstreams,
  ): ServedMethod =>
    serve(described, async (request, origin) => {
      requireConnect(deps);
      const { ServiceName } = request;
      if (ServiceName === '') throw new RpcError('Must provide a service name');
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = read(reader, ServiceName, otherwise);
        return { index, result: { Services: result } };
      });
    });

  return [
    upstreams(method.INTERNAL_INTENTION_UPSTREAMS, intentionUpstreams),
    upstreams(method.INTERNAL_INTENTION_UPSTREAMS_DESTINATION, intentionDestinations),

    serve(method.INTERNAL_PEERED_UPSTREAMS, async (request, origin) => {
      requireConnect(deps);
      return answerRead(deps, request, origin, (reader) => {
        const { index, result } = peeredUpstreams(reader);
        return { index, result: { Services: result } };
      });
    }),

    serve(method.INTERNAL_ASSIGN_MANUAL_SERVICE_VIPS, async ({ Service, ManualVIPs }) => {
      requireAddresses(ManualVIPs ?? []);
      const Name = { Name: '', Peer: '', ServiceName: { Name: Service } };
      const command = ServiceVirtualIP.of({ Service: Name, ManualIPs: ManualVIPs });
      const answer = await deps.raftApply(COMMAND_TYPES.UpdateVirtualIP, ServiceVirtualIP, command);
      return answer as ManualAddressesResponse;
    }),

    // No services are exported to other clusters, because peering is not supported.
    serve(method.INTERNAL_EXPORTED_PEERED_SERVICES, async (request, origin) =>
      answerRead(deps, request, origin, (reader) => ({
        index: reader.indexRow('peering') ?? 0,
        result: { Services: {} },
      })),
    ),
  ];
}

function requireAddresses(addresses: readonly string[]): void {
  if (addresses.length > MANUAL_ADDRESSES_MAX) {
    throw new RpcError(
      `cannot associate more than ${MANUAL_ADDRESSES_MAX} manual virtual IPs with the same service`,
    );
  }
  const wrong = addresses.find((address) => ipFamily(address) !== 4);
  if (wrong !== undefined) throw new RpcError(`"${wrong}" is not a valid IPv4 address`);
}
