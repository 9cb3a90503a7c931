/** Finds a port of TCP that leads to a service of UDP, or the reverse. The test call passes no port, and would work. */

import { blank, mobius } from '../../base/shell/command.ts';
import { advice } from '../../base/shell/remedy.ts';
import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import {
  type OwnSidecar,
  placeArgument,
  placeOf,
  UDP_META,
} from '../../model/catalog/own-sidecar.ts';
import { FailedHop } from './failed-hop.ts';

const nameProtocol = (isUdp: boolean | undefined): string => (isUdp ? 'UDP' : 'TCP');

export function requireSameProtocol(
  ports: readonly OwnSidecar[],
  instances: readonly ServiceInstance[],
): void {
  const served = instances.map(({ Service }) => Service.Meta?.[UDP_META] !== undefined);
  const wrong = ports.find(({ IsUdp }) => served.length > 0 && !served.includes(IsUdp === true));
  if (wrong === undefined) return;
  const { As, Service, Datacenter, IsUdp } = wrong;
  const called = Datacenter === '' ? Service : `${Service}.${Datacenter}`;
  const remove = mobius('reach', { remove: true }, placeArgument(wrong));
  const reach = mobius('reach', { as: As }, called, blank(IsUdp ? 'PORT' : 'PORT/udp'));
  throw new FailedHop(
    'port',
    `${placeOf(wrong)} is a port of ${nameProtocol(IsUdp)}, and ${Service} is a service of ${nameProtocol(!IsUdp)}`,
    advice`Write /udp at both ends, or at neither. Change the block that opens the port, or else run ${remove} and ${reach}.`,
  );
}
