/** A datacenter shares a prefix of keys with another one, and changes the keys meanwhile. */

import type { Operation } from '../operation.ts';
import { ask, insist, nodeAt } from '../operator.ts';

export const share: Operation = (scene, places) => {
  const replica = scene.pick(places.all);
  const source = replica?.partner ?? scene.pick(scene.members.filter((one) => one !== replica));
  if (!source || !replica) return undefined;
  const prefix = `prices${scene.number()}/`;
  const doubt = async (): Promise<string | undefined> => {
    if (![source, replica].every((one) => scene.datacenters.includes(one))) return undefined;
    const { text } = await ask(nodeAt(scene, replica), 'GET', `/v1/kv/${prefix}?keys`);
    const isEqual = text.replaceAll(/\s/g, '') === JSON.stringify([`${prefix}b`, `${prefix}c`]);
    return isEqual ? undefined : `${replica.name} has ${text || 'none'}`;
  };
  return {
    text: `shares ${prefix} of ${source.name} with ${replica.name}`,
    isUndisturbing: true,
    async run() {
      for (const key of ['a', 'b']) await insist(scene, source, ['kv put', prefix + key, '1']);
      await insist(scene, source, ['kv share', prefix, replica.name]);
      await insist(scene, source, ['kv put', `${prefix}c`, '1']);
      await insist(scene, source, ['kv delete', '-if-exists', `${prefix}a`]);
      scene.claims.set(prefix, { text: `${prefix} is shared with ${replica.name}`, doubt });
    },
  };
};
