/** Ends the intentions that an exposed service has owned, after its host has stopped exposing it or has lost its permit. */

import { PERMISSION_DENIED } from '../../acl/errors.ts';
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
import { findSilentParty } from '../../rpc/outcome.ts';
import { within } from '../../world/within.ts';
import type { Host, SidecarCaller } from './access.ts';

/** A datacenter that takes longer counts as one that may have an instance. */
const LOOK_MS = 3 * SECOND_MS;

export interface EndedCallers {
  /** The callers whose intentions were deleted. */
  readonly Ended: readonly string[];
  /** Why callers of an `allow` stay allowed, as a clause; empty if none does. */
  readonly Stay: string;
  /** Whether a failure or a silent datacenter is the reason, so that a repetition may end them. */
  readonly IsUnfinished: boolean;
}

export const NO_CALLERS: EndedCallers = { Ended: [], Stay: '', IsUnfinished: false };

/** Why this may not have been the last instance. */
interface Keeper {
  readonly why: string;
  readonly isUnsure?: true;
}

/**
 * The host's block gives up its callers, and those of `expose -allow` go with the last instance and permit.
 * Never rejects, since the port is closed already, and can be repeated.
 * `sidecarToken` must still be valid. `Use` may name another host.
 */
export async function endOwnedCallers(
  host: Host,
  caller: SidecarCaller,
  Use: HostUse,
  sidecarToken: string,
): Promise<EndedCallers> {
  const { Datacenter: datacenter, Node: node, Service: service } = Use;
  const { token: Token, may } = caller;
  const mayEnd = !may || may.allows('acl:write') || may.allows('intention:write', service);
  let isWriting = false;
  try {
    // A match would lack the intentions that a server has withdrawn only in memory, and they would stay stored.
    const all = await readSources(
      entriesAt(host.rpc, host.agent.own.datacenter, sidecarToken),
      service,
    );
    const findOwned = (owner: string) => all.filter((one) => listOwners(one).includes(owner));
    const ofCommands = findOwned(COMMAND_OWNER).map(callerText);
    const keeper =
      ofCommands.length > 0 ? await findKeeper(host, caller, Use, sidecarToken) : undefined;
    const Owners = [blockOwner(datacenter, node), ...(keeper ? [] : [COMMAND_OWNER])].filter(
      (owner) => findOwned(owner).length > 0,
    );
    const staying = {
      Stay: keeper ? `${keeper.why}: ${ofCommands.join(', ')}` : '',
      IsUnfinished: mayEnd && keeper?.isUnsure === true,
    };
    if (Owners.length === 0) return { Ended: [], ...staying };
    if (caller.isAgent && !mayEnd)
      return { ...NO_CALLERS, Stay: 'this host may not change intentions' };
    isWriting = true;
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
    return { Ended, ...staying };
  } catch (error) {
    const party = isWriting ? findSilentParty(error) : undefined;
    const Stay = party
      ? `${party} has not confirmed the change of its intentions, which may have been made`
      : `its intentions could not be changed (${textOf(error)})`;
    return { Ended: [], Stay, IsUnfinished: mayEnd && !Stay.includes(PERMISSION_DENIED) };
  }
}

/** Whether the primary remembers that this permit was removed. A mistyped name has never had one. */
export async function hasLostPermit({ rpc }: Host, Token: string, use: HostUse): Promise<boolean> {
  // The reply leaves out the host that asks, so nobody asks.
  const request = { Datacenter: '', Use: { ...use, Node: '' }, Instances: [use], Token };
  const keepers = await rpc.call(HOST_KEEPERS, request).catch((error: unknown) => {
    if (isUnknownMethod(textOf(error))) return [use];
    throw error;
  });
  return !keepers.some((one) => isSameUse(one, use));
}

async function findKeeper(
  { rpc, clock }: Host,
  { token, may }: SidecarCaller,
  own: HostUse,
  Token: string,
): Promise<Keeper | undefined> {
  // The token of a permit reads the whole catalog. Any other may be shown only a part.
  if (Token === token && may?.allows('node:read', '') === false)
    return { why: 'this token cannot see whether it has other instances' };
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
    return { why: `${keeper.Node} has ${isRunning ? 'another instance' : 'a permit for it'}` };
  }
  const silent = datacenters.find((_, at) => found[at]?.status === 'rejected');
  if (silent === undefined) return undefined;
  return { why: `${silent} does not say whether it has an instance`, isUnsure: true };
}

function isSameUse(one: HostUse, other: HostUse): boolean {
  return hostUseDescription(one) === hostUseDescription(other);
}
