/** The state of a mesh gateway without the parts for which Envoy would refuse the others too. */

import { type Resolver, remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import { filterComplaint } from '../../../model/envoy/entries.ts';
import { choiceComplaint } from '../../../model/envoy/requests.ts';
import {
  about,
  type Complaint,
  lineComplaint,
  shown,
  wildcardComplaint,
} from '../../../model/envoy/values.ts';
import type { Omission } from '../envoy.ts';
import { servicePart, sortedOut } from '../omissions.ts';
import type { MeshGatewayState } from './state.ts';

export function servableState(state: MeshGatewayState): {
  readonly state: MeshGatewayState;
  readonly omissions: readonly Omission[];
} {
  const services = sortedOut([...state.services.keys()], servicePart, (name) =>
    resolverComplaint(state.resolvers.get(name)),
  );
  const serverComplaint = distinctNames();
  const servers = sortedOut(
    state.servers,
    ({ Node }) => `server ${shown(Node.Node)}`,
    ({ Node }) => serverComplaint(Node.Node),
  );
  // In reverse, so that a name in lower case comes before the same one with capitals.
  const remote = remoteDatacenters(state).toReversed();
  const datacenters = sortedOut(remote, (dc) => `datacenter ${shown(dc)}`, distinctNames());
  const omissions = [...services.omissions, ...servers.omissions, ...datacenters.omissions];
  if (omissions.length === 0) return { state, omissions };
  const usable = [state.datacenter, ...datacenters.kept];
  return {
    omissions,
    state: {
      ...state,
      servers: servers.kept,
      services: only(state.services, services.kept),
      federationGateways: only(state.federationGateways, usable),
      remoteGateways: only(state.remoteGateways, usable),
    },
  };
}

function resolverComplaint(resolver: Resolver | undefined): Complaint {
  if (resolver === undefined) return null;
  const filters = Object.values(resolver.subsets).map(({ filter }) => filterComplaint(filter));
  return (
    about('the filter of a subset', filters.find((complaint) => complaint !== null) ?? null) ??
    about('LoadBalancer', choiceComplaint(resolver.loadBalancer.choiceCount))
  );
}

/** For names that select the filter chains of one listener. Envoy ignores their case. */
function distinctNames(): (name: string) => Complaint {
  const seen = new Set<string>();
  return (name) => {
    if (seen.size === seen.add(name.toLowerCase()).size) return 'its name occurs twice';
    if (name === '' || name.startsWith('.')) return 'its name must begin with a letter or digit';
    return about('its name', lineComplaint(name) ?? wildcardComplaint(name));
  };
}

function only<Value>(
  map: ReadonlyMap<string, Value>,
  names: readonly string[],
): ReadonlyMap<string, Value> {
  const kept = new Set(names);
  return new Map([...map].filter(([name]) => kept.has(name)));
}
