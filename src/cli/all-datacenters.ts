/** `-datacenter=all`: a read in one datacenter or in all, as the flags say. */

import type { DatacenterAnswer, ReadFailure } from '../api/http/watch/protocol.ts';
import { printable } from '../base/text/printable.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import { type AgentApi, DATACENTER_FLAGS, type Query, unlessMissing } from './agent-api.ts';
import type { Terminal } from './command.ts';

/** Some datacenters have answered, and others have not. */
const INCOMPLETE = 2;

export const ALL_DATACENTERS_FLAGS: readonly FlagSpec[] = DATACENTER_FLAGS.map((flag) =>
  flag.name === 'datacenter'
    ? { ...flag, help: `Datacenter to ask, or "all" ("*" if one has that name).` }
    : flag,
);

export interface DatacenterReads<Value> {
  readonly isAll: boolean;
  readonly answered: readonly { readonly Datacenter: string; readonly Value: Value }[];
  readonly unanswered: readonly { readonly Datacenter: string; readonly Error: ReadFailure }[];
}

/** `route` is a path below `/v1/`. */
export async function readInDatacenters<Value>(
  api: AgentApi,
  flags: Flags,
  route: string,
  query: Query,
): Promise<DatacenterReads<Value>> {
  const Datacenter = flags.string('datacenter') ?? '';
  if (!(await meansAll(api, Datacenter))) {
    const Value: Value = JSON.parse((await api.get(`/v1/${route}`, query)).toString());
    return { isAll: false, answered: [{ Datacenter, Value }], unanswered: [] };
  }
  const path = `/v1/federation/all/${route}`;
  const body = await unlessMissing(() => api.get(path, { ...query, dc: undefined }));
  if (body === undefined) {
    throw new Error('this agent cannot read all datacenters at once: name one with -datacenter');
  }
  const answers: readonly DatacenterAnswer<Value>[] = JSON.parse(body.toString());
  return {
    isAll: true,
    answered: answers.filter((answer) => 'Value' in answer),
    unanswered: answers.filter((answer) => 'Error' in answer),
  };
}

/** A datacenter that is named `all` keeps its name. None can be named `*`. */
async function meansAll(api: AgentApi, name: string): Promise<boolean> {
  if (name !== 'all') return name === '*';
  const known = await api.get('/v1/catalog/datacenters', { dc: undefined });
  const names: readonly string[] = JSON.parse(known.toString());
  return !names.includes(name);
}

/** Names the datacenters that are missing from the output. Returns the exit code. */
export function reportUnanswered(read: DatacenterReads<unknown>, terminal: Terminal): number {
  for (const { Datacenter, Error: failure } of read.unanswered) {
    terminal.err(`${printable(`No answer from ${Datacenter}: ${failure.Message}`)}\n`);
  }
  if (read.unanswered.length === 0) return 0;
  return read.answered.length === 0 ? 1 : INCOMPLETE;
}
