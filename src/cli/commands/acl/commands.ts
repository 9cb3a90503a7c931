/** What the commands of all kinds of ACL objects have in common: flags, and how they end. */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { type AgentApi, attempt, withAgentApi } from '../../agent-api.ts';
import type { Command, Terminal } from '../../command.ts';
import { ACL_FLAGS, FORMAT, META, printList, printOne, type Row, type Shape } from './objects.ts';

interface Spec<Result> extends Pick<Command, 'path' | 'synopsis' | 'explanation' | 'examples'> {
  /** Its own flags, without those of the connection and the output. */
  readonly flags?: readonly FlagSpec[];
  run(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Result>;
}

function command<Result>(
  disk: Disk,
  { flags = [], run, ...described }: Spec<Result>,
  output: readonly FlagSpec[],
  finish: (result: Result, api: AgentApi, flags: Flags, terminal: Terminal) => unknown,
): Command {
  return {
    ...described,
    parameters: '',
    flags: [...ACL_FLAGS, ...flags, ...output],
    run: withAgentApi(disk, async (...call) => {
      await finish(await run(...call), ...call);
      return 0;
    }),
  };
}

/** A command that prints the object that `run` has read or written. */
export function printing(disk: Disk, shape: Shape, spec: Spec<Row>): Command {
  return command(disk, spec, [META, FORMAT], (row, _, flags, terminal) =>
    printOne(terminal, flags, shape, row),
  );
}

/** A command that prints a list of objects. `kind` names them in an error: `binding rule`. */
export function listing(
  disk: Disk,
  shape: Shape,
  kind: string,
  spec: Spec<readonly Row[]>,
): Command {
  const run: typeof spec.run = (...call) =>
    attempt(`Failed to retrieve the ${kind} list`, () => spec.run(...call));
  return command(disk, { ...spec, run }, [META, FORMAT], (rows, _, flags, terminal) =>
    printList(terminal, flags, shape, rows),
  );
}

/** A command that deletes the object whose ID or name `run` finds. `kind` begins a sentence. */
export function deleting(disk: Disk, kind: string, spec: Spec<string>): Command {
  return command(disk, spec, [], async (key, api, _, terminal) => {
    const named = JSON.stringify(key);
    const path = `/v1/acl/${spec.path[1]}/${encodeURIComponent(key)}`;
    await attempt(`Error deleting ${kind.toLowerCase()} ${named}`, () => api.delete(path));
    terminal.out(`${kind} ${named} deleted successfully\n`);
  });
}
