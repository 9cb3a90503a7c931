/**
 * `backup site-key`: derives from the recovery key of a group a key for one site, so that the group's key
 * never travels to a spare host.
 *
 * Each backup is encrypted with a random key of its own, which its header holds for the recovery key. The
 * new file has those keys for the backups that the site has signed so far, and so opens no other.
 */

import { counted } from '../../base/text/counted.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { invitationTicket } from '../../federation/backups/tickets.ts';
import { hashOf } from '../../server/joining/maker.ts';
import {
  type BackupFile,
  beginningOf,
  inspect,
} from '../../server/restoring/finding/inspection.ts';
import { fileIdentityOf } from '../../wire/age.ts';
import type { World } from '../../world/world.ts';
import { signerFlag } from '../backup-origin.ts';
import { listBackupsAt } from '../backup-source.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { invitationOf } from '../federated/prepare.ts';
import { createSiteKey, DEFAULT_KEY_FILE, readRecoveryKeys } from '../recovery-key.ts';

export function siteKeyCommand(world: World): Command {
  return {
    path: ['backup', 'site-key'],
    does: 'acts',
    undo: { needless: 'it only writes a file' },
    json: 'writes files',
    synopsis: 'Makes from the key of a group one that opens the backups of one site',
    explanation: `
Run it on the computer that has the group's key, as "backup how-to-restore"
prints it, and give the spare host only FILE. That opens the backups that the
site has made so far, and no others. Write SOURCE as for "start -restore".`,
    examples: [
      '-recovery-key=shops.key -datacenter=shop-2 -signer=c20178db5b2818558ed95cfe7a31b6d4 hq@hq.example.com:8443 shop-2.key',
    ],
    parameters: 'SOURCE FILE',
    argumentKind: 'pair',
    flags: [
      {
        name: 'recovery-key',
        kind: 'string',
        help: "File of the group's key.",
        fallback: DEFAULT_KEY_FILE,
      },
      { name: 'datacenter', kind: 'string', help: 'The site. Required.' },
      {
        name: 'signer',
        kind: 'string',
        help: 'Fingerprint of the key that signs its backups. Required.',
      },
      {
        name: 'join',
        kind: 'string',
        help: 'For a removed site: its new invitation, or @FILE. It is not used up.',
        isSecret: true,
      },
    ],
    run: (flags, terminal) => makeSiteKey(world, flags, terminal),
  };
}

async function makeSiteKey(world: World, flags: Flags, terminal: Terminal): Promise<number> {
  const [source, file] = flags.rest;
  const [site, signer] = [flags.string('datacenter')?.toLowerCase(), signerFlag(flags)];
  if (source === undefined || file === undefined || site === undefined || signer === undefined) {
    throw new UsageError('-datacenter, -signer, SOURCE and FILE are needed.');
  }
  const keys = await readRecoveryKeys(world.disk, flags.string('recovery-key') ?? DEFAULT_KEY_FILE);
  const invitation = await invitationOf(world, { flags, terminal });
  const invited = invitation === undefined ? [] : [invitationTicket(hashOf(invitation.secret))];
  const identities: string[] = [];
  for (const backup of await listBackupsAt(world, flags, source, invited)) {
    const identity = await identityOf(backup, keys.identities, signer);
    if (identity !== undefined) identities.push(identity);
  }
  if (identities.length === 0) {
    throw new CommandError(
      printable(`${source} has no backup of ${site} that this key opens and ${signer} has signed.`),
    );
  }
  await createSiteKey(world.disk, file, site, { identities, recipients: keys.recipients });
  terminal.out(
    `${printable(`Wrote ${file}. It opens ${counted(identities.length, 'backup')} of ${site}, and no other.`)}\n`,
  );
  return 0;
}

/** The header is read once, so that the key is that of the very file whose signed name was checked. */
async function identityOf(
  { Name, chunks }: BackupFile,
  identities: readonly string[],
  signer: string,
) {
  const beginning = await beginningOf({ Name, chunks });
  const held = async function* () {
    yield beginning;
  };
  const finding = await inspect({ Name, chunks: held }, identities);
  const isOwn = finding.kind === 'opens' && finding.label?.signer === signer;
  return isOwn ? fileIdentityOf(beginning, identities) : undefined;
}
