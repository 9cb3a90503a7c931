/** `calls`: the records of calls, their sums, and the rights that nobody has used. */

import { counted } from '../../base/text/counted.ts';
import { printable } from '../../base/text/printable.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Coverage } from '../../model/calls/listed.ts';
import { type CallList, OUTCOMES } from '../../model/calls/records.ts';
import { type CallSums, GROUPINGS } from '../../model/calls/sums.ts';
import {
  describeCoverage,
  describeRecord,
  describeSum,
  GAPS_IN_SUMS,
  RECORD_HEAD,
  rowOfRecord,
  rowOfSum,
  SUM_HEAD,
} from '../../model/calls/text.ts';
import type { UnusedRights } from '../../model/calls/unused.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, withAgentApi } from '../agent-api.ts';
import {
  ANY_DATACENTER,
  type DatacenterReads,
  isEmpty,
  mapReads,
  printListing,
  readInDatacenters,
  tableOf,
} from '../all-datacenters.ts';
import { type Command, type Terminal, UsageError } from '../command.ts';
import { TIME_HELP, timeIn } from '../history/flags.ts';
import { jsonForm } from '../json-output.ts';
import { untrustedSites } from '../untrusted-sites.ts';

/** The exit code if a host has not answered, as for a datacenter. */
const INCOMPLETE = 2;
const SITES_MS = 5_000;
const LINES = { latest: 100, since: 10_000 } as const;

const RECORDS = jsonForm('A list with one object for each call, or for several equal ones.', {
  Caller: 'The caller, as NAME@PLACE. The name * stands for callers that are not told apart.',
  Service: 'The service; as SERVICE.SITE for a relayed connection.',
  IsRelayed: 'True if a gateway has passed a connection on, which may carry many calls.',
  Node: 'The host that has recorded it; with -collected its site.',
  From: 'The address from which the service was dialed.',
  Start: 'When it began, in RFC 3339.',
  End: 'When it ended; for an open call the present.',
  Calls: 'How many equal calls the object stands for.',
  Sent: 'Bytes from the caller to the service.',
  Received: 'Bytes from the service to the caller.',
  Outcome: Object.entries(OUTCOMES)
    .map(([name, says]) => `${name}: ${says}.`)
    .join(' '),
  Reason: 'Why it was refused or ended, or why there is a gap.',
});
const SUMS = jsonForm('With -by: a list of sums, the most bytes first.', {
  Name: 'The service, caller, site or pair.',
  Calls: 'The calls that have reached their service.',
  Open: 'Those of them that have not ended.',
  Refused: 'The calls that have not.',
  Sent: 'Bytes from the callers.',
  Received: 'Bytes to the callers.',
  Last: 'When the last call ended, in RFC 3339.',
});
const UNUSED = jsonForm('With -unused: a list of intentions.', {
  Caller: 'The source of the intention.',
  Service: 'Its destination.',
  IsCertain: 'Whether the records cover the whole time.',
  Doubts: 'Why they do not, as texts.',
});

interface Session {
  readonly api: AgentApi;
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly nowMs: number;
}

export function callsCommand({ disk, clock }: Pick<World, 'disk' | 'clock'>): Command {
  return {
    path: ['calls'],
    does: 'reads',
    synonyms: ['connections', 'flows', 'traffic'],
    synopsis: 'Lists who has called which service, and when',
    group: 'Calls',
    explanation: `
Lists the latest calls to the services of a datacenter or site, the oldest
first. The sidecar of a service records each call, without its content, and
its host keeps the records. Beyond 60 an hour, equal calls share one line.
A hub also lists the connections that it has relayed into a site.

-by adds up calls and bytes. -unused lists the intentions by which nobody has
called since that TIME. The exit code is 2 if a host has not answered.

${TIME_HELP}`,
    examples: [
      '',
      '-open -service=db',
      '-datacenter=shop -service=printer -since=7d',
      `-by=service -caller='*@shop' -since=30d`,
      '-unused=90d',
    ],
    parameters: '',
    refusesStrays: true,
    strayAdvice: 'Name a service with -service, and a caller with -caller.',
    flags: [
      { name: 'open', kind: 'bool', help: 'Only the calls that have not ended.' },
      { name: 'since', kind: 'string', help: 'Only the calls that were open since this TIME.' },
      {
        name: 'service',
        kind: 'string',
        help: 'Only the calls to this SERVICE, or SERVICE.PLACE.',
      },
      { name: 'caller', kind: 'string', help: 'Only the calls of NAME, NAME@PLACE or *@PLACE.' },
      {
        name: 'collected',
        kind: 'bool',
        help: "At a hub: its copies of the sites' records, which a fleet's file asks for.",
      },
      { name: 'by', kind: 'string', help: `Add them up by ${GROUPINGS.join(', ')}.` },
      {
        name: 'unused',
        kind: 'string',
        help: 'List the rights that nobody has used since this TIME.',
      },
      {
        name: 'limit',
        kind: 'int',
        help: 'The most lines of a datacenter.',
        fallback: `${LINES.latest}, or ${LINES.since} with -since or -open`,
      },
      ...AGENT_FLAGS,
      ANY_DATACENTER,
    ],
    json: [RECORDS, SUMS, UNUSED],
    run: withAgentApi(disk, (api, flags, terminal) => {
      const session = { api, flags, terminal, nowMs: clock.now() };
      if (flags.has('unused')) return listUnused(session);
      return flags.has('by') ? listSums(session) : listRecords(session);
    }),
  };
}

