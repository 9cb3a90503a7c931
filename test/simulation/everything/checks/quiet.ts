/**
 * Quiet routes, on which nobody calls, as that of a nightly job. Each is broken in one way while all
 * else is well. The status must notice that by itself: a route is tried only after a green status.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { isSuspended } from '../fleets.ts';
import type { Node } from '../node.ts';
import { exposeEnd, isForeign, reachEnd } from '../operations/expose.ts';
import { insist } from '../operator.ts';
import { type Datacenter, type Route, type Scene, Violation } from '../scene.ts';
import { NOTICE_MS, textOfRoute, wrongCall } from './calls.ts';
import { untilHealed } from './healing.ts';
import { problemsNow } from './status.ts';

const LOOK_MS = 5 * SECOND_MS;
/** Above the ports of the other routes. */
const PORTS_FROM = 17_000;
/** A site and its hub tell each other their declared calls with the site's next two reports. */
const DECLARING_MS = 65 * SECOND_MS;

type Damage = (scene: Scene, route: Route) => Promise<unknown>;

const takePort: Damage = async (_, { from, port }) => {
  const release = from.hold();
  await from.stop();
  from.host.serve(port);
  release();
};

const removeService: Damage = (scene, { to, service }) =>
  insist(scene, to, ['expose', '-remove', service]);

const deleteIntention: Damage = (scene, route) => {
  const { caller, service, from, to } = route;
  const source = isForeign(route) ? `${caller}@${from.datacenter.name}` : caller;
  return insist(scene, to, ['intention delete', source, service]);
};

const changeProtocol: Damage = async (scene, { to, service }) => {
  const file = `${to.host.home}/${service}.json`;
  await to.host.files.write(
    file,
    JSON.stringify({ Kind: 'service-defaults', Name: service, Protocol: 'http' }),
  );
  await insist(scene, to, ['config write', file]);
};

export async function breakQuietRoutes(scene: Scene): Promise<void> {
  const site = scene.datacenters.find(({ kind }) => kind === 'site');
  const caller = site && !isSuspended(scene, site) ? site : undefined;
  const [one, other] = [scene.pick(scene.members), scene.pick(scene.members)];
  const plans: readonly (readonly [Damage, Datacenter | undefined, Datacenter | undefined])[] = [
    [removeService, one, other],
    [deleteIntention, caller, site?.partner],
    [deleteIntention, site?.partner, site],
    [changeProtocol, caller, site?.partner],
    [takePort, one, other],
  ];
  const routes: [Damage, Route][] = [];
  for (const [damage, ...ends] of plans) {
    const [from, to] = ends.map((end) => scene.pick(end?.nodes ?? []));
    if (from && to && (damage !== takePort || from !== to))
      routes.push([damage, await connected(scene, from, to)]);
  }
  if (site) await scene.stage.pause(DECLARING_MS);
  await untilHealed(scene);
  for (const [damage, route] of routes) {
    scene.say(`Nobody makes ${textOfRoute(route)}, and it is broken.`);
    await damage(scene, route);
    await untilNoticed(scene, route);
    await insist(scene, route.from, ['reach', '-remove', `${route.port}`]);
    if (damage !== removeService) await removeService(scene, route);
    await untilHealed(scene);
  }
}

async function connected(scene: Scene, from: Node, to: Node): Promise<Route> {
  const number = scene.number();
  const names = { caller: `job${number}`, service: `archive${number}` };
  const route: Route = { ...names, port: PORTS_FROM + number, from, to, state: 'works' };
  await exposeEnd(scene, route, route.caller);
  await reachEnd(scene, route);
  return route;
}

/** Other problems, such as those of a restart, may come and go. They do not count as a notice. */
async function untilNoticed(scene: Scene, route: Route): Promise<void> {
  const { stage, random } = scene;
  const endMs = stage.nowMs() + 4 * NOTICE_MS;
  let greenSinceMs: number | undefined;
  while (stage.nowMs() < endMs) {
    await stage.pause(LOOK_MS);
    const problems = await problemsNow(scene, random);
    if (problems.some(({ Cause }) => Cause.includes(route.service))) return;
    greenSinceMs = problems.length > 0 ? undefined : (greenSinceMs ?? stage.nowMs());
    if (stage.nowMs() - (greenSinceMs ?? stage.nowMs()) < NOTICE_MS) continue;
    const wrong = await wrongCall(scene, route, 1);
    if (wrong === undefined) return;
    throw new Violation(`The status has been green for a minute, but ${wrong}.`);
  }
  throw new Violation(`For four minutes, no problem has named ${textOfRoute(route)}.`);
}
