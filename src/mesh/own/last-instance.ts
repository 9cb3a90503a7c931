/** Ends the intentions that an exposed service has owned, after its host has stopped exposing it or has lost its permit. */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { disownCallers, entriesAt, readSources } from '../../federation/sites/peer-callers.ts';
import { type HostUse, hostUseDescription } from '../../model/acl/host-access.ts';
import { ServiceSpecificRequest } from '../../model/catalog/catalog.ts';
import { callerText } from '../../model/intention/caller.ts';
import { blockOwner, COMMAND_OWNER, listOwners } from '../../model/intention/owners.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { CATALOG_LIST_DATACENTERS, CATALOG_SERVICE_NODES } from '../../rpc/methods/catalog.ts';
import { HOST_DISOWN, HOST_KEEPERS } from '../../rpc/methods/permits.ts';
import { within } from '../../world/within.ts';
import type { Host, SidecarCaller } from './access.ts';

/** A datacenter that takes longer counts as one that may have an instance. */
const LOOK_MS = 3 * SECOND_MS;

export interface EndedCallers {
  /** The callers whose intentions were deleted. */
  readonly Ended: readonly string[];
  /** Why callers of an `allow` stay allowed, as a clause; empty if none does. */
  readonly Stay: string;
}

/**
 * The host's block gives up its callers, and those of `expose -allow` go with the last instance and permit.
 * Never rejects, since the port is closed already. `sidecarToken` must still be valid. `Use` may name another host.
 */
export async function endOwnedCallers(
  host: Host,
  caller: SidecarCaller,
  Use: HostUse,
  sidecarToken: string,
): Promise<EndedCallers> {
  const { Datacenter: datacenter, Node: node, Service: service } = Use;
  try {
    // A match would lack the intentions that a server has withdrawn only in memory, and they would stay stored.
    const all = await readSources(
      entriesAt(host.rpc, host.agent.own.datacenter, sidecarToken),
      service,
    );
    const findOwned = (owner: string) => all.filter((one) => listOwners(one).includes(owner));
    const ofCommands = findOwned(COMMAND_OWNER).map(callerText);
    const why =
      ofCommands.length > 0 ? await findOtherInstance(host, caller, Use, sidecarToken) : '';
    const Owners = [blockOwner(datacenter, node), ...(why === '' ? [COMMAND_OWNER] : [])].filter(
      (owner) => findOwned(owner).length > 0,
    );
    const Stay = why && `${why}: ${ofCommands.join(', ')}`;
    if (Owners.length === 0) return { Ended: [], Stay };
    const { token: Token, may } = caller;
    if (caller.isAgent && !may?.allows('acl:write') && !may?.allows('intention:write', service))
      return { Ended: [], Stay: 'this host may not change intentions' };
    const disown = () => disownCallers(entriesAt(host.rpc, datacenter, Token), service, Owners);
    const Ended = may?.allows('acl:write')
      ? await host.rpc
          .call(HOST_DISOWN, { Datacenter: '', Use, Owners, Token })
          .catch((error: unknown) => {
            // Older servers and those of Consul know no owners.
            if (isUnknownMethod(textOf(error))) return disown();
            throw error;
          })
      : await disown();
    return { Ended, Stay };
  } catch (error) {
    return { Ended: [], Stay: `its intentions could not be changed (${textOf(error)})` };
  }
}

/** Why this may not have been the last instance; empty if it was. */
async function findOtherInstance(
  { rpc, clock }: Host,
  { token, may }: SidecarCaller,
  own: HostUse,
  Token: string,
): Promise<string> {
  // The token of a permit reads the whole catalog. Any other may be shown only a part.
  if (Token === token && may?.allows('node:read', '') === false)
    return 'this token cannot see whether it has other instances';
  const datacenters = await rpc.call(
    CATALOG_LIST_DATACENTERS,
    CATALOG_LIST_DATACENTERS.request.zero(),
  );
  const look = async (Datacenter: string): Promise<readonly HostUse[]> => {
    const request = ServiceSpecificRequest.of({ Datacenter, ServiceName: own.Service, Token });
    const { ServiceNodes } = await rpc.call(CATALOG_SERVICE_NODES, request);
    return [...(ServiceNodes ?? [])].map(({ Node }) => ({ ...own, Datacenter, Node }));
  };
  const found = await Promise.allSettled(
    datacenters.map((name) => within(clock, LOOK_MS, () => look(name))),
  );
  const Instances = found
    .flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
    .filter((use) => !isSameUse(use, own));
  const [keeper] = may?.allows('acl:read')
    ? await rpc
        .call(HOST_KEEPERS, { Datacenter: '', Use: own, Instances, Token: token })
        .catch((error: unknown) => {
          // Older servers and those of Consul list no permits.
          if (isUnknownMethod(textOf(error))) return Instances;
          throw error;
        })
    : Instances;
  if (keeper !== undefined) {
    const isRunning = Instances.some((use) => isSameUse(use, keeper));
    return `${keeper.Node} has ${isRunning ? 'another instance' : 'a permit for it'}`;
  }
  const silent = datacenters.find((_, at) => found[at]?.status === 'rejected');
  return silent === undefined ? '' : `${silent} does not say whether it has an instance`;
}

function isSameUse(one: HostUse, other: HostUse): boolean {
  return hostUseDescription(one) === hostUseDescription(other);
}
