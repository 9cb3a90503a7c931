/**
 * Stores what servers decide about the tunnels of untrusted sites, and reads it for their gateways.
 *
 *     a site's gateway   makes a key for its process, and registers the public half in the catalog
 *     the site's leader  reports the keys of the catalog through its link
 *     the hub's leader   stores them, and answers with the gateways that take tunnels
 *     the site's leader  stores that answer, upon which the gateway dials
 *
 * A copy of a site's disk has none of these keys, and gets none admitted while the original has the
 * link. The rows change only when a gateway restarts, so an election writes nothing at the hub.
 */

import { sameValue } from '../../../base/same-value.ts';
import { HEALTH_CRITICAL } from '../../../model/catalog/health-check.ts';
import { areApart, SHAPE_KIND } from '../../../model/federation/shape.ts';
import { writeRecord } from '../../../state/fsm/write-row.ts';
import type { RecordOf, Row } from '../../../state/rows/row.ts';
import { ROWS } from '../../../state/rows/table.ts';
import { checkedRecordIn, DamagedRecordError } from '../../../state/store/read/checked-record.ts';
import { serviceDumpByKind } from '../../../state/store/read/health.ts';
import { trustBundles } from '../../../state/store/read/peering.ts';
import { configEntries } from '../../../state/store/read/small-tables.ts';
import type { StoreSource } from '../../../state/store/store.ts';
import type { StoreReader } from '../../../state/store/view.ts';
import { GATEWAY_KIND, lanAddress, wanAddress } from '../../gateway-addresses.ts';
import { listAnnouncedFormers } from '../../moves/former-addresses.ts';
import { dialsOut, NO_TUNNEL_META, SITE_TUNNELS_META } from '../../paths/marks.ts';
import { shapeAmong } from '../../paths/stored.ts';
import type { WriteCommand } from '../../replication/identity.ts';
import { ANY_SITE, wantEachOther } from '../called-sites.ts';
import { DATACENTER_MARK, type Hub, hubIn, markOf, type Site, sitesIn } from '../records.ts';
import { readSuspended } from '../suspensions.ts';
import { type DialedHub, type LinkedPlace, type SiteRules, usableKeys } from './rules.ts';

/** The most gateways of its hub to which a site opens tunnels. */
const ADDRESSES_MAX = 16;

interface Writer {
  readonly store: Pick<StoreSource, 'view'>;
  readonly raftApply: WriteCommand;
  readonly datacenter: string;
}

/** `undefined` if a record is damaged. No tunnel is then admitted by it. */
function unlessDamaged<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof DamagedRecordError) return undefined;
    throw error;
  }
}

function findRecord<Shape>(reader: StoreReader, row: Row<Shape>): Shape | null | undefined {
  return unlessDamaged(() => checkedRecordIn(reader, row));
}

/** Also replaces a damaged record. */
async function writeIfChanged<Shape>(writer: Writer, row: Row<Shape>, record: Shape | null) {
  if (sameValue(findRecord(writer.store.view(), row), record)) return;
  await writeRecord(writer.raftApply, row, record);
}

function listMarkedGateways(reader: StoreReader) {
  return serviceDumpByKind(reader, GATEWAY_KIND).result.filter(
    ({ Service }) => Service?.Meta?.[SITE_TUNNELS_META] !== undefined,
  );
}

/** At a site: the public keys of its gateways. If there are too many, those that fail are left out. */
export function listGatewayKeys(reader: StoreReader): readonly string[] {
  const all = listMarkedGateways(reader).map(({ Service, Checks }) => ({
    key: Service?.Meta?.[SITE_TUNNELS_META] ?? '',
    isFailing: Checks?.some(({ Status }) => Status === HEALTH_CRITICAL) === true,
  }));
  all.sort((a, b) => Number(a.isFailing) - Number(b.isFailing));
  return usableKeys(all.map(({ key }) => key)).toSorted();
}

/** At a site: why no gateway has a tunnel to the hub; `undefined` if one that runs may have one. */
export function findTunnelFailure(reader: StoreReader): string | undefined {
  const errors = listMarkedGateways(reader)
    .filter(({ Checks }) => !Checks?.some(({ Status }) => Status === HEALTH_CRITICAL))
    .map(({ Service }) => Service?.Meta?.[NO_TUNNEL_META]);
  return errors.includes(undefined) ? undefined : errors[0];
}