function refuseBeside(flags: Flags, mode: string, others: readonly string[]): void {
  const other = others.find((name) => flags.has(name));
  if (other !== undefined) throw new UsageError(`-${other} cannot be given with -${mode}.`);
}

function readQuestion({ flags, nowMs }: Session) {
  return {
    since: timeIn(flags, 'since', nowMs),
    service: flags.string('service'),
    caller: flags.string('caller'),
    open: flags.bool('open') ? '' : undefined,
    collected: flags.bool('collected') ? '' : undefined,
  };
}

/** The records of `xray.clinic-3` are in that site or datacenter. A local service can have a dot in its name too. */
async function aimQuestion(session: Session) {
  const question = readQuestion(session);
  const { service = '' } = question;
  const dot = service.lastIndexOf('.');
  if (dot < 1 || session.flags.has('datacenter') || question.collected !== undefined)
    return question;
  const dc = service.slice(dot + 1).toLowerCase();
  const isAimed = await isPlace(session.api, dc);
  return isAimed ? { ...question, service: service.slice(0, dot), dc } : question;
}

async function isPlace(api: AgentApi, name: string): Promise<boolean> {
  const sites = await untrustedSites(api, SITES_MS);
  if ('names' in sites && sites.names.includes(name)) return true;
  return (await api.read('GET /v1/catalog/datacenters')).includes(name);
}

/** Returns the exit code. */
function reportCoverage(
  session: Session,
  read: DatacenterReads<Coverage>,
  exitCode: number,
): number {
  const { since } = readQuestion(session);
  for (const { Datacenter, Value } of read.answered) {
    const sinceMs = since === undefined ? undefined : Date.parse(since);
    for (const line of describeCoverage(Value, sinceMs, read.isAll ? Datacenter : '')) {
      session.terminal.err(`${printable(line)}\n`);
    }
  }
  return exitCode || (read.answered.some(({ Value }) => Value.Missing.length > 0) ? INCOMPLETE : 0);
}

function describeNothing({ flags }: Session, question: object): string {
  const nothing = 'No such call is recorded, or this token may not read it.\n';
  if (flags.has('datacenter') || flags.bool('collected') || 'dc' in question) return nothing;
  return `${nothing}A call is recorded where its service runs. To ask the other datacenters and sites too, add -datacenter=all.\n`;
}

async function listRecords(session: Session): Promise<number> {
  const { api, flags, terminal } = session;
  const limit =
    flags.int('limit') ?? (flags.has('since') || flags.bool('open') ? LINES.since : LINES.latest);
  if (limit < 1 || limit > LINES.since)
    throw new UsageError(`-limit must be from 1 to ${LINES.since}.`);
  const query = { ...(await aimQuestion(session)), limit: `${limit}` };
  const lists = await readInDatacenters<CallList>(api, flags, 'calls', query);
  const read = mapReads(lists, ({ Records }) => Records.map(describeRecord));
  const text = isEmpty(read)
    ? describeNothing(session, query)
    : tableOf(read, RECORD_HEAD, rowOfRecord);
  const exitCode = printListing(session, read, RECORDS, text);
  if (lists.answered.some(({ Value }) => Value.IsCut)) {
    terminal.err(
      `Earlier calls are left out beyond ${counted(limit, 'line')}. -by counts them all.\n`,
    );
  }
  return reportCoverage(session, lists, exitCode);
}

async function listSums(session: Session): Promise<number> {
  const { api, flags, terminal } = session;
  refuseBeside(flags, 'by', ['limit']);
  const by = GROUPINGS.find((one) => one === flags.string('by'));
  if (by === undefined) throw new UsageError(`-by must be one of ${GROUPINGS.join(', ')}.`);
  const query = { ...(await aimQuestion(session)), by };
  const sums = await readInDatacenters<CallSums>(api, flags, 'calls/sums', query);
  const read = mapReads(sums, ({ Sums }) => Sums.map(describeSum));
  const head = [by.charAt(0).toUpperCase() + by.slice(1), ...SUM_HEAD];
  const exitCode = printListing(
    session,
    read,
    SUMS,
    isEmpty(read) ? describeNothing(session, query) : tableOf(read, head, rowOfSum),
  );
  if (sums.answered.some(({ Value }) => Value.Gaps.length > 0)) {
    terminal.err(`${GAPS_IN_SUMS} The list without -by shows them.\n`);
  }
  return reportCoverage(session, sums, exitCode);
}

async function listUnused(session: Session): Promise<number> {
  const { api, flags, nowMs } = session;
  refuseBeside(flags, 'unused', ['open', 'since', 'service', 'caller', 'by', 'limit', 'collected']);
  const since = timeIn(flags, 'unused', nowMs);
  const all = await readInDatacenters<UnusedRights>(api, flags, 'calls/unused', { since });
  // The datacenters of a federation have the same intentions, so the first answers for all.
  const answered = all.answered.filter(
    ({ Datacenter }, at) =>
      !all.answered.slice(0, at).some(({ Value }) => Value.Datacenters.includes(Datacenter)),
  );
  const read = mapReads({ ...all, answered }, ({ Rights }) => Rights);
  const text = isEmpty(read)
    ? 'Each intention that this token may read was used.\n'
    : tableOf(read, ['Caller', 'Service', 'Verdict'], ({ Caller, Service, Doubts }) => [
        Caller,
        Service,
        Doubts.length === 0 ? 'unused' : `perhaps unused: ${Doubts.join(', and ')}`,
      ]);
  return printListing(session, read, UNUSED, text);
}
