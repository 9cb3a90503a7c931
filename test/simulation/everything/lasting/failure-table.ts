/**
 * Plays the rows of the table "What still works after a failure" in `docs/concepts/overview.md`.
 * Each row switches its hosts off, waits a minute, and checks both what stops and what goes on.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { untilHealed } from '../checks/healing.ts';
import type { Node } from '../node.ts';
import { connect } from '../operations/expose.ts';
import { addNode } from '../operations/join.ts';
import { answerOf, ask, insist, type Line, run } from '../operator.ts';
import { type Datacenter, type Scene, serversOf, Violation } from '../scene.ts';
import type { Request } from '../stage.ts';
import { buildWithSpares, serviceHost } from './build.ts';
import { findLeader } from './core.ts';
import { beginFault } from './faults.ts';
import { RECOVERY_MS } from './play.ts';
import {
  callService,
  complainOf,
  demandWork,
  listWork,
  shareWithAll,
  type Work,
  writeKey,
} from './work.ts';

/** What the table calls "a few seconds". */
const ELECTION_MS = 10 * SECOND_MS;

interface Failure {
  readonly scene: Scene;
  /** It has three servers, two gateways and a client agent, and calls between two of its hosts. */
  readonly east: Datacenter;
  /** A secondary, whose only gateway runs on the first of three servers. It too has calls within. */
  readonly west: Datacenter;
  /** Switches the hosts off until the row ends, and returns all the work of the other hosts. */
  switchOff(nodes: readonly Node[]): readonly Work[];
}

interface Expectation {
  readonly stops: readonly Work[];
  readonly goesOn: readonly Work[];
  /** What the operator can do afterwards. */
  wayOut?(): Promise<unknown>;
}

/** The key of a row is its first cell in the manual. */
export const FAILURES: Readonly<Record<string, (failure: Failure) => Promise<Expectation>>> = {
  'a client agent': async ({ scene, east, switchOff }) => {
    const client = serviceHost(east);
    const server = await findLeader(scene, east);
    const service = scene.routes.find(({ to }) => to === client)?.service;
    await answerOf(scene, client, { method: 'PUT', path: '/v1/session/create' });
    const stops = [
      findEntries(server, `/v1/health/service/${service}?passing`),
      findEntries(server, `/v1/session/node/${client.name}`),
    ];
    await demandWork(scene, stops);
    return { stops, goesOn: switchOff([client]) };
  },

  'one server of three': async ({ scene, east, switchOff }) => {
    const leader = await findLeader(scene, east);
    const survivor = serversOf(east).find((server) => server !== leader) as Node;
    const goesOn = switchOff([leader]);
    await scene.stage.pause(ELECTION_MS);
    await demandWork(scene, [{ ...writeKey(scene, survivor), tries: 1 }]);
    return { stops: [], goesOn };
  },

  'most servers of a datacenter': async ({ scene, east, switchOff }) => {
    const survivor = serversOf(east).at(-1) as Node;
    const stops = [
      request(survivor, 'PUT', '/v1/kv/core'),
      request(survivor, 'GET', '/v1/catalog/nodes'),
    ];
    const sign = () => request(survivor, 'GET', `/v1/agent/connect/ca/leaf/new${scene.number()}`);
    await demandWork(scene, [...stops, sign()]);
    const work = switchOff(serversOf(east).slice(0, -1));
    const callsWithin = scene.routes
      .map((route) => callService(scene, route))
      .filter((call) => isWithin(call, east));
    return {
      stops: [...stops, sign()],
      goesOn: [
        request(survivor, 'GET', '/v1/catalog/nodes?stale'),
        ...callsWithin,
        ...work.filter(({ between }) => !between.includes(east)),
      ],
    };
  },

  'one gateway of two': async ({ east, switchOff }) => ({
    stops: [],
    goesOn: switchOff(gatewayHosts(east).slice(-1)),
  }),

  'all gateways of a datacenter': async ({ east, west, switchOff }) => {
    const work = switchOff(gatewayHosts(west));
    const crosses = (piece: Work) => piece.between.includes(west) && !isWithin(piece, west);
    const asksPrimary = ({ route, between }: Work) => route === undefined && between[1] === east;
    const stops = work.filter((piece) => crosses(piece) && !asksPrimary(piece));
    return { stops, goesOn: work.filter((piece) => !stops.includes(piece)) };
  },

  'the primary': async ({ scene, east, west, switchOff }) => {
    const host = serviceHost(west);
    const writeGlobally = (name: string) => [
      request(host, 'PUT', '/v1/config', { Kind: 'service-defaults', Name: name }),
      request(host, 'PUT', '/v1/acl/policy', { Name: name }),
      request(host, 'PUT', '/v1/acl/role', { Name: name }),
      request(host, 'PUT', '/v1/acl/token', {}),
      runCommand(scene, host, ['intention create', name, 'db']),
    ];
    await demandWork(scene, writeGlobally('before'));
    return {
      stops: [
        ...writeGlobally('after'),
        runCommand(scene, host, ['expose', '-allow=web', 'new', '4001']),
        runCommand(scene, host, ['reach', '-as=web', 'new', '4002']),
        runCommand(scene, host, ['federation invite', '-trusted', 'north']),
        runCommand(scene, host, ['federation rotate', '-yes']),
      ],
      goesOn: switchOff(east.nodes),
      wayOut: async () => {
        await insist(scene, west, ['federation promote', '-yes', '-force', west.name]);
        await demandWork(scene, writeGlobally('promoted'));
      },
    };
  },
};

