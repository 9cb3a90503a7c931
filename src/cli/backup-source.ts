/** Finds the backup that `start -restore=SOURCE` or `backup verify SOURCE` names, by their flags. */

import type { Flags } from '../config/flag-syntax.ts';
import { withBackups } from '../federation/backups/settings.ts';
import { createCommandLogin, withProxy } from '../federation/paths/far-dial.ts';
import type { FoundBackup } from '../server/restoring/finding/found.ts';
import { findBackup, listBackups } from '../server/restoring/finding/sources.ts';
import type { World } from '../world/world.ts';
import { openerOf, refuseUnlessSigned } from './backup-origin.ts';
import { CommandError } from './command.ts';
import { DEFAULT_DATA_DIR } from './connection.ts';
import { loadNodePlan } from './federated/plan.ts';

interface Fetching {
  /** A host that only dials out reaches a keeper through the proxy of its environment. */
  readonly reach: 'directly' | 'by proxy';
  /** The tickets of its invitation, if it has one. */
  readonly invited: readonly string[];
}

export async function backupAt(
  world: World,
  flags: Flags,
  source: string,
  { reach, invited }: Fetching = { reach: 'by proxy', invited: [] },
): Promise<FoundBackup> {
  const dialing = dialingWorld(world, source, reach);
  const found = await findBackup(dialing, source, optionsOf(world, flags, source, invited));
  refuseUnlessSigned(found, flags);
  return found;
}

/** All backups of the datacenter that the flags name. */
export function listBackupsAt(
  world: World,
  flags: Flags,
  source: string,
  invited: readonly string[],
) {
  const dialing = dialingWorld(world, source, 'by proxy');
  return listBackups(dialing, source, optionsOf(world, flags, source, invited));
}

function dialingWorld(world: World, source: string, reach: Fetching['reach']): World {
  const isDirect = reach === 'directly' || /^s3:/i.test(source);
  return isDirect ? world : withProxy(world, createCommandLogin());
}

function optionsOf(world: World, flags: Flags, source: string, invited: readonly string[]) {
  return {
    datacenter: flags.string('datacenter')?.toLowerCase(),
    expectsEncrypted: flags.has('recovery-key'),
    isArgument: flags.rest.includes(source),
    invited,
    s3: () => s3SettingsOf(world, flags),
    keys: () => openerOf(world.disk, flags),
  };
}

async function s3SettingsOf(world: World, flags: Flags) {
  const settings = withBackups({
    server: true,
    node_name: 'restored',
    data_dir: flags.string('data-dir') ?? DEFAULT_DATA_DIR,
    bind_addr: '127.0.0.1',
  });
  const sources = { paths: flags.list('config-file'), defaults: new Map(), flags: new Map() };
  const loaded = await loadNodePlan(settings, sources, world);
  if (!loaded.ok) throw new CommandError(loaded.text);
  return loaded.plan.backup.s3;
}
