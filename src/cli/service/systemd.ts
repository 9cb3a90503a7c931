/** The calls of `systemctl` and other programs of the host that `service` makes. */

import { textOf } from '../../base/errors/text.ts';
import { commandLine, programCommand } from '../../base/shell/command.ts';
import { printable } from '../../base/text/printable.ts';
import { pause } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import { CommandError } from '../command.ts';
import { READY_STATUS, UNIT_FILE, UNIT_MARK, UNIT_NAME } from './unit.ts';

/** More than the 90 s that systemd gives a unit to stop. */
const PROGRAM_LIMIT_MS = 120_000;
const OUTPUT_BYTES_MAX = 64 * 1024;
const LOOK_MS = 200;
/** Enough for the longest remedy that a node prints. */
const LOG_LINES = 24;
const PROPERTIES = ['ActiveState', 'SubState', 'StatusText', 'InvocationID', 'Job'] as const;

export type Host = Pick<World, 'programs' | 'disk' | 'clock'>;
export type UnitState = Readonly<Record<(typeof PROPERTIES)[number], string>>;

/** Resolves with the output. Rejects unless the program succeeds. */
export async function runProgram({ programs }: Host, program: string, ...words: readonly string[]) {
  const line = commandLine(programCommand(program, ...words));
  const limits = { outputBytesMax: OUTPUT_BYTES_MAX, timeoutMs: PROGRAM_LIMIT_MS };
  const end = await programs.run({ args: [program, ...words], ...limits }).catch((cause) => {
    throw new CommandError(`Cannot run ${program}: ${textOf(cause)}`, { cause });
  });
  const output = Buffer.from(end.output).toString('utf8').trim();
  if (end.code === 0) return output;
  throw new CommandError(`${line} has ${end.timedOut ? 'not ended in time' : 'failed'}: ${output}`);
}

export function systemctl(host: Host, ...words: readonly string[]): Promise<string> {
  return runProgram(host, 'systemctl', ...words, UNIT_NAME);
}

export async function reloadUnits(host: Host): Promise<void> {
  await runProgram(host, 'systemctl', 'daemon-reload');
}

/** Throws unless this is root on a host with systemd. */
export async function requireSystemd({ disk }: Host, userId: number | undefined): Promise<void> {
  // The test of sd_booted(3).
  if (!(await disk.exists('/run/systemd/system'))) {
    throw new CommandError(
      'This host does not run systemd. Let its own service manager run "mobius start".',
    );
  }
  if (userId !== 0) throw new CommandError('Only root can change services: run this with sudo.');
}

/** The text of the installed unit; `undefined` if there is none. Throws if it is not ours. */
export async function installedUnit({ disk }: Host): Promise<string | undefined> {
  if (!(await disk.exists(UNIT_FILE))) return undefined;
  const text = Buffer.from(await disk.readFile(UNIT_FILE)).toString('utf8');
  if (text.startsWith(UNIT_MARK)) return text;
  throw new CommandError(
    `${UNIT_FILE} was written by hand, or is masked, and is left as it is. To replace it, run ` +
      '"systemctl disable --now mobius", remove the file, and run "mobius service install". The node keeps its data.',
  );
}

export async function unitState(host: Host): Promise<UnitState> {
  const lines = (await systemctl(host, 'show', `--property=${PROPERTIES.join()}`)).split('\n');
  const property = (name: string) =>
    lines.find((line) => line.startsWith(`${name}=`))?.slice(name.length + 1) ?? '';
  return Object.fromEntries(PROPERTIES.map((name) => [name, property(name)])) as UnitState;
}

export function isRunning({ ActiveState, SubState }: UnitState): boolean {
  return ['active', 'activating'].includes(ActiveState) && !SubState.startsWith('auto-restart');
}

export interface StartOutcome {
  readonly kind: 'ready' | 'ended' | 'late';
  /** The ID of that start in the journal. */
  readonly invocation: string;
}

/** Follows the start that is under way, which `systemctl --no-block` has asked for. */
export async function untilReady(host: Host, limitMs: number): Promise<StartOutcome> {
  const untilMs = host.clock.monotonic() + limitMs;
  let first = '';
  for (;;) {
    const state = await unitState(host);
    const runs = isRunning(state);
    if (runs) first ||= state.InvocationID;
    const invocation = first || state.InvocationID;
    // A unit waits in a job for the network or a disk. Until then it shows how its last run has ended.
    const isStopped = ['inactive', 'failed'].includes(state.ActiveState);
    const isQueued = first === '' && state.Job !== '' && isStopped;
    if (!isQueued && (!runs || state.InvocationID !== first)) return { kind: 'ended', invocation };
    if (runs && state.StatusText === READY_STATUS) return { kind: 'ready', invocation };
    if (host.clock.monotonic() >= untilMs) return { kind: 'late', invocation };
    await pause(host.clock, LOOK_MS);
  }
}

/** The last lines of that start, without those of level info, indented. */
export async function troubleIn(host: Host, invocation: string): Promise<string> {
  const which = invocation ? `_SYSTEMD_INVOCATION_ID=${invocation}` : `--unit=${UNIT_NAME}`;
  const read = async (): Promise<string> => {
    await runProgram(host, 'journalctl', '--sync');
    return runProgram(host, 'journalctl', '--quiet', '--output=cat', '--lines=100', which);
  };
  const log = await read().catch((error: unknown) => `The log cannot be read: ${textOf(error)}`);
  const lines = log.split('\n').filter((line) => !/^\{"level":[123]0,|^$/.test(line));
  return lines
    .slice(-LOG_LINES)
    .map((line) => `  ${printable(line)}\n`)
    .join('');
}
