/** Applies the rules of `model/peer-destinations.ts` to this datacenter. */

import { splitHostPort } from '../../base/text/host-port.ts';
import { GATEWAY_KIND, wanAddress } from '../../federation/gateway-addresses.ts';
import { ProxyDefaultsEntry } from '../../model/config-entry-defaults.ts';
import {
  DESTINATIONS_KEY,
  hostKey,
  isListed,
  listedDestinations,
  zoneOfPeers,
  zoneViolation,
} from '../../model/peer-destinations.ts';
import { PeerRoute } from '../../model/peer-services.ts';
import { serviceDumpByKind } from '../../state/store/read/health.ts';
import { configEntry } from '../../state/store/read/small-tables.ts';
import { nodesTable, servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import type { Steps } from '../../world/turns.ts';
import { serverAddresses } from './addresses.ts';
import { quoted } from './faults.ts';

type Place = ReturnType<typeof splitHostPort>;
type Check = (place: Place) => string | null;

/** The routes without the addresses that are closed to peers. One that has none left says why. */
export function* withOpenDestinations(
  reader: StoreReader,
  routes: readonly PeerRoute[],
): Steps<readonly PeerRoute[]> {
  if (routes.every(({ Remote }) => Remote.length === 0)) return routes;
  const check = yield* checkIn(reader);
  const violationOf = (address: string): string | null => {
    const [place] = placesOf(address);
    return place === undefined ? 'is no address' : check(place);
  };
  const checked: PeerRoute[] = [];
  for (const route of routes) {
    const Remote: string[] = [];
    for (const address of route.Remote) {
      if (violationOf(address) === null) Remote.push(address);
      yield;
    }
    const [first] = route.Remote;
    if (first === undefined || Remote.length > 0) checked.push({ ...route, Remote });
    else {
      const Refusal = `a peer names ${quoted(first)}, which ${violationOf(first)}: if that is its gateway, list it in Config.${DESTINATIONS_KEY} of proxy-defaults`;
      checked.push(PeerRoute.of({ Names: route.Names, Refusal }));
    }
  }
  return checked;
}

function* checkIn(reader: StoreReader): Steps<Check> {
  const defaults = configEntry(reader, 'proxy-defaults', 'global').result;
  const listed = listedDestinations(defaults && decode(ProxyDefaultsEntry, defaults.body).Config);
  if (listed !== null) return ({ host }) => (isListed(host, listed) ? null : 'is not listed');
  const gateways = serviceDumpByKind(reader, GATEWAY_KIND).result.map(wanAddress);
  const entrances = gateways.length > 0 ? gateways : serverAddresses(reader, 'wan');
  const from = zoneOfPeers(entrances.flatMap(placesOf).map(({ host }) => host));
  const own = yield* ownPorts(reader);
  return ({ host, port }) => {
    const ports = own.get(hostKey(host));
    // Clusters that share one machine differ only in their ports.
    const isOwn = from === 'host' ? ports?.has(port) : ports !== undefined;
    return isOwn ? 'is in the catalog of this datacenter' : zoneViolation(host, from);
  };
}

/** The hosts of the local catalog, each with the ports of its services. */
function* ownPorts(reader: StoreReader): Steps<ReadonlyMap<string, ReadonlySet<number>>> {
  const ports = new Map<string, Set<number>>();
  const keys = new Map<string, string>();
  const add = (host: string, port: number): void => {
    const key = keys.get(host) ?? hostKey(host);
    keys.set(host, key);
    ports.set(key, (ports.get(key) ?? new Set<number>()).add(port));
  };
  const hosts = new Map<string, string>();
  for (const { Node, Address } of reader.rows(nodesTable)) {
    hosts.set(Node, Address);
    add(Address, 0);
    yield;
  }
  for (const { node, service } of reader.rows(servicesTable)) {
    add(service.Address || (hosts.get(node) ?? ''), service.Port);
    yield;
  }
  return ports;
}

function placesOf(address: string): readonly Place[] {
  try {
    return [splitHostPort(address)];
  } catch {
    // The caller names the text.
    return [];
  }
}
