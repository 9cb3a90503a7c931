/** While a node is off, one of the files that the manual says it repairs is emptied, cut or changed. */

import { onHost } from './victim.ts';

const REPAIRED =
  /^(node-id|(federation|services|checks)\/[^/]+|serf\/.*|raft\/log-end|history\/index\.json)$/;

export const damagedFile = onHost(
  async (node, scene) => {
    const { host, dataDir } = node;
    const release = node.hold();
    host.signal('SIGKILL');
    const all = (await host.files.below(dataDir)).map((path) => path.slice(dataDir.length + 1));
    const repaired = all.filter((name) => REPAIRED.test(name));
    const folder = scene.pick(['services/', 'federation/', '']) ?? '';
    const name = scene.pick(repaired.filter((one) => one.startsWith(folder)));
    const bytes = name && (await host.files.read(`${dataDir}/${name}`));
    if (!bytes) return ['is killed', release];
    const middle = bytes.length >> 1;
    const [how, damaged] = scene.pick([
      ['emptied', bytes.subarray(0, 0)],
      ['cut short', bytes.subarray(0, middle)],
      [
        'overwritten in its middle',
        Buffer.from(bytes).fill(0, middle, Math.min(bytes.length, middle + 8)),
      ],
    ] as const) ?? ['left', bytes];
    await host.files.write(`${dataDir}/${name}`, damaged);
    return [`is killed, and its file ${name} is ${how}`, release];
  },
  ({ isReady }) => isReady,
);
