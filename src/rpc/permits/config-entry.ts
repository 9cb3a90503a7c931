/**
 * Checks the ACL rights for reading and writing config entries, which depend on the kind of the
 * entry.
 */

import type { Authorizer } from '../../acl/authorizer.ts';
import { onlyDiagnoses } from '../../acl/diagnosis-rights.ts';
import { entryIn } from '../../model/api-gateway/binding.ts';
import {
  API_GATEWAY,
  ApiGatewayEntry,
  certificatesOf,
  entryKey,
} from '../../model/api-gateway/entries.ts';
import type { ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import { JWT_PROVIDER } from '../../model/config-entry/jwt-provider.ts';
import { mayHaveSecretKeys } from '../../model/config-entry/secret-kinds.ts';
import { linkedServices } from '../../model/discovery-chain/links.ts';
import { isShapeEntry } from '../../model/federation/shape.ts';
import { configEntries } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Demand } from '../needs.ts';
import { allowsOnEntries, otherSpelling } from './stored-names.ts';

/**
 * Kinds that control the traffic to a service. The writer must be able to read all services that
 * the entry links to.
 */
const CHAIN_KINDS: ReadonlySet<string> = new Set([
  'service-router',
  'service-splitter',
  'service-resolver',
]);
const SETTINGS_KINDS = ['service-defaults', ...CHAIN_KINDS];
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
  if (isShapeEntry({ Kind: kind, Name: name })) return [];
  if (kind === 'service-intentions') return [['intention:read', name]];
  if (kind === 'service-defaults' || CHAIN_KINDS.has(kind) || GATEWAY_KINDS.has(kind)) {
    return [['service:read', name]];
  }
  if (MESH_KINDS.has(kind)) return [['mesh:read']];
  return [];
}

export function mayReadEntry(may: Authorizer, entry: ConfigEntryRow): boolean {
  return hasAll(may, entryReadRights(entry.Kind, entry.Name)) && hasOneRight(may, entry);
}

function hasAll(may: Authorizer, rights: readonly Demand[]): boolean {
  return rights.every(([right, name]) => may.allows(right, name));
}

/**
 * Whether the token has one of the rights that an entry needs besides `entryReadRights`. The token
 * of every API gateway has `mesh:read`, so that right alone must not show private keys.
 */
function hasOneRight(may: Authorizer, entry: Pick<ConfigEntryRow, 'Kind' | 'Name'>): boolean {
  const { Kind: kind, Name } = entry;
  if (isShapeEntry(entry)) {
    // Every proxy may read this entry, because it must refuse callers from the datacenters that are
    // kept apart.
    if (may.allows('service:write-any')) return true;
    return may.allows('service:read', Name) || may.allows('operator:read');
  }
  if (!mayHaveSecretKeys(kind)) return true;
  // A provider may have a symmetric key, with which its reader can make JWTs.
  if (onlyDiagnoses(may)) return false;
  if (kind === JWT_PROVIDER) return may.allows('service:write-any') || may.allows('mesh:read');
  return may.allows('mesh:write') || may.allows('operator:read') || may.allows('acl:write');
}

/**
 * Whether the token may read one entry. An API gateway may also read the certificates, with their
 * private keys, of its own listeners.
 */
export function mayGetEntry(
  asked: Pick<ConfigEntryRow, 'Kind' | 'Name'>,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  const Name = otherSpelling(stored, asked.Kind, asked.Name);
  if (Name !== undefined && !hasAll(may, entryReadRights(asked.Kind, Name))) return false;
  if (hasOneRight(may, asked)) return true;
  return configEntries(stored, API_GATEWAY)
    .result.flatMap((row) => entryIn(ApiGatewayEntry, row))
    .filter((gateway) => certificatesOf(gateway).some((one) => entryKey(one) === entryKey(asked)))
    .some(({ Name }) => may.allows('service:write', Name));
}

export function entryWriteRights(entry: ConfigEntryRow): readonly Demand[] {
  const own = nameWriteRights(entry.Kind, entry.Name);
  if (isShapeEntry(entry) || !CHAIN_KINDS.has(entry.Kind)) return own;
  const others = linkedServices(entry).filter((service) => service !== entry.Name);
  return [...own, ...others.map((name): Demand => ['service:read', name])];
}

/** The rights to write an entry, whatever it contains. */
export function nameWriteRights(Kind: string, Name: string): readonly Demand[] {
  if (isShapeEntry({ Kind, Name })) return [['operator:write']];
  if (Kind === 'service-intentions') return [['intention:write', Name]];
  const isOfService = Kind === 'service-defaults' || CHAIN_KINDS.has(Kind);
  return [isOfService ? ['service:write', Name] : ['mesh:write']];
}

/** Whether the token may also write the stored entry that this name finds. */
export function mayReplaceEntry(
  { Kind, Name }: Pick<ConfigEntryRow, 'Kind' | 'Name'>,
  may: Authorizer,
  stored: StoreReader,
): boolean {
  const other = otherSpelling(stored, Kind, Name);
  return other === undefined || hasAll(may, nameWriteRights(Kind, other));
}

/** Whether the token may read the stored entries from which the settings of this service follow. */
export function mayReadSettings(
  { Name }: { readonly Name: string },
  may: Authorizer,
  stored: StoreReader,
): boolean {
  return allowsOnEntries(may, 'service:read', stored, SETTINGS_KINDS, Name);
}
