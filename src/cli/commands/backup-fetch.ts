/** `backup fetch`: copies a backup from a store to a file, as it is or decrypted and checked. */

import { dirname } from 'node:path';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { doubtAboutNewest, ENCRYPTED_ENDING } from '../../federation/backups/names.ts';
import { LOCAL } from '../../federation/backups/settings.ts';
import {
  backupAmong,
  loadBackup,
  NOT_WRITTEN_THERE,
} from '../../server/restoring/finding/found.ts';
import { inspect } from '../../server/restoring/finding/inspection.ts';
import { RestoreRefusal } from '../../server/restoring/refusal.ts';
import { FileAppender } from '../../world/file-pieces.ts';
import type { Disk } from '../../world/world.ts';
import { type AgentApi, attempt } from '../agent-api.ts';
import { openerOf, originText, TRUST_FLAGS } from '../backup-origin.ts';
import { CommandError, type Terminal, UsageError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';
import { backupStatus, reportedBackups } from '../stored-backups.ts';

export const FETCHED = jsonForm('One object.', {
  Name: 'Name of the backup.',
  File: 'The file that was written.',
});

interface Fetching {
  readonly disk: Disk;
  readonly api: AgentApi;
  readonly flags: Flags;
  readonly terminal: Terminal;
}

type Listed = Awaited<ReturnType<typeof reportedBackups>>['backups'][number];

const isEncrypted = ({ Name }: Listed): boolean => Name.endsWith(ENCRYPTED_ENDING);

/** `wanted` is the name of a backup, or a datacenter. */
export async function fetchBackup(fetching: Fetching, wanted: string): Promise<number> {
  const { disk, api, flags, terminal } = fetching;
  const wrote = (Name: string, File: string): void =>
    terminal.out(`${formatted(flags, FETCHED, { Name, File }, `Wrote ${File}`)}\n`);
  const opener = flags.has('recovery-key') ? await openerOf(disk, flags) : undefined;
  const stray = TRUST_FLAGS.find(({ name }) => flags.has(name));
  if (stray && !opener) throw new UsageError(`-${stray.name} requires -recovery-key.`);
  const { backups, unlisted } = await reportedBackups(api, terminal);
  const fitting = backups.filter(
    ({ Name, Store, datacenter }) =>
      (Name === wanted || datacenter === wanted.toLowerCase()) &&
      Store === (flags.string('store') ?? Store),
  );
  const usable = fitting.filter((one) => isEncrypted(one) || (one.Store === LOCAL && !stray));
  const [newest] = usable;
  if (newest === undefined) {
    const reason = fitting[0]?.Store === LOCAL ? 'it has no signature' : NOT_WRITTEN_THERE;
    const where = unlisted.length === 0 ? '' : ' where backups could be listed';
    throw new CommandError(
      fitting[0] === undefined
        ? `There is no such backup as ${printable(JSON.stringify(wanted))}${where}: "mobius backup list" shows all.`
        : `${fitting[0].Name} is not encrypted, and is refused: ${reason}.`,
    );
  }
  const isNamed = newest.Name === wanted;
  if (!isNamed && usable.some(({ Store }) => unlisted.includes(Store))) {
    throw new CommandError(
      `A newer backup may be on a server that could not be asked. To go on without it, name ${newest.Name}.`,
    );
  }
  const alike = usable.filter((one) => isEncrypted(one) === isEncrypted(newest));
  if (opener === undefined || !isEncrypted(newest)) {
    const { Name, chunks } = await newestUnopened(api, alike, isNamed ? 'named' : 'newest');
    const output = flags.string('output') ?? Name;
    await attempt(`Error fetching ${Name}`, () => writeWhole(disk, output, chunks()));
    wrote(Name, output);
    return 0;
  }
  try {
    const found = await backupAmong(alike, {
      place: '',
      wanted: isNamed ? wanted : undefined,
      plainRefusal: NOT_WRITTEN_THERE,
      opener: async () => opener,
    });
    const output = flags.string('output') ?? found.name.slice(0, -ENCRYPTED_ENDING.length);
    await loadBackup(found, (snapshot) => writeWhole(disk, output, snapshot));
    wrote(found.name, output);
    for (const note of [`${found.name} is ${originText(found, flags)}`, ...found.notes]) {
      terminal.err(`${printable(note)}.\n`);
    }
    return 0;
  } catch (error) {
    if (!(error instanceof RestoreRefusal)) throw error;
    throw new CommandError(`Error fetching the backup: ${error.message}.`, { cause: error });
  }
}

/** Without the key, the labels still show which backups are those of another federation. */
async function newestUnopened(api: AgentApi, all: readonly Listed[], how: 'named' | 'newest') {
  const asks = how === 'newest' && all.some(isEncrypted);
  // The status needs a leader, and a fetch does not.
  const status = asks ? await backupStatus(api).catch(() => undefined) : undefined;
  const signer = status?.Datacenter === all[0]?.datacenter ? status?.Signer : undefined;
  const own: Listed[] = [];
  for (const one of all) {
    const isChecked = isEncrypted(one) && (Boolean(signer) || own.length === 0);
    const finding = isChecked ? await inspect(one, []) : undefined;
    if (finding && 'reason' in finding && own.length === 0) {
      throw new CommandError(printable(`Error fetching ${one.Name}: ${finding.reason}`));
    }
    const signedBy = finding && 'label' in finding ? finding.label?.signer : undefined;
    if (!signer || (signedBy ?? signer) === signer) own.push(one);
  }
  const doubt = doubtAboutNewest(own, '');
  if (doubt !== undefined) throw new CommandError(`${doubt}.`);
  if (own[0] !== undefined) return own[0];
  throw new CommandError('All these backups are signed by another datacenter: name one to get it.');
}

/** The file appears only when all has arrived and is durable. */
async function writeWhole(disk: Disk, path: string, pieces: AsyncIterable<Uint8Array>) {
  const partial = `${path}.fetched`;
  await disk.remove(partial);
  try {
    const file = await disk.open(partial, 'exclusive');
    try {
      const appender = new FileAppender(file);
      for await (const piece of pieces) await appender.append(piece);
      await appender.flush();
      await file.sync();
    } finally {
      await file.close();
    }
    await disk.rename(partial, path);
    await disk.syncDirectory(dirname(path));
  } finally {
    await disk.remove(partial);
  }
}
