/** Where the lines of the audit stream go. What is at `audit.path` at the start decides which it is. */

import { textOf } from '../../base/errors/text.ts';
import { codeOf } from '../../world/errors.ts';
import { guardedCall, isDiskSilence } from '../../world/guarded-disk.ts';
import type { Outputs } from '../../world/output-types.ts';
import { AuditFile, type FileDeps } from './file.ts';
import { AuditPipe } from './pipe.ts';
import type { Destination } from './stream.ts';

/** These may pass by themselves. The agent starts, warns, and keeps the lines in memory. */
const PASSING = ['ENOSPC', 'EDQUOT', 'EIO'];

/** Rejects if nothing can ever be written there. */
export async function destinationAt(given: FileDeps): Promise<Destination> {
  const { path, clock } = given;
  const deps = { ...given, outputs: given.outputs && guardedOutputs(given, given.outputs) };
  const file = new AuditFile(deps);
  try {
    const kind = (await deps.outputs?.inspect(path))?.kind ?? 'file';
    if (deps.outputs && (kind === 'pipe' || kind === 'standard stream'))
      return new AuditPipe(await deps.outputs.openPipe(path), clock, path);
    if (kind !== 'file') {
      throw new Error(`it is ${kind === 'directory' ? 'a directory' : 'a device or a socket'}`);
    }
    await file.open();
    return file;
  } catch (cause) {
    if (isDiskSilence(cause) || PASSING.includes(codeOf(cause) ?? '')) return file;
    throw new Error(
      `the audit stream cannot be written to ${path}: ${textOf(cause)}. Set audit.path to a file that this user may write, to a named pipe, or to /dev/stdout`,
      { cause },
    );
  }
}

/** The path may be on a mount that hangs. */
function guardedOutputs({ clock }: FileDeps, outputs: Outputs): Outputs {
  const guarded = <T>(what: string, run: () => Promise<T>) =>
    guardedCall(clock, 'audit.path', { what, run });
  return {
    inspect: (path) => guarded(`stat ${path}`, () => outputs.inspect(path)),
    permit: (path, wanted) =>
      guarded(`set the mode of ${path}`, () => outputs.permit(path, wanted)),
    openPipe: (path) => guarded(`open ${path}`, () => outputs.openPipe(path)),
  };
}
