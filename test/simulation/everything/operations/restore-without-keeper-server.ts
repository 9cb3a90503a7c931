/** A datacenter is restored while a server of its keeper is off. It must not get an older copy. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import type { Operation } from '../operation.ts';
import { serversOf } from '../scene.ts';
import { backUpNow } from './back-up.ts';
import { loseAndRestore } from './restore.ts';

const OFF_MS = 30 * SECOND_MS;

export const restoreWithoutKeeperServer: Operation = (scene, places) => {
  const lost = scene.pick(
    places.all.filter(({ copies }) => copies && serversOf(copies.keeper).length > 2),
  );
  const keeper = lost?.copies?.keeper;
  if (!lost || !keeper) return undefined;
  return {
    text: `restores ${lost.name} while a server of ${keeper.name} is off`,
    async run() {
      const fromMs = await backUpNow(scene, lost);
      const newest = `${lost.newestBackup}.snap.age`;
      const holders = [];
      for (const server of serversOf(keeper)) {
        const files = await server.host.files.below(`${server.dataDir}/backups`);
        if (files.some((path) => path.endsWith(newest))) holders.push(server);
      }
      const off = scene.pick(holders);
      const release = off?.hold();
      off?.host.cutPower();
      scene.say(`${off?.name}, which has ${newest}, loses power for 30 s.`);
      await Promise.all([
        loseAndRestore(scene, lost, fromMs),
        scene.stage.pause(OFF_MS).then(release),
      ]);
    },
  };
};
