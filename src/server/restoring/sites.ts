/**
 * Keeps a restore from admitting an untrusted site that was removed after the backup. The other
 * datacenters remember such a removal. If there are none, or none answers, only a later backup or the
 * operator does.
 */

import { checkedJson } from '../../base/json/checked.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import {
  after,
  merged,
  SharedSecrets,
  type SiteFact,
  sharedSecretsIn,
  writeSharedSecrets,
} from '../../federation/secrets/shared-secrets.ts';
import { siteNamed, sitesIn } from '../../federation/sites/records.ts';
import type { PresentFederation } from '../../model/federation/restore.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { RestoreOrder } from './datacenter.ts';
import type { Draft } from './draft.ts';
import type { FoundBackup } from './finding/found.ts';
import { RestoreRefusal } from './refusal.ts';

/** The newest backups may be damaged, which is one reason to restore an older one. */
const LATER_TRIED_MAX = 4;
const NAMES_SHOWN_MAX = 50;
/** Stands for an empty list in `-removed-sites`. */
const NO_SITE = 'none';

export interface RemovalSources {
  readonly found: FoundBackup;
  readonly load: (backup: FoundBackup) => Promise<Draft>;
  /** Those of the other datacenters, which `draft` has taken already. */
  readonly answers: readonly PresentFederation[];
  readonly order: RestoreOrder;
}

/**
 * Removes the sites from `draft` that the operator has named, and those that the newest readable
 * backup beside `found` has removed. Nothing else is taken from that backup: the operator may have
 * passed it over for a reason. Resolves with notes for the operator, and refuses if nothing and nobody
 * says what has happened since the backup.
 */
export async function keepRemovals(
  draft: Draft,
  { found, load, answers, order }: RemovalSources,
): Promise<readonly string[]> {
  const named = await removeNamed(draft, order.removedSites ?? []);
  // The primary carries out each removal. A secondary may have been cut off at that time.
  const isKnown = answers.some(({ IsPrimary }) => IsPrimary);
  if (isKnown || sitesIn(draft.store.view()).length === 0) return named;
  const later = await newestReadable(draft, found, load);
  const theirs = new Map(later?.sites);
  const ended = await removeSites(draft, (name, own) => {
    const { version = 0, removed = false, key = own.key } = theirs.get(name) ?? {};
    return version > own.version && (removed || key !== own.key);
  });
  const admitted = answers.some(knowsSites) ? [] : sitesIn(draft.store.view());
  const own = admitted.filter(({ hub }) => hub === order.place.datacenter);
  const mayBeOld =
    later === undefined && (found.later !== undefined || found.earlier === undefined);
  if (mayBeOld && own.length > 0 && order.removedSites === undefined) {
    throw new RestoreRefusal(
      `${found.name} would admit these untrusted sites, and neither another datacenter nor a later backup says whether one was removed since: ${listed(own.map(({ name }) => name))}. ` +
        `Add -removed-sites=SITE,SITE with those that you have removed or invited anew, or -removed-sites=${NO_SITE}`,
    );
  }
  const remove = inSentence(mobius('federation remove', {}, blank('SITE')));
  return [
    ...named,
    ended.length > 0 &&
      `These untrusted sites stay removed, as they are in ${later?.name}: ${listed(ended)}`,
    admitted.length > 0 &&
      `These untrusted sites are admitted, and no other datacenter has confirmed that: ${listed(admitted.map(({ name }) => name))}. If one was removed after ${later?.name ?? found.name} was made, run ${remove} at once`,
  ].filter((note) => note !== false);
}

/** A name with a typing error would admit the site that was meant. */
async function removeNamed(draft: Draft, names: readonly string[]): Promise<readonly string[]> {
  const view = draft.store.view();
  const unknown = names.find((name) => name !== NO_SITE && siteNamed(view, name) === undefined);
  if (unknown !== undefined) {
    const known = listed(sitesIn(view).map(({ name }) => name)) || 'no sites';
    throw new RestoreRefusal(
      `the backup has no untrusted site ${JSON.stringify(unknown)}: leave it out of -removed-sites. The backup has ${known}`,
    );
  }
  const removed = await removeSites(draft, (name) => names.includes(name));
  return removed.length === 0
    ? []
    : [`These untrusted sites stay removed, as -removed-sites says: ${listed(removed)}`];
}

/** Resolves with the names of the admitted sites that have ended. */
async function removeSites(draft: Draft, hasEnded: (name: string, site: SiteFact) => boolean) {
  const known = sharedSecretsIn(draft.store.view());
  const sites = (known.sites ?? [])
    .filter(([name, own]) => !own.removed && hasEnded(name, own))
    .map(([name, own]) => [name, after(own, { ...own, removed: true })] as const);
  if (sites.length > 0) await writeSharedSecrets(draft.raftApply, merged(known, { sites }));
  return sites.map(([name]) => name);
}

/** A datacenter of an earlier release, or one that was set up by hand, keeps no record of sites. */
function knowsSites({ Facts }: PresentFederation): boolean {
  return checkedJson(SharedSecrets, Facts, 'the facts of another server').sites !== undefined;
}

/**
 * A backup that cannot be listed or read is left out, and so is one that may be forged or is of another
 * federation: it could hide a removal, or make one up. The note names the one that has counted.
 */
async function newestReadable(
  draft: Draft,
  found: FoundBackup,
  load: (backup: FoundBackup) => Promise<Draft>,
): Promise<{ readonly name: string; readonly sites: SharedSecrets['sites'] } | undefined> {
  const all = (await found.later?.().catch(() => undefined)) ?? [];
  for (const open of all.slice(0, LATER_TRIED_MAX)) {
    const read = async () => {
      const backup = await open();
      if (!isAsGenuine(backup, found)) return undefined;
      const later = await load(backup);
      if (!continues(later, draft)) return undefined;
      return { name: backup.name, sites: sharedSecretsIn(later.store.view()).sites };
    };
    const one = await read().catch(() => undefined);
    if (one !== undefined) return one;
  }
  return undefined;
}

/** The operator has vouched only for the named backup, also with `-unsigned`. */
function isAsGenuine(later: FoundBackup, { isEncrypted, label }: FoundBackup): boolean {
  if (label === undefined) return later.isEncrypted || !isEncrypted;
  return later.label?.isProven === true || later.label?.signer === label.signer;
}

/** An unsigned backup may have been renamed, and two federations may share a place. */
function continues(later: Draft, draft: Draft): boolean {
  const federationOf = ({ store }: Draft) => caConfiguration(store.view()).result?.ClusterID;
  return later.meta.Index >= draft.meta.Index && federationOf(later) === federationOf(draft);
}

function listed(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN_MAX;
  return names.slice(0, NAMES_SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
