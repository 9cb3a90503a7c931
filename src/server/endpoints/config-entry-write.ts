/** Brings config entries from clients into their stored form, and rejects invalid ones. */

import { joinedErrors } from '../../base/errors/joined.ts';
import type { ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import { decodedEntryBody } from '../../model/config-entry/decoded.ts';
import { gatewayModeViolation } from '../../model/config-entry/defaults-rules.ts';
import { EDGE_KINDS } from '../../model/config-entry/edge.ts';
import { JWT_PROVIDER, JwtProviderEntry } from '../../model/config-entry/jwt-provider.ts';
import { laterSettings } from '../../model/config-entry/kinds.ts';
import { invalidKey, LackedFields, lackedSettings } from '../../model/config-entry/lacks.ts';
import {
  type MeshFeature,
  olderServersViolation,
} from '../../model/config-entry/server-versions.ts';
import { checkedEntry } from '../../model/envoy/entries.ts';
import { secretKeyViolation } from '../../model/envoy/jwt-providers.ts';
import type { Caller } from '../../model/intention/caller.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { providersOfEntry } from '../../model/intention/jwt.ts';
import { OVER_PATTERN_BUDGET } from '../../model/pattern-budget.ts';
import { RpcError } from '../../rpc/method.ts';
import { configEntries, configEntry, SERVICE_INTENTIONS } from '../../state/store/index.ts';
import { hasPeerSource, misreadingViolation } from '../peering/older-members.ts';
import type { Needs } from './deps.ts';
import { equalsStoredEntry } from './unchanged-entries.ts';

export type ConfigWriteDeps = Needs<'datacenter' | 'store' | 'log' | 'raftApply' | 'lanMembers'>;

/** Throws an `RpcError` for an invalid entry. Keeps `ModifyIndex`, which check-and-set compares. */
export function preparedEntry(
  row: ConfigEntryRow,
  stored: ConfigEntryRow | null = null,
): ConfigEntryRow {
  const unknown = EDGE_KINDS.has(row.Kind) ? [] : laterSettings(row);
  if (unknown.length > 0) {
    throw new RpcError(joinedErrors(unknown.map(invalidKey)));
  }
  const { kept: prepared, violation } = checkedEntry(row);
  if (typeof prepared === 'string') throw new RpcError(prepared);
  // Consul has no such budget, and tools write their entries again and again.
  const isExempt = violation === OVER_PATTERN_BUDGET && equalsStoredEntry(prepared, stored);
  const refused = (isExempt ? null : violation) ?? gatewayModeViolation(prepared);
  if (refused !== null) throw new RpcError(refused);
  return { ...prepared, CreateIndex: 0, ModifyIndex: row.ModifyIndex };
}

/** Throws an `RpcError` while a server of this datacenter does not know the feature. */
export function requireFeature(deps: Needs<'lanMembers'>, feature: MeshFeature | undefined): void {
  const violation = olderServersViolation(deps.lanMembers?.('servers') ?? [], feature);
  if (violation !== null) throw new RpcError(violation);
}

/** Throws an `RpcError` while a member of either pool would take a peer's service for a local one. */
export function requirePeersKnown(
  deps: Needs<'lanMembers' | 'wanMembers'>,
  row: ConfigEntryRow,
): void {
  if (!hasPeerSource(row)) return;
  const violation = misreadingViolation([
    ...(deps.lanMembers?.() ?? []),
    ...(deps.wanMembers?.() ?? []),
  ]);
  if (violation !== null) throw new RpcError(`${violation}. Upgrade or remove them first`);
}

/** Only agents of Consul send such entries: the API of mobius refuses them. */
export function warnOfForeign({ log }: ConfigWriteDeps, row: ConfigEntryRow): void {
  const foreign = EDGE_KINDS.has(row.Kind)
    ? laterSettings(row)
    : lackedSettings(decodedEntryBody(LackedFields, row.body));
  if (foreign.length === 0) return;
  const text = 'config entry is stored, but takes full effect only on agents of Consul';
  log.warn(text, { kind: row.Kind, name: row.Name });
}

/** Only for a new write: stored and replicated entries keep working. */
export function refuseSecretKeys(row: ConfigEntryRow): void {
  const text =
    row.Kind === JWT_PROVIDER && secretKeyViolation(decodedEntryBody(JwtProviderEntry, row.body));
  if (text) throw new RpcError(`Bad request: ${text}`);
}

export function callersOf({ Kind, body }: ConfigEntryRow): readonly Caller[] {
  return (Kind === SERVICE_INTENTIONS && decodedEntryBody(ServiceIntentions, body).Sources) || [];
}

export function jwtProvidersOf({ Kind, body }: ConfigEntryRow): readonly string[] {
  return Kind === SERVICE_INTENTIONS
    ? providersOfEntry(decodedEntryBody(ServiceIntentions, body))
    : [];
}

/** An intention that names an unknown provider would deny, and Consul could not replicate it. */
export function requireJwtProviders({ store }: Needs<'store'>, names: readonly string[]): void {
  for (const name of names) {
    if (configEntry(store.view(), JWT_PROVIDER, name).result !== null) continue;
    throw new RpcError(`Referenced JWT Provider does not exist. Provider Name: ${name}`);
  }
}

export function refuseUsedProvider({ store }: ConfigWriteDeps, name: string): void {
  const rows = configEntries(store.view(), SERVICE_INTENTIONS).result;
  const isMeant = (one: string): boolean => one.toLowerCase() === name.toLowerCase();
  const user = rows.find((row) => jwtProvidersOf(row).some(isMeant));
  if (user === undefined) return;
  const [provider, service] = [JSON.stringify(name), JSON.stringify(user.Name)];
  throw new RpcError(
    `the intentions of ${service} use the jwt-provider ${provider}: change them first`,
  );
}