/** Plays the rows in one federation, which heals between them. The row of the primary must be the last. */
export function playFailures(scene: Scene, rows: readonly string[]): Promise<void> {
  return Promise.race([playRows(scene, rows), scene.violated]);
}

async function playRows(scene: Scene, rows: readonly string[]): Promise<void> {
  const { east, west } = await buildFederation(scene);
  const shares = await shareWithAll(scene);
  for (const row of rows) {
    const begin = FAILURES[row];
    if (begin === undefined)
      throw new Error(`Nothing plays the failure of ${row}. Add it to FAILURES.`);
    await untilHealed(scene);
    scene.say(`What fails: ${row}.`);
    const ends: (() => void)[] = [];
    const switchOff = (nodes: readonly Node[]) => {
      ends.push(...nodes.map((node) => beginFault(scene, node, 'off', scene.random)));
      return listWork(
        scene,
        scene.nodes.filter((node) => !nodes.includes(node)),
        shares,
      );
    };
    const { stops, goesOn, wayOut } = await begin({ scene, east, west, switchOff });
    await scene.stage.pause(RECOVERY_MS);
    await Promise.all([demandWork(scene, goesOn), demandStop(scene, stops)]);
    await wayOut?.();
    for (const end of ends) end();
    scene.played.push(row);
  }
}

async function buildFederation(scene: Scene): Promise<Pick<Failure, 'east' | 'west'>> {
  await buildWithSpares(scene, { gateways: 2, others: ['hub', 'spoke'], large: undefined });
  const [east, west] = scene.datacenters as [Datacenter, Datacenter];
  await addNode(scene, west, 'server without a gateway');
  await addNode(scene, west, 'server without a gateway');
  await connect(scene, serviceHost(east), serviceHost(west), 'works');
  await connect(scene, serviceHost(west), serviceHost(east), 'works');
  for (const place of [east, west]) {
    await connect(scene, place.nodes.at(-2) as Node, serviceHost(place), 'works');
  }
  return { east, west };
}

async function demandStop(scene: Scene, work: readonly Work[]): Promise<void> {
  const outcomes = work.map(async ({ text, attempt }) => {
    const complaint = await attempt();
    if (complaint === undefined) return [`- ${text}`];
    scene.say(`As the manual says, ${text} fails: ${complaint}`);
    return [];
  });
  const lines = (await Promise.all(outcomes)).flat();
  if (lines.length > 0)
    throw new Violation(`The manual says that this stops, but it works:\n${lines.join('\n')}`);
}

function gatewayHosts({ nodes }: Datacenter): readonly Node[] {
  return nodes.filter(({ wanName }) => wanName !== undefined);
}

function isWithin({ between }: Work, datacenter: Datacenter): boolean {
  return between.every((place) => place === datacenter);
}

function tryOnce(node: Node, text: string, attempt: Work['attempt']): Work {
  return { text: `${text} on ${node.name}`, between: [node.datacenter], tries: 1, attempt };
}

function request(node: Node, method: Request['method'], path: string, body?: object): Work {
  return tryOnce(node, `${method} ${path}`, async () =>
    complainOf(await ask(node, method, path, body && JSON.stringify(body))),
  );
}

/** Fails only if the agent answers with an empty list, so that an error does not pass for one. */
function findEntries(node: Node, path: string): Work {
  return tryOnce(node, `finding an entry at ${path}`, async () => {
    const { text } = await ask(node, 'GET', path);
    return text.trim() === '[]' ? 'there is none' : undefined;
  });
}

function runCommand(scene: Scene, node: Node, line: Line): Work {
  return tryOnce(node, `"mobius ${line.join(' ')}"`, async () => {
    const { exit, stderr } = await run(scene, node, line);
    if (stderr.includes('Usage:')) throw new Error(`The test has mistyped a command: ${stderr}`);
    return exit === 0 ? undefined : stderr;
  });
}
