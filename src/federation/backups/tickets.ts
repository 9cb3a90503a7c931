/**
 * Computes the tickets with which a new host fetches backups from a keeper. Such a host has no
 * certificate, so it shows a ticket that is derived from the public half of the recovery key. A
 * ticket only keeps other hosts from listing and downloading encrypted files. Whether a backup is
 * genuine is decided by its label (`label.ts`).
 *
 * The thief of an untrusted site knows its ticket. `src/server/sites/tickets.ts` ends that ticket.
 */

import { createHash, sign, verify } from 'node:crypto';
import { readPublicKey, type SigningKey } from '../../wire/tls/pki/keys.ts';

export function ticketFor(keeper: string, recipient: string): string {
  return ticketHash(`backup ticket\n${keeper}\n${recipient.toLowerCase()}`);
}

/**
 * The ticket for a key that a group of sites shares. Each of them knows its public half, so the ticket
 * also depends on the site's signer, which the others never see. A site that returns after a theft has
 * a new signer, and so a ticket that the thief lacks.
 */
export function groupTicketFor(keeper: string, recipient: string, signer: string): string {
  return ticketFor(keeper, `${recipient}\n${signer}`);
}

/**
 * The ticket of a host that is invited in place of a removed site. `secretHash` is the SHA-256 of the
 * invitation's secret. The secret itself is not sent, since the keeper's certificate is not verified.
 */
export function invitationTicket(secretHash: string): string {
  return ticketHash(`invitation ticket\n${secretHash}`);
}

/**
 * The ticket of a host that has used its invitation, and repeats its restore. Others may have a copy of
 * that invitation, so the host signs its ticket with the key to which the invitation is bound.
 */
export function repetitionTicket(secretHash: string, { key, spki }: SigningKey): string {
  const signature = sign('sha256', repetitionStatement(secretHash), key);
  return `${spki.toString('base64')}.${signature.toString('base64')}`;
}

/** The public key that has made this ticket of a repetition; `undefined` for any other text. */
export function signerOfRepetition(secretHash: string, ticket: string): Buffer | undefined {
  const [spki, signature] = ticket.split('.', 2).map((part) => Buffer.from(part, 'base64'));
  if (spki === undefined || signature === undefined) return undefined;
  try {
    const statement = repetitionStatement(secretHash);
    return verify('sha256', statement, readPublicKey(spki), signature) ? spki : undefined;
  } catch {
    // What is no public key has signed nothing.
    return undefined;
  }
}

function repetitionStatement(secretHash: string): Buffer {
  return Buffer.from(`mobius repeated restore\n${invitationTicket(secretHash)}`);
}

/**
 * Hashes a ticket, the password for downloading backups. The datacenter that keeps the backups
 * stores only this hash, so that its files do not reveal the ticket.
 */
export function ticketHash(ticket: string): string {
  return createHash('sha256').update(ticket).digest('hex');
}
