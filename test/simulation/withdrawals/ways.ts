/** Grants each kind of right, and then withdraws it in each of the declared ways. */

import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { PLACE_KINDS } from '../../../src/model/federation/place-kinds.ts';
import type { WayToWithdraw } from '../../../src/model/rights.ts';
import type { Node } from '../everything/node.ts';
import { addDatacenter } from '../everything/operations/join.ts';
import { answerOf, attempt, insist, type Line } from '../everything/operator.ts';
import { Violation } from '../everything/scene.ts';
import { byPerson } from './people.ts';
import {
  addClient,
  callerAt,
  callWords,
  expose,
  firstServer,
  type Holder,
  insistAs,
  reach,
  type Service,
  type Setting,
  startProgram,
} from './setting.ts';
import { KEYS, sharedPrefix, USES } from './uses.ts';

export interface Grant {
  readonly holder: Holder;
  /** Further holders that lose their right by the same withdrawal. */
  readonly others?: readonly Holder[];
  /** Other callers of the same service. They keep their right. */
  readonly neighbours: readonly Holder[];
  /** Resolves when the operator has been told that the right is withdrawn. */
  withdraw(): Promise<unknown>;
  /** Takes back a withdrawal under which the next case could not begin. */
  lift?(): Promise<unknown>;
}

/** Resolves with `undefined` if the setting has no such right. */
type Way = (setting: Setting) => Promise<Grant | undefined>;

export const WAYS: Readonly<Record<WayToWithdraw, Way>> = {
  'intention-delete': async (setting) => {
    const { scene, to } = setting;
    const grant = await twoCallers(setting);
    const [caller, { name }] = [callerAt(setting, grant.holder.name), grant.holder.service];
    const withdraw = async () => {
      // A misspelled deletion must fail, or do what was meant.
      const line = ['intention delete', '-if-exists', caller, name.toUpperCase()] as const;
      const slip = await attempt(scene, to, line);
      return slip.exit === 0 ? slip : insist(scene, to, ['intention delete', caller, name]);
    };
    return { ...grant, withdraw };
  },
  'intention-deny': async (setting) => denying(setting, await twoCallers(setting)),
  'fleet-edit': (setting) => byFleetFile(setting, 'edit'),
  'intention-expire': async (setting) => {
    const grant = await twoCallers(setting);
    const pair = [callerAt(setting, grant.holder.name), grant.holder.service.name];
    const withdraw = async () => {
      await insist(setting.scene, setting.to, ['intention create', '-replace', '-for=3s', ...pair]);
      await setting.scene.stage.pause(3 * SECOND_MS);
    };
    return { ...grant, withdraw };
  },
  'allow-edit': byAllowList,
  suspend: (setting) => byFleetFile(setting, 'suspend'),
  'reach-remove': async (setting) => {
    const grant = await twoCallers(setting);
    const line = ['reach', '-remove', `${grant.holder.port}`] as const;
    return { ...grant, withdraw: () => insist(setting.scene, setting.desk, line) };
  },
  'all-remove': async (setting) => {
    const grant = await byName(setting);
    const line = ['reach', '-remove', `${grant.holder.port}`] as const;
    return { ...grant, withdraw: () => insist(setting.scene, setting.desk, line) };
  },
  'all-deny': async (setting) => denying(setting, await byName(setting)),
  'all-token-delete': async (setting) => {
    const grant = await byToken(setting, ({ AccessorID }) => ['token', AccessorID]);
    return { ...grant, holder: await openAll(setting, grant.holder) };
  },
  'udp-reach-remove': async (setting) => {
    const grant = await byUdp(setting);
    const line = ['reach', '-remove', `${grant.holder.port}/udp`] as const;
    return { ...grant, withdraw: () => insist(setting.scene, setting.desk, line) };
  },
  'udp-deny': async (setting) => denying(setting, await byUdp(setting)),
  'udp-expose-remove': async (setting) => {
    const grant = await byUdp(setting);
    const line = ['expose', '-remove', grant.holder.service.name] as const;
    return { ...grant, withdraw: () => insist(setting.scene, setting.server, line) };
  },
  'device-edit': (setting) => byDevice(setting, 'edit'),
  'device-remove': (setting) => byDevice(setting, 'remove'),
  'offers-edit': (setting) => byDevice(setting, 'offers'),
  'group-leave': (setting) => byDevice(setting, 'leave'),
  'expose-remove': async (setting) => {
    const { holder } = await twoCallers(setting);
    const line = ['expose', '-remove', holder.service.name] as const;
    return { holder, neighbours: [], withdraw: () => insist(setting.scene, setting.server, line) };
  },
  'permit-remove-caller': (setting) => byCallersHost(setting, permitRemoval),
  'permit-remove-service': async (setting) => {
    const grant = await byServicesHost(setting, permitRemoval);
    const { node, name } = grant.holder.service;
    const withdraw = async () => {
      const outcome = await grant.withdraw();
      // The next holder of the name must not get the callers of the former one.
      await setting.scene.stage.pause(5 * SECOND_MS);
      await insist(setting.scene, setting.to, ['permit', node.name, name]);
      return outcome;
    };
    return { ...grant, withdraw };
  },
  'expel-caller': (setting) => byCallersHost(setting, expulsion),
  'expel-service': (setting) => byServicesHost(setting, expulsion),
  'place-remove': byPlace,
  'place-replace': bySuccessor,
  unshare: byShare,
  'person-remove': (setting) => byPerson(setting, 'remove'),
  'person-logout': (setting) => byPerson(setting, 'logout'),
  'guest-expire': (setting) => byPerson(setting, 'expire'),
  'person-deny': (setting) => byPerson(setting, 'deny'),
  'group-delete': (setting) => byPerson(setting, 'delete'),
  'token-delete': (setting) => byToken(setting, ({ AccessorID }) => ['token', AccessorID]),
  'token-expire': (setting) => byToken(setting, 'expires'),
  'token-narrow': (setting) =>
    byToken(setting, ({ AccessorID }) => ['token', AccessorID, { Policies: [] }]),
  'policy-delete': (setting) => byToken(setting, ({ Policies }) => ['policy', Policies[0].ID]),
};

