/** Converts instances of services to the endpoints of a cluster. */

import { Memo } from '../../base/memoize.ts';
import {
  type Address,
  type ServiceInstance,
  weightOf,
} from '../../federation/gateway/instances.ts';
import {
  about,
  hostViolation,
  portViolation,
  shown,
  type Violation,
} from '../../model/envoy/values.ts';
import { type ClusterLoadAssignment, type LbEndpoint, socketAddress } from './envoy.ts';
import { sortedOut } from './omissions.ts';

const ASSIGNMENTS = new Memo<readonly LbEndpoint[], ClusterLoadAssignment>();

/** The largest weight that Envoy accepts. */
const WEIGHT_MAX = 128;

/** An unhealthy instance stays in the list, because Envoy may use it if there is no healthy one. */
export function weighed(one: ServiceInstance, address: Address, onlyPassing: boolean): LbEndpoint {
  const states = (one.Checks ?? []).map(({ Status }) => Status);
  const { Passing, Warning } = one.Service.Weights ?? { Passing: 1, Warning: 1 };
  const weight = states.includes('warning') ? Warning : Passing;
  return {
    ...endpointAt(address),
    healthStatus: weightOf(one, onlyPassing) > 0 ? 'HEALTHY' : 'UNHEALTHY',
    loadBalancingWeight: { value: Math.min(Math.max(weight, 1), WEIGHT_MAX) },
  };
}

export function endpointAt({ host, port }: Address): LbEndpoint {
  return { endpoint: { address: socketAddress(host, port) } };
}

/**
 * An empty assignment is sent, too, because Envoy would wait for a missing one. gRPC clients do not
 * accept endpoints without a locality; Envoy ignores an empty one. Instances with an invalid address
 * are left out.
 */
export function assignment(
  clusterName: string,
  lbEndpoints: readonly LbEndpoint[],
): ClusterLoadAssignment {
  return ASSIGNMENTS.from(lbEndpoints, clusterName, () => {
    const partOf = () => `an instance of ${shown(clusterName)}`;
    const { kept, omissions } = sortedOut(lbEndpoints, partOf, endpointViolation);
    const endpoints = [{ locality: {}, lbEndpoints: kept }];
    return { clusterName, endpoints, ...(omissions.length > 0 && { omissions }) };
  });
}

function endpointViolation({ endpoint: { address: at } }: LbEndpoint): Violation {
  if (!('socketAddress' in at)) return null;
  const { address, portValue } = at.socketAddress;
  return (
    about('the address', hostViolation(address)) ??
    about(`the port at ${address}`, portViolation(portValue))
  );
}
