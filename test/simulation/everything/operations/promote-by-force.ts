/** The primary is lost. Another datacenter takes its role, and removes it. It returns, and must stay out. */

import { laptopsAt } from '../laptops.ts';
import type { Operation } from '../operation.ts';
import { insist } from '../operator.ts';
import { disconnect } from './expose.ts';
import { recordPrimary } from './promote.ts';
import { isDispensable, removeDatacenter } from './remove.ts';
import { switchOff } from './switch-off.ts';

export const promoteByForce: Operation = (scene, places) => {
  const { primary } = scene;
  const next = scene.pick(places.all.filter((one) => one !== primary));
  // What the primary has not passed on may be lost, and the operator would have to repeat it.
  if (next === undefined || !scene.isAsHealed || !isDispensable(scene, primary)) return undefined;
  return {
    text: `has lost ${primary.name}, and makes ${next.name} the primary by force`,
    async run() {
      await disconnect(scene, [...primary.nodes, ...laptopsAt(scene, primary)]);
      const switchOn = switchOff(scene, primary.nodes);
      const line = ['federation promote', '-yes', '-force', next.name] as const;
      const { stdout } = await insist(scene, next, line);
      recordPrimary(scene, next);
      const ahead = scene.members.filter(({ name }) =>
        stdout.includes(`\n${name} has writes that`),
      );
      for (const one of ahead) await insist(scene, one, ['operator join-primary', next.name]);
      await removeDatacenter(scene, primary);
      await switchOn();
    },
  };
};
