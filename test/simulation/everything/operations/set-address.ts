/** The only gateway of a hub gets another DNS name. Those that only dial out are told the new one. */

import { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { answerOf, ask, attempt, nodeAt, setUp } from '../operator.ts';
import { type Datacenter, type Scene, serversOf } from '../scene.ts';
import { replace } from './replace.ts';

export const setAddress: Operation = (scene, places) => {
  const hubs = places.all.map(serversOf);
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
      for (const dialer of dialers) await tellAddress(scene, dialer, node);
      if (hub !== scene.primary) return;
      for (const other of await unknownHubs(scene)) await tellAddress(scene, other, node);
    },
  };
};

/** The primary cannot tell a new hub whose gateway it had not stored yet. `federation explain` says so there. */
async function unknownHubs(scene: Scene): Promise<readonly Datacenter[]> {
  const path = '/v1/internal/federation-states/mesh-gateways';
  const { text } = await answerOf(scene, scene.primary, { path });
  const known: Readonly<Record<string, readonly unknown[] | null>> = JSON.parse(text);
  return scene.members.slice(1).filter(({ kind, name }) => kind === 'hub' && !known[name]?.length);
}

/** The command refuses while the hub is reached: through another hub, or before the move is noticed. */
function tellAddress(scene: Scene, dialer: Datacenter, { datacenter: hub, wanAddress = '' }: Node) {
  return scene.until(`Telling ${dialer.name} the new address of ${hub.name}`, async () => {
    scene.commandBegins();
    const line = ['federation set-address', hub.name, wanAddress] as const;
    const { exit, stderr } = await attempt(scene, dialer, line);
    if (exit === 0) return undefined;
    if (!stderr.includes(`reaches ${hub.name} already`)) return stderr;
    const { status } = await ask(nodeAt(scene, dialer), 'GET', `/v1/catalog/nodes?dc=${hub.name}`);
    return status === 200 ? undefined : stderr;
  });
}
