/**
 * Each server announces its primary in tags of the WAN pool, which Consul's servers ignore. From the
 * tags of the others it learns of a second primary, and a primary learns that it is refused.
 */

import type { Tags } from '../../model/cluster/consul-tags.ts';
import type { MembersView } from '../../model/cluster/member.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { charterIn, generationOf } from '../charter/charter.ts';
import { fault } from '../problems/found.ts';
import type { PrimaryConflict } from './conflict.ts';
import { type DatacenterNames, followedOf, knownPrimary, lineageIn } from './identity.ts';

/** The name; `<short cluster ID>/<generation>`; `<why>/<epoch>` of what a secondary has refused. */
const NAME = 'primary';
const IDENTITY = 'primary_id';
const REFUSED = 'primary_refused';
/** `<generation>/<revision>` of the charter, if there is one. */
const CHARTER = 'charter';

/** Each exchange of the pool's state carries the tags of all servers. Eight digits tell clusters apart. */
const short = (clusterId = ''): string => clusterId.slice(0, 8);

/** As much of a charter as shows whether another one may be newer. */
export interface Edition {
  readonly primary: string;
  readonly generation: number;
  readonly revision: number;
}

export function editionOf(reader: StoreReader, names: DatacenterNames): Edition {
  const charter = charterIn(reader);
  const { primaryDatacenter: primary } = names;
  return { primary, generation: generationOf(charter), revision: charter.Revision };
}

/** The datacenters that announce a charter which may be newer than `own`. */
export function aheadOf(view: MembersView | undefined, own: Edition): readonly string[] {
  const datacenter = view?.members.get(view.self)?.tags['dc'] ?? '';
  const ahead = remoteTags(view, datacenter).filter((tags) => {
    const [generation = 0, revision = 0] = (tags[CHARTER] ?? '').split('/').map(Number);
    if (generation !== own.generation) return generation > own.generation;
    return revision > own.revision || (generation > 0 && tags[NAME] !== own.primary);
  });
  return [...new Set(ahead.map((tags) => tags['dc'] ?? ''))];
}

/** The tags that this server should have about its primary. */
export function announcementOf(reader: StoreReader, names: DatacenterNames): Tags {
  const { datacenter, primaryDatacenter } = names;
  const known = knownPrimary(reader, names);
  const { generation, revision } = editionOf(reader, names);
  const refused =
    datacenter === primaryDatacenter ? undefined : followedOf(reader, primaryDatacenter)?.refused;
  return {
    [NAME]: primaryDatacenter,
    ...(known?.clusterId && { [IDENTITY]: `${short(known.clusterId)}/${known.generation}` }),
    ...(refused && { [REFUSED]: `${refused.why}/${refused.epoch}` }),
    ...(revision > 0 && { [CHARTER]: `${generation}/${revision}` }),
  };
}

/**
 * All tags that this server must set; `null` if it has them already. A datacenter without
 * others announces nothing.
 */
export function tagsToSet(view: MembersView | undefined, wanted: Tags): Tags | null {
  const own = view?.members.get(view.self);
  if (view === undefined || own?.status !== 'alive') return null;
  const keys = [NAME, IDENTITY, REFUSED, CHARTER];
  const isSame = keys.every((key) => own.tags[key] === wanted[key]);
  if (isSame || remoteTags(view, own.tags['dc'] ?? '').length === 0) return null;
  const others = Object.entries(own.tags).filter(([key]) => !keys.includes(key));
  return { ...Object.fromEntries(others), ...wanted };
}

/** The tags of the living servers of other datacenters. */
function remoteTags(view: MembersView | undefined, datacenter: string): readonly Tags[] {
  return [...(view?.members.values() ?? [])]
    .filter(({ status, tags }) => status === 'alive' && tags['dc'] !== datacenter)
    .map(({ tags }) => tags);
}

/** Datacenters none of whose servers announce a primary: those of Consul. */
export function silentDatacenters(view: MembersView | undefined, own: string): readonly string[] {
  const all = remoteTags(view, own);
  const announcing = new Set(all.filter((tags) => NAME in tags).map((tags) => tags['dc']));
  return [...new Set(all.map((tags) => tags['dc'] ?? ''))].filter((dc) => !announcing.has(dc));
}

/** Datacenters with a living server that follows no charter. One that is alone announces nothing. */
export function foreignDatacenters(view: MembersView | undefined): readonly string[] {
  const own = view?.members.get(view.self)?.tags['dc'] ?? '';
  const servers = remoteTags(view, own).length === 0 ? [] : remoteTags(view, '');
  const silent = servers.filter((tags) => !(NAME in tags));
  return [...new Set(silent.map((tags) => tags['dc'] ?? ''))].sort();
}

/** At most one conflict for each other datacenter. */
export function announcedConflicts(
  view: MembersView | undefined,
  reader: StoreReader,
  names: DatacenterNames,
): readonly PrimaryConflict[] {
  const found = new Map<string, PrimaryConflict>();
  for (const tags of remoteTags(view, names.datacenter)) {
    const conflict = otherName(tags, reader, names) ?? refusal(tags, reader, names);
    if (conflict !== null) found.set(tags['dc'] ?? '', conflict);
  }
  return [...found.values()];
}

function otherName(
  tags: Tags,
  reader: StoreReader,
  names: DatacenterNames,
): PrimaryConflict | null {
  const { datacenter: own, primaryDatacenter: ours } = names;
  const { dc: datacenter = '', [NAME]: theirs } = tags;
  if (theirs === undefined || theirs === ours) return null;
  // One of the two has not taken the charter of the other yet.
  const charter = charterIn(reader);
  const [moved = 0] = (tags[CHARTER] ?? '').split('/').map(Number);
  const wasPrimary = charter.Moves.some(({ From }) => From === theirs);
  if (moved > generationOf(charter) || (moved < generationOf(charter) && wasPrimary)) return null;
  const [clusterId, generation = '0'] = (tags[IDENTITY] ?? '').split('/');
  const known = knownPrimary(reader, names);
  const isSame = clusterId === short(known?.clusterId) && clusterId !== '';
  const lead = isSame ? Number(generation) - (known?.generation ?? 0) : 0;
  const later = lead > 0 ? theirs : lead < 0 ? ours : '';
  return fault('primary.two-primaries', {
    datacenter: own,
    source: datacenter,
    theirs,
    ours,
    later,
  });
}

function refusal(tags: Tags, reader: StoreReader, names: DatacenterNames): PrimaryConflict | null {
  const { datacenter: own, primaryDatacenter } = names;
  const { dc: datacenter = '', [REFUSED]: refused } = tags;
  const lineage = lineageIn(reader);
  if (refused === undefined || own !== primaryDatacenter || lineage === null) return null;
  const [why, epoch] = refused.split('/');
  if (epoch !== lineage.epoch && !lineage.earlier.some(([earlier]) => earlier === epoch)) {
    return fault('primary.two-primaries', {
      datacenter: own,
      source: datacenter,
      seen: 'namesake',
    });
  }
  const kind = why === 'rolled-back' ? why : 'other-cluster';
  return fault(`primary.${kind}`, { datacenter: own, source: datacenter, isPrimary: true });
}
