/** The disk image of the only server of a spoke is started a second time, in another network. */

import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { problemsAt, textOfProblems } from '../checks/status.ts';
import { Node } from '../node.ts';
import { serve } from '../operations/expose.ts';
import { ask, nodeAt } from '../operator.ts';
import { type Scene, serversOf, Violation } from '../scene.ts';
import { cutBothWays } from './cut.ts';
import { onHost } from './victim.ts';

/** Of two hosts that first dial within 15 s, the manual does not promise which one is admitted. */
const HEAD_START_MS = 20 * SECOND_MS;
/** A hub has stored the stamp of a spoke this long after both have started. */
const STAMPED_MS = 30 * SECOND_MS;

function isOnlyServerOfSpoke({ datacenter, role, isReady }: Node): boolean {
  const isAlone = role === 'server' && serversOf(datacenter).length === 1;
  return datacenter.kind === 'spoke' && isAlone && isReady;
}

export const clone = onHost(async (original, scene) => {
  const { stage } = scene;
  const { datacenter, dataDir, host } = original;
  const copy = new Node(scene, original, stage.host(`copy${scene.number()}`));
  cutBothWays(
    stage,
    [copy.host],
    datacenter.nodes.map((node) => node.host),
  );
  const release = original.hold();
  host.signal('SIGKILL');
  for (const path of await host.files.below(dataDir)) {
    const content = (await host.files.read(path)) ?? '';
    await copy.host.files.write(copy.dataDir + path.slice(dataDir.length), content);
  }
  release();
  const text = `is copied to ${copy.host.name}, which is started later`;
  return [text, () => copy.retire(), startLater(scene, original, copy)];
}, isOnlyServerOfSpoke);

/**
 * The copy starts whatever else has failed. Its image lacks only what the original has done since its
 * restart, so no neighbour can tell the two apart before it has seen that. If the primary has surely seen
 * it, the copy must never get a write. Otherwise it must be reported once both have connected. Every third
 * seed starts the copy early, and the others give the primary time, so that both demands are tried.
 */
async function startLater(scene: Scene, original: Node, copy: Node): Promise<void> {
  const doesPrimaryRun = () => serversOf(scene.primary).some(({ isReady }) => isReady);
  let missedAtMs = 0;
  const watchPrimary = (): boolean => {
    if (!doesPrimaryRun()) missedAtMs = scene.stage.nowMs();
    return true;
  };
  const isEarly = scene.seed % 3 === 0;
  if (isEarly) await scene.stage.pause(STAMPED_MS * scene.random.float() ** 2);
  const wasCalm = !isEarly && (await runsUndisturbed(scene, original, watchPrimary, STAMPED_MS));
  if (!original.datacenter.nodes.includes(original)) return;
  const fromMs = scene.stage.nowMs();
  await runBoth(scene, original, copy);
  if (wasCalm && fromMs - missedAtMs >= STAMPED_MS) return;
  if (await runsUndisturbed(scene, original, doesPrimaryRun, HEAD_START_MS)) {
    const [now, then] = await Promise.all([original, copy].map(readAuthority));
    await (now === then ? demandTwoHosts(scene, original) : demandShutOut(scene, copy));
  }
  if (await keepOriginal(scene, original, copy)) {
    scene.losses.push({ datacenter: original.datacenter, fromMs, untilMs: scene.stage.nowMs() });
  }
}

async function readAuthority({ host, dataDir }: Node): Promise<string | undefined> {
  return (await host.files.read(`${dataDir}/federation/ca.pem`))?.toString();
}

/** A copy that has missed a rotation cannot prove the name of its spoke any more, so no hub can report it. */
async function demandShutOut({ primary }: Scene, copy: Node): Promise<void> {
  const { status } = await ask(copy, 'GET', `/v1/catalog/nodes?dc=${primary.name}`);
  if (status === 200) throw new Violation(`${copy.host.name} reads from ${primary.name}.`);
}

export async function demandTwoHosts(scene: Scene, { datacenter }: Node): Promise<void> {
  const problems = await problemsAt(scene, nodeAt(scene, scene.primary));
  if (problems.some(({ Key }) => Key === `server.cloned:${datacenter.name}`)) return;
  throw new Violation(
    `Two hosts run as ${datacenter.name} unreported:\n${textOfProblems(problems)}`,
  );
}

/** Follows the remedy of `server.cloned`, and resolves with whether the copy had taken the original's place. */
export async function keepOriginal(scene: Scene, original: Node, copy: Node): Promise<boolean> {
  copy.retire();
  const record = await original.host.files.read(`${original.dataDir}/federation/node.json`);
  if (!record?.includes('refusedAsCopyBy')) return false;
  scene.say(`${original.host.name} is taken for the copy, and is started with -take-over.`);
  original.restartWith(['-take-over']);
  return true;
}

async function runBoth(scene: Scene, original: Node, copy: Node): Promise<void> {
  for (const route of scene.routes) if (route.to === original) serve({ ...route, to: copy });
  scene.say(`${copy.host.name} starts.`);
  original.freshCopy = copy;
  scene.beside(copy.setUp([`-address=${copy.host.address}`]));
  const isFoundOut = await runsUndisturbed(scene, original, () => copy.isReady, HEAD_START_MS);
  original.freshCopy = undefined;
  if (!isFoundOut) return;
  scene.say(`${original.host.name} is off for 20 s, while its copy runs.`);
  const release = original.hold();
  original.host.signal('SIGKILL');
  await scene.stage.pause(HEAD_START_MS).then(release);
}

/**
 * Resolves with whether the original has been ready, and `holds` true, for `durationMs` without
 * another fault. The original may be lost first.
 */
async function runsUndisturbed(
  scene: Scene,
  original: Node,
  holds: () => boolean,
  durationMs: number,
): Promise<boolean> {
  const isCalm = () => original.isReady && holds() && scene.faults.open === 1;
  const endMs = scene.stage.nowMs() + 2 * MINUTE_MS;
  for (let calmMs = 0; calmMs < durationMs; calmMs = isCalm() ? calmMs + SECOND_MS : 0) {
    if (scene.stage.nowMs() > endMs || !original.datacenter.nodes.includes(original)) return false;
    await scene.stage.pause(SECOND_MS);
  }
  return true;
}
