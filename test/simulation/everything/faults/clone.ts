/** The disk image of the only server of a spoke is started a second time, in another network. */

import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { Node } from '../node.ts';
import { serve } from '../operations/expose.ts';
import { type Scene, serversOf } from '../scene.ts';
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
 * A copy that lacks nothing that the primary has seen looks like a restart, as the manual says. So the
 * primary first sees the restarted original. From then on, the hubs may be off or be restored.
 */
async function startLater(scene: Scene, original: Node, copy: Node): Promise<void> {
  const doesPrimaryRun = () => serversOf(scene.primary).some(({ isReady }) => isReady);
  if (!(await runsUndisturbed(scene, original, doesPrimaryRun, STAMPED_MS))) return;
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
