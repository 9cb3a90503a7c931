/** Targets: the instances of a service, or of one of its subsets, in one datacenter. */

import type { ServiceResolverEntry } from '../config-entry/routing.ts';
import { ChainError } from './chain-error.ts';
import { DiscoveryTarget } from './discovery-chain.ts';
import { type ChainDraft, NAMESPACE, PARTITION } from './draft.ts';
import type { TargetName } from './target-name.ts';

/** The instances of a service in the datacenter that the chain is evaluated for. */
export function targetHere(
  { request }: ChainDraft,
  service: string,
  { subset = '', namespace = '' } = {},
): TargetName {
  const { datacenter } = request;
  return { service, subset, namespace: namespace || NAMESPACE, datacenter };
}

export function targetId({ service, subset, namespace, datacenter, peer }: TargetName): string {
  if (peer) return `${service}.${NAMESPACE}.${PARTITION}.external.${peer}`;
  const whole = `${service}.${namespace}.${datacenter}`;
  return subset === '' ? whole : `${subset}.${whole}`;
}

/** The target with some parts replaced. A subset is only kept if the service stays the same. */
export function retargeted(target: TargetName, changes: Partial<TargetName>): TargetName {
  const service = changes.service || target.service;
  if (changes.peer) return { ...target, service, subset: '', peer: changes.peer };
  const kept = service === target.service ? target.subset : '';
  return {
    service,
    subset: changes.subset || kept,
    namespace: changes.namespace || target.namespace,
    datacenter: changes.datacenter || target.datacenter,
  };
}

/** Adds a target to the chain, with the settings to reach it. */
export function addTarget(
  draft: ChainDraft,
  target: TargetName,
  resolver: ServiceResolverEntry | null,
  connectTimeout: number,
): string {
  const { trustDomain, partition = '' } = draft.request;
  const wholeName = targetId(target);
  const ID = partition === '' ? wholeName : targetId(inPartition(target, partition));
  const sni = draft.entries.serviceDefaults(target.service)?.ExternalSNI ?? '';
  const external = sni !== '';
  if (external) refuseForExternal(target.service, resolver);
  const { peer: Peer = '' } = target;
  const Name = Peer ? '' : `${wholeName}.internal.${trustDomain}`;
  const found = DiscoveryTarget.of({
    ID,
    Service: target.service,
    ServiceSubset: target.subset,
    Namespace: target.namespace,
    Partition: PARTITION,
    ConnectTimeout: connectTimeout,
    Datacenter: Peer ? '' : target.datacenter,
    Peer,
    MeshGateway: { Mode: external ? '' : gatewayMode(draft, target) },
    TransparentProxy: !external && isDialedDirectly(draft, target) ? DIALED_DIRECTLY : null,
    External: external,
    SNI: external ? sni : Name,
    Name,
  });
  const subset = resolver?.Subsets?.[target.subset];
  draft.targets.set(ID, subset === undefined ? found : { ...found, Subset: subset });
  return ID;
}

/** The target as Consul 1.11 and later name it: the partition follows the namespace. */
function inPartition(target: TargetName, partition: string): TargetName {
  return { ...target, namespace: `${target.namespace}.${partition}` };
}

const DIALED_DIRECTLY = { OutboundListenerPort: 0, DialedDirectly: true };

function isDialedDirectly({ entries }: ChainDraft, { service }: TargetName): boolean {
  const defaults = [entries.serviceDefaults(service), entries.proxyDefaults()];
  return defaults.some((one) => one?.TransparentProxy?.DialedDirectly);
}

/**
 * Mesh gateways are only used for targets in other datacenters. Callers that send a partition check
 * that themselves, and get the mode of each target.
 */
function gatewayMode(draft: ChainDraft, { service, datacenter, peer }: TargetName): string {
  const { entries, request, customizedBy } = draft;
  if (datacenter === request.usedIn && !request.partition && !peer) return '';
  const configured =
    entries.serviceDefaults(service)?.MeshGateway.Mode ||
    (entries.proxyDefaults()?.MeshGateway.Mode ?? '');
  const wanted = request.overrides.meshGatewayMode;
  if (wanted === '' || wanted === configured) return configured;
  customizedBy.add('meshGatewayMode');
  return wanted;
}

/** The catalog has no data on what is behind an external SNI. */
function refuseForExternal(service: string, resolver: ServiceResolverEntry | null): void {
  const cannot = (what: string): ChainError =>
    new ChainError(
      `service ${JSON.stringify(service)} has an external SNI set; ` +
        `cannot define ${what} for external services`,
    );
  if (resolver === null) return;
  if (resolver.Redirect !== null) throw cannot('redirects');
  if (Object.keys(resolver.Subsets ?? {}).length > 0) throw cannot('subsets');
  if (Object.keys(resolver.Failover ?? {}).length > 0) throw cannot('failover');
}
