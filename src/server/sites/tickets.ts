/**
 * Decides which tickets open the backups that are kept under the name of an untrusted site. The thief
 * of a site knows its ticket, and may have sent others of its own choice. So a ticket counts only for
 * the holder of the name that has sent it:
 *
 * | The name belongs to | Its backups are opened by |
 * | --- | --- |
 * | a site that was never removed | the tickets that it has sent |
 * | a removed site | only the ticket of an open invitation for that name |
 * | a later site, or a datacenter | the tickets that this holder has sent, never those of a former one |
 *
 * A restore may fail after it has used its invitation. The host that has used it can then still fetch the
 * backups, with a signature of its key, for as long as that key holds the name or may yet get it.
 *
 * The keeper stores each hash of a ticket twice: plain, and bound to its holder. Both have the same length.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import {
  invitationTicket,
  signerOfRepetition,
  ticketHash,
} from '../../federation/backups/tickets.ts';
import { trustedAuthorities } from '../../federation/joining/access.ts';
import { spkiOf } from '../../federation/joining/authority.ts';
import { type Site, siteNamed } from '../../federation/sites/records.ts';
import type { KeeperRequest } from '../../model/federation/backup.ts';
import { RpcError } from '../../rpc/method.ts';
import { type BackupDeps, keeperDirectoryOf } from '../backups/stores.ts';
import { viewOfRights } from '../endpoints/rights-read.ts';
import { hashOf } from '../joining/maker.ts';
import { type InvitationRecord, storedInvitations } from '../joining/records.ts';

/** The first digits of a bound hash. 32 digits of the plain hash follow, and then 24 for the holder. */
const BOUND = 'ffffffff';

/** Only a datacenter can have the name of a removed site. */
export type Holder = 'site' | 'datacenter';

function stemOf(hash: string): string {
  return BOUND + hash.slice(0, 32);
}

function bound(hash: string, holder: Holder, { key }: Site): string {
  return stemOf(hash) + ticketHash(`${holder}\n${key}`).slice(0, 24);
}

/** Each admission and each removal raises the version. */
function wasNeverRemoved({ version, removed }: Site): boolean {
  return version === 1 && !removed;
}

/** Whether a host that shows `ticket` may list and download the backups of `owner`. */
export async function opensBackups(deps: BackupDeps, owner: string, ticket: string) {
  const [view, kept] = [viewOfRights(deps), keeperDirectoryOf(deps)];
  const site = siteNamed(view, owner);
  if (site === undefined || wasNeverRemoved(site)) return kept.admits(owner, ticket);
  const isInvited = storedInvitations(view).some(
    (one) =>
      one.name === owner &&
      (one.kind === 'site' || one.kind === 'datacenter') &&
      isTicketOf(deps, one, site, ticket),
  );
  if (isInvited) return true;
  const holder = site.removed ? 'datacenter' : 'site';
  return (await kept.of(owner).knownTickets()).includes(bound(ticketHash(ticket), holder, site));
}

/** Whether this invitation for the name of `site` stands behind the ticket. */
function isTicketOf(deps: BackupDeps, invitation: InvitationRecord, site: Site, ticket: string) {
  const { secretHash, used, granted, revoked, expiresAtMs } = invitation;
  if (revoked !== undefined) return false;
  const hasExpired = deps.world.clock.now() >= expiresAtMs;
  if (used === undefined) return !hasExpired && invitationTicket(secretHash) === ticket;
  const signer = signerOfRepetition(secretHash, ticket);
  if (signer === undefined || hashOf(signer) !== used.keyHash) return false;
  const key = signer.toString('base64');
  // A leader may end between the binding of the invitation and the admission of its key.
  const isUnfinished = !granted && !hasExpired && site.removed && site.key !== key;
  return isUnfinished || keyOfHolder(deps, site) === key;
}

/** The public key, in base64, of the site or the datacenter that has this name now. */
function keyOfHolder({ store, datacenter }: BackupDeps, { name, key, removed }: Site) {
  if (!removed) return key;
  const authority = trustedAuthorities(store.view(), datacenter).get(name);
  return authority && spkiOf(authority).toString('base64');
}

/**
 * The hashes to store with a copy that `holder` sends. Throws if one is that of a former holder of the
 * name: its thief could download the new backups.
 */
export async function ticketsToStore(
  deps: BackupDeps,
  { Owner, Tickets, Offset }: KeeperRequest,
  holder: Holder,
): Promise<readonly string[]> {
  const site = siteNamed(deps.store.view(), Owner);
  if (site === undefined) return Tickets;
  const plain = Tickets.filter((hash) => !hash.startsWith(BOUND));
  const known = Offset === 0 ? await keeperDirectoryOf(deps).of(Owner).knownTickets() : [];
  const isOfFormer = (hash: string): boolean =>
    known.some((one) => one.startsWith(stemOf(hash)) && one !== bound(hash, holder, site));
  if (plain.some(isOfFormer)) {
    const order = inSentence(mobius('backup key', { datacenter: Owner, 'replace-key': true }));
    throw new RpcError(`${formerKeyText(Owner)}. Run ${order} with a new file as -recovery-key`);
  }
  return plain.flatMap((hash) => [hash, bound(hash, holder, site)]);
}

/** Whether the site `name` has not sent this ticket, but an earlier site of its name has. */
export async function isOfFormerSite(deps: BackupDeps, name: string, ticket: string) {
  const isKnown = await keeperDirectoryOf(deps).admits(name, ticket);
  return isKnown && !(await opensBackups(deps, name, ticket));
}

export function formerKeyText(name: string): string {
  return `the removed site ${name} had this recovery key, so its thief could download and forge new backups`;
}
