/** A datacenter gets a keeper, which stores encrypted copies of its backups. */

import type { Operation } from '../operation.ts';
import { ask, demand, insist, nodeAt } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';

export const backUp: Operation = (scene, places) => {
  const owner = scene.pick(places.all);
  const keeper = owner?.partner ?? scene.pick(scene.members.filter((one) => one !== owner));
  if (!owner || !keeper) return undefined;
  if (owner.copies === undefined) {
    const text = `lets ${keeper.name} keep the backups of ${owner.name}`;
    return { text, isUndisturbing: true, run: () => sendCopies(scene, owner, keeper) };
  }
  return {
    text: `backs ${owner.name} up`,
    isUndisturbing: true,
    run: async () => void (await backUpNow(scene, owner)),
  };
};

export async function sendCopies(scene: Scene, owner: Datacenter, keeper: Datacenter) {
  const node = nodeAt(scene, owner);
  const file = `${node.host.home}/${owner.name}.key`;
  await insist(scene, node, ['backup to', '-replace-key', `-recovery-key=${file}`, keeper.name]);
  const recoveryKey = await node.host.files.read(file);
  demand(recoveryKey !== undefined, `"backup to" has left no ${file}`);
  owner.copies = { keeper, recoveryKey: recoveryKey as Buffer };
  scene.claims.set(`copies of ${owner.name}`, {
    text: `the backups of ${owner.name} go to ${keeper.name}`,
    doubt: async () => {
      if (owner.copies?.keeper !== keeper || !scene.datacenters.includes(owner)) return undefined;
      const { text } = await ask(nodeAt(scene, owner), 'GET', '/v1/operator/backups/status');
      return text.includes(`datacenter:${keeper.name}`) ? undefined : text;
    },
  });
}

/** Resolves with the time before which all acknowledged writes are in the backup. */
export async function backUpNow(scene: Scene, owner: Datacenter): Promise<number> {
  const beganMs = scene.stage.nowMs();
  const { stdout } = await insist(scene, owner, ['backup now']);
  const store = owner.copies ? `datacenter:${owner.copies.keeper.name}` : 'local';
  const name = new RegExp(`^${store} +saved and verified (\\S+?)\\.snap`, 'm').exec(stdout)?.[1];
  demand(name !== undefined, `"backup now" has left out ${store}:\n${stdout}`);
  owner.newestBackup = name ?? '';
  if (scene.afterBackup) await scene.afterBackup(owner);
  return beganMs;
}