/** At a hub: the public addresses of its gateways that take tunnels. `own` is that of this server's. */
export function listTunnelAddresses(reader: StoreReader, own: string): readonly string[] {
  const open = listMarkedGateways(reader).filter(({ Service }) => !dialsOut(Service));
  const all = new Set([...open.map(wanAddress), own, ...listAnnouncedFormers(reader)]);
  return [...all].filter(Boolean).sort().slice(0, ADDRESSES_MAX);
}

/** At a hub: admits these gateways of a site, and no others. Without `keys` it admits none. */
export function admitGateways(
  writer: Writer,
  site: Pick<Site, 'name' | 'key'>,
  keys: readonly string[] | undefined,
  asked: readonly string[],
  datacenters: readonly string[] = [],
): Promise<void> {
  const others = asked.length === 0 ? [] : sitesIn(writer.store.view());
  const wanted = [ANY_SITE, ...others.map(({ name }) => name)].filter((name) =>
    asked.includes(name),
  );
  const record =
    keys === undefined
      ? null
      : { mark: markOf(site.key), keys, wanted, ...(datacenters.length > 0 && { datacenters }) };
  return writeIfChanged(writer, ROWS.siteGateways.at(site.name), record);
}

export function storeHubGateways(writer: Writer, record: RecordOf<typeof ROWS.hubGateways>) {
  return writeIfChanged(writer, ROWS.hubGateways, record);
}

/** The rules for the gateway on `node`; `undefined` if its datacenter is no site, and has none. */
export function readSiteRules(
  reader: StoreReader,
  datacenter: string,
  node: string,
): SiteRules | undefined {
  return unlessDamaged(() => {
    const hub = hubIn(reader);
    const sites = sitesIn(reader).filter((site) => site.hub === datacenter);
    if (hub === null && sites.length === 0) return undefined;
    const domains = new Map(
      trustBundles(reader).result.map(({ PeerName, TrustDomain }) => [PeerName, TrustDomain]),
    );
    // Other datacenters have the domain of the hub, through which their calls pass.
    for (const { name, key } of hub?.partners ?? [])
      if (key === DATACENTER_MARK) domains.delete(name);
    const siblings = listMarkedGateways(reader)
      .filter(({ Node }) => Node?.Node !== node)
      .map(lanAddress)
      .filter(Boolean)
      .sort();
    const dialed = hub && readDialedHub(reader, hub);
    const places = hub === null ? readSites(reader, sites) : readNeighbours(hub, dialed);
    return {
      ...(dialed && { hub: dialed }),
      places: places.map((one) => ({ ...one, domain: domains.get(one.name) ?? '' })),
      siblings,
    };
  });
}

function readDialedHub(reader: StoreReader, { name, places }: Hub): DialedHub {
  const authority = places.find(({ datacenter }) => datacenter === name)?.authority ?? '';
  const stored = findRecord(reader, ROWS.hubGateways);
  const { addresses = [], admitted = [], linkedAtMs = 0 } = stored?.hub === name ? stored : {};
  return { name, authority, addresses, admitted, linkedAtMs };
}

type Place = Omit<LinkedPlace, 'domain'>;

function readNeighbours(hub: Hub, dialed: DialedHub | null): readonly Place[] {
  const hasTunnels = dialed !== null && dialed.addresses.length > 0;
  return [hub, ...hub.partners].map(({ name }) => ({ name, hasTunnels, keys: [], partners: [] }));
}

function readSites(reader: StoreReader, sites: readonly Site[]): readonly Place[] {
  const admitted = new Map(
    sites.flatMap(({ name, key }) => {
      const stored = findRecord(reader, ROWS.siteGateways.at(name));
      // A site that was invited again under its name inherits nothing.
      return stored?.mark === markOf(key) ? [[name, stored] as const] : [];
    }),
  );
  const shape = shapeAmong(configEntries(reader, SHAPE_KIND).result);
  const suspended = new Set(readSuspended(reader));
  return sites.map(({ name }) => {
    const { keys = [], wanted = [], datacenters = [] } = admitted.get(name) ?? {};
    const partners = (wanted.includes(ANY_SITE) ? [...admitted.keys()] : wanted).filter(
      (other) =>
        wantEachOther(
          { name, wanted },
          { name: other, wanted: admitted.get(other)?.wanted ?? [] },
        ) && !areApart(shape, name, other),
    );
    const far = datacenters.filter((other) => !areApart(shape, name, other));
    return {
      name,
      hasTunnels: admitted.has(name),
      keys,
      partners,
      ...(suspended.has(name) && { isSuspended: true }),
      ...(far.length > 0 && { datacenters: far }),
    };
  });
}
