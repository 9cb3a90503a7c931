/**
 * A hub moves all its gateways to another port while a site or a spoke is off. The former addresses must
 * stay until that place has returned, and nobody is told anything by hand.
 */

import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { attempt, demand, insist } from '../operator.ts';
import { type Datacenter, type Scene, serversOf } from '../scene.ts';
import { switchOff } from './switch-off.ts';

const FIRST_PORT = 9000;
const LIST = ['federation former-addresses', '-json'] as const;

export const moveHub: Operation = (scene, places) => {
  const hub = scene.pick(places.all);
  const gateways = hub ? serversOf(hub).filter(({ wanName }) => wanName !== undefined) : [];
  if (hub === undefined || gateways.length === 0) return undefined;
  const sites = scene.datacenters.filter(({ kind, partner }) => kind === 'site' && partner === hub);
  const spokes = scene.members.filter(({ kind }) => kind === 'spoke' && hub === scene.primary);
  // A spoke that has only just joined may be unknown to the hub, which then cannot wait for it.
  const absent = scene.pick(sites.length > 0 || !scene.isAsHealed ? sites : spokes);
  return {
    text: `moves ${hub.name} to another port${absent ? `, while ${absent.name} is off` : ''}`,
    async run() {
      const switchOn = absent && switchOff(scene, absent.nodes);
      const former = gateways.map(({ wanAddress }) => wanAddress ?? '');
      const port = FIRST_PORT + scene.number();
      for (const node of gateways) await move(scene, node, port);
      if (absent && switchOn) {
        for (const address of former) await expectRefusal(scene, hub, address, absent);
        await switchOn();
      }
      for (const address of former) {
        await insist(scene, hub, ['federation retire-address', '-if-exists', address]);
      }
      await scene.until(`The end of the move of ${hub.name}`, async () => {
        const { stdout } = await insist(scene, hub, LIST);
        const left: readonly { readonly Address: string }[] = JSON.parse(stdout);
        for (const { Address } of left) {
          await attempt(scene, hub, ['federation retire-address', Address]);
        }
        return left.length === 0 ? undefined : stdout;
      });
    },
  };
};

async function move(scene: Scene, node: Node, port: number): Promise<void> {
  node.wanPort = port;
  scene.say(`${node.name} is restarted with -wan-address=${node.wanAddress}.`);
  scene.commandBegins();
  const flags = [`-wan-address=${node.wanAddress}`];
  node.restartWith(flags);
  await scene.until(`The move of ${node.name}`, async () => {
    if (!node.awaitsFlags) return undefined;
    if (node.isReady) node.restartWith(flags);
    return node.refusal?.stderr ?? 'it is not ready at its new address';
  });
}

function expectRefusal(scene: Scene, hub: Datacenter, address: string, absent: Datacenter) {
  return scene.until(`The refusal to retire ${address}`, async () => {
    const { exit, stderr } = await attempt(scene, hub, ['federation retire-address', address]);
    demand(exit !== 0, `${address} was retired while ${absent.name} was off.`);
    return stderr.includes('is still needed') ? undefined : stderr;
  });
}
