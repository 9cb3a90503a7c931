/** Grants and withdraws the access of guests, and of people who log in with an identity provider. */

import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { describeAuthMethod } from '../../people/bearer-tokens.ts';
import { targetOf } from '../calling.ts';
import { textOfRoute } from '../checks/calls.ts';
import { applyFleet, fleetOf, PROVIDER } from '../fleets.ts';
import { addLaptop, inviteGuest, openPort, runOnLaptop } from '../laptops.ts';
import { exposeEnd } from '../operations/expose.ts';
import { answerOf, insist } from '../operator.ts';
import { type Datacenter, type Route, type Scene, Violation } from '../scene.ts';
import { logInByJwt, logInWithoutGroup } from './logins.ts';
import {
  addRoute,
  type Grant,
  homeOf,
  hostIn,
  newPort,
  placesCalledFrom,
  type Right,
} from './right.ts';
import { byDenial } from './services.ts';

/** It outlasts a play, also by a clock that is three hours ahead. */
const LONG = '-for=24h';
const SHORT_MS = MINUTE_MS;

/** Two people, each on a new laptop, and a new service for them. It allows nobody yet. */
async function addPeople(scene: Scene, hub: Datacenter, nameOf: (number: number) => string) {
  const to = hostIn(scene, placesCalledFrom(scene, hub));
  const port = newPort(scene);
  const ends = { form: 'laptop', service: `wiki${port}`, port, to } as const;
  const addPerson = (number: number) =>
    addRoute(scene, { ...ends, caller: nameOf(number), from: addLaptop(scene, hub, number) });
  const routes = [addPerson(scene.number()), addPerson(scene.number())] as const;
  await exposeEnd(scene, routes[0]);
  return routes;
}

function bareName({ caller }: Route): string {
  return caller.slice(caller.indexOf(':') + 1);
}

/** The session stays on the laptop, so each later call of the route tries whether it is back. */
function byRemoval(scene: Scene, route: Route): Right {
  const line = ['people remove', '-if-exists', bareName(route)] as const;
  const run = () => insist(scene, scene.primary, line);
  return { text: `removes ${route.caller}`, routes: [route], endsSession: true, run };
}

/** A copy of the session's token is put back afterwards, as a thief would have one. */
function byLogout(scene: Scene, route: Route): Right {
  const { laptopFiles } = route.from.host;
  const run = async (): Promise<void> => {
    const copy = await laptopFiles?.readSession();
    await runOnLaptop(scene, route.from, ['logout']);
    if (copy) await laptopFiles?.saveSession(copy);
  };
  return { text: `lets ${route.caller} log out`, routes: [route], endsSession: true, run };
}

/** Resolves with the words of the login. */
function invite(scene: Scene, route: Route, lasting: string) {
  const isInSite = route.to.datacenter.partner !== undefined;
  const flags = [lasting, `-allow=${isInSite ? targetOf(route) : route.service}`];
  return inviteGuest(scene, route.from.datacenter, bareName(route), flags);
}

async function logIn(scene: Scene, route: Route, login: readonly string[]): Promise<void> {
  await runOnLaptop(scene, route.from, login);
  await openPort(scene, route);
  route.state = 'works';
}

function addGuests(scene: Scene): Promise<readonly [Route, Route]> {
  const hub = scene.pick(scene.members.filter(({ kind }) => kind === 'hub')) as Datacenter;
  // A certificate has the apostrophe unescaped, and Node then quotes its URI.
  return addPeople(scene, hub, (number) => `guest:o'brien${number}`);
}

export const grantGuest: Grant = async (scene) => {
  const [route, neighbour] = await addGuests(scene);
  for (const one of [route, neighbour]) await logIn(scene, one, await invite(scene, one, LONG));
  claimNothingElse(scene, neighbour);
  claimOnlyAtHub(scene, neighbour);
  return scene.random.chance(0.5) ? byRemoval(scene, route) : byLogout(scene, route);
};

/**
 * Invites a guest, and returns a function that logs the guest in. A backup from before that login has the
 * unused invitation, and its restore must not make that usable again. The function also deletes the token of
 * an operator who has kept an unused line.
 */
export async function inviteLateGuest(scene: Scene): Promise<() => Promise<void>> {
  const hub = homeOf(scene);
  const number = scene.number();
  const [own, other] = [addLaptop(scene, hub, number), addLaptop(scene, hub, scene.number())];
  const login = await inviteGuest(scene, hub, `late${number}`, [LONG, '-group=visitors']);
  const leaver = await inviteAsLeaver(scene, hub, `spare${number}`);
  return async () => {
    await runOnLaptop(scene, own, login);
    await leaver.leave();
    scene.claims.set(`invitation ${number}`, {
      text: `the line of late${number} works once, and that of spare${number} never`,
      doubt: async () => {
        if ((await other.host.run(leaver.login)).exit === 0)
          throw new Violation(`The invitation of spare${number} has outlived its maker.`);
        if ((await other.host.run(login)).exit !== 0) return undefined;
        throw new Violation(`The used invitation of late${number} has worked again.`);
      },
    });
  };
}

async function inviteAsLeaver(scene: Scene, hub: Datacenter, name: string) {
  const body = JSON.stringify({ Local: true, Policies: [{ Name: 'global-management' }] });
  const made = await answerOf(scene, hub, { method: 'PUT', path: '/v1/acl/token', body });
  const { AccessorID, SecretID } = JSON.parse(made.text);
  const flags = [LONG, '-group=visitors', `-token=${SecretID}`];
  return {
    login: await inviteGuest(scene, hub, name, flags),
    leave: () => answerOf(scene, hub, { method: 'DELETE', path: `/v1/acl/token/${AccessorID}` }),
  };
}

