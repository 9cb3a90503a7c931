/** Another datacenter becomes the primary, in a planned move. */

import type { Operation } from '../operation.ts';
import { insist, nodeAt, run } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';

export const promote: Operation = (scene, places) => {
  const next = scene.pick(places.all.filter((one) => one !== scene.primary));
  if (next === undefined) return undefined;
  return {
    text: `makes ${next.name} the primary`,
    async run() {
      const place = scene.pick(scene.members) ?? next;
      await insist(scene, place, ['federation promote', '-yes', next.name]);
      recordPrimary(scene, next);
    },
  };
};

export function recordPrimary(scene: Scene, next: Datacenter): void {
  scene.datacenters = [next, ...scene.datacenters.filter((one) => one !== next)];
  scene.claims.set('primary', {
    text: `${next.name} is the primary`,
    doubt: async () => {
      const doubts = scene.members.map((one) => otherPrimary(scene, one, next));
      return (await Promise.all(doubts)).find(Boolean);
    },
  });
}

async function otherPrimary(scene: Scene, asked: Datacenter, { name }: Datacenter) {
  const line = ['operator join-primary', '-format=json'] as const;
  if (asked.name === name) return undefined;
  const { exit, stdout, stderr } = await run(scene, nodeAt(scene, asked), line);
  const { Primary, Joined } = JSON.parse(stdout || '{}');
  return Primary === name && Joined ? undefined : `${asked.name} says (${exit}) ${stdout}${stderr}`;
}
