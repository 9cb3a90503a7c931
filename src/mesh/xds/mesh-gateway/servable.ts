/** The state of a mesh gateway without the parts for which Envoy would refuse the others too. */

import { type Resolver, remoteDatacenters } from '../../../federation/gateway/snapshot.ts';
import { filterViolation } from '../../../model/envoy/entries.ts';
import { choiceViolation } from '../../../model/envoy/requests.ts';
import {
  about,
  lineViolation,
  shown,
  type Violation,
  wildcardViolation,
} from '../../../model/envoy/values.ts';
import type { Omission } from '../envoy.ts';
import { servicePart, sortedOut } from '../omissions.ts';
import type { MeshGatewayState } from './state.ts';

export function servableState(state: MeshGatewayState): {
  readonly state: MeshGatewayState;
  readonly omissions: readonly Omission[];
} {
  const services = sortedOut([...state.services.keys()], servicePart, (name) =>
    resolverViolation(state.resolvers.get(name)),
  );
  const serverViolation = distinctNames();
  const servers = sortedOut(
    state.servers,
    ({ Node }) => `server ${shown(Node.Node)}`,
    ({ Node }) => serverViolation(Node.Node),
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

function resolverViolation(resolver: Resolver | undefined): Violation {
  if (resolver === undefined) return null;
  const filters = Object.values(resolver.subsets).map(({ filter }) => filterViolation(filter));
  return (
    about('the filter of a subset', filters.find((violation) => violation !== null) ?? null) ??
    about('LoadBalancer', choiceViolation(resolver.loadBalancer.choiceCount))
  );
}

/** For names that select the filter chains of one listener. Envoy ignores their case. */
function distinctNames(): (name: string) => Violation {
  const seen = new Set<string>();
  return (name) => {
    if (seen.size === seen.add(name.toLowerCase()).size) return 'its name occurs twice';
    if (name === '' || name.startsWith('.')) return 'its name must begin with a letter or digit';
    return about('its name', lineViolation(name) ?? wildcardViolation(name));
  };
}

function only<Value>(
  map: ReadonlyMap<string, Value>,
  names: readonly string[],
): ReadonlyMap<string, Value> {
  const kept = new Set(names);
  return new Map([...map].filter(([name]) => kept.has(name)));
}
