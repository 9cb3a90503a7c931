/** While a node is off, one of the files that the manual says it repairs is emptied, cut or changed. */

import type { Node } from '../node.ts';
import type { Fault } from '../operation.ts';
import type { Scene } from '../scene.ts';
import { onHost } from './victim.ts';

export const damagedRegistration = damageOf(/^(services|checks)\/[^/]+$/);

export const damagedFile = damageOf(
  /^(node-id|federation\/[^/]+|serf\/.*|raft\/log-end|history\/index\.json)$/,
);

/** `names` matches paths within the data directory. */
function damageOf(names: RegExp): Fault {
  return onHost(
    async (node, scene) => {
      const release = node.hold();
      node.host.signal('SIGKILL');
      return [`is killed${await damage(scene, node, names)}`, release];
    },
    ({ isReady }) => isReady,
  );
}

async function damage(scene: Scene, { host, dataDir }: Node, names: RegExp): Promise<string> {
  const all = (await host.files.below(dataDir)).map((path) => path.slice(dataDir.length + 1));
  const name = scene.pick(all.filter((one) => names.test(one)));
  const bytes = name && (await host.files.read(`${dataDir}/${name}`));
  if (!bytes) return '';
  const middle = bytes.length >> 1;
  const damages = {
    emptied: bytes.subarray(0, 0),
    'cut short': bytes.subarray(0, middle),
    'partly zeroed': Buffer.from(bytes).fill(0, middle, Math.min(bytes.length, middle + 8)),
  };
  const [how, damaged] = scene.pick(Object.entries(damages)) ?? ['kept', bytes];
  await host.files.write(`${dataDir}/${name}`, damaged);
  return `, and its file ${name} is ${how}`;
}
