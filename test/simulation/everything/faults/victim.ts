/** Chooses the host of a fault. A host has one fault at a time. */

import type { Node } from '../node.ts';
import type { Fault } from '../operation.ts';
import type { Scene } from '../scene.ts';
import type { Host, Undo } from '../stage.ts';

const suffering = new WeakSet<Host>();

export function hasFault({ host }: Node): boolean {
  return suffering.has(host);
}

type Begun = readonly [text: string, end: Undo, inEffect?: Promise<void>];

/** A fault of one host that `mayHaveIt`. A node that is joining or being restored is preferred. */
export function onHost(
  begin: (node: Node, scene: Scene) => Begun | Promise<Begun>,
  mayHaveIt: (node: Node) => boolean = () => true,
): Fault {
  return async (scene) => {
    const { newcomer, nodes, random } = scene;
    const candidates = newcomer && random.chance(0.5) ? [newcomer] : nodes;
    const node = scene.pick(candidates.filter((one) => mayHaveIt(one) && !suffering.has(one.host)));
    if (node === undefined) return undefined;
    suffering.add(node.host);
    node.troubledMs = scene.stage.nowMs();
    const [text, undo, inEffect] = await begin(node, scene);
    const end = (): void => {
      suffering.delete(node.host);
      undo();
    };
    return { text: `${node.host.name} ${text}`, end, inEffect };
  };
}
