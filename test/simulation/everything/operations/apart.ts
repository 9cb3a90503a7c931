/** Two datacenters are told not to talk at all. Their calls must end, and come back afterwards. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { textOfRoute } from '../checks/calls.ts';
import type { Operation } from '../operation.ts';
import { answerOf, insist } from '../operator.ts';
import type { Route, Scene } from '../scene.ts';

/** The time in which a config entry is replicated, and a sidecar's last read of it becomes old. */
const MODE_KNOWN_MS = 5 * SECOND_MS;

export const apart: Operation = (scene, places) => {
  const secondaries = scene.members.slice(1);
  const endsOf = ({ from, to }: Route) => [from.datacenter, to.datacenter] as const;
  const between = scene.routes.filter((route) => {
    const [one, other] = endsOf(route);
    const areOthers = one !== other && secondaries.includes(one) && secondaries.includes(other);
    return areOthers && places.all.includes(one) && route.state === 'works';
  });
  const route = scene.pick(between);
  if (route === undefined) return undefined;
  const ends = endsOf(route);
  const parted = between.filter((one) => endsOf(one).every((end) => ends.includes(end)));
  const pair = `${ends[0].name}:${ends[1].name}`;
  return {
    text: `keeps ${ends[0].name} and ${ends[1].name} apart for a while`,
    async run() {
      for (const one of parted) one.state = 'changing';
      // In this mode, the caller's sidecar dials the remote gateway, and passes no local one.
      if (ends[1].kind === 'hub') {
        const entry = {
          Kind: 'service-defaults',
          Name: route.service,
          MeshGateway: { Mode: 'remote' },
        };
        const body = JSON.stringify(entry);
        await answerOf(scene, scene.primary, { method: 'PUT', path: '/v1/config', body });
        // A sidecar that has not used that way yet would fail for lack of a gateway, and prove nothing.
        await scene.stage.pause(MODE_KNOWN_MS);
        await route.from.host.call(route.port);
      }
      await insist(scene, scene.primary, ['federation shape', `-apart=${pair}`]);
      await scene.until(`Keeping ${pair} apart`, () => stillPassing(scene, route));
      await insist(scene, scene.primary, ['federation shape', `-direct=${pair}`], /has no pair/);
      for (const one of parted) one.state = 'works';
    },
  };
};

/** A call that fails during a fault proves nothing. */
async function stillPassing(scene: Scene, route: Route): Promise<string | undefined> {
  for (let calls = 0; calls < 4; calls += 1) {
    if (scene.faults.open > 0) return 'a fault is under way';
    if ((await route.from.host.call(route.port)) !== '') return `${textOfRoute(route)} passes`;
    await scene.stage.pause(5 * SECOND_MS);
  }
  return undefined;
}
