/**
 * The rules by which Consul applies a command otherwise than this program does.
 *
 * A command must have the result that its leader has reported. So these rules apply to the commands of
 * a leader of Consul, and never to those of mobius, whose meaning is a released promise. Both facts that
 * decide are in the log, so each server decides alike, also when it applies the log years later: only
 * mobius adds an author to a command, and the catalog has the version of each server.
 */

import { CONSUL_SERVICE } from '../../../model/catalog/catalog.ts';
import { versionRank } from '../../../model/cluster/consul-version.ts';
import { servicesTable } from '../tables.ts';
import type { Transaction } from '../transaction.ts';
import type { StoreReader } from '../view.ts';

interface Releases {
  readonly from: string;
  readonly through?: string;
}

const CONSUL_RULES = {
  'names of nodes ignore letter case': { from: '1.11.4' },
  'a check is unchanged if only its type or timing is': { from: '1.8.0', through: '1.16.99' },
  'a registered gateway keeps the address of a removed service': { from: '1.11.0' },
  'a source is found by its name, whatever its peer': { from: '1.13.0', through: '1.16.99' },
  'a default subset also applies after a redirect to a peer': { from: '1.14.0' },
  'an export covers only its own spelling, and * only services with entries': { from: '1.14.0' },
  'a copy of an entry needs the permission for permissive TLS too': { from: '1.16.0' },
  'a write checks the chains of all services with intentions': { from: '1.9.0' },
  'a write keeps the status of an entry': { from: '1.15.0' },
  // Commands of the CA never have an author, so this one holds under either leader.
  'the configuration of the CA has the index of its entry': { from: '1.16.0' },
  'the providers of JWTs must exist': { from: '1.16.0' },
  'proxy-defaults are judged without their protocol': { from: '1.16.4', through: '1.16.4' },
} satisfies Readonly<Record<string, Releases>>;

/** The versions that releases of mobius have announced. Commands in a log of format 1 have no author. */
const ANNOUNCED_BY_MOBIUS: readonly string[] = ['1.9.1', '2.0.0'];

interface ConsulServer {
  readonly node: string;
  readonly version: string;
}

export function consulServersIn(reader: StoreReader): readonly ConsulServer[] {
  return reader
    .lookup(servicesTable.by.name, CONSUL_SERVICE)
    .map(({ node, service }) => ({ node, version: service.Meta?.['version'] ?? '' }))
    .filter(({ version }) => version !== '' && !ANNOUNCED_BY_MOBIUS.includes(version));
}

export function followsConsulRule(tx: Transaction, rule: keyof typeof CONSUL_RULES): boolean {
  if (!tx.mayBeOfConsul) return false;
  const { from, through }: Releases = CONSUL_RULES[rule];
  return consulServersIn(tx).some(
    ({ version }) =>
      versionRank(from) <= versionRank(version) &&
      versionRank(version) <= versionRank(through ?? version),
  );
}
