/**
 * `backup verify`: a trial restore that starts nothing. It chooses a backup as `start -restore` does,
 * loads it into memory, and says what it holds.
 */

import { textOf } from '../../base/errors/text.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import { factsOf } from '../../federation/backups/names.ts';
import { KEPT, LOCAL } from '../../federation/backups/settings.ts';
import { timeText } from '../../federation/links/faults.ts';
import { contentsOf } from '../../server/restoring/contents.ts';
import { openDraft } from '../../server/restoring/draft.ts';
import {
  backupAmong,
  type FoundBackup,
  loadBackup,
  NOT_WRITTEN_THERE,
  refuseIfRenamed,
  timeOf,
} from '../../server/restoring/finding/found.ts';
import { RestoreRefusal } from '../../server/restoring/refusal.ts';
import { createMemoryDisk } from '../../world/memory-disk.ts';
import type { World } from '../../world/world.ts';
import { type AgentApi, usingAgent } from '../agent-api.ts';
import { openerOf, originText, signerFlag, timeAndAge } from '../backup-origin.ts';
import { backupAt } from '../backup-source.ts';
import { CommandError, type Terminal, UsageError } from '../command.ts';
import { jsonForm, printJson, proseTerminal, wantsJson } from '../json-output.ts';
import { type BackupStatus, backupStatus, storedBackups } from '../stored-backups.ts';

export const VERIFIED = jsonForm(
  'A list with one object for each store. The text goes to standard error.',
  {
    Store: 'The store, or the SOURCE.',
    Error: 'Why no backup was loaded from it; empty if one was.',
    Name: 'Name of the backup that was loaded.',
    MadeAt: 'When it was made, in RFC 3339.',
    Origin: 'Who has signed it, as a clause.',
    Holds: 'What it holds, as a clause.',
    Notes: 'What else was noticed.',
  },
);

type Result = Partial<Record<keyof typeof VERIFIED.fields, unknown>>;

interface Verifying {
  readonly world: World;
  readonly flags: Flags;
  readonly terminal: Terminal;
  /** Of the stores that were tried so far. */
  readonly results: Result[];
}

type Listing = Awaited<ReturnType<typeof storedBackups>>;

const NOT_CHECKED = 'No server was started, so the return into a federation was not tried.';

export async function verifyBackups(called: Omit<Verifying, 'results'>): Promise<number> {
  const { flags, terminal } = called;
  const results: Result[] = [];
  const code = await verify({ ...called, results, terminal: proseTerminal(flags, terminal) });
  if (wantsJson(flags)) printJson(terminal, VERIFIED, results);
  return code;
}

async function verify(verifying: Verifying): Promise<number> {
  const { world, flags, terminal } = verifying;
  const [source, ...more] = flags.rest;
  signerFlag(flags);
  if (more.length > 0 || source === '') throw new UsageError('At most one SOURCE can be given.');
  if (source === undefined) {
    const stray = ['config-file', 'unsigned'].find((name) => flags.has(name));
    if (stray !== undefined) throw new UsageError(`-${stray} requires a SOURCE.`);
    return usingAgent({ flags, terminal, disk: world.disk }, (api) => verifyStores(verifying, api));
  }
  if (flags.has('store')) throw new UsageError('Only one of -store and SOURCE can be given.');
  const isGood = await report(verifying, source, () => backupAt(world, flags, source));
  if (isGood) terminal.out(`The backup was loaded. ${NOT_CHECKED}\n`);
  return isGood ? 0 : 1;
}

async function verifyStores(verifying: Verifying, api: AgentApi): Promise<number> {
  const { world, flags, terminal } = verifying;
  // In this order, the list has every backup that the status names.
  const status = await backupStatus(api);
  const listing = await storedBackups(api);
  const all = listing.stores.filter((store) => store !== KEPT);
  const stores = all.filter((store) => store === (flags.string('store') ?? store));
  if (stores.length === 0) {
    const names = all.join(', ') || 'none';
    throw new CommandError(printable(`There is no such store: ${status.Datacenter} has ${names}.`));
  }
  const needsKey = stores.some((store) => store !== LOCAL);
  // A key that is missing is said once, and before any work.
  if (needsKey) await openerOf(world.disk, flags);
  const failed: string[] = [];
  for (const store of stores) {
    terminal.status?.(`Verifying ${store}`);
    const find = () => newestIn(verifying, store, status, listing);
    if (!(await report(verifying, store, find))) failed.push(store);
  }
  if (failed.length > 0) {
    terminal.err(`${printable(`Not verified: ${failed.join(', ')}.`)}\n`);
    return 1;
  }
  terminal.out(printable(`Verified: ${stores.join(', ')}. ${NOT_CHECKED}`).concat('\n'));
  if (all.length === 1) {
    const text = `${status.Datacenter} has no copy outside its servers, so no recovery key was tried.`;
    terminal.out(`${printable(text)}\n`);
  }
  return 0;
}

