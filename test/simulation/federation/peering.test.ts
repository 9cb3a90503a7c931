/**
 * Goal: whatever happens to leaders and to the network while both catalogs change, each cluster ends
 * with exactly what the other exports to it, and with its own catalog untouched.
 */

import { expect, test } from 'vitest';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';
import {
  cluster,
  exportsEntry,
  peer,
  reaches,
  registration,
} from '../../support/federation/peers.ts';
import type { WanDatacenter } from '../../support/federation/wan-datacenter.ts';
import { seeds } from '../../support/seeds.ts';
import { useRepeatableSignatures } from '../../support/world/repeatable.ts';

useRepeatableSignatures();

const SERVICES = ['api', 'db', 'shop', 'web'];
const NODES = ['n1', 'n2', 'n3'];
const STATES = ['passing', 'warning', 'critical'];
const ROUNDS = 8;
const WRITES_EACH = 5;

interface Entry {
  readonly Node: { readonly Node: string; readonly PeerName?: string };
  readonly Service: { readonly Port: number };
  readonly Checks: readonly { readonly Status: string }[];
}

async function instances(
  site: WanDatacenter,
  service: string,
  peerName = '',
): Promise<readonly string[]> {
  const found = await site.json<Entry[]>('GET', `/v1/health/service/${service}?peer=${peerName}`);
  expect(found.filter(({ Node }) => (Node.PeerName ?? '') !== peerName)).toEqual([]);
  return found.map(
    ({ Node, Service, Checks }) => `${service} ${Node.Node}:${Service.Port} ${Checks[0]?.Status}`,
  );
}

async function isEqual(
  from: WanDatacenter,
  consumer: string,
  to: WanDatacenter,
  source: string,
): Promise<boolean> {
  const listed = await from.json<{ Name: string }[]>(
    'GET',
    `/v1/internal/ui/exported-services?peer=${consumer}`,
  );
  const [exported, imported]: [string[], string[]] = [[], []];
  for (const service of SERVICES) {
    if (listed.some(({ Name }) => Name === service))
      exported.push(...(await instances(from, service)));
    imported.push(...(await instances(to, service, source)));
  }
  const nodes = await to.json<{ Node: string }[]>('GET', `/v1/catalog/nodes?peer=${source}`);
  return (
    exported.join() === imported.join() &&
    nodes.every(({ Node }) => imported.join().includes(` ${Node}:`))
  );
}

test.each(seeds([1, 2]))(
  'imports end equal to exports, seed %i',
  async (seed) => {
    const simulation = createSimulation({ seed });
    const east = await cluster(simulation, 'east', 1, 3);
    const west = await cluster(simulation, 'west', 2, 3);
    const { random } = simulation;
    const one = <T>(all: readonly T[]): T => all[random.uint32() % all.length] as T;
    const sides = [
      { site: east, peerName: 'to-b' },
      { site: west, peerName: 'to-a' },
    ];
    for (const { site, peerName } of sides)
      await site.json('PUT', '/v1/config', exportsEntry(peerName, ['*']));
    await peer(east, west);

    // A write may fail during a fault; the end is compared with what the stores have.
    const write = (): Promise<unknown> => {
      const { site, peerName } = one(sides);
      const [Node, Service] = [one(NODES), one(SERVICES)];
      const added = registration(
        Node,
        { Service, Port: 1 + (random.uint32() % 9) } as never,
        one(STATES),
      );
      const [path, body] = one<readonly [string, object]>([
        ...Array(5).fill(['catalog/register', added]),
        ['catalog/deregister', { Node, ServiceID: Service }],
        ['catalog/deregister', { Node }],
        ['config', exportsEntry(peerName, one([['*'], SERVICES.slice(1), [Service]]))],
      ]);
      return site.ask('PUT', `/v1/${path}`, { body });
    };
    for (let round = 0; round < ROUNDS; round++) {
      const { site } = one(sides);
      const fault = one(['crash of the leader', 'crash of any', 'cut', 'none']);
      if (fault === 'cut') simulation.network.partition(east.names, west.names);
      else if (fault !== 'none')
        site.crash(fault === 'crash of any' ? one([0, 1, 2]) : site.leader);
      for (let left = WRITES_EACH; left > 0; left--) await write();
      await simulation.run(one([0, 0, 300, 3_000, fault === 'cut' ? 65_000 : 0]));
      simulation.network.heal();
      await site.start();
      await site.led();
    }

    for (const { site, peerName } of sides) await reaches(site, peerName, 'ACTIVE');
    await east.until(
      'equal catalogs',
      async () =>
        (await isEqual(east, 'to-b', west, 'to-a')) && (await isEqual(west, 'to-a', east, 'to-b')),
    );

    const deleter = one(sides);
    const own = await instances(deleter.site, 'db');
    for (const { site, peerName } of sides) await reaches(site, peerName, 'ACTIVE');
    await deleter.site.json('DELETE', `/v1/peering/${deleter.peerName}`);
    for (const { site, peerName } of sides) {
      await site.until(
        'no imports',
        async () => (await site.ask('GET', `/v1/catalog/nodes?peer=${peerName}`)).text === '[]',
      );
    }
    expect(await instances(deleter.site, 'db')).toEqual(own);
  },
  600_000,
);
