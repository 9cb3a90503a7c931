/** Refuses config entries that would give peers more than was exported. The rules are Consul's. */

import { EXPORTED_SERVICES } from '../../../model/config-entry/config-entry.ts';
import { EXPORTS_NAME } from '../../../model/config-entry/exported-services.ts';
import { ChainError } from '../../../model/discovery-chain/chain-error.ts';
import { firstTargets } from '../../../model/discovery-chain/compile.ts';
import { PARTITION } from '../../../model/discovery-chain/draft.ts';
import { isHttpLike } from '../../../model/discovery-chain/protocol.ts';
import { chainEntries } from '../read/chain-entries.ts';
import { CHAIN_KINDS, consumersOf, exportedChainViolation } from '../read/exports.ts';
import { configEntries, configEntry, joinedPrimary } from '../read/small-tables.ts';
import type { Transaction } from '../transaction.ts';
import { ANYWHERE, affectedBy } from './chain-rules.ts';
import { quoted, refuse } from './errors.ts';

const KINDS = [...CHAIN_KINDS, 'service-defaults', 'proxy-defaults'];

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
  const services = [...affectedBy(tx, kind, name).services].filter(isExported);
  const before = new Map(services.map((service) => [service, answering(tx, service)?.targets]));
  return () => {
    refuseLeaving(tx, services);
    for (const [service, known] of before) {
      const now = answering(tx, service);
      if (known === undefined || now === undefined || isHttpLike(now.protocol)) continue;
      const [, added] = [...now.targets].find(([identity]) => !known.has(identity)) ?? [];
      if (added === undefined) continue;
      refuse(
        `peer exported service ${quoted(service)} uses protocol=${quoted(now.protocol)} ` +
          `and cannot introduce new discovery chain targets like ${quoted(added)}`,
      );
    }
  };
}

function refuseLeaving(tx: Transaction, services: readonly string[]): void {
  for (const service of services) {
    const violation = exportedChainViolation(tx, service);
    if (violation !== null) refuse(violation);
  }
}

/** The targets whose certificates a caller over TCP gets, by their identities; not those of failover. */
function answering(tx: Transaction, service: string) {
  try {
    const request = { ...ANYWHERE, partition: PARTITION, service };
    const { protocol, targets: first } = firstTargets(request, chainEntries(tx));
    const targets = new Map(
      first.map(({ Datacenter, Service, ID }) => [`${Datacenter}/${Service}`, ID]),
    );
    return { protocol, targets };
  } catch (error) {
    // A write that repairs a chain is allowed, and one that breaks it is refused elsewhere.
    if (error instanceof ChainError) return undefined;
    throw error;
  }
}
