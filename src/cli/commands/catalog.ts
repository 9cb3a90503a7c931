/** `catalog datacenters|health|nodes|services` */

import type { Flags } from '../../config/flag-syntax.ts';
import type { Disk } from '../../world/world.ts';
import {
  AGENT_FLAGS,
  type AgentApi,
  attempt,
  DATACENTER_FLAGS,
  otherDatacenters,
  withAgentApi,
} from '../agent-api.ts';
import {
  ALL_DATACENTERS_FLAGS,
  type DatacenterReads,
  isEmpty,
  mapReads,
  printListing,
  readInDatacenters,
} from '../all-datacenters.ts';
import { columns } from '../columns.ts';
import type { Command } from '../command.ts';
import { warnOfHiddenLists } from '../hidden-lists.ts';
import { jsonForm, jsonText, wantsJson } from '../json-output.ts';
import { healthCommand } from './catalog-health.ts';

const COMMON = [...AGENT_FLAGS, ...ALL_DATACENTERS_FLAGS];
/** Number of characters of a node ID in the short table. */
const SHORT_ID = 8;

interface CatalogNode {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly Datacenter: string;
  readonly TaggedAddresses: Readonly<Record<string, string>> | null;
  readonly Meta?: Readonly<Record<string, string>> | null;
  readonly NodeMeta?: Readonly<Record<string, string>> | null;
}

const NODES = jsonForm('A list with one object for each node.', {
  Node: 'Name of the node.',
  ID: 'Its UUID; empty for a node without an agent.',
  Address: 'Its address.',
  Datacenter: 'Its datacenter.',
  TaggedAddresses: 'Further addresses by their tags, such as lan and wan.',
  Meta: 'Its metadata, by key.',
});

const SERVICES = jsonForm('A list with one object for each service.', {
  Name: 'Name of the service.',
  Tags: 'The tags of all its instances, sorted.',
});

/** Commands that read the catalog. */
export function catalogCommands(disk: Disk): readonly Command[] {
  return [datacenters(disk), healthCommand(disk), nodes(disk), services(disk)];
}

function datacenters(disk: Disk): Command {
  return {
    path: ['catalog', 'datacenters'],
    does: 'reads',
    synonyms: ['dcs'],
    synopsis: 'Lists all known datacenters',
    group: 'Services',
    examples: [''],
    parameters: '',
    flags: [...AGENT_FLAGS, ...otherDatacenters('ignored', DATACENTER_FLAGS)],
    json: jsonForm('A list of the names, the nearest datacenter first.', {}),
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const names = await attempt('Error listing datacenters', () =>
        api.read('GET /v1/catalog/datacenters'),
      );
      if (wantsJson(flags)) terminal.out(`${jsonText(names)}\n`);
      else for (const name of names) terminal.out(`${name}\n`);
      return 0;
    }),
  };
}

function nodes(disk: Disk): Command {
  return {
    path: ['catalog', 'nodes'],
    does: 'reads',
    synopsis: 'Lists the nodes of a datacenter',
    explanation: `
Lists healthy and unhealthy ones alike; "mobius catalog health" tells them
apart. Nodes and services that the token may not read are left out.`,
    examples: ['-service=web', '-datacenter=west'],
    parameters: '',
    flags: [
      ...COMMON,
      { name: 'detailed', kind: 'bool', help: 'Print tagged addresses and meta too.' },
      { name: 'filter', kind: 'string', help: 'Show only what matches this filter expression.' },
      { name: 'near', kind: 'string', help: 'Sort by round-trip time from this node.' },
      { name: 'node-meta', kind: 'list', help: 'Only nodes with this key=value.' },
      { name: 'service', kind: 'string', help: 'Only nodes with this service.' },
    ],
    json: NODES,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const service = flags.string('service');
      const route =
        service === undefined ? 'catalog/nodes' : `catalog/service/${encodeURIComponent(service)}`;
      const read = await attempt('Error listing nodes', () =>
        readInDatacenters<readonly CatalogNode[]>(api, flags, route, {
          'node-meta': nodeMeta(flags),
          filter: flags.string('filter'),
          near: flags.string('near'),
        }),
      );
      const found = read.answered.flatMap(({ Value }) => Value);
      const listed = service ? (['node', 'service'] as const) : (['node'] as const);
      if (!(await warnOfHiddenLists(api, terminal, read, listed)) && isEmpty(read)) {
        terminal.err('No nodes match the given query - try expanding your search.\n');
      }
      const withMeta = mapReads(read, (all) =>
        all.map((node) => ({ ...node, Meta: node.Meta ?? node.NodeMeta })),
      );
      const text = found.length > 0 ? `${nodeTable(found, flags.bool('detailed'))}\n` : '';
      return printListing({ flags, terminal }, withMeta, NODES, text);
    }),
  };
}

