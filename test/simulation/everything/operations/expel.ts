/** A server or a client agent is expelled. Its host goes on running, and must stay out. */

import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { answerOf, ask, demand, insist, nodeAt } from '../operator.ts';
import { type Scene, serversOf } from '../scene.ts';
import { disconnect } from './expose.ts';

const ALIVE = 1;

export const expel: Operation = (scene, places) => {
  const node = scene.pick(
    places.all
      .flatMap(({ nodes }) => nodes)
      .filter((one) => one.role === 'client' || serversOf(one.datacenter).length > 2),
  );
  if (node === undefined) return undefined;
  return {
    text: `expels ${node.name}`,
    async run() {
      await disconnect(scene, [node]);
      await expelNode(scene, node);
    },
  };
};

export async function expelNode(scene: Scene, node: Node): Promise<void> {
  const { name, datacenter } = node;
  const doubt = async (): Promise<string | undefined> => {
    if (!scene.datacenters.includes(datacenter)) return undefined;
    const { status, text } = await ask(nodeAt(scene, datacenter), 'GET', '/v1/agent/members');
    if (status !== 200) return `${status} ${text}`;
    const members: readonly { Name: string; Status: number }[] = JSON.parse(text);
    if (members.some(({ Name, Status }) => Name === name && Status === ALIVE)) return 'it gossips';
    const written = await ask(node, 'PUT', `/v1/kv/through-${name}`);
    return written.status === 200 ? 'a write through it is acknowledged' : undefined;
  };
  datacenter.nodes = datacenter.nodes.filter((one) => one !== node);
  const more = scene.random.chance(0.6) ? ['-rotate'] : [];
  await insist(scene, datacenter, ['federation expel', '-yes', ...more, name]);
  const path = '/v1/catalog/nodes?consistent';
  const { text } = await answerOf(scene, datacenter, { path });
  demand(!text.includes(`"${name}"`), `the expelled ${name} is in the catalog`);
  scene.claims.set(`expelled ${name}`, { text: `${name} is expelled`, doubt });
}
