/** The secret in the address of an inspector, without which it shows nothing. */

import { randomBytes } from 'node:crypto';

export const INSPECT_SECRET_VARIABLE = 'MOBIUS_INSPECT_SECRET';

let made: string | undefined;

/** A process has one, so that a page that shows a restore goes on with the agent. */
export function inspectorSecret(): string {
  const given = process.env[INSPECT_SECRET_VARIABLE] ?? '';
  if (/^[\w-]{16,}$/.test(given)) return given;
  if (given !== '')
    throw new Error(`${INSPECT_SECRET_VARIABLE} needs at least 16 letters, digits, "-" or "_"`);
  made ??= randomBytes(16).toString('hex');
  return made;
}
