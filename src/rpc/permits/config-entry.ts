/** The rights that are required to read and write config entries, by kind. */

import { isShapeEntry } from '../../model/shape.ts';
import type { Authorizer } from '../../acl/authorizer.ts';
import type { ConfigEntryRow } from '../../model/config-entry.ts';
import { linkedServices } from '../../model/discovery-chain/links.ts';
import type { Demand } from '../needs.ts';

/**
 * Kinds that control the traffic to a service. The writer must be able to read all services that
 * the entry links to.
 */
const CHAIN_KINDS: ReadonlySet<string> = new Set([
  'service-router',
  'service-splitter',
  'service-resolver',
]);
const GATEWAY_KINDS: ReadonlySet<string> = new Set([
  'ingress-gateway',
  'terminating-gateway',
  'api-gateway',
  'bound-api-gateway',
]);
/** Kinds that require rights to the mesh: they contain keys, routes or exported services. */
const MESH_KINDS: ReadonlySet<string> = new Set([
  'exported-services',
  'http-route',
  'tcp-route',
  'inline-certificate',
  'file-system-certificate',
]);

export function entryReadRights(kind: string, name: string): readonly Demand[] {
  if (kind === 'service-intentions') return [['intention:read', name]];
  if (kind === 'service-defaults' || CHAIN_KINDS.has(kind) || GATEWAY_KINDS.has(kind)) {
    return [['service:read', name]];
  }
  if (MESH_KINDS.has(kind)) return [['mesh:read']];
  if (kind === 'jwt-provider') return [['service:write-any']];
  return [];
}

export function mayReadEntry(may: Authorizer, { Kind, Name }: ConfigEntryRow): boolean {
  return entryReadRights(Kind, Name).every(([right, name]) => may.allows(right, name));
}

export function entryWriteRights(entry: ConfigEntryRow): readonly Demand[] {
  if (isShapeEntry(entry)) return [['operator:write']];
  const { Kind, Name } = entry;
  if (Kind === 'service-intentions') return [['intention:write', Name]];
  if (Kind === 'service-defaults') return [['service:write', Name]];
  if (!CHAIN_KINDS.has(Kind)) return [['mesh:write']];
  const others = linkedServices(entry).filter((service) => service !== Name);
  return [['service:write', Name], ...others.map((name): Demand => ['service:read', name])];
}
