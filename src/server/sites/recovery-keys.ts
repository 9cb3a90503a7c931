/**
 * Keeps the recovery key of an untrusted site apart from all others. Whoever knows the public half of
 * a key can download every backup that was encrypted for it, and a site knows that of its own. The
 * commands reuse the file `recovery.key` of the working directory, so sharing one is an easy mistake.
 */

import { listGroupRecipients } from '../../federation/backups/groups.ts';
import { ordersIn } from '../../federation/backups/records.ts';
import { recipientsOf } from '../../federation/backups/settings.ts';
import { ticketFor } from '../../federation/backups/tickets.ts';
import { sharedSecretsIn } from '../../federation/secrets/shared-secrets.ts';
import { BackupOrder, ProofKeysRequest, REFUSED_ORDER } from '../../model/federation/backup.ts';
import type { SiteRequest } from '../../model/federation/site.ts';
import { RpcError } from '../../rpc/method.ts';
import { BACKUP_ORDER, BACKUP_SET_PROOF_KEYS } from '../../rpc/methods/backup.ts';
import { REQUEST_LIMITS } from '../../wire/msgpack/limits.ts';
import { decode } from '../../wire/msgpack/schema.ts';
import { type BackupDeps, keeperDirectoryOf } from '../backups/stores.ts';
import { formerKeyText, isOfFormerSite } from './tickets.ts';

const NAME_ANOTHER = 'Name a new file with -recovery-key';

/**
 * Throws if the call would give a site the recovery key of this hub, of another owner whose backups it
 * keeps, or of a removed site of the same name.
 */
export async function refuseForeignKey(deps: BackupDeps, call: SiteRequest): Promise<void> {
  const keys = keysIn(call);
  if (keys.length === 0) return;
  const ofGroup = groupKeyRefusal(deps, keys);
  if (ofGroup !== undefined) throw new RpcError(`${REFUSED_ORDER}: ${ofGroup}`);
  for (const key of keys) {
    if (!(await isOfFormerSite(deps, call.Site, ticketFor(deps.datacenter, key)))) continue;
    throw new RpcError(`${REFUSED_ORDER}: ${formerKeyText(call.Site)}. ${NAME_ANOTHER}`);
  }
  const own = recipientsOf(deps.settings, ordersIn(deps.store.view()));
  const isOwn = keys.some((key) => own.some((one) => one.toLowerCase() === key.toLowerCase()));
  const owner = isOwn ? deps.datacenter : await userOf(deps, keys, (one) => one !== call.Site);
  if (owner === undefined) return;
  throw new RpcError(
    `${REFUSED_ORDER}: that is the recovery key of ${owner}, and the untrusted site ${call.Site} needs one of its own. ${NAME_ANOTHER}`,
  );
}

/** Why this datacenter cannot take one of these keys; `undefined` if no site is known to have any. */
export async function siteKeyRefusal(deps: BackupDeps, keys: readonly string[]) {
  const ofGroup = groupKeyRefusal(deps, keys);
  if (ofGroup !== undefined) return ofGroup;
  const datacenters = deps.router().datacenters.map(({ name }) => name);
  const sites = (sharedSecretsIn(deps.store.view()).sites ?? [])
    .map(([name]) => name)
    .filter((name) => !datacenters.includes(name));
  if (sites.length === 0 || keys.length === 0) return undefined;
  const site = await userOf(deps, keys, (one) => sites.includes(one));
  return site && `that is the recovery key of the untrusted site ${site}. ${NAME_ANOTHER}`;
}

/** An order would give the key its plain ticket, which every site of the group can compute. */
function groupKeyRefusal({ store }: BackupDeps, keys: readonly string[]): string | undefined {
  const found = listGroupRecipients(store.view()).find(({ recipient }) =>
    keys.some((key) => key.toLowerCase() === recipient),
  );
  return found && `that is the recovery key of a group of sites, in ${found.key}. ${NAME_ANOTHER}`;
}

function keysIn({ Method, Body }: SiteRequest): readonly string[] {
  if (Body === null) return [];
  if (Method === BACKUP_ORDER.name) return decode(BackupOrder, Body, 0, REQUEST_LIMITS).Recipients;
  if (Method !== BACKUP_SET_PROOF_KEYS.name) return [];
  return Object.keys(decode(ProofKeysRequest, Body, 0, REQUEST_LIMITS).Keys ?? {});
}

/** The first of the owners that `counts` which keeps backups here for one of `keys`. */
async function userOf(
  deps: BackupDeps,
  keys: readonly string[],
  counts: (owner: string) => boolean,
): Promise<string | undefined> {
  const kept = keeperDirectoryOf(deps);
  for (const owner of (await kept.owners()).filter(counts)) {
    for (const key of keys) {
      if (await kept.admits(owner, ticketFor(deps.datacenter, key))) return owner;
    }
  }
  return undefined;
}
