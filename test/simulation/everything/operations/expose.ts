/** One host exposes a port, and another one reaches it. */

import { DEVICE_PORT } from '../fleets.ts';
import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { insist } from '../operator.ts';
import type { Route, Scene } from '../scene.ts';

/** A route's port of `reach` is this much above its exposed port. */
export const REACH_ABOVE = 10_000;

/** How `-remove` refuses when it is repeated. */
const GONE = /reaches nothing|no such sidecar|exposes no|not expose/;

export const expose: Operation = (scene, places) => {
  const own = scene.pick(places.all.flatMap(({ nodes }) => nodes));
  const other = own && scene.pick(scene.nodes.filter((one) => mayCall(own, one)));
  if (!own || !other) return undefined;
  const [from, to] = scene.random.chance(0.5) ? [own, other] : [other, own];
  const state = scene.random.chance(0.25) ? 'denied' : 'works';
  const text = `connects ${from.name} to ${to.name}${state === 'denied' ? ', for a caller that is not allowed' : ''}`;
  return { text, isUndisturbing: true, run: () => connect(scene, from, to, state) };
};

/** The pairs in which the commands of this operation are all that a call needs. */
function mayCall({ datacenter: one }: Node, { datacenter: other }: Node): boolean {
  if (one === other || (one.partner === undefined && other.partner === undefined)) return true;
  return one.partner === other || other.partner === one;
}

export function isForeign({ from, to }: Route): boolean {
  const [one, other] = [from.datacenter, to.datacenter];
  return one !== other && (one.partner ?? other.partner) !== undefined;
}

export async function connect(scene: Scene, from: Node, to: Node, state: 'works' | 'denied') {
  const number = scene.number();
  const caller = `${state === 'works' ? 'till' : 'stranger'}${number}`;
  const port = REACH_ABOVE + 5000 + number;
  const route: Route = { caller, service: `stock${number}`, port, from, to, state: 'changing' };
  if (state === 'denied') route.state = state;
  scene.routes = [...scene.routes, route];
  await exposeEnd(scene, route, state === 'works' ? caller : `till${number}`);
  await reachEnd(scene, route);
  route.state = state;
}

/** `allowed` is the caller that gets an intention. */
export async function exposeEnd(scene: Scene, route: Route, allowed?: string): Promise<void> {
  const { from, to, service } = route;
  const at = isForeign(route) ? `@${from.datacenter.name}` : '';
  const allow = allowed === undefined ? [] : [`-allow=${allowed}${at}`];
  serve(route);
  if (route.form === 'device') return offerDevices(scene, to);
  await insist(scene, to, ['expose', ...allow, service, portText(route, exposedPortOf(route))]);
}

/** The fleet's file exposes a device, so its site only offers the port. */
async function offerDevices(scene: Scene, node: Node): Promise<void> {
  if (node.blocks !== undefined) return;
  node.blocks = { follow: { clinics: { offers: [`127.0.0.1:${DEVICE_PORT}`] } } };
  await scene.until(`Writing the settings of ${node.name}`, () =>
    node.writeSettings().then(() => undefined, String),
  );
  await insist(scene, node, ['reload']);
}

function portText({ form }: Route, port: number): string {
  return form === 'udp' ? `${port}/udp` : `${port}`;
}

export function exposedPortOf({ form, port }: Route): number {
  return form === 'device' ? DEVICE_PORT : port - REACH_ABOVE;
}

export function serve(route: Route): void {
  if (route.form === 'udp') route.to.host.serveUdp?.(exposedPortOf(route));
  else route.to.host.serve(exposedPortOf(route));
}

/** The other forms call with a command that runs beside the agent, or without one. */
function hasPortOnAgent({ form }: Route): boolean {
  return form !== 'laptop' && form !== 'token';
}

export async function reachEnd(scene: Scene, route: Route): Promise<void> {
  const { from, to, caller, service, port } = route;
  if (!hasPortOnAgent(route)) return;
  const isNamed = isForeign(route) || scene.random.chance(0.5);
  const name = isNamed ? `${service}.${to.datacenter.name}` : service;
  const target = route.form === 'device' ? '-all' : name;
  await insist(scene, from, ['reach', `-as=${caller}`, target, portText(route, port)]);
}

/** Before hosts go for good, the operator removes the other ends of their routes, except of `kept`. */
export async function disconnect(
  scene: Scene,
  leaving: readonly Node[],
  kept: readonly Route[] = [],
) {
  const ending = scene.routes.filter(
    (route) =>
      !kept.includes(route) && (leaving.includes(route.from) || leaving.includes(route.to)),
  );
  scene.routes = scene.routes.filter((route) => !ending.includes(route));
  scene.endedRoutes.push(...ending);
  for (const route of ending) {
    const { from, to, service, port, form } = route;
    if (!leaving.includes(from) && hasPortOnAgent(route))
      await insist(scene, from, ['reach', '-remove', portText(route, port)], GONE);
    const isNeeded = form === 'device' || scene.routes.some((one) => isShared(one, route));
    if (!leaving.includes(to) && !isNeeded)
      await insist(scene, to, ['expose', '-remove', service], GONE);
  }
}

function isShared(one: Route, other: Route): boolean {
  return one.service === other.service && one.to === other.to;
}
