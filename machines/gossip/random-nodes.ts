/**
 * Selects random nodes like memberlist: with a limited number of attempts, so it may find fewer.
 */

import { datacenterOfName } from './config.ts';
import type { Node } from './state.ts';
import type { Work } from './work.ts';

/** Up to `count` different nodes that `fits` accepts. */
export function randomNodes(work: Work, count: number, fits: (node: Node) => boolean): Node[] {
  const { order } = work.values;
  const chosen: Node[] = [];
  for (let pick = 0; pick < 3 * order.length && chosen.length < count; pick++) {
    const name = order[work.randomInt(order.length)];
    const node = name === undefined ? undefined : work.nodes.get(name);
    if (node === undefined || chosen.includes(node) || !fits(node) || isApart(work, node.name))
      continue;
    chosen.push(node);
  }
  return chosen;
}

/** Whether the shape of the federation forbids packets to this member. */
export function isApart({ values: { apart } }: Work, name: string): boolean {
  return apart.length > 0 && apart.includes(datacenterOfName(name) ?? '');
}
