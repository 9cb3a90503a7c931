/** `-datacenter=all`: a read in one datacenter, or in all and in their untrusted sites, as the flags say. */

import type { DatacenterAnswer, ReadFailure } from '../api/http/watch/protocol.ts';
import { textOf } from '../base/errors/text.ts';
import { printable } from '../base/text/printable.ts';
import type { FlagSpec, Flags } from '../config/flag-syntax.ts';
import { namesOfAble, placesOfClient } from '../model/federation/place-kinds.ts';
import { isUnknownMethod } from '../rpc/errors.ts';
import { type AgentApi, DATACENTER_FLAGS, type Query, unlessMissing } from './agent-api.ts';
import { columns } from './columns.ts';
import type { JsonForm, Terminal } from './command.ts';
import { describedPart, jsonText, wantsJson } from './json-output.ts';
import { type KnownSites, readInSites, type Unasked, untrustedSites } from './untrusted-sites.ts';

/** Some datacenters have answered, and others have not. */
const INCOMPLETE = 2;

const NOT_FOUND = 404;
const SITES_MS = 2_000;

export const ANY_DATACENTER: FlagSpec = {
  name: 'datacenter',
  kind: 'string',
  help: `Datacenter to ask, or "all" ("*" if one has that name).`,
};

export const ALL_DATACENTERS_FLAGS: readonly FlagSpec[] = DATACENTER_FLAGS.map((flag) =>
  flag.name === 'datacenter' ? ANY_DATACENTER : flag,
);

export interface DatacenterReads<Value> {
  readonly isAll: boolean;
  readonly answered: readonly { readonly Datacenter: string; readonly Value: Value }[];
  readonly unanswered: readonly { readonly Datacenter: string; readonly Error: ReadFailure }[];
  /** The list of the untrusted sites, which may have failed. */
  readonly sites?: KnownSites;
  /** The sites that this token or this read cannot ask. */
  readonly unasked?: readonly Unasked[];
}

interface Reading<Value> {
  /** In place of `JSON.parse`. */
  readonly parse?: (text: string) => unknown;
  /** The value of a datacenter that answers with 404. Without it, that is an error. */
  readonly missing?: Value;
}

/** `route` is a path below `/v1/`. */
export async function readInDatacenters<Value>(
  api: AgentApi,
  flags: Flags,
  route: string,
  query: Query,
  { parse = JSON.parse, missing }: Reading<NoInfer<Value>> = {},
): Promise<DatacenterReads<Value>> {
  const Datacenter = flags.string('datacenter') ?? '';
  if (!(await meansAll(api, Datacenter))) {
    const get = () => api.get(`/v1/${route}`, query);
    const body = await (missing === undefined ? get() : unlessMissing(get));
    const Value = (body === undefined ? missing : parse(body.toString())) as Value;
    return { isAll: false, answered: [{ Datacenter, Value }], unanswered: [] };
  }
  const path = `/v1/federation/all/${route}`;
  // Before the read, because an error is explained by the last request.
  const sites = await untrustedSites(api, SITES_MS);
  const body = await unlessMissing(() => api.get(path, { ...query, dc: undefined }));
  if (body === undefined) {
    throw new Error('this agent cannot read all datacenters at once: name one with -datacenter');
  }
  const own = parse(body.toString()) as readonly DatacenterAnswer<Value>[];
  const datacenters = own.map(({ Datacenter }) => Datacenter);
  const places = placesOfClient(datacenters, 'names' in sites ? sites.names : []);
  const others = namesOfAble(places, 'isOperated').filter((name) => !datacenters.includes(name));
  const ofSites = await readInSites(
    api,
    others,
    { path: `/v1/${route}`, query },
    (text) => parse(text) as Value,
  );
  const answers = [...own, ...ofSites.answers].map((answer) =>
    missing !== undefined && 'Error' in answer && answer.Error.Status === NOT_FOUND
      ? { Datacenter: answer.Datacenter, Value: missing }
      : answer,
  );
  return {
    isAll: true,
    answered: answers.filter((answer) => 'Value' in answer),
    unanswered: answers.filter((answer) => 'Error' in answer),
    sites,
    unasked: ofSites.unasked,
  };
}

