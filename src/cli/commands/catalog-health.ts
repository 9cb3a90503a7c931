/** `catalog health`: the instances of a service, each with its worst check. */

import { joinHostPort } from '../../base/text/host-port.ts';
import { printable } from '../../base/text/printable.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import { ALL_DATACENTERS_FLAGS, readInDatacenters, reportUnanswered } from '../all-datacenters.ts';
import { columns } from '../columns.ts';
import { type Command, UsageError } from '../command.ts';
import { warnIfHidden } from '../hidden-lists.ts';

/** A check may print 4 KiB; a row shows the beginning. */
const OUTPUT_CHARACTERS_MAX = 100;
const HEAD = ['Node', 'ID', 'Address', 'Health', 'DC', 'Cause'];

interface Check {
  readonly Name: string;
  readonly Status: string;
  readonly Output: string;
  readonly Notes: string;
}

interface Instance {
  readonly Node: { readonly Node: string; readonly Address: string; readonly Datacenter: string };
  readonly Service: { readonly ID: string; readonly Address: string; readonly Port?: number };
  readonly Checks: readonly Check[] | null;
}

export function healthCommand(disk: Disk): Command {
  return {
    path: ['catalog', 'health'],
    synopsis: 'Lists the instances of a service, and says which are healthy',
    explanation: `
An instance is passing, warning or critical, as the worst of its checks and
those of its node. DNS and the mesh leave out the critical ones.

The token needs "read" for the service and its nodes, as one with any
-service-identity has.`,
    examples: ['web', '-datacenter=all web'],
    parameters: 'SERVICE',
    flags: [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS],
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const [service] = flags.rest;
      if (!service || flags.rest.length > 1) throw new UsageError('Name one service');
      const route = `health/service/${encodeURIComponent(service)}`;
      const read = await attempt('Error listing instances', () =>
        readInDatacenters<readonly Instance[]>(api, flags, route, {}),
      );
      const rows = read.answered.flatMap(({ Value }) => Value.map(rowOf));
      if (rows.length > 0) terminal.out(`${columns([HEAD, ...rows])}\n`);
      else if (!(await warnIfHidden(api, terminal, ['service', 'node']))) {
        terminal.err(`No instance of ${JSON.stringify(service)} was found.\n`);
      }
      return reportUnanswered(read, terminal);
    }),
  };
}

function rowOf({ Node, Service, Checks }: Instance): readonly string[] {
  const worst =
    Checks?.find(({ Status }) => Status === 'critical') ??
    Checks?.find(({ Status }) => Status !== 'passing');
  const host = Service.Address || Node.Address;
  const address = Service.Port ? joinHostPort(host, Service.Port) : host;
  const health = worst?.Status ?? 'passing';
  const cause = worst === undefined ? '-' : causeOf(worst);
  return [Node.Node, Service.ID, address, health, Node.Datacenter, cause].map((cell) =>
    printable(cell),
  );
}

function causeOf({ Name, Output, Notes }: Check): string {
  const said = (Output || Notes).replace(/\s+/g, ' ').trim().slice(0, OUTPUT_CHARACTERS_MAX);
  return said === '' ? Name : `${Name}: ${said}`;
}
