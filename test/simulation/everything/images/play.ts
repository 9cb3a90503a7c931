/** The plays in which hosts go back to old images, and the one in which nothing may look like that. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { untilHealed } from '../checks/healing.ts';
import { demandTwoHosts, keepOriginal } from '../faults/clone.ts';
import { Node } from '../node.ts';
import { backUpNow, sendCopies } from '../operations/back-up.ts';
import { addDatacenter, addNode, found } from '../operations/join.ts';
import { recordPrimary } from '../operations/promote.ts';
import { removeDatacenter } from '../operations/remove.ts';
import { loseAndRestore } from '../operations/restore.ts';
import { ask, demand, insist, nodeAt } from '../operator.ts';
import { type Datacenter, type Scene, Violation } from '../scene.ts';
import { playAccess, playRotated } from './access.ts';
import { demandRevert, untilKey, WENT_BACK } from './checks.ts';
import { COMPARED_MS, CONNECTED_MS, type Journey, sendBack } from './go-back.ts';
import { cutNodes, powerOff, takeImage, writeImage } from './image.ts';
import { playKeeper } from './keeper.ts';
import { playExpelled, playStolen } from './returning.ts';

const PLAYS = {
  primary: (scene) => playKind(scene, 'primary'),
  hub: (scene) => playKind(scene, 'hub'),
  spoke: (scene) => playKind(scene, 'spoke'),
  site: (scene) => playKind(scene, 'site'),
  removals: playRemovals,
  access: async (scene) => playAccess(scene, await foundEast(scene)),
  rotated: async (scene) => playRotated(scene, await foundEast(scene)),
  stolen: async (scene) => playStolen(scene, await foundEast(scene)),
  expelled: async (scene) => playExpelled(scene, await foundEast(scene)),
  keeper: async (scene) => playKeeper(scene, await foundEast(scene)),
  unseen: playUnseenCopy,
  ordinary: playOrdinaryDays,
} satisfies Record<string, (scene: Scene) => Promise<void>>;

export const IMAGE_PLAYS = Object.keys(PLAYS);

export function playImages(scene: Scene, name: string): Promise<void> {
  const play = new Map(Object.entries(PLAYS)).get(name);
  if (play === undefined) throw new Error(`--images takes one of ${IMAGE_PLAYS.join(', ')}.`);
  return Promise.race([play(scene), scene.violated]);
}

function foundEast(scene: Scene): Promise<Datacenter> {
  return found(scene, { name: 'east', kind: 'hub', token: '', nodes: [] });
}

async function shareOwnPrefix(scene: Scene, source: Datacenter, replicas: readonly Datacenter[]) {
  await insist(scene, source, ['kv put', `${source.name}/first`, '1']);
  for (const { name } of replicas)
    await insist(scene, source, ['kv share', `${source.name}/`, name]);
  await untilKey(scene, replicas, `${source.name}/first`, 'there');
}

/** Any six seeds in a row play each state of the neighbours, with and without overtaking. */
function chooseJourney(how: Journey['how'], number: number): Journey {
  return {
    how,
    neighbours: (['run', 'restart', 'are off'] as const)[number % 3] ?? 'run',
    overtakes: number % 2 === 1,
    remedy: number % 4 < 2 ? 'consent' : 'restore',
  };
}

async function playKind(scene: Scene, kind: 'primary' | 'hub' | 'spoke' | 'site'): Promise<void> {
  const east = await foundEast(scene);
  const place = kind === 'primary' ? east : await addDatacenter(scene, kind);
  if (place === east) await addDatacenter(scene, 'site');
  if (place === east && scene.seed % 5 !== 1) await addDatacenter(scene, 'spoke');
  const replicas = kind === 'site' ? [] : scene.datacenters.filter((one) => one !== place);
  await shareOwnPrefix(scene, place, replicas);
  await untilHealed(scene);
  await sendBack(scene, place, replicas, chooseJourney('revert', scene.seed));
  await sendBack(scene, place, replicas, chooseJourney('clone', scene.seed + 1));
}

/** A hub goes back to before the removal of a site. With an even seed, a spoke knows of that removal. */
async function playRemovals(scene: Scene): Promise<void> {
  const east = await foundEast(scene);
  const removed = await addDatacenter(scene, 'site');
  const witness = await addDatacenter(scene, scene.seed % 2 === 0 ? 'spoke' : 'site');
  await untilHealed(scene);
  const hub = nodeAt(scene, east);
  const image = await takeImage(hub);
  await removeDatacenter(scene, removed);
  await scene.stage.pause(COMPARED_MS);
  const start = powerOff([hub]);
  await writeImage(hub, image);
  start();
  await scene.stage.pause(CONNECTED_MS + COMPARED_MS);
  const connected = witness.kind === 'site' ? removed : witness;
  await demandRevert(scene, hub, new RegExp(`may be undone. Connected since: .*${connected.name}`));
  await insist(scene, hub, ['federation accept-revert', '-yes', 'east']);
  if (witness.kind === 'site') await removeDatacenter(scene, removed);
  await untilHealed(scene);
}

