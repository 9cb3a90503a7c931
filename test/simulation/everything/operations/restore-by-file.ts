/** A fleet's file asks for backups of a site, which is then lost, and restored with the key of its group. */

import { applyFleet, isInFile } from '../fleets.ts';
import type { Operation } from '../operation.ts';
import { ask, demand, insist, nodeAt } from '../operator.ts';
import { backUpNow } from './back-up.ts';
import { loseAndRestore } from './restore.ts';

export const restoreByFile: Operation = (scene, places) => {
  const site = scene.pick(places.all.filter((one) => !isInFile(scene, one)));
  const hub = site?.partner;
  if (!site || !hub) return undefined;
  const readStatus = async () =>
    (await ask(nodeAt(scene, site), 'GET', '/v1/operator/backups/status')).text;
  const awaitKeys = (count: number) =>
    scene.until(`${count} recovery keys in ${site.name}`, async () => {
      const text = await readStatus();
      return text.includes(`"RecoveryKeys":${count},`) ? undefined : text;
    });
  return {
    text: `restores ${site.name} from the backups that a fleet's file asks for`,
    async run() {
      const [desk, own] = [nodeAt(scene, hub), site.copies];
      const file = `${desk.host.home}/${scene.number()}.key`;
      let printed = '';
      // This command asks no agent, so it takes none of the flags that `insist` adds.
      await scene.until('Making the key of a group', async () => {
        const made = await desk.host.run(['backup', 'new-key', `-recovery-key=${file}`]);
        printed = made.stdout;
        return made.exit === 0 ? undefined : made.stderr;
      });
      const recoveryKey = (await desk.host.files.read(file)) ?? Buffer.alloc(0);
      const shops = { sites: [site.name], backup_recipient: /age1\w+/.exec(printed)?.[0] };
      await applyFleet(scene, hub, { group: { shops } });
      await awaitKeys(own ? 2 : 1);
      site.copies = { keeper: hub, recoveryKey };
      const fromMs = await backUpNow(scene, site);
      const { stdout } = await insist(scene, hub, ['backup how-to-restore', site.name]);
      const signer = /-signer=(\w+)/.exec(stdout)?.[1] ?? '';
      demand(signer !== '', `"backup how-to-restore" has said only:\n${stdout}`);
      site.copies = { keeper: hub, recoveryKey, signer };
      await loseAndRestore(scene, site, fromMs);
      await applyFleet(scene, hub, { group: { shops: { sites: [site.name] } } });
      await awaitKeys(own ? 1 : 0);
      await applyFleet(scene, hub);
      if (own === undefined) delete site.copies;
      else site.copies = own;
    },
  };
};
