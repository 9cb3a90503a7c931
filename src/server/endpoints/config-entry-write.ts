/** Brings config entries from clients into their stored form, and rejects invalid ones. */

import { joinedErrors } from '../../base/errors/joined.ts';
import {
  ConfigEntryRequest,
  type ConfigEntryRow,
  configEntryFields,
  isConfigEntryKind,
} from '../../model/config-entry.ts';
import { BINDING_KINDS, bindingChanges } from '../../model/config-entry-binding.ts';
import { keptEntry, laterSettings } from '../../model/config-entry-kinds.ts';
import { invalidKey, lackedSettings } from '../../model/config-entry-lacks.ts';
import { entryViolation } from '../../model/envoy/entries.ts';
import { jwtProvidersOf } from '../../model/intention-jwt.ts';
import { type MeshFeature, olderServersViolation } from '../../model/server-versions.ts';
import { RpcError } from '../../rpc/method.ts';
import { COMMAND_TYPES } from '../../state/fsm/command-types.ts';
import { configEntries, configEntry, SERVICE_INTENTIONS } from '../../state/store/index.ts';
import type { Needs } from './deps.ts';

/** Intentions keep this condition for Consul's proxies. At those of mobius it denies. */
const JWT = /^(Sources\[\d+\]\.Permissions\[\d+\]\.)?JWT$/;

export type ConfigWriteDeps = Needs<'datacenter' | 'store' | 'log' | 'raftApply' | 'lanMembers'>;

/** Throws an `RpcError` for an invalid entry. Keeps `ModifyIndex`, which check-and-set compares. */
export function preparedEntry(row: ConfigEntryRow): ConfigEntryRow {
  const unknown = laterSettings(row).filter((path) => !JWT.test(path));
  if (unknown.length > 0) {
    throw new RpcError(joinedErrors(unknown.map(invalidKey)));
  }
  const prepared = keptEntry(row);
  if (typeof prepared === 'string') throw new RpcError(prepared);
  const refused = entryViolation(prepared);
  if (refused !== null) throw new RpcError(refused);
  return { ...prepared, CreateIndex: 0, ModifyIndex: row.ModifyIndex };
}

/** Throws an `RpcError` while a server of this datacenter does not know the feature. */
export function requireFeature(deps: Needs<'lanMembers'>, feature: MeshFeature | undefined): void {
  const violation = olderServersViolation(deps.lanMembers?.() ?? [], feature);
  if (violation !== null) throw new RpcError(violation);
}

/** Only agents of Consul send such entries: the API of mobius refuses them. */
export function warnOfForeign({ log }: ConfigWriteDeps, row: ConfigEntryRow): void {
  if (isConfigEntryKind(row.Kind) && lackedSettings(configEntryFields(row)).length === 0) return;
  const text = 'config entry is stored, but takes full effect only on agents of Consul';
  log.warn(text, { kind: row.Kind, name: row.Name });
}

/** A secondary datacenter of Consul could not copy intentions that name an unknown provider. */
export function requireJwtProviders({ store }: ConfigWriteDeps, row: ConfigEntryRow): void {
  if (row.Kind !== SERVICE_INTENTIONS) return;
  for (const name of jwtProvidersOf(row)) {
    if (configEntry(store.view(), 'jwt-provider', name).result !== null) continue;
    throw new RpcError(`Referenced JWT Provider does not exist. Provider Name: ${name}`);
  }
}

export function refuseUsedProvider({ store }: ConfigWriteDeps, name: string): void {
  const rows = configEntries(store.view(), SERVICE_INTENTIONS).result;
  const user = rows.find((row) => jwtProvidersOf(row).includes(name));
  if (user === undefined) return;
  const [provider, service] = [JSON.stringify(name), JSON.stringify(user.Name)];
  throw new RpcError(
    `the intentions of ${service} use the jwt-provider ${provider}: change them first`,
  );
}

/** Other writes may come between two rounds; the last of them finishes the work. */
const BINDING_ROUNDS_MAX = 3;

/** Updates the bound entries of API gateways after a write or deletion of this kind. */
export async function bindGateways(deps: ConfigWriteDeps, kind: string): Promise<void> {
  if (!BINDING_KINDS.includes(kind)) return;
  for (let round = 0; round < BINDING_ROUNDS_MAX; round++) {
    const view = deps.store.view();
    const changes = bindingChanges((one) => configEntries(view, one).result);
    if (changes.length === 0) return;
    await Promise.all(
      changes.map(({ Op, Entry }) => {
        const command = { Kind: Entry.Kind, Datacenter: deps.datacenter, Op, Token: '', Entry };
        return deps.raftApply(COMMAND_TYPES.ConfigEntry, ConfigEntryRequest, command);
      }),
    );
  }
}