/** The hub is off while a spoke is copied and goes on, and then meets the copy first. It cannot know better. */
async function playUnseenCopy(scene: Scene): Promise<void> {
  const east = await foundEast(scene);
  const spoke = await addDatacenter(scene, 'spoke');
  await shareOwnPrefix(scene, spoke, [east]);
  await untilHealed(scene);
  const original = nodeAt(scene, spoke);
  const copy = new Node(scene, original, scene.stage.host('copy'));
  cutNodes(scene, [copy], [original]);
  const startHub = powerOff(east.nodes);
  await writeImage(copy, await takeImage(original));
  await insist(scene, original, ['kv put', `${spoke.name}/unseen`, '1']);
  const startOriginal = powerOff([original]);
  startHub();
  scene.beside(copy.setUp([`-address=${copy.host.address}`]));
  await scene.stage.pause(CONNECTED_MS).then(startOriginal);
  await scene.stage.pause(COMPARED_MS);
  await demandTwoHosts(scene, original);
  demand(await keepOriginal(scene, original, copy), 'the second host does not know of its refusal');
  await untilHealed(scene);
  await untilKey(scene, [spoke, east], `${spoke.name}/unseen`, 'there');
}

async function playOrdinaryDays(scene: Scene): Promise<void> {
  const east = await foundEast(scene);
  const west = await addDatacenter(scene, 'hub');
  const small = await addDatacenter(scene, scene.seed % 2 === 0 ? 'spoke' : 'site');
  for (let more = 0; more < 2; more += 1) await addNode(scene, west, 'server');
  await sendCopies(scene, small, east);
  await sendCopies(scene, east, west);
  await shareOwnPrefix(scene, east, [west, small]);
  await shareOwnPrefix(scene, west, [east]);
  await untilHealed(scene);
  scene.beside(forbidAlarms(scene));
  const goOn = async (): Promise<void> => {
    await untilHealed(scene);
    const key = `day${scene.number()}`;
    for (const one of scene.datacenters)
      await insist(scene, one, ['kv put', `${one.name}/${key}`, '1']);
    await untilKey(scene, [west, small], `east/${key}`, 'there');
    await scene.stage.pause(COMPARED_MS);
  };
  const oneOfThree = nodeAt(scene, west);
  const image = await takeImage(oneOfThree);
  const backedUpMs = await backUpNow(scene, small);
  for (const server of west.nodes) {
    powerOff([server])();
    await untilHealed(scene);
  }
  await goOn();
  const start = powerOff(scene.nodes);
  await writeImage(oneOfThree, image);
  start();
  await goOn();
  for (const { host } of [...east.nodes, ...west.nodes]) {
    // A clock that jumps ahead makes a leader begin another epoch.
    const setBack = host.shiftClock(90 * SECOND_MS);
    await scene.stage.pause(5 * SECOND_MS).then(setBack);
  }
  await loseAndRestore(scene, small, backedUpMs);
  for (const next of [west, east]) {
    await insist(scene, next, ['federation promote', '-yes', next.name]);
    recordPrimary(scene, next);
    const savers = scene.datacenters.map((one) => nodeAt(scene, one));
    const file = `${scene.number()}.snap`;
    for (const at of savers) await insist(scene, at, ['snapshot save', `${at.host.home}/${file}`]);
    await goOn();
    for (const at of savers)
      await insist(scene, at, ['snapshot restore', `${at.host.home}/${file}`]);
  }
  const fromMs = await backUpNow(scene, east);
  powerOff(east.nodes)();
  await goOn();
  await loseAndRestore(scene, east, fromMs);
  await goOn();
}

/** A false alarm lasts at least until the next comparison, which is four seconds later. */
async function forbidAlarms(scene: Scene): Promise<never> {
  for (;;) {
    await scene.stage.pause(3 * SECOND_MS);
    const askers = scene.datacenters.filter((one) => one === scene.primary || one.kind === 'site');
    for (const node of askers.flatMap(({ nodes }) => nodes.slice(0, 1))) {
      const { text } = await ask(node, 'GET', '/v1/federation/status');
      if (text.includes(WENT_BACK) || text.includes('server.cloned')) {
        throw new Violation(`${node.name} shows a false alarm: ${text}`);
      }
    }
  }
}
