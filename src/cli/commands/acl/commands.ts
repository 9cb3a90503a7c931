/** What the commands of all kinds of ACL objects have in common: flags, and how they end. */

import type { FlagSpec, Flags } from '../../../config/flag-syntax.ts';
import type { Disk } from '../../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, type Query, withAgentApi } from '../../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  mapReads,
  readInDatacenters,
  reportUnanswered,
} from '../../all-datacenters.ts';
import { difference, IF_EXISTS, nothingToRemove } from '../../changes.ts';
import type { Change, Command, PlainEffect, Terminal } from '../../command.ts';
import { announcesRemoval, judged, look, partOf, removeLookedAt } from '../../look.ts';
import { formOf } from './json-forms.ts';
import {
  ACL_FLAGS,
  META,
  NoSuchObjectError,
  printList,
  printOne,
  type Row,
  type Shape,
  writeRow,
} from './objects.ts';
import { atPrimary } from './primary.ts';

interface Spec<Result>
  extends Pick<Command, 'path' | 'synopsis' | 'explanation' | 'examples' | 'synonyms' | 'foresee'> {
  /** Its own flags, without those of the connection and the output. */
  readonly flags?: readonly FlagSpec[];
  run(api: AgentApi, flags: Flags, terminal: Terminal): Promise<Result>;
}

interface ListSpec extends Omit<Spec<never>, 'run'> {
  /** The path of the list in the API. */
  readonly route: string;
  query?(flags: Flags): Query;
  /** The values of fields that an agent may leave out. */
  readonly usual?: Row;
}

/** A command that prints the object that `run` has read or created. */
export function printing(
  disk: Disk,
  shape: Shape,
  { flags = [], run, ...described }: Spec<Row> & PlainEffect,
): Command {
  return {
    ...described,
    parameters: '',
    flags: [...ACL_FLAGS, ...flags, META],
    json: formOf(shape),
    run: withAgentApi(disk, async (api, given, terminal) => {
      printOne(terminal, given, shape, await run(api, given, terminal));
      return 0;
    }),
  };
}

interface Update {
  readonly row: Row;
  readonly change: Change;
}

/** Writes the object at `path`, which exists. */
export async function rewriteRow(api: AgentApi, path: string, wanted: Row): Promise<Update> {
  const before = await look(api, path);
  const row = await writeRow(api, path, wanted);
  return { row, change: judged(before, (old) => difference(old, row)) };
}

/** A command that prints the object that `run` has written with `rewriteRow`. */
export function updating(
  disk: Disk,
  shape: Shape,
  { flags = [], run, ...described }: Spec<Update>,
): Command {
  return {
    ...described,
    does: 'sets',
    withdraws: () => true,
    undo: {
      by: described.path.join(' '),
      how: 'with the earlier values, which -json prints as Replaced',
    },
    parameters: '',
    flags: [...ACL_FLAGS, ...flags, META],
    json: formOf(shape),
    run: withAgentApi(disk, async (api, given, terminal) => {
      const { row, change } = await run(api, given, terminal);
      printOne(terminal, given, shape, row);
      return change;
    }),
  };
}

/** A command that prints a list of objects. `kind` names them in an error: `binding rule`. */
export function listing(
  disk: Disk,
  shape: Shape,
  kind: string,
  { flags = [], route, query, usual, ...described }: ListSpec,
): Command {
  return {
    ...described,
    does: 'reads secrets',
    parameters: '',
    flags: [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS, ...flags, META],
    json: formOf(shape, `A list with one object for each ${kind}.`),
    run: withAgentApi(disk, async (api, given, terminal) => {
      const path = route.slice('/v1/'.length);
      const read = await attempt(`Failed to retrieve the ${kind} list`, () =>
        readInDatacenters<readonly Row[] | null>(api, given, path, query?.(given) ?? {}),
      );
      const rows = mapReads(read, (all) => (all ?? []).map((row) => ({ ...usual, ...row })));
      printList(terminal, given, shape, rows);
      return reportUnanswered(read, terminal);
    }),
  };
}

interface DeleteSpec extends Spec<string> {
  /** The path of the list in the API. */
  readonly list: string;
  /** Whether secondary datacenters hold replicas of these objects. */
  readonly isReplicated: boolean;
  /** What is lost although the object can be created again. */
  readonly loses: string;
  /** The note for a deletion without `-if-exists` that the servers accept although nothing is there. */
  readonly missing?: string;
}

/** A command that deletes the object whose ID or name `run` finds. `kind` begins a sentence. */
export function deleting(
  disk: Disk,
  kind: string,
  { flags = [], run, list, isReplicated, loses, missing, ...described }: DeleteSpec,
): Command {
  const find = async (api: AgentApi, given: Flags, terminal: Terminal) => {
    try {
      const key = await run(api, given, terminal);
      const path = `/v1/acl/${described.path[1]}/${encodeURIComponent(key)}`;
      const before = await lookAtObject(api, path, list, key);
      return { api, key, path, before, isAbsent: 'found' in before && before.found === undefined };
    } catch (error) {
      if (!(error instanceof Error && error.cause instanceof NoSuchObjectError)) throw error;
      return { error, isAbsent: true };
    }
  };
  return {
    ...described,
    does: 'removes',
    withdraws: () => true,
    undo: { never: loses },
    parameters: '',
    flags: [...ACL_FLAGS, ...flags],
    run: withAgentApi(disk, async (asked, given, terminal) => {
      const here = await find(asked, given, terminal);
      const isInDoubt = here.isAbsent && isReplicated;
      const primary = isInDoubt ? await atPrimary(asked) : undefined;
      const found = primary ? await find(primary, given, terminal) : here;
      if (found.error) return nothingToRemove(given, found.error);
      const { api, key, path, before } = found;
      const named = JSON.stringify(key);
      const change = await removeLookedAt(given, before, async () => {
        await attempt(`Error deleting ${kind.toLowerCase()} ${named}`, () => api.delete(path));
        if (announcesRemoval(before)) terminal.out(`${kind} ${named} deleted successfully\n`);
      });
      const isMissed = change.changed === false && !given.bool(IF_EXISTS.name);
      return isMissed && missing !== undefined ? { ...change, note: missing } : change;
    }),
  };
}

/**
 * For a missing token or policy, the answer is that for an unknown caller. The list tells them apart.
 * An auth method has no ID, and is found by its name.
 */
async function lookAtObject(api: AgentApi, path: string, list: string, key: string) {
  const one = await look<Row>(api, path);
  if ('found' in one) return one;
  return partOf(await look<readonly Row[] | null>(api, list), (rows) =>
    rows?.find((row) => [row['ID'] ?? row['Name'], row['AccessorID']].includes(key)),
  );
}
