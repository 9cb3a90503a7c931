/** `operator usage instances`: counts services and nodes. */

import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { ALL_DATACENTERS_FLAGS, readInDatacenters, reportUnanswered } from '../all-datacenters.ts';
import { columns } from '../columns.ts';
import { type Command, CommandError } from '../command.ts';
import { formatted, jsonForm } from '../json-output.ts';

interface Usage {
  readonly Services: number;
  readonly BillableServiceInstances: number;
  readonly ConnectServiceInstances: Readonly<Record<string, number>>;
  readonly Nodes: number;
}

const USAGE = jsonForm('A list with one object for each datacenter that has answered.', {
  Datacenter: 'Name of the datacenter.',
  Nodes: 'Nodes in its catalog.',
  Services: 'Names of services.',
  BillableServiceInstances: 'Instances that are not proxies or gateways.',
  ConnectServiceInstances: 'The other instances, by their kind.',
});

export function usageCommand(disk: Disk): Command {
  return {
    path: ['operator', 'usage', 'instances'],
    does: 'reads',
    synopsis: 'Counts services, their instances and nodes',
    examples: ['-all-datacenters'],
    parameters: '',
    flags: [
      ...AGENT_FLAGS,
      ...ALL_DATACENTERS_FLAGS,
      { name: 'all-datacenters', kind: 'bool', help: 'Count in all datacenters.' },
      {
        name: 'billable',
        kind: 'bool',
        help: 'Count only nodes and services that are not proxies or gateways.',
      },
      {
        name: 'connect',
        kind: 'bool',
        help: 'Count only proxies, gateways and mesh-native services.',
      },
    ],
    json: USAGE,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      if (flags.rest.length > 0) {
        throw new CommandError(`Too many arguments (expected 0, got ${flags.rest.length})`);
      }
      if (flags.bool('billable') && flags.bool('connect')) {
        throw new CommandError('Cannot specify both -billable and -connect flags');
      }
      const global = flags.bool('all-datacenters');
      type Counts = { readonly Usage: Readonly<Record<string, Usage>> | null };
      const read = await attempt('Error fetching usage information', () =>
        readInDatacenters<Counts>(api, flags, 'operator/usage', { global }),
      );
      // The first answer for a name counts, so that a site, which comes last, replaces no datacenter's.
      const counts = read.answered.flatMap(({ Value }) => Object.entries(Value.Usage ?? {}));
      const all = new Map(counts.toReversed());
      const found = [...all].sort(([a], [b]) => (a < b ? -1 : 1));
      const parts = [
        ...(flags.bool('connect') ? [] : [services(found), nodes(found)]),
        ...(flags.bool('billable') ? [] : [connect(found)]),
      ];
      const rows = found.map(([Datacenter, usage]) => ({ Datacenter, ...usage }));
      terminal.out(`${formatted(flags, USAGE, rows, parts.join('\n\n'))}\n`);
      return reportUnanswered(read, terminal);
    }),
  };
}

type Found = readonly (readonly [string, Usage])[];

function total(found: Found, count: (usage: Usage) => number): number {
  return found.reduce((sum, [, usage]) => sum + count(usage), 0);
}

function services(found: Found): string {
  const instances = (usage: Usage): number => usage.BillableServiceInstances;
  const lines = [
    `Billable Service Instances Total: ${total(found, instances)}`,
    ...found.map(([name, usage]) => `${name} Billable Service Instances: ${instances(usage)}`),
  ];
  const rows = found.map(([name, usage]) => [
    name,
    String(usage.Services),
    String(instances(usage)),
  ]);
  const head = ['Datacenter', 'Services', 'Service instances'];
  return `${lines.join('\n')}\n\nBillable Services\n${columns([head, ...rows])}`;
}

function nodes(found: Found): string {
  const rows = found.map(([name, usage]) => [name, String(usage.Nodes)]);
  const sum = ['Total', String(total(found, (usage) => usage.Nodes))];
  return `Nodes\n${columns([['Datacenter', 'Count'], ...rows, sum])}`;
}

function connect(found: Found): string {
  const rows = found.flatMap(([name, usage]) =>
    Object.entries(usage.ConnectServiceInstances).map(([kind, count]) => [
      name,
      kind,
      String(count),
    ]),
  );
  return `Connect Services\n${columns([['Datacenter', 'Type', 'Service instances'], ...rows])}`;
}
