// Two clusters of mobius peer over their server ports, with the same names in both.

import { afterAll, test } from 'vitest';
import { exchange, peer, peerServer, started, unpeer } from '../peer-lab.ts';
import { temporaryFolder } from '../program.ts';

const GROUP = 80;
const folder = temporaryFolder();
const east = peerServer(folder.path, '', [GROUP, 1], { bootstrap: true });
const west = peerServer(folder.path, '', [GROUP, 2], { bootstrap: true });

afterAll(async () => {
  await Promise.all([east.kill(), west.kill()]);
  folder.remove();
});

test('each imports from the other until one deletes the peering', async () => {
  await started(east, west);
  await peer(east, west);
  await exchange(east, west, 10);
  await unpeer(west, 'to-a', east, 'to-b');
});
