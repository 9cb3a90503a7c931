/** The operator keeps one fleet's file for each hub. It stays in force through all later operations. */

import type { Node } from './node.ts';
import { insist, nodeAt } from './operator.ts';
import {
  type Datacenter,
  type Fleet,
  isAbout,
  type Route,
  type Scene,
  Violation,
} from './scene.ts';

/** Each device is the program at this port on the host of its site. */
export const DEVICE_PORT = 4430;
/** The auth method of the groups of people. */
export const PROVIDER = 'sso';

const BY_HAND = /would undo a change by hand/;

/** Further blocks of a file, for one run. */
export interface Blocks {
  readonly group?: object;
  readonly service?: object;
}

export function fleetOf(scene: Scene, hub: Datacenter): Fleet {
  const fleet = scene.fleets.get(hub) ?? {
    grants: [],
    suspended: [],
    clinics: new Set(),
    devices: new Map(),
    people: new Set(),
  };
  scene.fleets.set(hub, fleet);
  return fleet;
}

export function isInFile({ fleets }: Scene, { name, partner }: Datacenter): boolean {
  return partner !== undefined && !!fleets.get(partner)?.grants.some(({ site }) => site === name);
}

export function isSuspended(scene: Scene, place: Datacenter): boolean {
  const fleet = place.partner && scene.fleets.get(place.partner);
  return scene.datacenters.includes(place) && fleet?.suspended.includes(place.name) === true;
}

/** Whether the route is granted, but rests because it leaves a suspended site. */
export function isResting(scene: Scene, { state, from, to }: Route): boolean {
  const isLeaving = from.datacenter !== to.datacenter;
  return state === 'works' && isLeaving && isSuspended(scene, from.datacenter);
}

export function listWorkingRoutes(scene: Scene): readonly Route[] {
  return scene.routes.filter((route) => route.state === 'works' && !isResting(scene, route));
}

/** Runs `act`, which begins or ends a suspension. Meanwhile the granted calls of the site may pass or fail. */
export async function changeSuspension(scene: Scene, site: Datacenter, act: () => Promise<void>) {
  const routes = scene.routes.filter(
    ({ state, from }) => state === 'works' && from.datacenter === site,
  );
  for (const route of routes) route.state = 'changing';
  await act();
  for (const route of routes) if (route.state === 'changing') route.state = 'works';
}

/** The route of a suspended site that a problem is about. */
export function findSuspendedRoute(scene: Scene, key: string): Route | undefined {
  return scene.routes.find(
    (route) =>
      (isResting(scene, route) || (route.isOfFile && isSuspended(scene, route.from.datacenter))) &&
      isAbout(key, route),
  );
}

/** All files allow `reports`, and each has a caller of the federation that only it allows. */
function textOfFile(hub: Datacenter, fleet: Fleet, more: Blocks): string {
  const { grants, suspended, clinics, devices, people } = fleet;
  const sites = [...new Set(grants.map(({ site }) => site))];
  const services = grants.map(({ service }) => {
    const own = grants.filter((one) => one.service === service);
    const ofSites = own.map(({ caller, site }) => `${caller}@${site}`);
    return [service, { allow: [...ofSites, 'reports', `audit-${hub.name}`] }] as const;
  });
  const expose = Object.fromEntries(
    [...devices].map(([name, allow]) => [name, { to: `${DEVICE_PORT}`, allow }]),
  );
  const groups = [...people].map((name) => [
    name,
    { method: PROVIDER, selector: `${name} in list.groups` },
  ]);
  return JSON.stringify({
    hub: hub.name,
    ...(people.size > 0 && { people: Object.fromEntries(groups) }),
    group: {
      ...(sites.length > 0 && { outlets: { sites, suspended } }),
      ...(clinics.size > 0 && { clinics: { sites: [...clinics], expose } }),
      ...more.group,
    },
    service: { ...Object.fromEntries(services), ...more.service },
  });
}

/** Puts the file of the node's datacenter on its host, and resolves with the path. */
export async function writeFile(scene: Scene, { host, datacenter }: Node, more: Blocks = {}) {
  const path = `${host.home}/fleet.json`;
  await host.files.write(path, textOfFile(datacenter, fleetOf(scene, datacenter), more));
  return path;
}

/** The operator changes nothing by hand that a file owns, so `apply` must never say so. */
export async function applyFleet(scene: Scene, hub: Datacenter, more: Blocks = {}): Promise<void> {
  const node = nodeAt(scene, hub);
  let path = '';
  await scene.until(`Writing the file of ${hub.name}`, () =>
    writeFile(scene, node, more).then((written) => {
      path = written;
      return undefined;
    }, String),
  );
  const { exit, stdout } = await insist(scene, node, ['apply', '-yes', path], BY_HAND);
  if (exit !== 0) throw new Violation(`The file of ${hub.name} is refused:\n${stdout}`);
}
