/** One place goes back to an image, on its own host or as a copy on another, and the operator deals with it. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { untilHealed } from '../checks/healing.ts';
import { Node } from '../node.ts';
import { answerOf, ask, demand, insist, nodeAt } from '../operator.ts';
import { type Datacenter, type Scene, Violation } from '../scene.ts';
import { demandRemedy, demandRevert, hasKey, untilKey } from './checks.ts';
import { cutNodes, powerOff, takeImage, writeImage } from './image.ts';

/** In this time neighbours have compared their histories, also a hub with a spoke that has just connected. */
export const COMPARED_MS = 25 * SECOND_MS;
/** In this time hosts have started and connected again, and have compared. */
export const CONNECTED_MS = 60 * SECOND_MS;
/** More than any place writes between its image and its revert. */
const OVERTAKING_WRITES = 200;

export interface Journey {
  readonly how: 'revert' | 'clone';
  /** What the other places do while the image starts. */
  readonly neighbours: 'run' | 'restart' | 'are off';
  /** Whether the image writes more than it has lost, and restarts, before it meets a neighbour. */
  readonly overtakes: boolean;
  /** After a revert. A clone is stopped, and its original started. */
  readonly remedy: 'consent' | 'restore';
}

/** `place` has one server, and shares the keys under its name with `replicas`. */
export async function sendBack(
  scene: Scene,
  place: Datacenter,
  replicas: readonly Datacenter[],
  journey: Journey,
): Promise<void> {
  scene.say(`${place.name} goes back: ${JSON.stringify(journey)}`);
  const original = nodeAt(scene, place);
  const others = scene.nodes.filter((node) => node !== original);
  const key = `${place.name}/later${scene.number()}`;
  const snapshot = `${original.host.home}/${scene.number()}.snap`;
  const image = await takeImage(original);
  await insist(scene, place, ['kv put', key, '1']);
  // A secondary that has replicated this stops when its primary goes back.
  await insist(scene, place, [
    'intention create',
    '-deny',
    '-ahead',
    `caller${scene.number()}`,
    'stock',
  ]);
  await untilKey(scene, replicas, key, 'there');
  await insist(scene, place, ['snapshot save', snapshot]);
  await scene.stage.pause(COMPARED_MS);

  const startOriginal = powerOff([original]);
  const startOthers = powerOff(journey.neighbours === 'run' ? [] : others);
  if (journey.neighbours === 'restart') startOthers();
  const isClone = journey.how === 'clone';
  const old = isClone
    ? new Node(scene, original, scene.stage.host(`copy${scene.number()}`))
    : original;
  const reconnect = cutNodes(scene, [old], journey.overtakes ? others : []);
  await writeImage(old, image);
  if (isClone) scene.beside(old.setUp([`-address=${old.host.address}`]));
  else startOriginal();
  await answerOf(scene, old, { path: '/v1/kv/?keys&consistent' });
  if (journey.overtakes) await overtake(scene, old);
  reconnect();
  if (journey.neighbours === 'are off') startOthers();
  await watchOldImage(scene, old, replicas, key);

  if (isClone) {
    old.retire();
    if (original.wanName !== undefined) scene.stage.name(original.wanName, original.host);
    startOriginal();
  } else await applyRemedy(scene, old, journey.remedy === 'restore' ? snapshot : undefined);
  const isKept = isClone || journey.remedy === 'restore';
  await untilHealed(scene);
  await untilKey(scene, [place, ...replicas], key, isKept ? 'there' : 'gone');
}

async function overtake(scene: Scene, old: Node): Promise<void> {
  const path = `/v1/kv/${old.datacenter.name}/busy`;
  for (let count = 0; count < OVERTAKING_WRITES; count += 1) {
    await answerOf(scene, old, { method: 'PUT', path, body: `${count}` });
  }
  old.host.signal('SIGKILL');
  await answerOf(scene, old, { path: `${path}?consistent` });
}

async function watchOldImage(
  scene: Scene,
  old: Node,
  replicas: readonly Datacenter[],
  key: string,
) {
  const { name, kind } = old.datacenter;
  const isSpoke = kind === 'spoke';
  for (const endMs = scene.stage.nowMs() + CONNECTED_MS; scene.stage.nowMs() < endMs;) {
    await scene.stage.pause(SECOND_MS);
    const write =
      isSpoke && (await ask(nodeAt(scene, scene.primary), 'PUT', `/v1/kv/x?dc=${name}`));
    if (write && write.status === 200)
      throw new Violation(`The old image of ${name} gets a write.`);
  }
  for (const replica of replicas) {
    if (!(await hasKey(scene, replica, key))) {
      throw new Violation(`${replica.name} has deleted the last copy of ${key} without consent.`);
    }
  }
  const pattern = new RegExp(`${name} has gone back in time`);
  const witnesses = old.datacenter === scene.primary ? replicas : [scene.primary];
  for (const at of [old, ...witnesses.map((one) => nodeAt(scene, one))]) {
    await demandRevert(scene, at, pattern);
  }
}

/** The only server of a spoke has no tunnel, so the consent is given on its host. */
async function applyRemedy(scene: Scene, old: Node, snapshot: string | undefined): Promise<void> {
  const { datacenter } = old;
  if (snapshot !== undefined) {
    const { stdout } = await insist(scene, old, ['snapshot restore', '-plan', snapshot]);
    const savesKeys = datacenter.kind === 'site' || /kv export.*"\w+\/" in /.test(stdout);
    demand(savesKeys, `the plan does not say to save the replicas: ${stdout}`);
    await demandRemedy(scene, old, /kv export/);
    await insist(scene, old, ['snapshot restore', snapshot]);
  } else {
    const line = ['federation accept-revert', '-yes', datacenter.name] as const;
    const { stdout } = await insist(scene, datacenter.kind === 'spoke' ? old : scene.primary, line);
    scene.say(stdout);
    const listsShare =
      datacenter.kind === 'site' || stdout.includes(`kv export ${datacenter.name}/`);
    demand(listsShare, 'the plan does not name the keys that are given up');
  }
}
