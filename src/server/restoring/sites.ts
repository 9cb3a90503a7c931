/**
 * Keeps a restore from admitting an untrusted site that was removed after the backup. The other
 * datacenters remember such a removal. If there are none, or none answers, only a later backup does.
 */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import {
  after,
  merged,
  type SharedSecrets,
  sharedSecretsIn,
  writeSharedSecrets,
} from '../../federation/secrets/shared-secrets.ts';
import { sitesIn } from '../../federation/sites/records.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { Draft } from './draft.ts';
import type { FoundBackup } from './finding/found.ts';

/** The newest backups may be damaged, which is one reason to restore an older one. */
const LATER_TRIED_MAX = 4;
const NAMES_SHOWN_MAX = 50;

/**
 * Removes the sites from `draft` that the newest readable backup beside `found` has removed, and
 * resolves with notes for the operator. Nothing else is taken from that backup: the operator may have
 * passed it over for a reason.
 */
export async function keepRemovals(
  draft: Draft,
  found: FoundBackup,
  load: (backup: FoundBackup) => Promise<Draft>,
): Promise<readonly string[]> {
  if (sitesIn(draft.store.view()).length === 0) return [];
  const later = await newestReadable(draft, found, load);
  const known = sharedSecretsIn(draft.store.view());
  const theirs = new Map(later?.sites);
  const removals = (known.sites ?? []).flatMap(([name, own]) => {
    const { version = 0, removed = false, key = own.key } = theirs.get(name) ?? {};
    const hasEnded = !own.removed && version > own.version && (removed || key !== own.key);
    return hasEnded ? [[name, after(own, { ...own, removed: true })] as const] : [];
  });
  if (removals.length > 0) {
    await writeSharedSecrets(draft.raftApply, merged(known, { sites: removals }));
  }
  const admitted = sitesIn(draft.store.view()).map(({ name }) => name);
  const remove = inSentence(mobius('federation remove', {}, blank('SITE')));
  return [
    removals.length > 0 &&
      `These untrusted sites stay removed, as they are in ${later?.name}: ${listed(removals.map(([name]) => name))}`,
    admitted.length > 0 &&
      `These untrusted sites are admitted, and no other datacenter has confirmed that: ${listed(admitted)}. If one was removed after ${later?.name ?? found.name} was made, run ${remove} at once`,
  ].filter((note) => note !== false);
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
