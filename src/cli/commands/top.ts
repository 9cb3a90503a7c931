/** `top`: who loads the servers, by token, node and operation. */

import { printable } from '../../base/text/printable.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { Flags } from '../../config/flag-syntax.ts';
import type { Load, LoadFigures, LoadRow } from '../../model/cluster/load.ts';
import { UnexpectedStatusError } from '../../wire/http/client.ts';
import { pause } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, usingAgent } from '../agent-api.ts';
import {
  ANY_DATACENTER,
  jsonOfReads,
  mapReads,
  printListing,
  readInDatacenters,
  reportUnanswered,
  sectionsOf,
} from '../all-datacenters.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { jsonForm, wantsJson } from '../json-output.ts';

const DEFAULT_ROWS = 10;
/** A server reports so many of each measure. */
const ROWS_MAX = 50;
const WATCH_MS = 2 * SECOND_MS;
/** Some servers or datacenters have not answered. */
const INCOMPLETE = 2;

const SORTS: ReadonlyMap<string, keyof LoadFigures> = new Map([
  ['requests', 'RequestsPerSecond'],
  ['bytes', 'BytesPerSecond'],
  ['cpu', 'CPUMsPerSecond'],
  ['waiting', 'Waiting'],
]);

const LOAD = jsonForm('One object; with -watch, one on each line.', {
  Datacenter: 'The datacenter whose servers have counted.',
  Servers: 'Each Node, with the Seconds that it covers, or the Error why it is missing.',
  Total: 'RequestsPerSecond, BytesPerSecond, CPUMsPerSecond and Waiting of all.',
  Tokens: 'Rows with these figures, a Name (the accessor ID), Description and Mostly.',
  Nodes: 'Such rows for callers: Name is the address, and Description the node.',
  Operations: 'Such rows for routes of HTTP, methods of RPC, and DNS.',
});

export function topCommand({ disk, clock }: Pick<World, 'disk' | 'clock'>): Command {
  return {
    path: ['top'],
    does: 'reads',
    synonyms: ['load', 'stats'],
    synopsis: 'Shows which tokens, nodes and operations load the servers',
    group: 'Operate',
    explanation: `
The servers count all the time, so the command shows the last 30 to 60 seconds
at once. Each table has the rows with the most requests, and the largest row
by each other measure. "Waiting" counts the blocking queries that are open.

Tokens are shown by their accessor IDs, never by their secrets. The token
needs operator = "read", and acl = "read" for the descriptions of tokens. The
exit code is 2 if a server has not answered.`,
    examples: ['', '-sort=cpu -watch', '-datacenter=all'],
    parameters: '',
    flags: [
      {
        name: 'sort',
        kind: 'string',
        help: 'Order of the rows: requests, bytes, cpu or waiting.',
        fallback: 'requests',
      },
      {
        name: 'rows',
        kind: 'int',
        help: `Rows of each table, up to ${ROWS_MAX}.`,
        fallback: `${DEFAULT_ROWS}`,
      },
      { name: 'watch', kind: 'bool', help: 'Print the tables again every two seconds.' },
      ANY_DATACENTER,
      ...AGENT_FLAGS,
    ],
    json: LOAD,
    run: (flags, terminal) => {
      const choose = choiceOf(flags);
      return usingAgent({ flags, terminal, disk }, async (api) => {
        for (;;) {
          const code = await show(api, flags, terminal, choose);
          if (!flags.bool('watch')) return code;
          await pause(clock, WATCH_MS);
          if (!wantsJson(flags)) terminal.out('\n');
        }
      });
    },
  };
}

type Choice = (rows: readonly LoadRow[]) => readonly LoadRow[];

/** A caller with few requests may have the most bytes, so the first by each measure is always shown. */
function choiceOf(flags: Flags): Choice {
  if (flags.rest.length > 0) throw new UsageError('This command takes no arguments.');
  const sort = SORTS.get(flags.string('sort') ?? 'requests');
  if (sort === undefined) throw new UsageError('-sort must be requests, bytes, cpu or waiting.');
  const count = flags.int('rows') ?? DEFAULT_ROWS;
  if (count < 1 || count > ROWS_MAX) throw new UsageError(`-rows must be from 1 to ${ROWS_MAX}.`);
  return (rows) => {
    const by = (name: keyof LoadFigures) => rows.toSorted((a, b) => b[name] - a[name]);
    const firsts = [...SORTS.values()].flatMap((name) =>
      by(name).filter((row, at) => at === 0 && row[name] > 0),
    );
    const chosen = new Set([...by(sort).slice(0, 1), ...firsts, ...by(sort)]);
    return [...chosen].slice(0, count).sort((a, b) => b[sort] - a[sort]);
  };
}

