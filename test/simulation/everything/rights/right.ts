/** What all forms of a right have in common. */

import type { Withdrawal } from '../checks/withdrawn.ts';
import type { Node } from '../node.ts';
import { isForeign, REACH_ABOVE } from '../operations/expose.ts';
import type { Datacenter, Route, Scene } from '../scene.ts';

/** A right that is granted, and the way in which the operator will withdraw it. */
export interface Right extends Withdrawal {
  /** Set if it ends at a time, which each host judges by its own clock. */
  readonly endsByClock?: boolean;
  /** Set if the withdrawal ends a session, which no restore may bring back even for a moment. */
  readonly endsSession?: boolean;
}

/** Grants a right to two callers. The result withdraws it from one, and the other must not be affected. */
export type Grant = (scene: Scene) => Promise<Right>;

/** The hub of the sites. It has the fleet's file, and no operation removes it. */
export function homeOf({ datacenters, primary }: Scene): Datacenter {
  return datacenters.find(({ kind }) => kind === 'site')?.partner ?? primary;
}

export function hostIn(scene: Scene, places: readonly Datacenter[]): Node {
  // The newest host of a place is its client agent, if it has one.
  return scene.pick(places)?.nodes.at(-1) as Node;
}

/** The places whose services a caller can reach with no more than `expose -allow`. */
export function placesCalledFrom({ datacenters, members }: Scene, own: Datacenter) {
  if (own.partner !== undefined) return [own, own.partner];
  return [...members, ...datacenters.filter(({ partner }) => partner === own)];
}

/** The route is `changing` until its ends are set up. */
export function addRoute(scene: Scene, plan: Omit<Route, 'state'>): Route {
  const route: Route = { ...plan, state: 'changing' };
  scene.routes = [...scene.routes, route];
  return route;
}

export function newPort(scene: Scene): number {
  return REACH_ABOVE + 5000 + scene.number();
}

/** A caller, or a group of people, as the intentions at the route's service name it. */
export function sourceAt(route: Route, name = route.caller): string {
  return isForeign(route) ? `${name}@${route.from.datacenter.name}` : name;
}
