/** The rights of programs: to a port of TCP or UDP, to the devices of the sites, and by a token. */

import { textOfRoute } from '../checks/calls.ts';
import { applyFleet, fleetOf } from '../fleets.ts';
import { exposeEnd, reachEnd } from '../operations/expose.ts';
import { answerOf, insist } from '../operator.ts';
import type { Route, Scene } from '../scene.ts';
import {
  addRoute,
  type Grant,
  homeOf,
  hostIn,
  newPort,
  placesCalledFrom,
  type Right,
  sourceAt,
} from './right.ts';

/**
 * The neighbour calls the same service. The port of a route follows from that of its service, so it
 * calls from the host of the service.
 */
export async function grantPort(scene: Scene, form?: 'udp'): Promise<Right> {
  const from = hostIn(scene, scene.datacenters);
  const others = placesCalledFrom(scene, from.datacenter).filter((one) => one !== from.datacenter);
  const to = hostIn(scene, others);
  const port = newPort(scene);
  const ends = { service: `${form ? 'meter' : 'stock'}${port}`, port, to, ...(form && { form }) };
  const route = addRoute(scene, { ...ends, caller: `till${port}`, from });
  const neighbour = addRoute(scene, { ...ends, caller: `scale${port}`, from: to });
  await exposeEnd(scene, route, route.caller);
  await insist(scene, to, ['intention create', neighbour.caller, route.service]);
  for (const one of [route, neighbour]) await reachEnd(scene, one);
  for (const one of [route, neighbour]) one.state = 'works';
  return scene.random.chance(0.5) ? byDenial(scene, route) : byDeletion(scene, route);
}

export function byDenial(scene: Scene, route: Route): Right {
  const line = ['intention create', '-replace', '-deny', sourceAt(route), route.service] as const;
  const run = () => insist(scene, route.to.datacenter, line);
  return { text: `denies ${textOfRoute(route)}`, routes: [route], run };
}

function byDeletion(scene: Scene, route: Route): Right {
  const line = ['intention delete', '-if-exists', sourceAt(route), route.service] as const;
  const text = `deletes the intention for ${textOfRoute(route)}`;
  const run = () => insist(scene, route.to.datacenter, line);
  return { text, routes: [route], run };
}

/** Each site has the device under the same name. Two callers open it, each through one port for all services. */
export const grantDevice: Grant = async (scene) => {
  const hub = homeOf(scene);
  const fleet = fleetOf(scene, hub);
  const sites = scene.datacenters.filter(({ partner }) => partner === hub);
  const [service, from] = [`xray${scene.number()}`, hostIn(scene, [hub])];
  const [routes = [], neighbours = []] = ['admin', 'nurse'].map((name) => {
    const port = newPort(scene);
    const caller = `${name}${port}`;
    return sites.map((site) => {
      const to = site.nodes.find(({ blocks }) => blocks) ?? hostIn(scene, [site]);
      return addRoute(scene, { form: 'device', caller, service, port, from, to });
    });
  });
  const [own, other] = [routes[0], neighbours[0]] as [Route, Route];
  const allow = (callers: readonly Route[]): Promise<void> => {
    const sources = callers.map((one) => sourceAt(one));
    fleet.devices.set(service, sources);
    return applyFleet(scene, hub);
  };
  for (const route of routes) await exposeEnd(scene, route);
  for (const { name } of sites) fleet.clinics.add(name);
  await allow([own, other]);
  for (const one of [own, other]) await reachEnd(scene, one);
  for (const one of [...routes, ...neighbours]) one.state = 'works';
  return { text: `takes ${service} from ${own.caller}`, routes, run: () => allow([other]) };
};

/** The neighbour has the same name on the same host, by another token. */
export const grantToken: Grant = async (scene) => {
  const from = hostIn(scene, scene.members);
  const to = hostIn(scene, placesCalledFrom(scene, from.datacenter));
  const port = newPort(scene);
  const ends = { caller: `job${port}`, service: `archive${port}`, port, from, to };
  const neighbour = addRoute(scene, ends);
  await exposeEnd(scene, neighbour, neighbour.caller);
  await reachEnd(scene, neighbour);
  const body = JSON.stringify({ Policies: [{ Name: 'global-management' }] });
  const made = await answerOf(scene, scene.primary, { method: 'PUT', path: '/v1/acl/token', body });
  const { AccessorID, SecretID } = JSON.parse(made.text);
  const route = addRoute(scene, { ...ends, form: 'token', token: SecretID });
  for (const one of [route, neighbour]) one.state = 'works';
  const path = `/v1/acl/token/${AccessorID}`;
  const run = () => answerOf(scene, scene.primary, { method: 'DELETE', path });
  return { text: `deletes the token of ${route.caller}`, routes: [route], run };
};
