/** An image that lacks the latest copies of a neighbour's backups. */

import { untilHealed } from '../checks/healing.ts';
import { backUpNow, sendCopies } from '../operations/back-up.ts';
import { addDatacenter } from '../operations/join.ts';
import { insist, nodeAt } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';
import { saveAndRevert } from './access.ts';
import { COMPARED_MS, CONNECTED_MS } from './go-back.ts';
import { takeImage } from './image.ts';

/** The status of the owner, a site or a spoke, goes on showing its last copy. So the keeper must get one again. */
export async function playKeeper(scene: Scene, east: Datacenter): Promise<void> {
  const hub = nodeAt(scene, east);
  const owner = await addDatacenter(scene, scene.seed % 2 === 0 ? 'spoke' : 'site');
  await sendCopies(scene, owner, east);
  await untilHealed(scene);
  await scene.stage.pause(2 * CONNECTED_MS);
  const image = await takeImage(hub);
  await insist(scene, hub, ['kv put', 'later', '1']);
  await scene.stage.pause(COMPARED_MS);
  await backUpNow(scene, owner);
  const lost = owner.newestBackup ?? '';
  const snapshot = await saveAndRevert(scene, hub, image);
  await insist(scene, hub, ['snapshot restore', snapshot]);
  await untilHealed(scene);
  await scene.stage.pause(CONNECTED_MS);
  await scene.until('The replacement of the lost copy', async () => {
    const { stdout } = await insist(scene, hub, ['backup list', '-json']);
    const kept: readonly { Name: string; Of: string }[] = JSON.parse(stdout);
    const isReplaced = kept.some(({ Name, Of }) => Of === owner.name && Name > lost);
    return isReplaced ? undefined : `east has nothing as late as ${lost}`;
  });
}
