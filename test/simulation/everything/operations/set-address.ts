/** The only gateway of a hub gets another DNS name. Those that only dial out are told the new one. */

import { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { insist, setUp } from '../operator.ts';
import { serversOf } from '../scene.ts';
import { replace } from './replace.ts';

export const setAddress: Operation = (scene) => {
  const hubs = scene.members.filter(({ kind }) => kind === 'hub').map(serversOf);
  const old = scene.pick(hubs.filter(({ length }) => length === 1).flat());
  if (old === undefined) return undefined;
  const { datacenter: hub, host } = old;
  const dialers = scene.datacenters.filter(({ kind, partner }) =>
    kind === 'site' ? partner === hub : kind === 'spoke' && hub === scene.primary,
  );
  return {
    text: `gives the gateway of ${hub.name} another address`,
    async run() {
      const number = scene.number();
      const node = new Node(scene, { ...old, wanName: `moved${number}.example` }, host);
      scene.stage.name(old.wanName ?? '', scene.stage.host(`vacant${number}`));
      const start = async () => void (await setUp(scene, node, node.place));
      await replace(scene, [old], node, () => false, start);
      for (const dialer of dialers) {
        await insist(scene, dialer, ['federation set-address', hub.name, node.wanAddress ?? '']);
      }
    },
  };
};
