/**
 * Hands the connections of sidecars that have come through a link to a local gateway. They have their
 * own TLS from end to end, so only their server name is read here. `README.md` says when calls go so.
 *
 *     sidecar --> gateway --> leader ==link==> leader --> gateway --> sidecar
 *
 * Followers stand in where a leader and a gateway cannot reach each other, on either side of the link.
 */

import type { ClientHello } from '../../../federation/gateway/client-hello.ts';
import { carriesServers, GATEWAY_KIND, lanAddress } from '../../../federation/gateway-addresses.ts';
import { isLinked } from '../../../federation/sites/records.ts';
import { exportedName } from '../../../model/peering/peering.ts';
import { serviceDumpByKind } from '../../../state/store/read/health.ts';
import { peeringByName, trustDomainIn } from '../../../state/store/read/peering.ts';
import type { StoreReader } from '../../../state/store/view.ts';
import type { ByteStream } from '../../../world/world.ts';
import { forwardByHello, type MeshDeps } from '../forwarding.ts';
import { EXTERNAL, linkedOwnerOf } from './imports.ts';

const GATEWAYS_TRIED_MAX = 3;

/**
 * Hands a connection that `party` has opened in a link to a local gateway. The gateway would forward
 * any name, to servers and other datacenters too, so only names of exports to `party` get there.
 */
export function passToGateway(deps: MeshDeps, stream: ByteStream, party: string): Promise<void> {
  return forwardByHello(deps, stream, deps.failing, (hello) => {
    const suffix = exportedName('', party, trustDomainIn(deps.store.view()));
    if (!isForExport(hello, suffix)) return undefined;
    return { direct: gatewaysFor(deps, hello), relays: deps.relays() };
  });
}

/** Whether the connection is for a service that this datacenter exports through a link. */
export function isForLinkedExport(reader: StoreReader, hello: ClientHello): boolean {
  const at = hello.serverName?.lastIndexOf(EXTERNAL) ?? -1;
  // A gateway would send the name of an import back to the servers.
  if (at < 0 || linkedOwnerOf(reader, hello.serverName) !== undefined) return false;
  const party = hello.serverName?.slice(0, at).split('.').at(-1) ?? '';
  const suffix = exportedName('', party, trustDomainIn(reader));
  return isForExport(hello, suffix) && isLinked(peeringByName(reader, party));
}

/**
 * Hands a connection for which `isForLinkedExport` holds to a gateway, for a leader that cannot. The
 * caller proves nothing, and gains nothing: a gateway takes the name of an export from any caller.
 */
export function relayToGateway(deps: MeshDeps, stream: ByteStream): Promise<void> {
  return forwardByHello(deps, stream, deps.failing, (hello) => ({
    direct: gatewaysFor(deps, hello),
    relays: [],
  }));
}

/** The local gateways to try: healthy ones for servers first, and of equals that on this node. */
function gatewaysFor({ store, node, failing }: MeshDeps, hello: ClientHello): readonly string[] {
  const rank = (one: Parameters<typeof lanAddress>[0]): number =>
    2 * Number(carriesServers(one)) + Number(one.Node?.Node === node);
  const addresses = serviceDumpByKind(store.view(), GATEWAY_KIND)
    .result.toSorted((a, b) => rank(b) - rank(a))
    .map(lanAddress)
    .filter(Boolean);
  return failing.order(hello.serverName ?? '', addresses).slice(0, GATEWAYS_TRIED_MAX);
}

/** A gateway serves its own protocols, such as tunnels and inquiries, whatever the server name is. */
function isForExport({ serverName, alpn }: ClientHello, suffix: string): boolean {
  return serverName?.endsWith(suffix) === true && !alpn.some((one) => /^(mobius|consul)/.test(one));
}