function nodeMeta(flags: Flags): readonly string[] {
  return flags.list('node-meta').map((pair) => pair.replace('=', ':'));
}

function nodeTable(found: readonly CatalogNode[], detailed: boolean): string {
  const head = ['Node', 'ID', 'Address', 'DC'];
  if (!detailed) {
    return columns([
      head,
      ...found.map((node) => [
        node.Node,
        node.ID.slice(0, SHORT_ID),
        node.Address,
        node.Datacenter,
      ]),
    ]);
  }
  return columns([
    [...head, 'TaggedAddresses', 'Meta'],
    ...found.map((node) => [
      node.Node,
      node.ID,
      node.Address,
      node.Datacenter,
      pairs(node.TaggedAddresses),
      pairs(node.Meta ?? node.NodeMeta ?? null),
    ]),
  ]);
}

function pairs(map: Readonly<Record<string, string>> | null): string {
  return Object.entries(map ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(', ');
}

function services(disk: Disk): Command {
  return {
    path: ['catalog', 'services'],
    does: 'reads',
    synopsis: 'Lists the services of a datacenter or node',
    examples: ['-tags', '-datacenter=all'],
    parameters: '',
    flags: [
      ...COMMON,
      { name: 'node', kind: 'string', help: 'Only services of this node.' },
      { name: 'node-meta', kind: 'list', help: 'Only services of nodes with this key=value.' },
      { name: 'tags', kind: 'bool', help: 'Print tags too.' },
    ],
    json: SERVICES,
    run: withAgentApi(disk, async (api, flags, terminal) => {
      const found = await attempt('Error listing services', () => tagsByService(api, flags));
      const read = mapReads(found, (tags) =>
        Object.keys(tags)
          .sort()
          .map((Name) => ({ Name, Tags: (tags[Name] ?? []).toSorted() })),
      );
      const rows = read.answered
        .flatMap(({ Datacenter, Value }) =>
          Value.map(({ Name, Tags }) => [
            Name,
            ...(read.isAll ? [Datacenter] : []),
            ...(flags.bool('tags') ? [Tags.join(',')] : []),
          ]),
        )
        .sort(([a = ''], [b = '']) => (a < b ? -1 : Number(a > b)));
      if (!(await warnOfHiddenLists(api, terminal, read, ['service', 'node'])) && isEmpty(read)) {
        terminal.err('No services match the given query - try expanding your search.\n');
      }
      const text = rows.length > 0 ? `${columns(rows)}\n` : '';
      return printListing({ flags, terminal }, read, SERVICES, text);
    }),
  };
}

type Tags = Readonly<Record<string, readonly string[] | null>>;

interface NodeServices {
  readonly Services?: Readonly<Record<string, { Service: string; Tags: string[] | null }>> | null;
}

async function tagsByService(api: AgentApi, flags: Flags): Promise<DatacenterReads<Tags>> {
  const node = flags.string('node');
  if (node === undefined) {
    return readInDatacenters(api, flags, 'catalog/services', { 'node-meta': nodeMeta(flags) });
  }
  const route = `catalog/node/${encodeURIComponent(node)}`;
  const read = await readInDatacenters<NodeServices | null>(api, flags, route, {});
  return mapReads(read, tagsOfNode);
}

function tagsOfNode(node: NodeServices | null): Tags {
  const tags = new Map<string, readonly string[]>();
  for (const { Service, Tags } of Object.values(node?.Services ?? {})) {
    tags.set(Service, [...new Set([...(tags.get(Service) ?? []), ...(Tags ?? [])])]);
  }
  return Object.fromEntries(tags);
}