/** A guest whose time is the shortest that the command takes. */
export const grantShortVisit: Grant = async (scene) => {
  const [route, neighbour] = await addGuests(scene);
  await logIn(scene, neighbour, await invite(scene, neighbour, LONG));
  const beganMs = scene.stage.nowMs();
  const login = await invite(scene, route, `-for=${SHORT_MS}ms`);
  // The end is rounded up to a whole second.
  const endMs = scene.stage.nowMs() + SHORT_MS + SECOND_MS;
  await logIn(scene, route, login);
  scene.beside(callUntilEnd(scene, route, beganMs + SHORT_MS));
  return {
    text: `waits until the time of ${route.caller} is over`,
    routes: [route],
    endsByClock: true,
    run: () => scene.stage.pause(Math.max(0, endMs - scene.stage.nowMs())),
  };
};

/** The guest must be able to call until shortly before the end. */
async function callUntilEnd(scene: Scene, route: Route, endMs: number): Promise<void> {
  await scene.stage.pause(endMs - SECOND_MS - scene.stage.nowMs());
  const answer = await route.from.host.call(route.port);
  if (route.state === 'works') route.state = 'changing';
  if (answer !== route.to.host.name)
    throw new Violation(`A second before the time is over, ${textOfRoute(route)} fails.`);
}

/** The people of a group in the fleet's file. A laptop logs in only by OIDC, so the judge stores the session. */
export const grantPerson: Grant = async (scene) => {
  const hub = homeOf(scene);
  const { people } = fleetOf(scene, hub);
  if (people.size === 0) {
    const body = JSON.stringify(describeAuthMethod(PROVIDER));
    await answerOf(scene, hub, { method: 'PUT', path: '/v1/acl/auth-method', body });
  }
  const group = `staff${scene.number()}`;
  people.add(group);
  await applyFleet(scene, hub);
  const routes = await addPeople(scene, hub, (number) => `person:ann${number}@example.com`);
  const [route, neighbour] = routes;
  await exposeEnd(scene, route, `people:${group}`);
  for (const one of routes) await logInAtProvider(scene, one, group);
  claimNothingElse(scene, neighbour);
  const way = scene.pick([byRemoval, byLogout, byDenial]) ?? byRemoval;
  return way(scene, route);
};

/** A person whose only login is in no group, and so has no laptop. */
export const grantLogin: Grant = async (scene) => {
  const name = `joe${scene.number()}@example.com`;
  const claimEnded = await logInWithoutGroup(scene, homeOf(scene), name);
  const run = async (): Promise<void> => {
    await insist(scene, scene.primary, ['people remove', '-if-exists', name]);
    claimEnded();
  };
  return { text: `removes ${name}`, routes: [], endsSession: true, run };
};

async function logInAtProvider(scene: Scene, route: Route, group: string): Promise<void> {
  const { datacenter, host } = route.from;
  const name = bareName(route);
  const { text } = await answerOf(scene, datacenter, { path: '/v1/internal/people/hub' });
  const { Addresses, Authority } = JSON.parse(text);
  const token = await logInByJwt(scene, datacenter, { method: PROVIDER, name, group });
  const hub = { datacenter: datacenter.name, addresses: Addresses, authority: Authority };
  await host.laptopFiles?.requireWritable();
  await host.laptopFiles?.saveSession({ hub, token, name, isGuest: false });
  await openPort(scene, route);
  route.state = 'works';
}

/** People call only what an intention for their name or group allows. */
function claimNothingElse(scene: Scene, { from, to, service, caller }: Route): void {
  scene.claims.set(`limits of ${caller}`, {
    text: `${caller} calls only ${service}`,
    doubt: async () => {
      const other = scene.routes.findLast(
        (one) =>
          one.form !== 'udp' && one.service !== service && one.to.datacenter === to.datacenter,
      );
      if (other === undefined) return undefined;
      const { stdout } = await from.host.run(['reach', '-stdio', targetOf(other)]);
      if (stdout === '') return undefined;
      throw new Violation(`${caller} has called ${other.service}, which no intention allows.`);
    },
  });
}

const isFederated = ({ kind }: Datacenter): boolean => kind === 'hub' || kind === 'spoke';

/** Elsewhere a guest must be refused, and not be served as the anonymous token, whatever that may do. */
function claimOnlyAtHub(scene: Scene, { from, caller }: Route): void {
  scene.claims.set(`places of ${caller}`, {
    text: `${caller} reads no other place`,
    doubt: async () => {
      const other = scene.members.find((one) => one !== from.datacenter && isFederated(one));
      if (other === undefined) return undefined;
      const { exit } = await from.host.run(['catalog', 'services', `-datacenter=${other.name}`]);
      if (exit !== 0) return undefined;
      throw new Violation(`${other.name} has answered a read of ${caller}.`);
    },
  });
}

/** After `start -restore` has ended all sessions of a hub, its guests are invited again under their names. */
export async function inviteAgain(scene: Scene, routes: readonly Route[]): Promise<void> {
  for (const route of routes.filter(({ caller }) => caller.startsWith('guest:'))) {
    route.state = 'changing';
    await logIn(scene, route, await invite(scene, route, LONG));
  }
}
