/** Refuses config entries that would break discovery chains. */

import {
  type ConfigEntryRow,
  EXPORTED_SERVICES,
  MESH,
} from '../../../model/config-entry/config-entry.ts';
import type { IngressGatewayEntry } from '../../../model/config-entry/gateway-entries.ts';
import { ChainError } from '../../../model/discovery-chain/chain-error.ts';
import { type ChainHead, chainChecker } from '../../../model/discovery-chain/compile.ts';
import { NO_OVERRIDES } from '../../../model/discovery-chain/draft.ts';
import type { ChainEntries } from '../../../model/discovery-chain/entries.ts';
import { linkedServices } from '../../../model/discovery-chain/links.ts';
import { isHttpLike, protocolOf } from '../../../model/discovery-chain/protocol.ts';
import type { ServiceIntentions } from '../../../model/intention/intention.ts';
import { chainEntries, ingressGatewayOf, serviceIntentionsOf } from '../read/chain-entries.ts';
import { CHAIN_KINDS } from '../read/exports.ts';
import { INGRESS_GATEWAY } from '../read/gateways.ts';
import { SERVICE_INTENTIONS } from '../read/intentions.ts';
import { configEntries, configEntry } from '../read/small-tables.ts';
import { nameKey } from '../table.ts';
import { configEntriesTable } from '../tables.ts';
import type { Transaction } from '../transaction.ts';
import type { StoreReader } from '../view.ts';
import { followsConsulRule } from './consul-rules.ts';
import { quoted, refuse } from './errors.ts';

const EVERY_SERVICE = '*';
/** These values do not affect whether a chain is valid. */
export const ANYWHERE = {
  datacenter: 'dc1',
  usedIn: 'dc1',
  trustDomain: 'consul',
  overrides: NO_OVERRIDES,
};

/** Objects that a write may have broken. */
interface Affected {
  readonly services: ReadonlySet<string>;
  readonly gateways: readonly IngressGatewayEntry[];
  readonly intentions: readonly ServiceIntentions[];
}

/**
 * Checks the entries after a write or a deletion and refuses the command if a chain is broken.
 * Every server of a datacenter must refuse the same commands, or their states would diverge. So
 * this checks exactly the chains that Consul checks.
 */
export function refuseBrokenChains(tx: Transaction, kind: string, name: string): void {
  const { services, gateways, intentions } = affectedBy(tx, kind, name);
  const isIgnored =
    kind === 'proxy-defaults' &&
    followsConsulRule(tx, 'proxy-defaults are judged without their protocol');
  const entries = chainEntries(tx, isIgnored ? { kind, name, row: null } : undefined);
  const heads = headsOf(tx, services, entries);
  // The chain of any other service is a default resolver, which is always valid.
  const spoken = (service: string): ChainHead =>
    heads.get(service) ?? { protocol: protocolOf(entries, service), startsWith: 'resolver' };
  const rule = kind === INGRESS_GATEWAY ? 'strict' : 'tcp carries all';
  for (const gateway of gateways) refuseListeners(gateway, spoken, rule);
  for (const entry of intentions) refusePermissions(entry, spoken);
}

function headsOf(
  tx: Transaction,
  services: Iterable<string>,
  entries: ChainEntries,
): Map<string, ChainHead> {
  const rule = 'a default subset also applies after a redirect to a peer';
  const check = chainChecker(
    { appliesSubsetToPeers: followsConsulRule(tx, rule), ...ANYWHERE },
    entries,
  );
  try {
    return new Map([...services].map((service) => [service, check(service)]));
  } catch (error) {
    if (error instanceof ChainError) refuse(error.message);
    throw error;
  }
}

export function affectedBy(tx: Transaction, kind: string, name: string): Affected {
  if (kind === INGRESS_GATEWAY) {
    const row = configEntry(tx, kind, name).result;
    const gateways = row === null ? [] : [ingressGatewayOf(row)];
    return { services: new Set(gateways.flatMap(servicesOf)), gateways, intentions: [] };
  }
  if (kind === SERVICE_INTENTIONS) {
    const intentions = intentionsTo(tx, [name]);
    return { services: new Set(intentions.map(({ Name }) => Name)), gateways: [], intentions };
  }
  return kind === 'proxy-defaults' ? all(tx) : affectedByService(tx, kind, name);
}

