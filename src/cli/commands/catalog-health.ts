/** `catalog health`: the instances of a service, each with its worst check. */

import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { joinHostPort } from '../../base/text/host-port.ts';
import { troubleOf } from '../../model/catalog/check-words.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, attempt, withAgentApi } from '../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  isEmpty,
  mapReads,
  printListing,
  readInDatacenters,
} from '../all-datacenters.ts';
import { columns } from '../columns.ts';
import { type Command, UsageError } from '../command.ts';
import { warnOfHiddenLists } from '../hidden-lists.ts';
import { jsonForm } from '../json-output.ts';
import { UNSEEN, unseenAmong } from '../unseen-nodes.ts';

const HEAD = ['Node', 'ID', 'Address', 'Health', 'DC', 'Cause'];

const INSTANCES = jsonForm('A list with one object for each instance.', {
  Node: 'Name of its node.',
  ID: 'ID of the instance on that node.',
  Address: 'Its host, with the port if it has one.',
  Health: 'passing, warning or critical; unknown if its node has not been seen since a restart.',
  Datacenter: 'Its datacenter.',
  Cause: 'Name and output of its worst check; empty if all pass.',
});

interface Check {
  readonly CheckID: string;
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

/** `reach` writes a place after the name of a service. Here that would be a part of the name. */
function describePlace(name: string): string {
  const [service, datacenter, ...more] = name.split('.');
  if (!service || !datacenter || more.length > 0) return '';
  const command = inSentence(mobius('catalog health', { datacenter }, service));
  return ` If ${datacenter} is a datacenter or a site, run ${command}.`;
}

export function healthCommand(disk: Disk): Command {
  return {
    path: ['catalog', 'health'],
    does: 'reads',
    synopsis: 'Lists the instances of a service, and says which are healthy',
    explanation: `
An instance is passing, warning or critical, as the worst of its checks and
those of its node. DNS and the mesh leave out the critical ones. It is unknown
while its node has not been seen since a restart of the servers.

The token needs "read" for the service and its nodes, as one with any
-service-identity has.`,
    examples: ['web', '-datacenter=all web'],
    parameters: 'SERVICE',
    flags: [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS],
    json: INSTANCES,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const [service] = flags.rest;
      if (!service || flags.rest.length > 1) throw new UsageError('Name one service');
      const route = `health/service/${encodeURIComponent(service)}`;
      const read = await attempt('Error listing instances', () =>
        readInDatacenters<readonly Instance[]>(api, flags, route, {}),
      );
      if (!(await warnOfHiddenLists(api, terminal, read, ['service', 'node'])) && isEmpty(read)) {
        terminal.err(
          `No instance of ${JSON.stringify(service)} was found.${describePlace(service)}\n`,
        );
      }
      const unseen = new Map<string, readonly string[]>();
      for (const { Datacenter, Value } of read.answered) {
        const nodes = Value.filter(isAliveByCatalog).map(({ Node }) => Node.Node);
        try {
          unseen.set(Datacenter, await unseenAmong(api, Value[0]?.Node.Datacenter ?? '', nodes));
        } catch (error) {
          terminal.err(
            `${describeUnchecked('whether gossip has seen these nodes', textOf(error))}\n`,
          );
        }
      }
      const instances = mapReads(read, (all, datacenter) =>
        all.map((one) =>
          unseen.get(datacenter)?.includes(one.Node.Node)
            ? { ...summaryOf(one), Health: 'unknown', Cause: `Its node was ${UNSEEN}` }
            : summaryOf(one),
        ),
      );
      const rows = instances.answered.flatMap(({ Value }) =>
        Value.map((one) => [
          one.Node,
          one.ID,
          one.Address,
          one.Health,
          one.Datacenter,
          one.Cause || '-',
        ]),
      );
      const text = rows.length > 0 ? `${columns([HEAD, ...rows])}\n` : '';
      return printListing({ flags, terminal }, instances, INSTANCES, text);
    }),
  };
}

function isAliveByCatalog({ Checks }: Instance): boolean {
  return (
    Checks?.some(({ CheckID, Status }) => CheckID === 'serfHealth' && Status === 'passing') ?? false
  );
}

function summaryOf({ Node, Service, Checks }: Instance) {
  const worst =
    Checks?.find(({ Status }) => Status === 'critical') ??
    Checks?.find(({ Status }) => Status !== 'passing');
  const host = Service.Address || Node.Address;
  return {
    Node: Node.Node,
    ID: Service.ID,
    Address: Service.Port ? joinHostPort(host, Service.Port) : host,
    Health: worst?.Status ?? 'passing',
    Datacenter: Node.Datacenter,
    Cause: worst === undefined ? '' : troubleOf(worst),
  };
}
