/** Refuses config entries that would give peers more than was exported. The rules are Consul's. */

import { EXPORTED_SERVICES } from '../../../model/config-entry/config-entry.ts';
import {
  EVERY_SERVICE,
  EXPORTS_NAME,
  ExportedServicesEntry,
} from '../../../model/config-entry/exported-services.ts';
import { ChainError } from '../../../model/discovery-chain/chain-error.ts';
import { chainChecker, firstTargets } from '../../../model/discovery-chain/compile.ts';
import { PARTITION } from '../../../model/discovery-chain/draft.ts';
import type { ChainEntries } from '../../../model/discovery-chain/entries.ts';
import { isHttpLike } from '../../../model/discovery-chain/protocol.ts';
import { decode } from '../../../wire/msgpack/schema.ts';
import { chainEntries } from '../read/chain-entries.ts';
import {
  CHAIN_KINDS,
  consumersOf,
  exportedChainViolation,
  hasChainEntry,
} from '../read/exports.ts';
import { configEntries, configEntry, joinedPrimary } from '../read/small-tables.ts';
import type { Transaction } from '../transaction.ts';
import { ANYWHERE, affectedBy } from './chain-rules.ts';
import { followsConsulRule } from './consul-rules.ts';
import { quoted, refuse } from './errors.ts';

const KINDS = [...CHAIN_KINDS, 'service-defaults', 'proxy-defaults'];
const AS_FOR_PEERS = { ...ANYWHERE, partition: PARTITION };

/**
 * Call it before the write, and its result after it. In a secondary only the exports are checked:
 * they must not stop the copying of the primary's entries. The stream omits such a service.
 */
export function exportCheck(tx: Transaction, kind: string, name: string): () => void {
  const isExported = (service: string): boolean => consumersOf(tx, service).size > 0;
  if (kind === EXPORTED_SERVICES) {
    const names = CHAIN_KINDS.flatMap((one) => configEntries(tx, one).result).map(
      ({ Name }) => Name,
    );
    return () => refuseLeaving(tx, names.filter(isExported));
  }
  const hasExports = configEntry(tx, EXPORTED_SERVICES, EXPORTS_NAME).result !== null;
  if (!hasExports || !KINDS.includes(kind) || joinedPrimary(tx)) return () => {};
  const affected = [...affectedBy(tx, kind, name).services].filter(isExported);
  const before = chainEntries(tx, { kind, name, row: configEntry(tx, kind, name).result });
  return () => {
    const rule = 'an export covers only its own spelling, and * only services with entries';
    const services = followsConsulRule(tx, rule)
      ? selectExportsAsConsul(tx, affected, kind, name)
      : affected;
    refuseLeaving(tx, services);
    refuseNewTargets(services, before, chainEntries(tx));
  };
}

/** For `*`, Consul counts the name of any entry that it writes, and not that of one that it deletes. */
function selectExportsAsConsul(
  tx: Transaction,
  services: readonly string[],
  kind: string,
  name: string,
): readonly string[] {
  const row = configEntry(tx, EXPORTED_SERVICES, EXPORTS_NAME).result;
  const exports = row === null ? [] : (decode(ExportedServicesEntry, row.body).Services ?? []);
  const listed = new Set(exports.map(({ Name }) => Name));
  const hasEntry = (service: string): boolean =>
    service === name ? configEntry(tx, kind, name).result !== null : hasChainEntry(tx, service);
  return services.filter((one) => listed.has(one) || (listed.has(EVERY_SERVICE) && hasEntry(one)));
}

function refuseNewTargets(
  services: readonly string[],
  before: ChainEntries,
  after: ChainEntries,
): void {
  const check = chainChecker(AS_FOR_PEERS, after);
  for (const service of services) {
    const protocol = unlessBroken(() => check(service).protocol);
    if (protocol === undefined || isHttpLike(protocol)) continue;
    const known = unlessBroken(() => answering(before, service));
    if (known === undefined) continue;
    const [, added] = [...answering(after, service)].find(([one]) => !known.has(one)) ?? [];
    if (added === undefined) continue;
    refuse(
      `peer exported service ${quoted(service)} uses protocol=${quoted(protocol)} ` +
        `and cannot introduce new discovery chain targets like ${quoted(added)}`,
    );
  }
}

function refuseLeaving(tx: Transaction, services: readonly string[]): void {
  const harmless = new Set<string>();
  for (const service of services) {
    const violation = exportedChainViolation(tx, service, harmless);
    if (violation !== null) refuse(violation);
  }
}

/** The targets whose certificates a caller over TCP gets, by their identities; not those of failover. */
function answering(entries: ChainEntries, service: string): ReadonlyMap<string, string> {
  const targets = firstTargets({ ...AS_FOR_PEERS, service }, entries);
  return new Map(targets.map(({ Datacenter, Service, ID }) => [`${Datacenter}/${Service}`, ID]));
}

/** A write that repairs a chain is allowed, and one that breaks it is refused elsewhere. */
function unlessBroken<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof ChainError) return undefined;
    throw error;
  }
}
