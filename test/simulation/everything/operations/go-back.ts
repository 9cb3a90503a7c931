/** A running datacenter goes back to a snapshot. Expulsions and rotations since then must stay. */

import { checkWrites } from '../checks/writes.ts';
import type { Operation } from '../operation.ts';
import { answerOf, demand, insist, nodeAt } from '../operator.ts';
import { expel } from './expel.ts';
import { rotate } from './rotate.ts';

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
      const meanwhile = scene.pick([expel, rotate, undefined])?.(scene, places);
      if (meanwhile) scene.say(`Meanwhile the operator ${meanwhile.text}.`);
      await meanwhile?.run();

      const node = nodeAt(scene, datacenter);
      const file = `${node.host.home}/${name}`;
      await scene.until(`Copying ${name}`, () =>
        node.host.files.write(file, snapshot ?? '').then(() => undefined, String),
      );
      await insist(scene, node, ['snapshot restore', file]);
      scene.losses.push({ datacenter, fromMs, untilMs: scene.stage.nowMs() });
      const { status } = await answerOf(scene, datacenter, { path: `/v1/kv/${key}?consistent` });
      demand(status === 404, `${datacenter.name} still has ${key}, which the snapshot lacks`);
      await checkWrites(scene, datacenter);
    },
  };
};