function newNames({ scene }: Setting): readonly [holder: string, neighbour: string] {
  const number = scene.number();
  return [`till${number}`, `scale${number}`];
}

/** A caller on the desk, whose port the operator opens. */
function deskCaller({ scene, desk, from }: Setting, name: string, service: Service) {
  return reach(scene, { name, node: desk, service, token: from.token });
}

export function exposeFor(setting: Setting, names: readonly string[]) {
  const allowed = names.map((name) => callerAt(setting, name));
  return expose(setting.scene, setting.server, allowed);
}

async function callersOf(setting: Setting, names: readonly [string, string], service: Service) {
  const holder = await deskCaller(setting, names[0], service);
  return { holder, neighbours: [await deskCaller(setting, names[1], service)] };
}

async function twoCallers(setting: Setting) {
  const names = newNames(setting);
  return callersOf(setting, names, await exposeFor(setting, names));
}

function denying(setting: Setting, grant: Omit<Grant, 'withdraw'>): Grant {
  const pair = [callerAt(setting, grant.holder.name), grant.holder.service.name];
  const line = ['intention create', '-replace', '-deny', ...pair] as const;
  return { ...grant, withdraw: () => insist(setting.scene, setting.to, line) };
}

/** Gives a holder a port for all services in place of its own. */
async function openAll({ scene }: Setting, former: Holder): Promise<Holder> {
  const holder = { ...former, port: 15_000 + scene.number() };
  await insistAs(scene, holder, ['reach', `-as=${holder.name}`, '-all', `${holder.port}`]);
  return holder;
}

async function byName(setting: Setting) {
  const { holder, neighbours } = await twoCallers(setting);
  return { holder: await openAll(setting, holder), neighbours };
}

async function byUdp(setting: Setting) {
  const { scene, server, desk, from } = setting;
  const [name] = newNames(setting);
  const port = 15_000 + scene.number();
  const service = { name: `meter${port}`, node: server };
  const holder = { name, node: desk, service, port, token: from.token };
  server.host.serveUdp?.(port + 1000);
  const allow = `-allow=${callerAt(setting, name)}`;
  await insist(scene, server, ['expose', allow, service.name, `${port + 1000}/udp`]);
  await insistAs(scene, holder, ['reach', ...callWords(holder), `${port}/udp`]);
  return { holder, neighbours: [] };
}

/** The device is a program on the host of a site, which offers its port. */
async function byDevice(setting: Setting, how: 'edit' | 'remove' | 'offers' | 'leave') {
  const { scene, from, to, server, position } = setting;
  if (position !== 'hub') return undefined;
  const names = newNames(setting);
  const service = startProgram(scene, server);
  const offer = async (port: number) => {
    const follow = { clinics: { offers: [`127.0.0.1:${port}`] } };
    const settings = { ...scene.stage.settings, follow };
    await server.host.files.write(`${server.host.home}/settings.json`, JSON.stringify(settings));
    await insist(scene, server, ['reload']);
  };
  const apply = async (callers: readonly string[], sites = [to.name]) => {
    const device = { to: `${service.port}`, allow: callers.map((name) => callerAt(setting, name)) };
    const expose = callers.length > 0 && { expose: { [service.name]: device } };
    const desk = firstServer(from);
    const path = `${desk.host.home}/fleet.json`;
    const file = { hub: from.name, group: { clinics: { sites, ...expose } } };
    await desk.host.files.write(path, JSON.stringify(file));
    return insist(scene, desk, ['apply', '-yes', path]);
  };
  await offer(service.port);
  await apply(names);
  const { holder, neighbours } = await callersOf(setting, names, service);
  const withdraw = {
    edit: () => apply([names[1]]),
    remove: () => apply([]),
    offers: () => offer(1),
    leave: () => apply(names, []),
  }[how];
  return { holder, neighbours: how === 'edit' ? neighbours : [], withdraw };
}