/** The backup that a restore would take. It must be the datacenter's own, and its last one. */
async function newestIn(
  { world, flags }: Verifying,
  store: string,
  { Datacenter, Signer, Stores }: BackupStatus,
  { backups, failed }: Listing,
): Promise<FoundBackup> {
  const unlisted = failed.find(({ Store }) => Store === store);
  if (unlisted !== undefined) throw new Error(`it cannot be listed whole: ${unlisted.Error}`);
  const files = backups.filter((one) => one.Store === store && one.datacenter === Datacenter);
  if (files.length === 0) throw new Error(`it has no backup of ${Datacenter}`);
  const plainRefusal = store === LOCAL ? undefined : NOT_WRITTEN_THERE;
  const find = (signer: string | undefined) => {
    const opener = async () => ({ ...(await openerOf(world.disk, flags)), signer });
    return backupAmong(files, { place: '', wanted: undefined, plainRefusal, opener });
  };
  const found = await find(signerFlag(flags)).catch(async (error: unknown) => {
    if (!(error instanceof RestoreRefusal) || flags.has('signer') || !Signer) throw error;
    await find(Signer).catch(() => Promise.reject(error));
    throw new Error(`${error.message}. ${Datacenter} signs as -signer=${Signer}`, { cause: error });
  });
  if (Signer && (found.label?.signer ?? Signer) !== Signer) {
    throw new Error(`${found.name} is signed by ${found.label?.signer}, not by this ${Datacenter}`);
  }
  const last = Stores.find(({ Store }) => Store === store);
  if ((factsOf(last?.Name ?? '')?.index ?? 0) > (factsOf(found.name)?.index ?? 0)) {
    throw new Error(`${last?.Name} was saved there, but a restore would take ${found.name}`);
  }
  const failing = last?.Error ? [`the last backup to this store has failed: ${last.Error}`] : [];
  return { ...found, notes: [...found.notes, ...failing] };
}

/** Resolves with whether the backup was loaded. */
async function report(
  { world, flags, terminal, results }: Verifying,
  place: string,
  find: () => Promise<FoundBackup>,
): Promise<boolean> {
  const say = (lines: readonly string[]) => terminal.out(`${lines.map(printable).join('\n')}\n\n`);
  try {
    const found = await find();
    // The secrets of the backup touch no disk, and nothing here can reach the network.
    const { clock, random, memory } = world;
    const sealed = { clock, random, ...(memory && { memory }), disk: createMemoryDisk() };
    const draft = await loadBackup(found, (snapshot) => openDraft(sealed, snapshot, '/verify'));
    refuseIfRenamed(found, draft.meta.Index);
    const atMs = timeOf(found, draft.madeAtMs);
    const { holds, restoredBy } = contentsOf(draft);
    say([
      `${place}: ${found.name}`,
      `  Made     ${atMs === undefined ? 'at an unknown time' : timeAndAge(atMs, world.clock.now())}`,
      `  Origin   ${originText(found, flags)}`,
      `  Holds    ${holds}`,
      `  Restore  ${restoredBy}`,
      ...found.notes.map((note) => `  Note     ${note}`),
    ]);
    results.push({
      ...{ Store: place, Error: '', Name: found.name, MadeAt: atMs && timeText(atMs) },
      ...{ Origin: originText(found, flags), Holds: holds, Notes: found.notes },
    });
    return true;
  } catch (error) {
    if (error instanceof CommandError) throw error;
    say([`${place}: failed: ${textOf(error)}`]);
    results.push({ Store: place, Error: textOf(error) });
    return false;
  }
}
