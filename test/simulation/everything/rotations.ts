/**
 * Rotates each kind of secret without faults, while calls run between all kinds of places. A pair has
 * only the one route that it needs, and no distance between its places. But the steps of a rotation
 * race with replication, so here the seed chooses how far apart the datacenters are.
 */

import { untilHealed } from './checks/healing.ts';
import { withOutageCheck } from './checks/outage.ts';
import { connect } from './operations/expose.ts';
import { addDatacenter, addNode, found } from './operations/join.ts';
import { FLAGS, type Flag, planRotation } from './operations/rotate.ts';
import { nodeAt } from './operator.ts';
import { carryOut } from './play.ts';
import type { Datacenter, Scene } from './scene.ts';

/** The time of a packet from one datacenter to another: in a building, a region or a continent. */
const DISTANCES_MS = [1, 5, 15, 40] as const;

/** `tokens` is the cheap play. `secrets` also waits for new roots of the mesh, which takes minutes. */
export type Rotations = 'tokens' | 'secrets';

export function parseRotations(name: string): Rotations {
  if (name === 'tokens' || name === 'secrets') return name;
  throw new Error(`--rotations takes tokens or secrets, not ${JSON.stringify(name)}`);
}

export function playRotations(scene: Scene, which: Rotations): Promise<void> {
  return Promise.race([rotateInTurn(scene, which), scene.violated]);
}

async function rotateInTurn(scene: Scene, which: Rotations): Promise<void> {
  const { second, site } = await build(scene);
  const rotate = async (flags: readonly Flag[], only?: Datacenter) => {
    const planned = withOutageCheck(scene, planRotation(scene, flags, only));
    await carryOut(scene, [['rotate', () => planned, 'hub']]);
    await untilHealed(scene);
  };
  if (which === 'tokens') {
    for (const only of [undefined, second, site]) await rotate(['-tokens'], only);
    return;
  }
  for (const flag of FLAGS) await rotate([flag]);
  await rotate(FLAGS);
  await rotate(FLAGS, site);
}

/** Each kind of place calls and is called, and so is a client agent. In every third seed, one place has three servers. */
async function build(scene: Scene) {
  const primary = await found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
  const second = await addDatacenter(scene, 'hub');
  const spoke = await addDatacenter(scene, 'spoke');
  const site = await addDatacenter(scene, 'site');
  const withClient = scene.pick(scene.datacenters) ?? primary;
  await addNode(scene, withClient, 'client');
  const large = scene.seed % 3 === 0 ? scene.pick(scene.datacenters) : undefined;
  for (let more = 0; large && more < 2; more += 1) await addNode(scene, large, 'server');
  const ring = [primary, second, spoke, primary, site, primary];
  for (const [at, to] of ring.slice(1).entries()) {
    await connect(scene, nodeAt(scene, ring[at] ?? primary), nodeAt(scene, to), 'works');
  }
  const [server, client] = withClient.nodes;
  if (server && client) {
    await connect(scene, server, client, 'works');
    await connect(scene, client, server, 'works');
  }
  spreadOut(scene);
  await untilHealed(scene);
  return { second, site };
}

function spreadOut(scene: Scene): void {
  const hostsOf = ({ nodes }: Datacenter) => nodes.map(({ host }) => host);
  for (const [at, one] of scene.datacenters.entries()) {
    for (const other of scene.datacenters.slice(at + 1)) {
      const ms = scene.pick(DISTANCES_MS) ?? 0;
      scene.stage.delay?.(hostsOf(one), hostsOf(other), ms);
      scene.say(`A packet takes ${ms} ms between ${one.name} and ${other.name}.`);
    }
  }
}