function all(tx: Transaction): Affected {
  const rows = (kind: string) => configEntries(tx, kind).result;
  return {
    services: new Set(CHAIN_KINDS.flatMap(rows).map(({ Name }) => Name)),
    gateways: rows(INGRESS_GATEWAY).map(ingressGatewayOf),
    intentions: rows(SERVICE_INTENTIONS).map(serviceIntentionsOf),
  };
}

/**
 * Services that link to this one directly and, if they have intentions, also indirectly. Chains of
 * services with intentions are checked with every write, so those that do not lead to this service
 * are still valid. Consul checks them all the same, and 1.16.4 lets `proxy-defaults` break them.
 */
function affectedByService(tx: Transaction, kind: string, name: string): Affected {
  const checksAll =
    kind !== MESH &&
    kind !== EXPORTED_SERVICES &&
    followsConsulRule(tx, 'a write checks the chains of all services with intentions');
  const intentions = checksAll ? all(tx).intentions : intentionsTo(tx, leadingTo(tx, name));
  const linking = linksTo(tx, name).filter((row) => linkedServices(row).includes(name));
  const gateways = linking.filter(isGateway).map(ingressGatewayOf);
  const services = [
    name,
    ...linking.filter((row) => !isGateway(row)).map(({ Name }) => Name),
    ...intentions.map(({ Name }) => Name),
    ...gateways.flatMap(servicesOf),
  ];
  return { services: new Set(services), gateways, intentions };
}

function linksTo(tx: StoreReader, name: string): readonly ConfigEntryRow[] {
  return tx.lookup(configEntriesTable.by.link, nameKey(name));
}

function isGateway({ Kind }: ConfigEntryRow): boolean {
  return Kind === INGRESS_GATEWAY;
}

/** Keys of the services whose chains may pass through this one, itself included. */
export function leadingTo(tx: StoreReader, name: string): Iterable<string> {
  const found = new Set([nameKey(name)]);
  // The set grows during the loop.
  for (const one of found) {
    for (const row of linksTo(tx, one)) if (!isGateway(row)) found.add(nameKey(row.Name));
  }
  return found;
}

function intentionsTo(tx: Transaction, services: Iterable<string>): readonly ServiceIntentions[] {
  return [...services].flatMap((service) => {
    const row = configEntry(tx, SERVICE_INTENTIONS, service).result;
    return row === null ? [] : [serviceIntentionsOf(row)];
  });
}

function servicesOf({ Listeners }: IngressGatewayEntry): readonly string[] {
  const services = (Listeners ?? []).flatMap(({ Services }) => Services ?? []);
  return services.map(({ Name }) => Name).filter((name) => name !== EVERY_SERVICE);
}

/**
 * A TCP listener must match the protocol only when the gateway's own entry is written. Later its
 * services may get other protocols, but their requests must not be routed or split.
 */
function refuseListeners(
  { Listeners }: IngressGatewayEntry,
  headOfService: (service: string) => ChainHead,
  rule: 'strict' | 'tcp carries all',
): void {
  for (const { Protocol, Services } of Listeners ?? []) {
    for (const { Name } of Services ?? []) {
      if (Name === EVERY_SERVICE) continue;
      const { protocol, startsWith } = headOfService(Name);
      if (protocol === Protocol) continue;
      if (rule !== 'strict' && Protocol === 'tcp' && startsWith === 'resolver') continue;
      refuse(
        `service ${quoted(Name)} has protocol ${quoted(protocol)}, ` +
          `which does not match defined listener protocol ${quoted(Protocol)}`,
      );
    }
  }
}

/** Permissions match HTTP requests, so the protocol must be based on HTTP. */
function refusePermissions(
  { Name, Sources }: ServiceIntentions,
  headOfService: (service: string) => ChainHead,
): void {
  if (Name === EVERY_SERVICE) return;
  if (!(Sources ?? []).some(({ Permissions }) => (Permissions ?? []).length > 0)) return;
  const { protocol } = headOfService(Name);
  if (isHttpLike(protocol)) return;
  refuse(
    `service ${quoted(Name)} has protocol ${quoted(protocol)}, ` +
      'which is incompatible with L7 intentions permissions',
  );
}
