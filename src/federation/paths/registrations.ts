/**
 * Builds the warnings about registered gateways that the federation does not use: those whose
 * published address may not be dialed, and those that claim to accept connections in a datacenter
 * that only dials out.
 */

import { type ServiceInstance, wanAddress } from '../gateway/instances.ts';
import { addressText } from '../gateway/routes.ts';
import { STARTED_META } from '../gateway-addresses.ts';
import type { Warning } from '../status/warnings.ts';
import { warning } from '../status/warnings.ts';
import { Destinations, type Locality } from './destinations.ts';
import { dialsOut, takesTunnels } from './marks.ts';
import { registrationText } from './topology.ts';

/**
 * Warns of registered gateways whose addresses are not dialed, or that are probably registered by
 * mistake. It returns nothing unless a local gateway takes tunnels, because only such gateways
 * apply the rules for addresses.
 */
export function registrationWarnings(known: Locality): readonly Warning[] {
  const { datacenter: own, federationGateways } = known;
  const local = federationGateways.get(own) ?? [];
  if (!local.some(({ Service }) => takesTunnels(Service))) return [];
  const destinations = new Destinations(known, []);
  const refused = [...federationGateways].flatMap(([datacenter, all]) =>
    all.flatMap((one): Warning | [] => {
      const isDialed = datacenter !== own && !dialsOut(one.Service);
      const violation = isDialed ? destinations.violation(one, all) : undefined;
      if (violation === undefined) return [];
      return warning('gateway.address-refused', { ...registered(own, datacenter, one), violation });
    }),
  );
  return [...refused, ...strayWarnings(own, local)];
}

/**
 * Warns of each local gateway that publishes an address although the gateways of `mobius start` in
 * this datacenter only dial out. Such a registration is probably a mistake.
 */
function strayWarnings(own: string, local: readonly ServiceInstance[]): readonly Warning[] {
  const started = local.filter(({ Service }) => Service.Meta?.[STARTED_META] === '1');
  if (started.length === 0 || !started.every(({ Service }) => dialsOut(Service))) return [];
  return local
    .filter(({ Service }) => !dialsOut(Service))
    .map((one) => warning('gateway.stray', registered(own, own, one)));
}

function registered(datacenter: string, owner: string, gateway: ServiceInstance) {
  const { Node, Service } = gateway;
  return {
    ...{ datacenter, owner, node: Node.Node, id: Service.ID },
    registration: registrationText(gateway),
    published: addressText(wanAddress(gateway)),
    isStarted: Service.Meta?.[STARTED_META] === '1',
  };
}
