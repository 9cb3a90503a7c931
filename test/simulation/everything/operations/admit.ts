/** A datacenter is removed, and then admitted again as it is. Its calls must work again. */

import type { Operation } from '../operation.ts';
import { insist } from '../operator.ts';
import { isDispensable, traceOf } from './remove.ts';

export const admit: Operation = (scene, places) => {
  const datacenter = scene.pick(
    places.all.filter((one) => one !== scene.primary && isDispensable(scene, one)),
  );
  if (datacenter === undefined) return undefined;
  const { name } = datacenter;
  return {
    text: `removes ${name}, and admits it again`,
    async run() {
      const parted = scene.routes.filter(
        ({ from, to, state }) =>
          state === 'works' && (from.datacenter === datacenter) !== (to.datacenter === datacenter),
      );
      for (const route of parted) route.state = 'changing';
      await insist(scene, scene.primary, ['federation remove', '-yes', name]);
      await scene.until(`The removal of ${name}`, () => traceOf(scene, datacenter));
      await insist(scene, scene.primary, ['federation admit', name]);
      datacenter.wasReadmitted = true;
      for (const route of parted) route.state = 'works';
    },
  };
};