/** The file of a hub names callers of its federation and of its sites. Only a site can be suspended. */
async function byFleetFile(setting: Setting, how: 'edit' | 'suspend'): Promise<Grant | undefined> {
  const { scene, from, to, server, position } = setting;
  if (to !== scene.primary || position === 'peer') return undefined;
  if (how === 'suspend' && position !== 'site') return undefined;
  const names = newNames(setting);
  const service = await exposeFor(setting, []);
  const apply = async (callers: readonly string[], suspended: readonly string[]) => {
    const file = {
      hub: to.name,
      ...(position === 'site' && { group: { shops: { sites: [from.name], suspended } } }),
      service: { [service.name]: { allow: callers.map((name) => callerAt(setting, name)) } },
    };
    const path = `${server.host.home}/fleet.json`;
    await server.host.files.write(path, JSON.stringify(file));
    return insist(scene, server, ['apply', '-yes', path]);
  };
  await apply(names, []);
  const grant = await callersOf(setting, names, service);
  if (how === 'edit') return { ...grant, withdraw: () => apply([names[1]], []) };
  // The site also loses what it was given outside the file.
  const { holder: byHand } = await twoCallers(setting);
  const withdraw = () => apply(names, [from.name]);
  return {
    holder: grant.holder,
    others: [byHand],
    neighbours: [],
    withdraw,
    lift: () => apply([], []),
  };
}

/** The block `expose` in the configuration of the service's host. */
async function byAllowList(setting: Setting): Promise<Grant> {
  const { scene, server } = setting;
  const names = newNames(setting);
  const service = startProgram(scene, server);
  const reload = async (callers: readonly string[]) => {
    const block = { to: `${service.port}`, allow: callers.map((name) => callerAt(setting, name)) };
    const settings = { ...scene.stage.settings, expose: { [service.name]: block } };
    await server.host.files.write(`${server.host.home}/settings.json`, JSON.stringify(settings));
    await insist(scene, server, ['reload']);
  };
  await reload(names);
  return { ...(await callersOf(setting, names, service)), withdraw: () => reload([names[1]]) };
}

type TakeName = (node: Node, name: string) => Line;

const permitRemoval: TakeName = (node, name) => ['permit', '-remove', node.name, name];
const expulsion: TakeName = (node) => ['federation expel', '-yes', node.name];

/** The neighbour has the same name as the holder, on another host. */
async function byCallersHost(setting: Setting, take: TakeName): Promise<Grant> {
  const { scene, from } = setting;
  const [name] = newNames(setting);
  const service = await exposeFor(setting, [name]);
  const node = await addClient(scene, from);
  await insist(scene, from, ['permit', node.name, name]);
  return {
    holder: await reach(scene, { name, node, service, token: undefined }),
    neighbours: [await deskCaller(setting, name, service)],
    withdraw: () => insist(scene, from, take(node, name)),
  };
}

async function byServicesHost(setting: Setting, take: TakeName): Promise<Grant> {
  const { scene, to } = setting;
  const [name] = newNames(setting);
  const node = await addClient(scene, to);
  const service = startProgram(scene, node);
  await insist(scene, to, ['permit', `-allow=${callerAt(setting, name)}`, node.name, service.name]);
  await insistAs(scene, { node, token: undefined }, ['expose', service.name, `${service.port}`]);
  return {
    holder: await deskCaller(setting, name, service),
    neighbours: [],
    withdraw: () => insist(scene, to, take(node, service.name)),
  };
}

/** The removed place goes on running. The primary is never the one that is removed. */
async function byPlace(setting: Setting): Promise<Grant | undefined> {
  const { scene, from, to, position } = setting;
  if (position === 'local') return undefined;
  const { holder } = await twoCallers(setting);
  const { name } = from === scene.primary ? to : from;
  const line: Line =
    position === 'peer' ? ['peering delete', `-name=${name}`] : ['federation remove', '-yes', name];
  return { holder, neighbours: [], withdraw: () => insist(scene, scene.primary, line) };
}

