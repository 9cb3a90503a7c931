/** Images on which a host that was shut out is a member again. */

import { untilHealed } from '../checks/healing.ts';
import { Node } from '../node.ts';
import { addDatacenter, addNode, operatorToken } from '../operations/join.ts';
import { removeDatacenter } from '../operations/remove.ts';
import { answerOf, demand, insist, inviting, nodeAt, setUp } from '../operator.ts';
import type { Datacenter, Scene } from '../scene.ts';
import { saveAndRevert } from './access.ts';
import { demandRevert } from './checks.ts';
import { COMPARED_MS, CONNECTED_MS } from './go-back.ts';
import { cutNodes, powerOff, takeImage, writeImage } from './image.ts';

/**
 * A hub goes back to before its only site was stolen and invited again. The thief's host runs on, and is
 * silent about the revert. With an even seed, the hub rotates its secrets before it is restored. With
 * every third, it removes the site first, and that must hold against the snapshot's later invitation.
 */
export async function playStolen(scene: Scene, east: Datacenter): Promise<void> {
  const hub = nodeAt(scene, east);
  const site = await addDatacenter(scene, 'site');
  await untilHealed(scene);
  await scene.stage.pause(COMPARED_MS);
  const image = await takeImage(hub);
  const successor = new Node(scene, nodeAt(scene, site), scene.stage.host('successor'));
  await insist(scene, hub, ['federation remove', '-yes', '-replace', site.name]);
  const invite = inviting(scene, east, ['federation invite', '-untrusted', site.name]);
  await setUp(scene, successor, [...successor.place, await invite()], invite);
  site.nodes = [successor];
  site.token = await operatorToken(scene, successor);
  // The refused thief dials meanwhile, which must raise no alarm.
  await scene.stage.pause(CONNECTED_MS);
  await untilHealed(scene);
  const snapshot = await saveAndRevert(scene, hub, image);
  await demandRevert(scene, hub, new RegExp(`east may have gone back .*${site.name}`));
  if (scene.seed % 2 === 0) await insist(scene, hub, ['federation rotate', '-yes']);
  const isRemoved = scene.seed % 3 === 0;
  if (isRemoved) await removeDatacenter(scene, site);
  await insist(scene, hub, ['snapshot restore', snapshot]);
  if (isRemoved) {
    await scene.stage.pause(CONNECTED_MS);
    const { stdout } = await insist(scene, hub, ['federation sites']);
    demand(!stdout.includes(site.name), `the restore has undone the removal: ${stdout}`);
    return untilHealed(scene);
  }
  await untilHealed(scene);
  const { text } = await answerOf(scene, hub, { path: `/v1/catalog/nodes?dc=${site.name}` });
  demand(text.includes(`"${successor.host.address}"`), `the thief still has the link: ${text}`);
}

/** All servers of a hub go back to before the expulsion of one, which then leads. A spoke knows better. */
export async function playExpelled(scene: Scene, east: Datacenter): Promise<void> {
  await addNode(scene, east, 'server');
  await addNode(scene, east, 'server without a gateway');
  const spoke = await addDatacenter(scene, 'spoke');
  await untilHealed(scene);
  const servers = east.nodes;
  const expelled = servers.at(-1) as Node;
  const images = await Promise.all(
    servers.map(async (server) => [server, await takeImage(server)] as const),
  );
  east.nodes = servers.slice(0, -1);
  await insist(scene, east, ['federation expel', '-yes', expelled.name]);
  await scene.stage.pause(COMPARED_MS);
  const reconnect = cutNodes(scene, servers, spoke.nodes);
  const start = powerOff(servers);
  for (const [server, image] of images) await writeImage(server, image);
  start();
  const findVoter = async () => {
    const { text } = await answerOf(scene, east, { path: '/v1/operator/raft/configuration' });
    const voters: readonly { ID: string; Node: string; Leader: boolean }[] =
      JSON.parse(text).Servers;
    return voters.find((voter) => voter.Node === expelled.name);
  };
  await scene.stage.pause(COMPARED_MS);
  const voter = await findVoter();
  if (!voter?.Leader)
    await insist(scene, east, ['operator raft transfer-leader', `-id=${voter?.ID}`]);
  reconnect();
  await scene.until('The return of the expulsion', async () =>
    (await findVoter()) === undefined ? undefined : `${expelled.name} votes`,
  );
  await scene.stage.pause(COMPARED_MS);
  await insist(scene, east, ['federation accept-revert', '-yes', 'east']);
  await untilHealed(scene);
  await addNode(scene, east, 'server');
  await untilHealed(scene);
}
