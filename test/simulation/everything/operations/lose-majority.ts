/**
 * All servers of a datacenter but one are lost. It goes on alone with `peers.json`, as the manual
 * says, and the status must not advise starting the lost ones. They return all the same: one after its
 * expulsion, or all of them before or after it. None may go on taking writes.
 */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { problemsAt, textOfProblems } from '../checks/status.ts';
import { checkWrites } from '../checks/writes.ts';
import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { answerOf, ask, demand, insist } from '../operator.ts';
import { type Scene, serversOf, Violation } from '../scene.ts';
import { expelNode } from './expel.ts';
import { disconnect } from './expose.ts';
import { switchOff } from './switch-off.ts';

/** Which of the lost servers return, and whether before or after their expulsion. */
const COMEBACKS = ['one', 'all before', 'all after'] as const;
/** Long enough for the lost servers to elect a leader of their own. */
const APART_MS = 20 * SECOND_MS;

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
      // If the others are so new that one may have the only vote, no majority is lost, and none returns.
      const comeback = voters > 1 ? scene.pick(COMEBACKS) : undefined;
      const returning = lost.slice(0, comeback === 'one' ? 1 : comeback ? lost.length : 0);
      const switchOn = switchOff(scene, returning);
      for (const node of lost.slice(returning.length)) node.retire();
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
      await checkAdvice(scene, left, lost);
      if (comeback === 'all before') await bringBack(scene, left, lost, switchOn);
      for (const node of lost) await expelNode(scene, node);
      if (comeback === 'all after') await bringBack(scene, left, lost, switchOn);
      if (comeback === 'one') await switchOn();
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

async function checkAdvice(scene: Scene, left: Node, lost: readonly Node[]): Promise<void> {
  await scene.stage.pause(APART_MS);
  const harmful = (await problemsAt(scene, left)).filter(
    ({ Key, Remedy }) =>
      lost.some(({ name }) => Key.split(':').includes(name)) && /\bstart it\b/.test(Remedy),
  );
  if (harmful.length === 0) return;
  throw new Violation(`The status advises starting a lost server: ${textOfProblems(harmful)}`);
}

/**
 * Starts the lost servers where they reach only each other, and then lets them meet the recovered one. The
 * operator stops them for good once they refuse writes, as their status says.
 */
async function bringBack(
  scene: Scene,
  { datacenter }: Node,
  lost: readonly Node[],
  switchOn: () => Promise<void>,
): Promise<void> {
  const { stage } = scene;
  const theirs = lost.map(({ host }) => host);
  const ours = scene.nodes.map(({ host }) => host);
  const cuts = [stage.cut(theirs, ours), stage.cut(ours, theirs)];
  await switchOn();
  await stage.pause(APART_MS);
  const key = `recovered${scene.number()}`;
  await insist(scene, datacenter, ['kv put', key, '1']);
  const fromMs = stage.nowMs();
  for (const undo of cuts) undo();
  scene.say('The lost servers can reach the others again.');
  await scene.until('The end of the writes through the lost servers', async () => {
    await stage.pause(APART_MS);
    const answers = await Promise.all(lost.map((node) => ask(node, 'PUT', '/v1/kv/through-lost')));
    return answers.some(({ status }) => status === 200) ? 'one is acknowledged' : undefined;
  });
  for (const node of lost) node.retire();
  // Until the two groups had met, other hosts could write to either.
  scene.losses.push({ datacenter, fromMs, untilMs: stage.nowMs() });
  const { status } = await answerOf(scene, datacenter, { path: `/v1/kv/${key}?consistent` });
  demand(status === 200, `${datacenter.name} has lost ${key} to the servers that came back`);
}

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
