/**
 * Checks the ACL right to register a mesh gateway. Other datacenters send their traffic to every
 * registered gateway, whatever its service name. In a datacenter that `mobius start` has set up,
 * any host can get the right to some service name, so that right is not enough there.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import type { NodeService } from '../../model/catalog/catalog.ts';
import { ROWS } from '../../state/rows/table.ts';
import { systemMetadata } from '../../state/store/read/small-tables.ts';
import { same } from '../../state/store/same.ts';
import type { StoreReader } from '../../state/store/view.ts';

/**
 * The service kind of mesh gateways, and also the service name that the gateway tokens of `mobius
 * start` may write.
 */
const GATEWAY = 'mesh-gateway';

/**
 * Whether `mobius start` has set up this datacenter: only it stores a certificate authority for
 * agents.
 */
export function isStarted(stored: StoreReader): boolean {
  return systemMetadata(stored, ROWS.authority.name).result !== null;
}

/**
 * Whether `service` is a mesh gateway that the token may not register. `replaced` is the stored
 * registration with the same ID: a gateway from before this right was required may be written
 * again, so that its checks stay current, but cannot change its address.
 */
export function lacksGatewayRight(
  service: NodeService,
  replaced: NodeService | undefined,
  may: Authorizer,
): boolean {
  if (service.Kind.toLowerCase() !== GATEWAY) return false;
  if (replaced !== undefined && same(placeOf(replaced), placeOf(service))) return false;
  return !may.allows('service:write', GATEWAY) && !may.allows('mesh:write');
}

function placeOf({ Kind, Service, Address, Port, TaggedAddresses, Meta }: NodeService) {
  return { Kind, Service, Address, Port, wan: TaggedAddresses?.['wan'] ?? null, Meta: Meta ?? {} };
}
