/** The upstreams of a sidecar or an ingress gateway from which Envoy accepts all resources. */

import type { CompiledDiscoveryChain, DiscoveryGraphNode } from '../../../model/discovery-chain.ts';
import {
  balancerComplaint,
  headersComplaint,
  routeComplaint,
} from '../../../model/envoy/requests.ts';
import {
  about,
  aboutEach,
  type Complaint,
  lineComplaint,
  serverNameComplaint,
} from '../../../model/envoy/values.ts';
import { CLUSTER_TYPE, LISTENER_TYPE } from '../envoy.ts';
import { queryName } from '../names.ts';
import { failureOf, type Sorted, servicePart, sortedOut } from '../omissions.ts';
import { readUserResource } from '../user-resource.ts';
import { balancing, hashPolicies } from './balancing.ts';
import { readUpstreamOptions } from './options.ts';
import type { CallerState, UpstreamState } from './state.ts';

/** A chain is shared by all proxies that call its service, and outlasts many changes. */
const COMPLAINTS = new WeakMap<CompiledDiscoveryChain, Complaint>();

export function servableUpstreams({ upstreams, trustDomain }: CallerState): Sorted<UpstreamState> {
  return sortedOut(
    upstreams,
    ({ id }) => servicePart(id),
    (upstream) =>
      about('its name', lineComplaint(upstream.id)) ??
      (upstream.kind === 'service'
        ? chainComplaint(upstream.chain)
        : sniComplaint(queryName(upstream.query, upstream.datacenter, trustDomain))) ??
      userComplaint(upstream),
  );
}

function chainComplaint(chain: CompiledDiscoveryChain): Complaint {
  const known = COMPLAINTS.get(chain);
  if (known !== undefined) return known;
  const complaints = [
    ...Object.values(chain.Targets ?? {}).map(({ SNI }) => sniComplaint(SNI)),
    ...Object.values(chain.Nodes ?? {}).map(nodeComplaint),
  ];
  const complaint = complaints.find((one) => one !== null) ?? null;
  COMPLAINTS.set(chain, complaint);
  return complaint;
}

function sniComplaint(name: string): Complaint {
  return about('the server name (SNI)', serverNameComplaint(name));
}

function nodeComplaint({ Routes, Splits, LoadBalancer }: DiscoveryGraphNode): Complaint {
  return (
    aboutEach('Routes', Routes, ({ Definition }) => Definition && routeComplaint(Definition)) ??
    aboutEach('Splits', Splits, ({ Definition, Weight }) =>
      Weight < 0 ? '.Weight must not be negative' : Definition && headersComplaint(Definition),
    ) ??
    about('LoadBalancer', balancerComplaint(LoadBalancer)) ??
    failureOf(() => [balancing(LoadBalancer), hashPolicies(LoadBalancer)])
  );
}

function userComplaint({ config }: UpstreamState): Complaint {
  if (Object.keys(config).length === 0) return null;
  const { clusterJson, listenerJson } = readUpstreamOptions(config);
  return failureOf(() => [
    clusterJson && readUserResource(CLUSTER_TYPE, clusterJson),
    listenerJson && readUserResource(LISTENER_TYPE, listenerJson),
  ]);
}
