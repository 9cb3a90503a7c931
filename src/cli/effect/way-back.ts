/** Saves a snapshot of a datacenter before a command replaces its data. */

import { dirname, join } from 'node:path';
import { textOf } from '../../base/errors/text.ts';
import { blank, mobius, type ShellCommand } from '../../base/shell/command.ts';
import type { FlagSpec, Flags } from '../../config/flag-syntax.ts';
import type { World } from '../../world/world.ts';
import type { Terminal } from '../command.ts';
import { saveSnapshot } from '../snapshot-saving.ts';
import type { AgentReader, Doubt, Loss } from './foresight.ts';

export const WAY_BACK_FLAGS: readonly FlagSpec[] = [
  { name: 'save-to', kind: 'string', help: 'New file for the snapshot of the present state.' },
  { name: 'no-save', kind: 'bool', help: 'Go on without a snapshot of the present state.' },
];

interface Saving {
  readonly world: Pick<World, 'disk' | 'clock'>;
  readonly api: AgentReader;
  readonly flags: Flags;
  readonly terminal: Terminal;
}

/** The part of a `Loss` that saves the state as `before-VERB-TIME.snap`, in the first directory that takes it. */
export function savingSnapshot(
  saving: Saving,
  verb: string,
  directories: readonly string[],
): Pick<Loss, 'saveWayBack'> {
  if (saving.flags.bool('no-save')) return {};
  return {
    async saveWayBack() {
      const named = saving.flags.string('save-to');
      if (named !== undefined) return saveTo(saving, named);
      let outcome: ShellCommand | Doubt = failure('no directory is known');
      for (const directory of new Set(directories)) {
        outcome = await saveTo(saving, await freeName(saving.world, directory, verb));
        if (!('says' in outcome)) break;
      }
      return outcome;
    },
  };
}

/** The directory of a regular file first. That of a pipe, such as `/dev/stdin`, keeps nothing. */
export function directoriesNear(file: string): readonly string[] {
  return /^\/(dev|proc)\//.test(file) ? ['.'] : [dirname(file), '.'];
}

async function freeName({ disk, clock }: Saving['world'], directory: string, verb: string) {
  const time = new Date(clock.now()).toISOString().replace(/[-:]|\.\d+/g, '');
  for (let count = 1; ; count += 1) {
    const file = join(directory, `before-${verb}-${time}${count > 1 ? `-${count}` : ''}.snap`);
    // The attempt to save reports a directory that cannot be read.
    if (!(await disk.exists(file).catch(() => false))) return file;
  }
}

async function saveTo({ world, api, flags, terminal }: Saving, file: string) {
  try {
    if (await world.disk.exists(file)) return failure(`${file} exists already`);
    await saveSnapshot(api, world.disk, file, terminal);
  } catch (error) {
    return failure(textOf(error));
  }
  const place = ['http-addr', 'data-dir', 'datacenter'].map((name) => [name, flags.string(name)]);
  return mobius('snapshot restore', Object.fromEntries(place), file);
}

function failure(reason: string): Doubt {
  return {
    says: `The present state could not be saved first: ${reason}.`,
    readings: [
      { means: 'save it elsewhere', flags: { 'save-to': blank('FILE') } },
      { means: 'go on without a way back', flags: { 'save-to': undefined, 'no-save': true } },
    ],
  };
}
