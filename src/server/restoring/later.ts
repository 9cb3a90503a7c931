/**
 * Finds what has happened after a backup, where no other datacenter can tell: in a later backup of the
 * same place, or in the files that the lost server has left in the data directory. A restore takes only
 * what shuts somebody out from them, since the operator may have passed a later backup over for a reason.
 */

import { charterIn } from '../../federation/charter/charter.ts';
import { ManagedNode, type NodeFolder } from '../../federation/joining/node-folder.ts';
import { expulsionsIn } from '../../federation/members/records.ts';
import {
  NO_SHARED_SECRETS,
  type SharedSecrets,
  sharedSecretsIn,
} from '../../federation/secrets/shared-secrets.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import { caConfiguration } from '../../state/store/read/small-tables.ts';
import type { Draft } from './draft.ts';
import type { FoundBackup } from './finding/found.ts';

/** The newest backups may be damaged, which is one reason to restore an older one. */
const LATER_TRIED_MAX = 4;
const NAMES_SHOWN_MAX = 50;

export interface LaterState {
  /** Where it was found, as the operator reads it. */
  readonly name: string;
  readonly secrets: SharedSecrets;
  readonly expulsions: readonly Expulsion[];
  /** The removed datacenters. */
  readonly removed: readonly string[];
}

/**
 * The expulsions of the node whose files are still in the data directory, as after a damaged raft log.
 * Its secrets need no care here: their file stays, and the leader merges it at its start.
 */
export async function keptState(files: NodeFolder): Promise<LaterState | undefined> {
  const node = await ManagedNode.open(files);
  if (node === undefined) return undefined;
  const { expulsions = [] } = node.record;
  return { name: 'the data directory', secrets: NO_SHARED_SECRETS, expulsions, removed: [] };
}

/**
 * Reads the newest backup beside `found`, if that was named and is not the newest itself.
 * A backup that cannot be listed or read is left out, and so is one that may be forged or is of another
 * federation: it could hide a removal, or make one up. The note names the one that has counted.
 */
export async function laterBackup(
  draft: Draft,
  found: FoundBackup,
  load: (backup: FoundBackup) => Promise<Draft>,
): Promise<LaterState | undefined> {
  const all = (await found.later?.().catch(() => undefined)) ?? [];
  for (const open of all.slice(0, LATER_TRIED_MAX)) {
    const read = async () => {
      const backup = await open();
      if (!isAsGenuine(backup, found)) return undefined;
      const later = await load(backup);
      if (!continues(later, draft)) return undefined;
      const view = later.store.view();
      const [secrets, expulsions] = [sharedSecretsIn(view), expulsionsIn(view)];
      return { name: backup.name, secrets, expulsions, removed: charterIn(view).Removed };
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

export function listed(names: readonly string[]): string {
  const more = names.length - NAMES_SHOWN_MAX;
  return names.slice(0, NAMES_SHOWN_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '');
}