export function mapReads<From, To>(
  read: DatacenterReads<From>,
  change: (value: From, datacenter: string) => To,
): DatacenterReads<To> {
  const answered = read.answered.map(({ Datacenter, Value }) => ({
    Datacenter,
    Value: change(Value, Datacenter),
  }));
  return { ...read, answered };
}

/**
 * The value of the one datacenter. For all, a list with `Datacenter` and either `Value` or `Error`,
 * as the HTTP API has it: a script cannot mistake a datacenter that is silent for an empty one.
 */
export function jsonOfReads({ isAll, answered, unanswered }: DatacenterReads<unknown>): unknown {
  if (!isAll) return answered[0]?.Value;
  return [...answered, ...unanswered].sort((a, b) => (a.Datacenter < b.Datacenter ? -1 : 1));
}

/** The texts of the datacenters, each below a line with its name if all were asked. */
export function sectionsOf({ isAll, answered }: DatacenterReads<string>): string {
  const title = (name: string): string => (isAll ? `==> ${printable(name)}\n` : '');
  return answered.map(({ Datacenter, Value }) => title(Datacenter) + Value).join('');
}

/** One table. If all datacenters were asked, its first column names them. */
export function tableOf<Item>(
  { isAll, answered }: DatacenterReads<readonly Item[]>,
  head: readonly string[],
  rowOf: (item: Item) => readonly string[],
): string {
  const first = (cell: string) => (isAll ? [cell] : []);
  const rows = answered.flatMap(({ Datacenter, Value }) =>
    Value.map((item) => [...first(Datacenter), ...rowOf(item)]),
  );
  return `${columns([[...first('Datacenter'), ...head], ...rows])}\n`;
}

/** Whether every datacenter that has answered has an empty list. False if none has answered. */
export function isEmpty({ answered }: DatacenterReads<readonly unknown[]>): boolean {
  return answered.length > 0 && answered.every(({ Value }) => Value.length === 0);
}

/** Prints the JSON or the `text`, and names the datacenters that are missing. Returns the exit code. */
export function printListing<Item extends object, Name extends keyof Item & string>(
  { flags, terminal }: { readonly flags: Flags; readonly terminal: Terminal },
  read: DatacenterReads<readonly Item[]> | DatacenterReads<Item>,
  form: JsonForm<Name>,
  text: string,
): number {
  const described = mapReads<Item | readonly Item[], unknown>(read, (value) =>
    describedPart<Item, Name>(form, value),
  );
  if (wantsJson(flags)) terminal.out(`${jsonText(jsonOfReads(described))}\n`);
  else if (read.answered.length > 0) terminal.out(text);
  return reportUnanswered(read, terminal);
}

/** A datacenter that is named `all` keeps its name. None can be named `*`. */
export async function meansAll(api: AgentApi, name: string): Promise<boolean> {
  if (name !== 'all') return name === '*';
  const known = await api.get('/v1/catalog/datacenters', { dc: undefined });
  const names: readonly string[] = JSON.parse(known.toString());
  return !names.includes(name);
}

/** Names the datacenters that are missing from the output. Returns the exit code. */
export function reportUnanswered(read: DatacenterReads<unknown>, terminal: Terminal): number {
  for (const { Datacenter, Error: failure } of read.unanswered) {
    const cause = isUnknownMethod(failure.Message)
      ? 'it runs Consul, which lacks this list'
      : failure.Message;
    terminal.err(`${printable(`No answer from ${Datacenter}: ${cause}`)}\n`);
  }
  for (const gap of sitesGaps(read)) terminal.err(`${printable(gap)}\n`);
  if (read.unanswered.length === 0) return 0;
  return read.answered.length === 0 ? 1 : INCOMPLETE;
}

function sitesGaps({ sites, unasked = [] }: DatacenterReads<unknown>): readonly string[] {
  if (sites !== undefined && 'failure' in sites) {
    return [
      `Untrusted sites were not asked, and it is unknown whether there are any: ${textOf(sites.failure)}`,
    ];
  }
  return [...new Set(unasked.map(({ why }) => why))].map((why) => {
    const names = unasked.flatMap((one) => (one.why === why ? one.name : []));
    return `Untrusted sites were not asked: ${names.join(', ')}. ${why}`;
  });
}
