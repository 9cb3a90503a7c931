/** Makes the tickets with which an invited host asks a hub for the backups of a removed site. */

import { invitationTicket, repetitionTicket } from '../../../federation/backups/tickets.ts';
import { isAuthorityOf } from '../../../federation/joining/authority.ts';
import type { Invitation } from '../../../federation/joining/invitation.ts';
import type { NodeFolder } from '../../../federation/joining/node-folder.ts';
import { siteKeyFrom } from '../../../federation/sites/handshake.ts';
import { parseSigningKey } from '../../../wire/tls/pki/keys.ts';
import { hashOf } from '../../joining/maker.ts';

/**
 * A join stores its authority before it uses the invitation. So if `files` have one, an earlier try may
 * have used the invitation, and the host also offers the ticket of a repetition.
 */
export async function ticketsOfInvitation(
  files: NodeFolder,
  { secret, kind, name }: Invitation,
): Promise<readonly string[]> {
  const secretHash = hashOf(secret);
  const unused = invitationTicket(secretHash);
  const authority = await files.authority();
  if (authority === undefined || !isAuthorityOf(name, authority.certPem)) return [unused];
  const keyPem = kind === 'site' ? siteKeyFrom(authority.keyPem) : authority.keyPem;
  return [unused, repetitionTicket(secretHash, parseSigningKey(keyPem))];
}
