/** An intention denies a call that has worked so far. */

import { textOfRoute } from '../checks/calls.ts';
import type { Operation } from '../operation.ts';
import { insist } from '../operator.ts';
import { isForeign } from './expose.ts';

export const deny: Operation = (scene, places) => {
  const route = scene.pick(
    scene.routes.filter(
      (one) => one.state === 'works' && !one.isOfFile && places.all.includes(one.from.datacenter),
    ),
  );
  if (route === undefined) return undefined;
  const { service, from, to } = route;
  const caller = isForeign(route) ? `${route.caller}@${from.datacenter.name}` : route.caller;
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
