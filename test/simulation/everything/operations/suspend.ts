/** A site gets a call by the file of its hub, and is suspended there. The next time, its suspension ends. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { applyFleet, changeSuspension, fleetOf, isInFile } from '../fleets.ts';
import type { Operation } from '../operation.ts';
import { nodeAt } from '../operator.ts';
import type { Datacenter, Route, Scene } from '../scene.ts';
import { exposeEnd, reachEnd } from './expose.ts';

/** A site and its hub tell each other their declared calls with the site's next two reports. */
const REPORTS_MS = 65 * SECOND_MS;

export const suspend: Operation = (scene, places) => {
  const site = scene.pick(places.all);
  const hub = site?.partner;
  if (!site || !hub) return undefined;
  const isSuspended = scene.fleets.get(hub)?.suspended.includes(site.name);
  return {
    text: isSuspended ? `ends the suspension of ${site.name}` : `suspends ${site.name}`,
    async run() {
      if (!isInFile(scene, site)) await grantCall(scene, site, hub, `stock${scene.number()}`);
      const fleet = fleetOf(scene, hub);
      const routes = scene.routes.filter((one) => one.isOfFile && one.from.datacenter === site);
      for (const route of routes) route.state = 'changing';
      const others = fleet.suspended.filter((name) => name !== site.name);
      await changeSuspension(scene, site, async () => {
        fleet.suspended = isSuspended ? others : [...others, site.name];
        await applyFleet(scene, hub);
      });
      for (const route of routes) route.state = isSuspended ? 'works' : 'closing';
      await scene.stage.pause(REPORTS_MS);
    },
  };
};

/** Adds the site to the file of its hub, with a call to `service`. Commands open the two ports. */
export async function grantCall(scene: Scene, site: Datacenter, hub: Datacenter, service: string) {
  const number = scene.number();
  const route: Route = {
    caller: `till${number}`,
    service,
    port: 15_000 + number,
    from: nodeAt(scene, site),
    to: nodeAt(scene, hub),
    state: 'changing',
    isOfFile: true,
  };
  scene.routes = [...scene.routes, route];
  fleetOf(scene, hub).grants.push({ site: site.name, caller: route.caller, service });
  await exposeEnd(scene, route);
  await applyFleet(scene, hub);
  await reachEnd(scene, route);
  route.state = 'works';
}
