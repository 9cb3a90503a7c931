/** The disk image of the only server of a spoke is started a second time, in another network. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { Node } from '../node.ts';
import { serversOf } from '../scene.ts';
import { cutBothWays } from './cut.ts';
import { onHost } from './victim.ts';

/** Of two hosts that first dial within 15 s, the manual does not promise which one is admitted. */
const HEAD_START_MS = 20 * SECOND_MS;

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
  scene.beside(
    stage.pause(HEAD_START_MS).then(() => copy.setUp([`-address=${copy.host.address}`])),
  );
  const text = `is copied to ${copy.host.name}, which starts 20 s later`;
  return [text, () => copy.retire(), 2 * HEAD_START_MS];
}, isOnlyServerOfSpoke);
