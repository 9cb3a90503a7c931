/**
 * A running datacenter goes back to a snapshot. Expulsions and rotations since then must stay, and the
 * others must go on replicating, also if the clocks of its servers differ by some seconds.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { checkWrites } from '../checks/writes.ts';
import type { Operation } from '../operation.ts';
import { answerOf, ask, demand, insist, nodeAt } from '../operator.ts';
import { type Scene, serversOf } from '../scene.ts';
import { expel } from './expel.ts';
import { rotate } from './rotate.ts';

const SKEW_MS_MAX = 5 * SECOND_MS;
const RESTORES_IN_GROUPS = 3;

export const goBack: Operation = (scene, places) => {
  const datacenter = scene.pick(places.all);
  if (datacenter === undefined) return undefined;
  return {
    text: `takes a snapshot of ${datacenter.name}, and goes back to it`,
    async run() {
      const saver = nodeAt(scene, datacenter);
      const [name, key] = [`${scene.number()}.snap`, `later${scene.number()}`];
      const fromMs = scene.stage.nowMs();
      await insist(scene, saver, ['snapshot save', `${saver.host.home}/${name}`]);
      const snapshot = await saver.host.files.read(`${saver.host.home}/${name}`);
      await insist(scene, datacenter, ['kv put', key, '1']);
      if (scene.afterBackup) await scene.afterBackup(datacenter);
      const meanwhile = scene.pick([expel, rotate, undefined])?.(scene, places);
      if (meanwhile) scene.say(`Meanwhile the operator ${meanwhile.text}.`);
      await meanwhile?.run();

      const node = nodeAt(scene, datacenter);
      const file = `${node.host.home}/${name}`;
      await scene.until(`Copying ${name}`, () =>
        node.host.files.write(file, snapshot ?? '').then(() => undefined, String),
      );
      const servers = serversOf(datacenter);
      const shifts = (servers.length > 1 ? servers : []).map(({ host }) =>
        host.shiftClock(scene.random.between(0, SKEW_MS_MAX)),
      );
      // What goes wrong between a leader and its followers is a race, so a group is restored several times.
      for (let round = shifts.length > 0 ? RESTORES_IN_GROUPS : 1; round > 0; round -= 1) {
        await insist(scene, node, ['snapshot restore', file]);
        if (datacenter === scene.primary) await untilReplicated(scene);
      }
      for (const undo of shifts) undo();
      scene.losses.push({ datacenter, fromMs, untilMs: scene.stage.nowMs() });
      const { status } = await answerOf(scene, datacenter, { path: `/v1/kv/${key}?consistent` });
      demand(status === 404, `${datacenter.name} still has ${key}, which the snapshot lacks`);
      await checkWrites(scene, datacenter);
    },
  };
};

/** Demands that a new config entry of the primary reaches every secondary, without any remedy. */
async function untilReplicated(scene: Scene): Promise<void> {
  const Name = `restored${scene.number()}`;
  const body = JSON.stringify({ Kind: 'service-defaults', Name });
  await answerOf(scene, scene.primary, { method: 'PUT', path: '/v1/config', body });
  const path = `/v1/config/service-defaults/${Name}?stale`;
  for (const secondary of scene.members.slice(1)) {
    await scene.until(`The replication to ${secondary.name} after the restore`, async () => {
      const { status, text } = await ask(nodeAt(scene, secondary), 'GET', path);
      return status === 200 ? undefined : `${status} ${text}`;
    });
  }
}
