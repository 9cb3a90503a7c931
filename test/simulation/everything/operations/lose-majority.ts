/**
 * All servers of a datacenter but one are lost. It goes on alone with `peers.json`, as the manual
 * says. One of the lost ones returns after its expulsion, and must stay out.
 */

import { checkWrites } from '../checks/writes.ts';
import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { answerOf, ask, insist } from '../operator.ts';
import { type Scene, serversOf } from '../scene.ts';
import { expelNode } from './expel.ts';
import { disconnect } from './expose.ts';
import { switchOff } from './switch-off.ts';

export const loseMajority: Operation = (scene, places) => {
  const left = scene.pick(
    places.all.map(serversOf).flatMap((servers) => (servers.length > 1 ? servers : [])),
  );
  if (left === undefined) return undefined;
  const { datacenter, host, name } = left;
  const lost = serversOf(datacenter).filter((one) => one !== left);
  return {
    text: `has lost all servers of ${datacenter.name} but ${name}`,
    async run() {
      await disconnect(scene, lost);
      const { peers, voters } = await groupOf(scene, left);
      const fromMs = await untilCaughtUp(scene, left);
      // A majority of the former group would take writes by itself. So only one server returns, and
      // none if the others are so new that it may have the only vote.
      const returning = voters > 1 ? 1 : 0;
      const switchOn = switchOff(scene, lost.slice(0, returning));
      for (const node of lost.slice(returning)) node.retire();
      datacenter.nodes = datacenter.nodes.filter((one) => !lost.includes(one));
      scene.say(`Lost: ${lost.map((one) => one.name).join(', ')}.`);
      scene.losses.push({ datacenter, fromMs, untilMs: scene.stage.nowMs() });

      const release = left.hold();
      await left.stop();
      await scene.until('Writing peers.json', () =>
        host.files.write(`${left.dataDir}/raft/peers.json`, peers).then(() => undefined, String),
      );
      scene.say(`${name} is started with a peers.json.`);
      release();
      await checkWrites(scene, datacenter);
      for (const node of lost) await expelNode(scene, node);
      await switchOn();
      // A site forgets the gateway of a server that is down, and may not have heard of its return.
      if (left.troubledMs === 0) return;
      const sites = scene.datacenters.filter(
        (one) => one.kind === 'site' && one.partner === datacenter,
      );
      const line = ['federation set-address', datacenter.name, left.wanAddress ?? ''] as const;
      for (const site of sites) await insist(scene, site, line, /reaches \S+ already/);
    },
  };
};

/** The text of a `peers.json` that names only this server, and the number of votes in its group. */
async function groupOf(scene: Scene, { datacenter, name }: Node) {
  let peers: readonly object[] = [];
  let voters = 0;
  await scene.until(`Finding ${name} in its raft group`, async () => {
    const { text } = await answerOf(scene, datacenter, { path: '/v1/operator/raft/configuration' });
    const group: readonly Record<string, unknown>[] = JSON.parse(text).Servers;
    peers = group.flatMap(({ Node, ID, Address }) =>
      Node === name ? { id: ID, address: Address } : [],
    );
    voters = group.filter(({ Voter }) => Voter).length;
    return peers.length > 0 ? undefined : text;
  });
  return { peers: JSON.stringify(peers), voters };
}

/** Resolves with the time before which all acknowledged writes have reached the server. */
async function untilCaughtUp(scene: Scene, server: Node): Promise<number> {
  const [key, beganMs] = [`marker${scene.number()}`, scene.stage.nowMs()];
  await insist(scene, server.datacenter, ['kv put', key, '1']);
  await scene.until(`The replication of ${key} to ${server.name}`, async () => {
    const { status, text } = await ask(server, 'GET', `/v1/kv/${key}?stale`);
    return status === 200 ? undefined : `${status} ${text}`;
  });
  return beganMs;
}
