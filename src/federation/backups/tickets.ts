/**
 * A bare host has no certificate, so it shows a keeper a ticket that follows from the recovery key.
 * The keeper gets neither that key nor its public half, without which it cannot forge a backup.
 */

import { createHash } from 'node:crypto';

export function ticketFor(keeper: string, recipient: string): string {
  return ticketHash(`backup ticket\n${keeper}\n${recipient.toLowerCase()}`);
}

/** What the keeper stores. */
export function ticketHash(ticket: string): string {
  return createHash('sha256').update(ticket).digest('hex');
}