async function show(api: AgentApi, flags: Flags, terminal: Terminal, choose: Choice) {
  const found = await readInDatacenters<Load>(api, flags, 'operator/load', {}).catch(explained);
  const read = mapReads(found, (load) => ({
    ...load,
    Tokens: choose(load.Tokens),
    Nodes: choose(load.Nodes),
    Operations: choose(load.Operations),
  }));
  const isLine = wantsJson(flags) && flags.bool('watch');
  if (isLine) terminal.out(`${JSON.stringify(jsonOfReads(read))}\n`);
  const code = isLine
    ? reportUnanswered(read, terminal)
    : printListing({ flags, terminal }, read, LOAD, sectionsOf(mapReads(read, loadText)));
  const missing = read.answered.flatMap(({ Value }) => Value.Servers.filter((one) => one.Error));
  for (const { Node, Error: cause } of missing) {
    terminal.err(`${printable(`The load of the server ${Node} is not known: ${cause}`)}\n`);
  }
  return code || (missing.length > 0 ? INCOMPLETE : 0);
}

function explained(cause: unknown): never {
  if (!(cause instanceof UnexpectedStatusError)) throw cause;
  const lacks = 'The agent runs Consul, which lacks this command.';
  throw new CommandError(cause.status === 404 ? lacks : cause.body, { cause });
}

function loadText({ Datacenter, Servers, Total, Tokens, Nodes, Operations }: Load): string {
  const seconds = Servers.filter((one) => !one.Error).map(({ Seconds }) => Seconds);
  const [least, most] = [Math.min(...seconds), Math.max(...seconds)];
  if (seconds.length === 0) return `No server of ${printable(Datacenter)} has answered.\n`;
  const who = seconds.length === Servers.length ? '' : `${seconds.length} of `;
  const servers = `${who}${Servers.length} ${Servers.length === 1 ? 'server' : 'servers'}`;
  const time = least === most ? `${most}` : `${least} to ${most}`;
  const [requests, bytes, cpu, waiting] = cellsOf(Total);
  const node = (address: string) => Nodes.find(({ Name }) => Name === address)?.Description;
  const tables = [
    table('Token', Tokens, (row) => [row.Name, row.Mostly, row.Description], 'Description'),
    table('Node', Nodes, ({ Name, Description, Mostly }) => [
      Description === '' ? Name : `${Description} (${Name})`,
      Mostly,
    ]),
    table('Operation', Operations, ({ Name, Mostly }) => [Name, node(Mostly) || Mostly]),
  ];
  return [
    `${printable(Datacenter)}, ${servers}, last ${time} s: ${requests} requests/s, ${bytes}/s, ${cpu} CPU, ${waiting} waiting\n`,
    ...tables,
  ].join('\n');
}

function table(
  title: string,
  rows: readonly LoadRow[],
  texts: (row: LoadRow) => readonly string[],
  ...more: readonly string[]
): string {
  const lines = rows.map((row) => {
    const [name = '', mostly = '', ...rest] = texts(row);
    return [name, ...cellsOf(row), mostly || '-', ...rest];
  });
  const head = [title, 'Requests/s', 'Bytes/s', 'CPU', 'Waiting', 'Mostly', ...more];
  return `${columns([head, ...lines])}\n`;
}

function cellsOf(figures: LoadFigures): readonly string[] {
  const { RequestsPerSecond: requests, BytesPerSecond: bytes, CPUMsPerSecond: cpuMs } = figures;
  const [unit, size] = bytes >= 1e6 ? ['MB', 1e6] : bytes >= 1e3 ? ['kB', 1e3] : ['B', 1];
  return [
    requests.toFixed(requests >= 100 ? 0 : requests >= 1 ? 1 : 2),
    `${(bytes / size).toFixed(size === 1 ? 0 : 1)} ${unit}`,
    `${((100 * cpuMs) / SECOND_MS).toFixed(1)}%`,
    `${figures.Waiting}`,
  ];
}
