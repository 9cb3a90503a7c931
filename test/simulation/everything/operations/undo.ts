/** Keys are deleted by mistake, and `history undo` puts them back. */

import type { Operation } from '../operation.ts';
import { answerOf, attempt, demand, insist } from '../operator.ts';

const KEYS = ['a', 'b', 'c'];

export const undo: Operation = (scene, places) => {
  const datacenter = scene.pick(places.all);
  if (datacenter === undefined) return undefined;
  const prefix = `settings${scene.number()}/`;
  return {
    text: `deletes ${prefix} in ${datacenter.name}, and undoes that`,
    async run() {
      for (const key of KEYS) await insist(scene, datacenter, ['kv put', prefix + key, key]);
      await insist(scene, datacenter, ['kv delete', '-recurse', '-if-exists', prefix]);
      let id = '';
      await scene.until(`Finding the deletion of ${prefix} in the history`, async () => {
        const flags = ['-format=json', `-datacenter=${datacenter.name}`, `-prefix=${prefix}`];
        const { stdout, stderr } = await attempt(scene, datacenter, ['history', ...flags]);
        const changes: readonly { ID: string; Action: string }[] = JSON.parse(stdout || '[]');
        // 126.1 is the first change of the write 126.
        id = changes.find(({ Action }) => Action === 'deleted')?.ID.split('.')[0] ?? '';
        return id === '' ? stdout + stderr : undefined;
      });
      await insist(scene, datacenter, ['history undo', '-yes', id]);
      for (const key of KEYS) {
        const path = `/v1/kv/${prefix}${key}?raw&consistent`;
        const { text } = await answerOf(scene, datacenter, { path });
        demand(text === key, `after the undo, ${prefix}${key} is "${text}"`);
      }
    },
  };
};
