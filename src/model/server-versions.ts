/** Which servers of a datacenter are too old for a config entry. */

import { decode } from '../wire/msgpack/schema.ts';
import { type ConfigEntryRow, MESH } from './config-entry.ts';
import { serverOfMember } from './consul-tags.ts';
import { type IntentionPermission, ServiceIntentions } from './intention.ts';
import type { Member } from './member.ts';

/** A part of the mesh's settings, and the minor version of Consul 1 that added it. */
export interface MeshFeature {
  readonly name: string;
  readonly since: number;
}

/** Servers of Consul 1.9 crash at a log entry of this kind. */
const MESH_ENTRY: MeshFeature = { name: 'the config entry "mesh"', since: 10 };
/** Older servers drop these fields, and the rule then matches other requests. */
const HEADER_RULES: MeshFeature = { name: 'Contains and IgnoreCase in intentions', since: 20 };

/** Older servers skip this log entry, and would keep the config entry. */
export const DELETE_CAS: MeshFeature = { name: 'deletion of config entries by index', since: 11 };

export function featureOfEntry({ Kind, body }: ConfigEntryRow): MeshFeature | undefined {
  if (Kind === MESH) return MESH_ENTRY;
  if (Kind !== 'service-intentions') return undefined;
  const sources = decode(ServiceIntentions, body).Sources ?? [];
  return featureOfRules(sources.flatMap(({ Permissions }) => Permissions ?? []));
}

export function featureOfRules(rules: readonly IntentionPermission[]): MeshFeature | undefined {
  const headers = rules.flatMap(({ HTTP }) => HTTP?.Header ?? []);
  const isUsed = headers.some(({ Contains, IgnoreCase }) => Contains !== '' || IgnoreCase);
  return isUsed ? HEADER_RULES : undefined;
}

/** Why the feature cannot be used yet; `null` if all servers among the members know it. */
export function olderServersComplaint(
  members: Iterable<Member>,
  feature: MeshFeature | undefined,
): string | null {
  if (feature === undefined) return null;
  const older = [...members].flatMap((member) => {
    const server = serverOfMember(member);
    if (server === null || server.status === 'left' || server.features['mesh'] === 1) return [];
    const [major = 0, minor = 0] = server.version.split('.').map(Number);
    return major > 1 || minor >= feature.since ? [] : [server.name];
  });
  if (older.length === 0) return null;
  return `these servers do not know ${feature.name}: ${older.sort().join(', ')}. Upgrade or remove them first`;
}
