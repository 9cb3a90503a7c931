/** The flags and the form of output that the commands `expose`, `reach` and `permit` share. */

import { describeUnchecked } from '../base/look.ts';
import { inSentence, type ShellCommand } from '../base/shell/command.ts';
import { printable } from '../base/text/printable.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import { CALLERS_MAY_STAY } from '../model/acl/host-access.ts';
import { intentionsOf } from '../model/federation/declared-calls.ts';
import { callerOf, callerText, isSameCaller, parseCaller } from '../model/intention/caller.ts';
import { COMMAND_OWNER, listOwners } from '../model/intention/owners.ts';
import { watchAccess } from './access-effect.ts';
import type { AgentApi } from './agent-api.ts';
import { UNCHANGED } from './changes.ts';
import { columns } from './columns.ts';
import { type Change, hasNoArgument, type Modes, UsageError } from './command.ts';
import { judged, look } from './look.ts';
import { unexportedNote } from './peer-intentions.ts';

export type Rows = readonly (readonly [label: string, text: string])[];

export const ALLOW: FlagSpec = {
  name: 'allow',
  kind: 'list',
  help: 'Services that may call it, with commas between them; * is all. Earlier ones stay allowed, until `intention delete`.',
};

export const ADDS_REMOVES_OR_LISTS: Modes<'sets'> = {
  usually: 'sets',
  removesWith: 'remove',
  reads: hasNoArgument,
};

export function removeFlag(help: string): FlagSpec {
  return { name: 'remove', kind: 'bool', help };
}

/** `adding`: the flag that has an effect only when something is added. */
export function modeOf(
  flags: Flags,
  adding: string,
  toRemove: readonly string[],
  toAdd: readonly string[],
) {
  const removes = flags.bool('remove');
  if (removes && flags.has(adding))
    throw new UsageError(`-${adding} cannot be given with -remove.`);
  if (!removes && flags.rest.length === 0 && !flags.has(adding)) return 'list';
  const wanted = removes ? toRemove : toAdd;
  if (flags.rest.length !== wanted.length) throw new UsageError(`Give ${wanted.join(' and ')}.`);
  return removes ? 'remove' : 'add';
}

export function callersOf(flags: Flags): readonly string[] {
  return flags.list('allow').flatMap((text) => text.split(',').map((name) => name.trim()));
}

interface Matching {
  readonly ID?: string;
  readonly SourceName: string;
  readonly SourcePeer?: string;
  readonly DestinationName: string;
  readonly Action?: string;
  readonly Description?: string;
  readonly ExpiresAt?: string;
}

export function lookAtIntentions(api: AgentApi, service: string) {
  type Matches = Readonly<Record<string, readonly Matching[] | null>>;
  const query = { by: 'destination', name: service };
  return look<Matches>(api, '/v1/connect/intentions/match', { query });
}

/** A line about the callers that `-allow` still lets call the service; empty if there are none. */
export async function describeKeptCallers(api: AgentApi, service: string): Promise<string> {
  const seen = await lookAtIntentions(api, service);
  if ('unknown' in seen) return `${describeUnchecked('which callers stay', seen.unknown)}\n`;
  const kept = (seen.found?.[service] ?? [])
    .filter((one) => one.DestinationName === service && listOwners(one).includes(COMMAND_OWNER))
    .map((one) => callerText(callerOf(one)));
  if (kept.length === 0) return '';
  return `These callers of -allow stay allowed, since another host may serve ${service}: ${printable(kept.join(', '))}.\n`;
}

/** The end of a removal whose callers may stay. `again` is the command that ends them. */
export function reportUnfinished(why: string, again: ShellCommand): Change {
  const note = `${CALLERS_MAY_STAY}${why}. When that is mended, run ${inSentence(again)} at the same agent, with at least the same rights.`;
  return { changed: true, note, exitCode: 1 };
}

/** What `-allow` is about to change: it writes an intention for each caller, and exports to its place. */
export async function callersChange(api: AgentApi, flags: Flags, service: string): Promise<Change> {
  const callers = callersOf(flags).map(parseCaller);
  if (callers.length === 0) return UNCHANGED;
  const seen = await lookAtIntentions(api, service);
  const notes = await Promise.all(callers.map((one) => unexportedNote(api, one, service)));
  return judged(seen, (found) => {
    const own = (found?.[service] ?? []).filter((one) => one.DestinationName === service);
    const before = callers.map((one) => own.find((known) => isSameCaller(callerOf(known), one)));
    const Denied = before.flatMap((one) =>
      one?.Action === 'deny' ? callerText(callerOf(one)) : [],
    );
    if (Denied.length > 0) return { changed: true, replaced: { Denied } };
    const ExpiresAt = before.find((one) => one?.ExpiresAt)?.ExpiresAt;
    if (ExpiresAt !== undefined) return { changed: true, replaced: { ExpiresAt } };
    return { changed: before.some((one) => one?.Action !== 'allow') || notes.some(Boolean) };
  });
}

/** One change for the sidecar or permit, and for its callers. */
export function withCallers(own: Change, callers: Change): Change {
  if (own.replaced || callers.replaced) {
    return { changed: true, replaced: { ...own.replaced, ...callers.replaced } };
  }
  return own.changed || callers.changed === false ? own : callers;
}

export function report(headline: string, rows: Rows, notes: readonly (string | false)[]): string {
  const table = columns(rows.map(([label, text]) => [`  ${label}`, text]));
  return [headline, table, ...notes.flatMap((note) => note || [])].join('\n');
}

/** As `watchAccess`, if `callersChange` has found that `-allow` writes something. */
export async function watchCallers(api: AgentApi, service: string, { changed }: Change) {
  return changed ? watchAccess(api, intentionsOf(service)) : async () => '';
}
