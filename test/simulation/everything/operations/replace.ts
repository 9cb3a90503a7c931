/** The common step of the operations in which a new node takes the place of lost ones. */

import type { Node } from '../node.ts';
import type { Scene } from '../scene.ts';
import { exposeEnd, reachEnd, serve } from './expose.ts';

/**
 * Ends the `lost` nodes, lets `setUp` start their successor, and moves their routes to it. The
 * operator repeats `expose` and `reach` only where the sidecar of a name `isGone`. Stolen nodes go on running.
 */
export async function replace(
  scene: Scene,
  lost: readonly Node[],
  successor: Node,
  isGone: (lost: Node, name: string) => boolean,
  setUp: () => Promise<void>,
  fate: 'lost' | 'stolen' = 'lost',
): Promise<void> {
  const { datacenter } = successor;
  const routes = scene.routes.filter(({ from, to }) => lost.includes(from) || lost.includes(to));
  const working = routes.filter(({ state }) => state === 'works');
  for (const route of working) route.state = 'changing';
  if (fate === 'lost') for (const node of lost) node.retire();
  await setUp();
  datacenter.nodes = [successor, ...datacenter.nodes.filter((one) => !lost.includes(one))];
  for (const route of routes) {
    const { from, to } = route;
    if (lost.includes(to)) route.to = successor;
    if (lost.includes(from)) route.from = successor;
    serve(route);
    if (lost.includes(to) && isGone(to, route.service)) await exposeEnd(scene, route);
    if (lost.includes(from) && isGone(from, route.caller)) await reachEnd(scene, route);
  }
  for (const route of working) route.state = 'works';
}
