/**
 * Reads what a datacenter has stored about untrusted sites. A site is a federation of its own, with
 * one datacenter. It is tied to one datacenter of another federation, its hub, by one key.
 *
 * The hub's federation has the name and the public key of each site among its shared secrets, so all
 * its datacenters know them, and no restore undoes a removal. A site has one row about its hub.
 */

import { LINKED_META, type Peering } from '../../model/peering/peering.ts';
import { writeRecord } from '../../state/fsm/write-row.ts';
import type { RecordOf } from '../../state/rows/row.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import { peeringByName, trustBundleByName, trustBundles } from '../../state/store/read/peering.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { charterIn } from '../charter/charter.ts';
import { digestOf } from '../members/digest.ts';
import type { WriteCommand } from '../replication/identity.ts';
import { type SiteFact, sharedSecretsIn } from '../secrets/shared-secrets.ts';

/** In a site, the marks of the peerings with its hub, and with any other datacenter of the hub's federation. */
export const HUB_MARK = 'hub';
export const DATACENTER_MARK = 'datacenter';

/** In a site: whether the peer is a datacenter of the hub's federation. All those have one trust domain. */
export function isOfHubsFederation(peering: Pick<Peering, 'Meta'> | undefined): boolean {
  return [HUB_MARK, DATACENTER_MARK].includes(peering?.Meta?.[LINKED_META] ?? '');
}

/** The hub through which the datacenter `own` reaches the peer `name`, if that is a site of another hub. */
export function findOtherHub(reader: StoreReader, own: string, name: string): string | undefined {
  const hub = isLinked(peeringByName(reader, name)) ? siteNamed(reader, name)?.hub : undefined;
  return hub === own ? undefined : hub;
}

export function isLinked(peering: Peering | undefined): boolean {
  return peering?.Meta?.[LINKED_META] !== undefined;
}

/** The key in `Meta` of the peering with a site of another hub that has the trust domain which this hub has named. */
export const CONFIRMED_DOMAIN_META = 'mobius-site-domain';

/** The trust domain that a site has here; '' until its own roots have arrived, and not those of a former one. */
export function readSiteDomain(
  reader: StoreReader,
  { name, key }: Pick<Site, 'name' | 'key'>,
): string {
  const isOwn = peeringByName(reader, name)?.Meta?.[LINKED_META] === markOf(key);
  return (isOwn && trustBundleByName(reader, name)?.TrustDomain) || '';
}

/**
 * The trust domain that its hub has confirmed for a site; '' if it knows none yet, and `undefined` if no hub
 * stands between the two. Only the hub knows all its sites, and so whether a domain is that of another.
 */
export function findConfirmedDomain(
  reader: StoreReader,
  { Name, Meta }: Pick<Peering, 'Name' | 'Meta'>,
): string | undefined {
  if (Meta?.[LINKED_META] === undefined) return undefined;
  return (
    Meta[CONFIRMED_DOMAIN_META] ?? hubIn(reader)?.partners.find(({ name }) => name === Name)?.domain
  );
}

/** Tells a site from an earlier one of the same name. */
export function markOf(key: string): string {
  return digestOf(key).slice(0, 16);
}

export interface Site extends SiteFact {
  readonly name: string;
}

/** The site of this name, even if it was removed. */
export function siteNamed(reader: StoreReader, name: string): Site | undefined {
  const fact = sharedSecretsIn(reader).sites?.find(([one]) => one === name)?.[1];
  return fact && { ...fact, name, hub: presentHub(reader, fact.hub) };
}

/** A leader lists its sites several times for each that it takes up. The stored records are immutable. */
const LISTED = new WeakMap<object, { readonly charter: object; readonly sites: readonly Site[] }>();

/** The sites of this federation that were not removed, by name. */
export function sitesIn(reader: StoreReader): readonly Site[] {
  const facts = sharedSecretsIn(reader).sites ?? [];
  if (facts.length === 0) return [];
  const [known, charter] = [LISTED.get(facts), charterIn(reader)];
  if (known?.charter === charter) return known.sites;
  const sites = facts
    .filter(([, { removed }]) => !removed)
    .map(([name, fact]) => ({ ...fact, name, hub: presentHub(reader, fact.hub) }));
  LISTED.set(facts, { charter, sites });
  return sites;
}

/** The sites of the removed datacenter `formerHub` that have had a link to this one since. */
export function listMovedSites(reader: StoreReader, formerHub: string): readonly Site[] {
  const linked = new Set(trustBundles(reader).result.map(({ PeerName }) => PeerName));
  const hub = presentHub(reader, formerHub);
  if (hub === formerHub) return [];
  return (sharedSecretsIn(reader).sites ?? [])
    .filter(([name, fact]) => fact.hub === formerHub && !fact.removed && linked.has(name))
    .map(([name, fact]) => ({ ...fact, name, hub }));
}

/** A hub stays the hub when the primary moves. If it is removed, the primary takes its sites. */
function presentHub(reader: StoreReader, inviter: string): string {
  const { Removed, Moves } = charterIn(reader);
  return Removed.includes(inviter) ? (Moves.at(-1)?.To ?? inviter) : inviter;
}

export type Hub = RecordOf<typeof ROWS.hub>;
export type HubPlace = Hub['places'][number];

/** The hub of this datacenter; `null` unless it is a site. */
export function hubIn(reader: StoreReader): Hub | null {
  return checkedRecordIn(reader, ROWS.hub);
}

export function writeHub(raftApply: WriteCommand, hub: Hub): Promise<void> {
  return writeRecord(raftApply, ROWS.hub, hub);
}

/** The address of the hub that an operator has given with `federation set-address`, if any. */
export function givenAddressIn(reader: StoreReader): string | undefined {
  return checkedRecordIn(reader, ROWS.hubAddress)?.address;
}

export function writeGivenAddress(raftApply: WriteCommand, address: string): Promise<void> {
  return writeRecord(raftApply, ROWS.hubAddress, { address });
}
