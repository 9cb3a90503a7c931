/** The key `fleet/groups/GROUP/backups`, with which a fleet's file asks the sites of a group for backups. */

import * as z from 'zod/mini';
import { GROUPS_PREFIX, groupPrefix, parseIfJson } from './keys.ts';

const BECH32 = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
/** The generator of the checksum (BIP 173), and the prefix `age` as that checksum reads it. */
const GENERATOR = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
const PREFIX_VALUES = [3, 3, 3, 0, 1, 7, 5];

/** Whether the text is an X25519 public key of age, without a mistyped character. */
export function isRecipient(text: string): boolean {
  if (!/^age1[02-9ac-hj-np-z]{58}$/.test(text)) return false;
  const values = [...PREFIX_VALUES, ...Array.from(text.slice(4), (one) => BECH32.indexOf(one))];
  const addValue = (sum: number, value: number): number =>
    GENERATOR.reduce(
      (next, term, bit) => ((sum >> (25 + bit)) & 1 ? next ^ term : next),
      ((sum & 0x1ffffff) << 5) ^ value,
    );
  return values.reduce(addValue, 1) === 1;
}

const groupBackups = z.strictObject({ Recipient: z.string().check(z.refine(isRecipient)) });

export function groupBackupsKey(group: string): string {
  return `${groupPrefix(group)}backups`;
}

/** The public recovery key that this key names; `undefined` for any other key or text. */
export function parseGroupRecipient(key: string, text: string): string | undefined {
  const [group = ''] = key.slice(GROUPS_PREFIX.length).split('/', 1);
  if (key !== groupBackupsKey(group)) return undefined;
  return groupBackups.safeParse(parseIfJson(text)).data?.Recipient;
}
