/** An intention denies a call that has worked so far. */

import { textOfRoute } from '../checks/calls.ts';
import type { Operation } from '../operation.ts';
import { insist } from '../operator.ts';
import { isForeign } from './expose.ts';

export const deny: Operation = (scene) => {
  const route = scene.pick(scene.routes.filter((one) => one.state === 'works' && !isForeign(one)));
  if (route === undefined) return undefined;
  const { caller, service, to } = route;
  return {
    text: `denies ${textOfRoute(route)}`,
    async run() {
      route.state = 'changing';
      await insist(scene, to.datacenter, [
        'intention create',
        '-replace',
        '-deny',
        caller,
        service,
      ]);
      route.state = 'closing';
    },
  };
};