/** Another place of the caller's kind is removed, and goes on running while a new one takes its name. */
async function bySuccessor(setting: Setting): Promise<Grant | undefined> {
  const {
    scene,
    position,
    from: { kind },
  } = setting;
  if (kind === 'peer' || !['datacenter', 'spoke', 'site'].includes(position)) return undefined;
  const from = await addDatacenter(scene, kind);
  const former = { ...setting, from, desk: firstServer(from) };
  const { holder } = await twoCallers(former);
  const prefix = sharedPrefix(holder);
  await insist(scene, setting.to, ['kv share', '-allow-empty', prefix, from.name]);
  const withdraw = async () => {
    const keeping = kind === 'site' ? ['-replace'] : [];
    await insist(scene, scene.primary, ['federation remove', '-yes', ...keeping, from.name]);
    const next = await addDatacenter(scene, kind, from.name);
    const heir = { ...former, from: next, desk: firstServer(next) };
    const call = await USES['new call'](scene, await deskCaller(heir, holder.name, holder.service));
    await scene.until('The call of the successor', async () =>
      (await call.works()) ? undefined : 'it fails',
    );
    if (kind === 'site') return;
    if ((await insist(scene, setting.to, ['kv shares'])).stdout.includes(prefix))
      throw new Violation(`the new ${from.name} gets the share of the former one`);
    // The removed servers still have connections, on which their name is now valid again.
    const path = `/v1/catalog/nodes?dc=${scene.primary.name}`;
    const { status } = await former.desk.host.request({ token: from.token, method: 'GET', path });
    if (status === 200) throw new Violation(`the former ${from.name} still reads the primary`);
  };
  return { holder, neighbours: [], withdraw };
}

async function byShare(setting: Setting): Promise<Grant | undefined> {
  const { scene, from, to, position } = setting;
  if (position === 'local' || position === 'far-site' || position === 'far-datacenter')
    return undefined;
  if (!PLACE_KINDS[position].getsShares) return undefined;
  const grant = await twoCallers(setting);
  const words = [sharedPrefix(grant.holder), from.name];
  await insist(scene, to, ['kv share', '-allow-empty', ...words]);
  return { ...grant, withdraw: () => insist(scene, to, ['kv unshare', ...words]) };
}

interface Token {
  readonly AccessorID: string;
  readonly SecretID: string;
  readonly Policies: readonly [{ readonly ID: string }];
}

/** A row to delete, or to replace by the body. */
type Edit = readonly [table: 'token' | 'policy', id: string, body?: object];

/** The holder of a new token, with which it has opened its port. */
export async function tokenHolder(setting: Setting, name: string, service: Service, more = {}) {
  const { scene, from, desk } = setting;
  const Rules = `agent "${desk.name}" { policy = "write" }
    key_prefix "${KEYS}" { policy = "read" }
    service "${name}" { policy = "write" }
    service "${name}-sidecar-proxy" { policy = "write" }
    service_prefix "" { policy = "read" }
    node_prefix "" { policy = "read" }`;
  const create = async (table: string, body: object) => {
    const request = {
      method: 'PUT',
      path: `/v1/acl/${table}`,
      body: JSON.stringify(body),
    } as const;
    return JSON.parse((await answerOf(scene, from, request)).text);
  };
  const { ID } = await create('policy', { Name: `user-${name}`, Rules });
  const token: Token = await create('token', { Policies: [{ ID }], ...more });
  return {
    token,
    holder: await reach(scene, { name, node: desk, service, token: token.SecretID }),
  };
}

async function byToken(setting: Setting, edit: ((token: Token) => Edit) | 'expires') {
  const { scene, from } = setting;
  const [name] = newNames(setting);
  const service = await exposeFor(setting, [name]);
  const expiresMs = scene.stage.nowMs() + MINUTE_MS;
  const lifetime = edit === 'expires' ? { ExpirationTTL: '1m' } : {};
  const { token, holder } = await tokenHolder(setting, name, service, lifetime);
  const withdraw = async (): Promise<unknown> => {
    if (edit === 'expires') return scene.stage.pause(expiresMs - scene.stage.nowMs());
    const [table, id, body] = edit(token);
    scene.say(`The operator ${body ? 'changes' : 'deletes'} the ${table} of ${name}.`);
    const path = `/v1/acl/${table}/${id}`;
    const request = body
      ? ({ method: 'PUT', path, body: JSON.stringify(body) } as const)
      : ({ method: 'DELETE', path } as const);
    return answerOf(scene, firstServer(from.partner ? from : scene.primary), request);
  };
  // The neighbour has the same name on the same host, by another token.
  return { holder, neighbours: [await deskCaller(setting, name, service)], withdraw };
}
