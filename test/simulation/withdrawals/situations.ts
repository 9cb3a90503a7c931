/**
 * Plays a withdrawal that cannot arrive in the usual way. A host that hears of it must apply it or stop
 * granting. A place that hears nothing must go on.
 */

import { DAY_MS, HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { SHARED_RENEWAL_MS } from '../../../src/mesh/proxy/upstream.ts';
import type { Use } from '../../../src/model/rights.ts';
import { WITHDRAWN_MS } from '../everything/checks/withdrawn.ts';
import type { Node } from '../everything/node.ts';
import { backUpNow, sendCopies } from '../everything/operations/back-up.ts';
import { addDatacenter, addNode, found } from '../everything/operations/join.ts';
import { addPeer } from '../everything/operations/peer.ts';
import { loseAndRestore } from '../everything/operations/restore.ts';
import { answerOf, ask, insist } from '../everything/operator.ts';
import { type Datacenter, type Scene, Violation } from '../everything/scene.ts';
import type { Undo } from '../everything/stage.ts';
import {
  addClient,
  expose,
  firstServer,
  type Holder,
  reach,
  type Service,
  startProgram,
} from './setting.ts';
import { USES } from './uses.ts';
import { tokenHolder } from './ways.ts';

/** A server that hears of a withdrawal has a minute to get it, and gossip takes some seconds. */
const BEHIND_MS = MINUTE_MS + 10 * SECOND_MS;

const PLAYS = {
  'cut-off-server': cutOffServer,
  'hung-follower': hungFollower,
  'full-secondary': fullSecondary,
  'full-site': (scene) => stuckSite(scene, ({ host }) => host.fillDisk()),
  'hung-site': (scene) => stuckSite(scene, ({ host }) => host.hangDisk()),
  'full-hub': (scene) => stuckHub(scene, ({ host }) => host.fillDisk()),
  'hung-hub': (scene) => stuckHub(scene, ({ host }) => host.hangDisk()),
  'lagging-secondary': laggingSecondary,
  'absent-follower': absentFollower,
  'restored-server': restoredServer,
  'cut-off-client': (scene) => cutOffClient(scene, false),
  'hour-of-client': (scene) => cutOffClient(scene, true),
  'cut-off-spoke': (scene) => withoutLine(scene, 'spoke', 4 * MINUTE_MS),
  'hour-of-site': (scene) => withoutLine(scene, 'site', 1.5 * HOUR_MS, '1h'),
  'week-of-site': (scene) => withoutLine(scene, 'site', 7 * DAY_MS),
  'week-of-spoke': (scene) => withoutLine(scene, 'spoke', 7 * DAY_MS),
  'hour-without-leader': (scene) => withoutLeader(scene, 1.5 * HOUR_MS, '1h'),
  'hour-of-full-disk': withFullDisk,
  'minutes-without-leader': (scene) => withoutLeader(scene, 5 * MINUTE_MS),
  'week-without-leader': (scene) => withoutLeader(scene, 7 * DAY_MS),
} satisfies Record<string, (scene: Scene) => Promise<void>>;

export type Situation = keyof typeof PLAYS;
export const SITUATIONS = Object.keys(PLAYS) as readonly Situation[];

export async function playSituation(scene: Scene, situation: Situation): Promise<void> {
  const playing = found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
  await Promise.race([playing.then(() => PLAYS[situation](scene)), scene.violated]);
}

/** A use that has been seen to work. */
interface Probe {
  readonly text: string;
  works(): Promise<boolean>;
}

async function probe(scene: Scene, holder: Holder, use: Use): Promise<Probe> {
  const text = `the ${use} of ${holder.name} on ${holder.node.name}`;
  const { works } = await USES[use](scene, holder);
  await untilWorking(scene, [{ text, works }]);
  return { text, works };
}

async function untilWorking(scene: Scene, probes: readonly Probe[]): Promise<void> {
  for (const { text, works } of probes) {
    await scene.until(text, async () => ((await works()) ? undefined : 'it does not work'));
  }
}

export async function demand(wanted: 'work' | 'fail', when: string, probes: readonly Probe[]) {
  const working = await Promise.all(probes.map((one) => one.works()));
  const wrong = probes.filter((_, at) => working[at] !== (wanted === 'work'));
  if (wrong.length === 0) return;
  throw new Violation(
    `${when}, these should ${wanted}: ${wrong.map(({ text }) => text).join('; ')}`,
  );
}

/** A new service on `server`, and a caller of it on `desk` that has a token of its own. */
async function addUser(scene: Scene, name: string, desk: Node, server: Node) {
  const service = await expose(scene, server, [name]);
  const ends = { from: desk.datacenter, to: server.datacenter, position: 'local' } as const;
  const { holder, token } = await tokenHolder({ scene, desk, server, ...ends }, name, service);
  const path = `/v1/acl/token/${token.AccessorID}`;
  return {
    holder,
    deny: (at: Node) =>
      insist(scene, at, ['intention create', '-replace', '-deny', name, service.name]),
    allow: (at: Node) => insist(scene, at, ['intention create', '-replace', name, service.name]),
    deleteToken: (at: Node) => answerOf(scene, at, { method: 'DELETE', path }),
    deletePolicy: (at: Node) =>
      answerOf(scene, at, { method: 'DELETE', path: `/v1/acl/policy/${token.Policies[0].ID}` }),
  };
}

/** Resolves with the leader and the two followers. */
async function growToThree(
  scene: Scene,
  place = scene.primary,
): Promise<readonly [Node, Node, Node]> {
  for (let more = 0; more < 2; more += 1) await addNode(scene, place, 'server');
  await scene.until('Three voters', async () =>
    scene.claims.get(`servers of ${place.name}`)?.doubt(),
  );
  const { text } = await answerOf(scene, place, { path: '/v1/status/leader' });
  const leads = ({ host }: Node): number => Number(text.includes(`${host.address}:`));
  return place.nodes.toSorted((a, b) => leads(b) - leads(a)) as [Node, Node, Node];
}

function separate(scene: Scene, one: readonly Node[], other: readonly Node[]): Undo {
  const [these, those] = [one.map(({ host }) => host), other.map(({ host }) => host)];
  scene.say(`Fault: ${one.map(({ name }) => name)} loses ${other.map(({ name }) => name)}.`);
  const undos = [scene.stage.cut(these, those), scene.stage.cut(those, these)];
  return () => {
    for (const undo of undos) undo();
  };
}

/** A server loses its two neighbours. A client agent and a site still reach all three. */
async function cutOffServer(scene: Scene): Promise<void> {
  const servers = await growToThree(scene);
  // By the seed, it is the leader or a follower.
  const cutOff = servers[scene.seed % 3] as Node;
  const others = servers.filter((one) => one !== cutOff) as [Node, Node];
  const [app, shop] = [await addClient(scene, scene.primary), await addDatacenter(scene, 'site')];
  const denied = await addUser(scene, 'web', app, cutOff);
  const reader = await addUser(scene, 'reader', cutOff, others[0]);
  const innocent = await addUser(scene, 'office', cutOff, cutOff);
  const elsewhere = await addUser(scene, 'pay', app, others[0]);
  const service = await expose(scene, cutOff, [`till@${shop.name}`]);
  const till = { name: 'till', node: firstServer(shop), service, token: shop.token };
  const withdrawn = [
    await probe(scene, denied.holder, 'new call'),
    await probe(scene, await reach(scene, till), 'new call'),
    await probe(scene, reader.holder, 'stale read'),
    await probe(scene, reader.holder, 'private key'),
  ];
  const here = [await probe(scene, innocent.holder, 'stale read')];
  const healthy = [
    await probe(scene, elsewhere.holder, 'new call'),
    await probe(scene, elsewhere.holder, 'stale read'),
  ];
  await scene.stage.pause(10 * SECOND_MS);

  const heal = separate(scene, [cutOff], others);
  await insist(scene, others[0], ['intention create', 'newcomer', service.name]);
  await scene.stage.pause(BEHIND_MS + 10 * SECOND_MS);
  await demand('work', 'After nothing but a new grant', here);

  await denied.deny(others[0]);
  await reader.deleteToken(others[0]);
  await insist(scene, others[0], ['federation remove', '-yes', shop.name]);
  await scene.stage.pause(BEHIND_MS);
  await demand('fail', 'A minute after the withdrawals', [...withdrawn, ...here]);
  await demand('work', 'Beside a server that is behind', healthy);
  const refusal = await ask(cutOff, 'GET', '/v1/kv/any?stale');
  const status = await cutOff.host.run(['status', '-format=json', `-data-dir=${cutOff.dataDir}`]);
  if (!/lacks a withdrawal/.test(refusal.text) || !status.stdout.includes('server.behind'))
    throw new Violation(
      `The server does not say why:\n${refusal.text}\n${status.stdout}${status.stderr}`,
    );
  const listing = ['config', 'list', '-stale', '-kind=inline-certificate'];
  const hidden = await cutOff.host.run([...listing, `-data-dir=${cutOff.dataDir}`]);
  if (cutOff === servers[0] && hidden.exit === 0)
    throw new Violation(
      `The management token gets a list that the diagnosis token has emptied:\n${hidden.stderr}`,
    );

  heal();
  await untilWorking(scene, [...here, await probe(scene, innocent.holder, 'new call')]);
  await demand('fail', 'After the partition', withdrawn);
}

/** The follower applies nothing more, but reaches its leader. */
async function hungFollower(scene: Scene): Promise<void> {
  const [leader, follower] = await growToThree(scene);
  await applyInMemory(scene, leader, follower, () => follower.host.hangDisk());
}

async function fullSecondary(scene: Scene): Promise<void> {
  const server = firstServer(await addDatacenter(scene, scene.seed % 2 === 0 ? 'hub' : 'spoke'));
  await applyInMemory(scene, firstServer(scene.primary), server, () => server.host.fillDisk());
}

/** The primary deletes the token of a permit, as each rotation does, and the caller's datacenter learns of that late. */
async function laggingSecondary(scene: Scene): Promise<void> {
  const hub = firstServer(scene.primary);
  const node = firstServer(await addDatacenter(scene, 'spoke'));
  const service = await expose(scene, hub, ['till']);
  const holder = await reach(scene, { name: 'till', node, service, token: undefined });
  const call = await probe(scene, holder, 'new call');
  const tokens: readonly Record<string, string>[] = JSON.parse(
    (await answerOf(scene, hub, { path: '/v1/acl/tokens' })).text,
  );
  const { AccessorID } =
    tokens.find(({ Description }) => Description?.includes('service till')) ?? {};
  // After this time, the next call makes the sidecar read the primary's catalog again.
  await scene.stage.pause(SHARED_RENEWAL_MS + 10 * SECOND_MS);
  const repair = node.host.hangDisk();
  await answerOf(scene, hub, { method: 'DELETE', path: `/v1/acl/token/${AccessorID}` });
  await keepWorking(scene, [call], SECOND_MS);
  repair();
  await keepWorking(scene, [call], 10 * SECOND_MS);
}

/** `stuck` cannot store what is withdrawn at `writer`. Only the holders may notice the withdrawals. */
async function applyInMemory(scene: Scene, writer: Node, stuck: Node, breakDisk: () => Undo) {
  const denied = await addUser(scene, 'web', writer, stuck);
  const reader = await addUser(scene, 'reader', stuck, stuck);
  const narrowed = await addUser(scene, 'clerk', stuck, stuck);
  const innocent = await addUser(scene, 'office', stuck, stuck);
  const newCall = await probe(scene, denied.holder, 'new call');
  const withdrawn = [
    newCall,
    await probe(scene, denied.holder, 'open call'),
    await probe(scene, reader.holder, 'open call'),
    await probe(scene, narrowed.holder, 'open call'),
    await probe(scene, reader.holder, 'stale read'),
    await probe(scene, reader.holder, 'private key'),
  ];
  const kept = [
    await probe(scene, innocent.holder, 'new call'),
    await probe(scene, innocent.holder, 'open call'),
    await probe(scene, innocent.holder, 'stale read'),
  ];
  await scene.stage.pause(10 * SECOND_MS);

  scene.say(`Fault: the disk of ${stuck.name} takes no writes.`);
  const repair = breakDisk();
  await denied.deny(writer);
  await reader.deleteToken(writer);
  await narrowed.deletePolicy(writer);
  // The second withdrawal waits for the next announcement, and the simulator gossips slowly.
  await scene.stage.pause(2 * WITHDRAWN_MS);
  await demand('fail', 'Ten seconds after the withdrawals', withdrawn);
  await scene.stage.pause(2 * BEHIND_MS);
  await demand('fail', 'Two minutes later', withdrawn);
  await demand('work', 'While the withdrawals are only in memory', kept);

  await denied.allow(writer);
  repair();
  await untilWorking(scene, [newCall]);
  await demand('fail', 'After the repair', withdrawn.slice(1));
  await demand('work', 'After the repair', kept);
}

export async function reloadWith(scene: Scene, node: Node, blocks: object): Promise<void> {
  const settings = JSON.stringify({ ...scene.stage.settings, ...blocks });
  await node.host.files.write(`${node.host.home}/settings.json`, settings);
  await insist(scene, node, ['reload']);
}

/** Two callers at the hub use a service of a site, and `allow` then names only the second. */
async function withdrawOneOfTwo(
  scene: Scene,
  service: Service,
  allow: (callers: readonly string[]) => Promise<unknown>,
): Promise<void> {
  const [node, { token }] = [firstServer(scene.primary), scene.primary];
  const callAs = async (name: string) =>
    probe(scene, await reach(scene, { name, node, service, token }), 'new call');
  const [withdrawn, kept] = [await callAs('till'), await callAs('scale')];
  await allow(['scale@east']);
  await scene.stage.pause(WITHDRAWN_MS);
  await demand('fail', 'Five seconds after the withdrawal', [withdrawn]);
  await demand('work', 'After the withdrawal of another caller', [kept]);
}

/** Resolves with the function that applies a fleet's file in which these callers may call the device. */
async function offerDevice(
  scene: Scene,
  service: Service & { port: number },
  hosts: readonly Node[],
) {
  const hub = firstServer(scene.primary);
  const follow = { clinics: { offers: [`127.0.0.1:${service.port}`] } };
  for (const node of hosts) await reloadWith(scene, node, { follow });
  return async (allow: readonly string[]) => {
    const expose = { [service.name]: { to: `${service.port}`, allow } };
    const sites = [service.node.datacenter.name];
    const path = `${hub.host.home}/fleet.json`;
    const file = { hub: 'east', group: { clinics: { sites, expose } } };
    await hub.host.files.write(path, JSON.stringify(file));
    await insist(scene, hub, ['apply', '-yes', path]);
  };
}

/** A server of a site hears that two callers have lost its device, and cannot store that. */
async function stuckSite(scene: Scene, breakDisk: (node: Node) => Undo): Promise<void> {
  const { primary } = scene;
  const [hub, site] = [firstServer(primary), await addDatacenter(scene, 'site')];
  // By the seed, the site has two more servers that store everything.
  const stuck = scene.seed % 3 === 0 ? (await growToThree(scene, site))[2] : firstServer(site);
  const service = startProgram(scene, stuck);
  const apply = await offerDevice(scene, service, [stuck]);
  await apply(['till@east', 'scale@east']);
  const stolen = await addClient(scene, primary);
  await insist(scene, hub, ['permit', stolen.name, 'scale']);
  const callsOf = (name: string, node: Node, token?: string) =>
    probeCalls(scene, { name, node, service, token });
  const [unlisted, expelled] = [
    await callsOf('till', hub, primary.token),
    await callsOf('scale', stolen),
  ];
  const kept = await callsOf('scale', hub, primary.token);
  await scene.stage.pause(10 * SECOND_MS);

  scene.say(`Fault: the disk of ${stuck.name} takes no writes.`);
  const repair = breakDisk(stuck);
  // By the seed, the site has long had other things to store.
  if (scene.seed % 2 === 0) {
    await expose(scene, hub, [`printer@${site.name}`]);
    await scene.stage.pause(5 * MINUTE_MS);
  }
  await demand('work', 'Before the withdrawals', [...unlisted, ...expelled, ...kept]);
  // The expelled host hears of nothing more, and so uses its certificate as a thief would.
  await insist(scene, hub, ['federation expel', '-yes', stolen.name]);
  await scene.stage.pause(WITHDRAWN_MS);
  await demand('fail', 'Five seconds after the expulsion', expelled);
  await apply(['scale@east']);
  await scene.stage.pause(WITHDRAWN_MS);
  await demand('fail', 'Five seconds after the new list', unlisted);
  await scene.stage.pause(2 * BEHIND_MS);
  await demand('fail', 'Two minutes later', [...unlisted, ...expelled]);
  await demand('work', 'While the withdrawals are only in memory', kept);

  await apply(['till@east', 'scale@east']);
  repair();
  await untilWorking(scene, [unlisted[0]]);
  await demand('fail', 'After the repair', expelled);
  await demand('work', 'After the repair', kept);
}

/** The only server of a hub hears that a site, or by the seed a peer, has expelled a caller's host. */
async function stuckHub(scene: Scene, breakDisk: (node: Node) => Undo): Promise<void> {
  const stuck = firstServer(scene.primary);
  const place = scene.seed % 2 === 0 ? await addPeer(scene) : await addDatacenter(scene, 'site');
  const service = await expose(scene, stuck, [`till@${place.name}`]);
  const stolen = await addClient(scene, place);
  await insist(scene, place, ['permit', stolen.name, 'till']);
  const expelled = await probeCalls(scene, {
    name: 'till',
    node: stolen,
    service,
    token: undefined,
  });
  const kept = await probeCalls(scene, {
    name: 'till',
    node: firstServer(place),
    service,
    token: place.token,
  });
  await scene.stage.pause(10 * SECOND_MS);

  scene.say(`Fault: the disk of ${stuck.name} takes no writes.`);
  const repair = breakDisk(stuck);
  await insist(scene, firstServer(place), ['federation expel', '-yes', stolen.name]);
  await scene.stage.pause(WITHDRAWN_MS);
  await demand('fail', 'Five seconds after the expulsion', expelled);
  await scene.stage.pause(2 * BEHIND_MS);
  await demand('fail', 'Two minutes later', expelled);
  await demand('work', 'While the withdrawal is only in memory', kept);
  repair();
  await scene.stage.pause(BEHIND_MS);
  await demand('fail', 'After the repair', expelled);
  await demand('work', 'After the repair', kept);
}

export async function probeCalls(scene: Scene, caller: Omit<Holder, 'port'>) {
  const holder = await reach(scene, caller);
  return [await probe(scene, holder, 'new call'), await probe(scene, holder, 'open call')] as const;
}

/** Two hosts of a site offer a device, and one of them is off when a caller leaves the fleet's file. */
async function absentFollower(scene: Scene): Promise<void> {
  const site = await addDatacenter(scene, 'site');
  for (let more = 0; more < 2; more += 1) await addNode(scene, site, 'server');
  const [staying, absent] = site.nodes as [Node, Node];
  const service = startProgram(scene, staying);
  const apply = await offerDevice(scene, service, [staying, absent]);
  await apply(['till@east', 'scale@east']);
  await scene.until('Three voters', async () =>
    scene.claims.get(`servers of ${site.name}`)?.doubt(),
  );
  await scene.until(`The device on ${absent.name}`, async () => {
    const { text } = await ask(staying, 'GET', '/v1/connect/intentions');
    return text.includes(`/${absent.name}`) ? undefined : text;
  });
  absent.retire();
  await scene.stage.pause(MINUTE_MS);
  await withdrawOneOfTwo(scene, service, apply);
}

/** A site is restored under another node name and with the same block, which then loses a caller. */
async function restoredServer(scene: Scene): Promise<void> {
  const site = await addDatacenter(scene, 'site');
  const { name, port } = startProgram(scene, firstServer(site));
  const allowOnly = (allow: readonly string[]) =>
    reloadWith(scene, firstServer(site), { expose: { [name]: { to: `${port}`, allow } } });
  await allowOnly(['till@east', 'scale@east']);
  await sendCopies(scene, site, scene.primary);
  await scene.stage.pause(10 * SECOND_MS);
  await loseAndRestore(scene, site, await backUpNow(scene, site), 'a new name');
  const node = firstServer(site);
  node.host.serve(port);
  await allowOnly(['till@east', 'scale@east']);
  await withdrawOneOfTwo(scene, { name, node }, allowOnly);
}

/** A client agent that reaches no server hands out no keys, and trusts other rights for an hour. */
async function cutOffClient(scene: Scene, waitsAnHour: boolean): Promise<void> {
  const server = firstServer(scene.primary);
  const app = await addClient(scene, scene.primary);
  const { holder } = await addUser(scene, 'web', app, server);
  // The tokens of the agent's own sidecars go on.
  await insist(scene, app, ['reach', '-remove', `${holder.port}`]);
  const key = await probe(scene, holder, 'private key');
  const request = { token: holder.token ?? '', method: 'GET', path: '/v1/agent/self' } as const;
  const works = async () => (await app.host.request(request)).status === 200;
  const ownRoute = { text: 'a request to the agent itself', works };
  await untilWorking(scene, [ownRoute]);
  separate(scene, [app], [server]);
  await scene.stage.pause(MINUTE_MS);
  await demand('fail', 'Without a server', [key]);
  await untilWorking(scene, [ownRoute]);
  if (!waitsAnHour) return;
  await scene.stage.pause(HOUR_MS);
  await demand('fail', 'After an hour without a server', [ownRoute]);
}

async function ownWork(scene: Scene, desk: Node, server: Node): Promise<readonly Probe[]> {
  const { holder } = await addUser(scene, 'till', desk, server);
  const uses = ['new call', 'open call', 'stale read'] as const;
  const probes: Probe[] = [];
  for (const use of uses) probes.push(await probe(scene, holder, use));
  await scene.stage.pause(10 * SECOND_MS);
  return probes;
}

async function keepWorking(scene: Scene, probes: readonly Probe[], forMs: number): Promise<void> {
  const stepMs = Math.min(forMs / 10, HOUR_MS);
  for (let overMs = stepMs; overMs <= forMs; overMs += stepMs) {
    await scene.stage.pause(stepMs);
    await demand('work', `After ${(overMs / HOUR_MS).toFixed(2)} hours`, probes);
  }
}

/** The hub withdraws a right that the place cannot hear of. `lifetime` is that of its certificates. */
async function withoutLine(scene: Scene, kind: 'site' | 'spoke', forMs: number, lifetime?: string) {
  const hub = firstServer(scene.primary);
  const place: Datacenter = await addDatacenter(scene, kind);
  const server = firstServer(place);
  if (lifetime !== undefined) await setLifetime(scene, place, lifetime);
  const other = await addUser(scene, 'web', hub, hub);
  const probes = await ownWork(scene, server, server);
  separate(scene, [server], [hub]);
  await other.deleteToken(hub);
  // The hub has nothing more to do in this play, and would double its cost.
  if (forMs > HOUR_MS) hub.retire();
  await keepWorking(scene, probes, forMs);
}

async function withFullDisk(scene: Scene): Promise<void> {
  const server = firstServer(scene.primary);
  await setLifetime(scene, scene.primary, '1h');
  const probes = await ownWork(scene, server, server);
  server.host.fillDisk();
  await keepWorking(scene, probes, 1.5 * HOUR_MS);
}

async function withoutLeader(scene: Scene, forMs: number, lifetime?: string): Promise<void> {
  const [leader, survivor, third] = await growToThree(scene);
  if (lifetime !== undefined) await setLifetime(scene, scene.primary, lifetime);
  const other = await addUser(scene, 'web', leader, leader);
  await other.deleteToken(leader);
  const probes = await ownWork(scene, survivor, survivor);
  for (const lost of [leader, third]) lost.retire();
  await keepWorking(scene, probes, forMs);
}

async function setLifetime(scene: Scene, place: Datacenter, LeafCertTTL: string): Promise<void> {
  const path = '/v1/connect/ca/configuration';
  const { Provider, Config } = JSON.parse((await answerOf(scene, place, { path })).text);
  const body = JSON.stringify({ Provider, Config: { ...Config, LeafCertTTL } });
  await answerOf(scene, place, { method: 'PUT', path, body });
}
