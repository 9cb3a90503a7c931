/** The flags that say which backups to trust, and the sentences that say where one comes from. */

import { counted } from '../base/text/counted.ts';
import { printable } from '../base/text/printable.ts';
import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../base/time.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import { isSigner } from '../federation/backups/label.ts';
import { timeText } from '../federation/links/faults.ts';
import type { FoundBackup, Opener } from '../server/restoring/finding/found.ts';
import type { Disk } from '../world/world.ts';
import { CommandError } from './command.ts';
import { DEFAULT_KEY_FILE, type RecoveryKeys, readOpeningKeys } from './recovery-key.ts';

export const TRUST_FLAGS: readonly FlagSpec[] = [
  {
    name: 'signer',
    kind: 'string',
    help: 'Take only a backup that was signed by the key with this fingerprint, which `backup now` prints.',
  },
  {
    name: 'unsigned',
    kind: 'bool',
    help: 'Take a backup that you name although the recovery key cannot prove it genuine.',
  },
];

const UNITS = [
  [DAY_MS, 'day'],
  [HOUR_MS, 'hour'],
  [MINUTE_MS, 'minute'],
] as const;

export function signerFlag(flags: Flags): string | undefined {
  const signer = flags.string('signer')?.trim().toLowerCase();
  if (signer === undefined || isSigner(signer)) return signer;
  throw new CommandError('-signer takes a whole fingerprint: 32 hexadecimal digits.');
}

export async function openerOf(disk: Disk, flags: Flags): Promise<Opener & RecoveryKeys> {
  const keys = await readOpeningKeys(disk, flags.string('recovery-key') ?? DEFAULT_KEY_FILE);
  return { ...keys, signer: signerFlag(flags), allowsUnsigned: flags.bool('unsigned') };
}

/** A plain backup has no signature, so it cannot be what `-signer` asks for. */
export function refuseUnlessSigned({ name, isEncrypted }: FoundBackup, flags: Flags): void {
  if (isEncrypted || signerFlag(flags) === undefined || flags.bool('unsigned')) return;
  throw new CommandError(
    `${printable(name)} is not encrypted and has no signature: leave out -signer to take it.`,
  );
}

/** `2027-01-01T09:30:00Z, 12 minutes ago`. */
export function timeAndAge(atMs: number, nowMs: number): string {
  const ageMs = nowMs - atMs;
  if (ageMs < -MINUTE_MS) return `${timeText(atMs)}, which is ahead of this host's clock`;
  const [unitMs, unit] = UNITS.find(([ms]) => ageMs >= 2 * ms) ?? [SECOND_MS, 'second'];
  const count = Math.max(0, Math.floor(ageMs / unitMs));
  return `${timeText(atMs)}, ${counted(count, unit)} ago`;
}

/** What is known about who has made the backup, to follow "It is". It claims nothing unchecked. */
export function originText({ isEncrypted, label }: FoundBackup, flags: Flags): string {
  if (!isEncrypted) return 'not encrypted and unsigned: only its place says who has made it';
  const anybody = 'anybody who knows the public recovery key may have written it';
  if (label === undefined) return `unsigned, as the backups of older formats are: ${anybody}`;
  const federation = label.federation === '' ? '' : ` in the federation ${label.federation}`;
  const signed = printable(`signed by ${label.signer}${federation}`);
  if (label.isProven) return `${signed}, and the recovery key proves it genuine`;
  if (signerFlag(flags) === label.signer) return `${signed}, as -signer demands`;
  return `${signed}, but has no proof by the recovery key: unless you know that fingerprint, ${anybody}`;
}
