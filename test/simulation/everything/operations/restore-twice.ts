/** A restored datacenter is lost again, and is restored from a copy that it has made by itself. */

import type { Operation } from '../operation.ts';
import { answerOf } from '../operator.ts';
import { backUpNow } from './back-up.ts';
import { loseAndRestore } from './restore.ts';

export const restoreTwice: Operation = (scene, places) => {
  const lost = scene.pick(places.all.filter(({ copies }) => copies !== undefined));
  if (lost === undefined) return undefined;
  return {
    text: `restores ${lost.name} twice`,
    async run() {
      const fromMs = await backUpNow(scene, lost);
      await loseAndRestore(scene, lost, fromMs, 'its name');
      await scene.until(`An automatic backup of ${lost.name}`, async () => {
        const { text } = await answerOf(scene, lost, { path: '/v1/operator/backups/status' });
        const name = /([\w-]+)\.snap\.age/.exec(text)?.[1] ?? '';
        if (indexOf(name) <= indexOf(lost.newestBackup)) return `there is no new copy: ${text}`;
        lost.newestBackup = name;
        return undefined;
      });
      await loseAndRestore(scene, lost, fromMs);
    },
  };
};

/** The name of a backup ends with its raft index. */
function indexOf(name = ''): number {
  return Number(name.split('-').at(-1));
}
