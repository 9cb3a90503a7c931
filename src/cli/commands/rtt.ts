/** `rtt`: the round trip between two nodes, estimated from their network coordinates. */

import type { Flags } from '../../config/flag-syntax.ts';
import type { NetworkCoordinate } from '../../model/catalog/coordinate.ts';
import { roundTripSeconds } from '../../model/catalog/round-trip.ts';
import type { Disk } from '../../world/world.ts';
import { AGENT_FLAGS, type AgentApi, attempt, withAgentApi } from '../agent-api.ts';
import { type Command, CommandError, type Terminal, UsageError } from '../command.ts';
import { warnIfHidden } from '../hidden-lists.ts';
import { formatted, jsonForm } from '../json-output.ts';

/** A node's coordinate in one network segment, as the API returns it. */
interface Entry {
  readonly Node: string;
  readonly Segment?: string;
  readonly Coord: NetworkCoordinate;
}

interface Area {
  readonly Datacenter: string;
  readonly AreaID: string;
  readonly Coordinates: readonly Entry[] | null;
}

const ESTIMATE = jsonForm('One object.', {
  From: 'The first node.',
  To: 'The second node.',
  Pool: 'LAN or WAN: whose coordinates were used.',
  RoundTripMs: 'The estimated round trip, in milliseconds.',
});

export function rttCommand(disk: Disk): Command {
  const measure = withAgentApi(disk, rtt);
  return {
    path: ['rtt'],
    does: 'reads',
    synopsis: 'Estimates the round trip time between two nodes',
    group: 'Federation',
    examples: ['web-1 db-1', '-wan east-1.east west-1.west'],
    parameters: 'NODE [NODE]',
    argumentKind: 'several',
    flags: [
      ...AGENT_FLAGS,
      {
        name: 'wan',
        kind: 'bool',
        help: 'Estimate between servers of the WAN pool, named NODE.DATACENTER.',
      },
    ],
    json: ESTIMATE,
    async run(flags, terminal) {
      if (flags.rest.length < 1 || flags.rest.length > 2) {
        throw new UsageError('One or two node names must be specified');
      }
      return measure(flags, terminal);
    },
  };
}

async function rtt(api: AgentApi, flags: Flags, terminal: Terminal): Promise<number> {
  const pool = flags.bool('wan') ? 'WAN' : 'LAN';
  const [first = '', second = await ownName(api, pool)] = flags.rest;
  const names = [first, second] as const;
  const pair = pool === 'WAN' ? await acrossDatacenters(api, names) : await inside(api, names);
  const missing = pair.indexOf(undefined);
  const [a, b] = pair;
  if (a === undefined || b === undefined) {
    if (pool === 'LAN') await warnIfHidden(api, terminal, ['node']);
    throw new CommandError(
      `Could not find a coordinate for node ${JSON.stringify(names[missing as 0 | 1])}`,
    );
  }
  const ms = (roundTripSeconds(a, b) * 1000).toFixed(3);
  const text = `Estimated ${first} <-> ${second} rtt: ${ms} ms (using ${pool} coordinates)`;
  const estimate = { From: first, To: second, Pool: pool, RoundTripMs: Number(ms) };
  terminal.out(`${formatted(flags, ESTIMATE, estimate, text)}\n`);
  return 0;
}

async function ownName(api: AgentApi, pool: 'LAN' | 'WAN'): Promise<string> {
  const { Config } = await attempt('Unable to look up agent info', () =>
    api.read('GET /v1/agent/self'),
  );
  return pool === 'WAN' ? `${Config.NodeName}.${Config.Datacenter}` : Config.NodeName;
}

type Pair = readonly [NetworkCoordinate | undefined, NetworkCoordinate | undefined];

async function inside(api: AgentApi, names: readonly [string, string]): Promise<Pair> {
  const entries = await coordinates<Entry>(api, '/v1/coordinate/nodes');
  const bySegment = (name: string): ReadonlyMap<string, NetworkCoordinate> =>
    new Map(
      entries
        .filter(({ Node }) => sameName(Node, name))
        .map(({ Segment, Coord }) => [Segment ?? '', Coord]),
    );
  const [a, b] = [bySegment(names[0]), bySegment(names[1])];
  // A client is in one segment only, a server in all of them.
  const [segment = ''] = [a, b].flatMap((known) => (known.size === 1 ? [...known.keys()] : []));
  return [a.get(segment), b.get(segment)];
}

/** Requires both nodes in one area, since coordinates of different areas are not comparable. */
async function acrossDatacenters(api: AgentApi, names: readonly [string, string]): Promise<Pair> {
  const sides = names.map((name) => name.split('.'));
  if (sides.some((parts) => parts.length !== 2)) {
    throw new CommandError('Node names must be specified as <node name>.<datacenter> with -wan');
  }
  const areas = await coordinates<Area>(api, '/v1/coordinate/datacenters');
  const ids = [...new Set(areas.map(({ AreaID }) => AreaID))];
  const pairs = ids.map(
    (id) =>
      sides.map(([node = '', datacenter = '']) =>
        areas
          .filter(({ AreaID, Datacenter }) => AreaID === id && Datacenter === datacenter)
          .flatMap(({ Coordinates }) => Coordinates ?? [])
          .find(({ Node }) => sameName(Node, node)),
      ) as [Entry | undefined, Entry | undefined],
  );
  const [a, b] = pairs.find(([one, other]) => one && other) ?? pairs[0] ?? [];
  return [a?.Coord, b?.Coord];
}

function sameName(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}

async function coordinates<T>(api: AgentApi, path: string): Promise<readonly T[]> {
  const body = await attempt('Error getting coordinates', () => api.get(path));
  return JSON.parse(body.toString('utf8')) as readonly T[];
}
