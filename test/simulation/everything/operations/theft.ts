/**
 * A site is stolen, and goes on running at the thief's. The operator removes it, invites it again, and
 * starts it from its backup. It must have its data and its calls, and no secret of the old one may work.
 */

import { checkWrites } from '../checks/writes.ts';
import { hasFault } from '../faults/victim.ts';
import { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { attempt, demand, insist, inviting, nodeAt, setUp } from '../operator.ts';
import { type Datacenter, type Scene, serversOf } from '../scene.ts';
import { backUpNow, sendCopies } from './back-up.ts';
import { operatorToken } from './join.ts';
import { replace } from './replace.ts';
import { flagsFor } from './restore.ts';

export const theft: Operation = (scene, places) => {
  // A new invitation makes the primary the hub.
  const site = scene.pick(places.all.filter((one) => one.partner === scene.primary));
  if (site === undefined) return undefined;
  return { text: `brings ${site.name} back after its theft`, run: () => bringBack(scene, site) };
};

async function bringBack(scene: Scene, site: Datacenter): Promise<void> {
  const { name, nodes: stolen } = site;
  const hub = scene.primary;
  if (site.copies === undefined) await sendCopies(scene, site, hub);
  const first = serversOf(site)[0] as Node;
  const fromMs = await backUpNow(scene, site);
  const loot = await lootOf(scene, site, first);
  const node = new Node(scene, first, scene.stage.host(`${name}-${scene.number()}`));
  let printed = '';
  const isGone = (lost: Node, used: string) =>
    lost !== first || printed.includes(`has a permit for ${used}, but`);
  const startAgain = async () => {
    await insist(scene, hub, ['federation remove', '-yes', '-replace', name]);
    const invite = inviting(scene, hub, ['federation invite', '-untrusted', name]);
    const join = await invite();
    const flags = await flagsFor(scene, node);
    await refusesOldTicket(scene, node, loot.recoveryKey);
    printed = await setUp(scene, node, [...flags, join], invite);
    site.token = await operatorToken(scene, node);
    scene.losses.push({ datacenter: site, fromMs, untilMs: scene.stage.nowMs() });
  };
  await replace(scene, stolen, node, isGone, startAgain, 'stolen');
  await checkWrites(scene, site);
  demand(printed.includes('need a new recovery key'), `the restore has said only:\n${printed}`);
  await sendCopies(scene, site, hub);
  await refusesOldTicket(scene, node, loot.recoveryKey);
  await refusesOldSnapshot(scene, node, loot.snapshot);
  scene.claims.set(`stolen ${first.host.name}`, {
    text: `no secret of ${first.host.name} works`,
    doubt: async () => (scene.datacenters.includes(site) ? useOf(scene, site, loot) : undefined),
  });
}

/** What the thief has: the hosts with their ports of `reach`, the tokens, and the whole state. */
async function lootOf(scene: Scene, site: Datacenter, { host, dataDir }: Node) {
  const file = `${host.home}/${scene.number()}.snap`;
  await insist(scene, serversOf(site)[0] as Node, ['snapshot save', file]);
  const read = async (path: string) => String(await host.files.read(path)).trim();
  return {
    snapshot: (await host.files.read(file)) ?? Buffer.alloc(0),
    // The thief has only its public half, but that makes the same ticket.
    recoveryKey: site.copies?.recoveryKey ?? Buffer.alloc(0),
    tokens: [site.token, await read(`${dataDir}/management.token`)],
    ports: scene.routes
      .filter(({ from, to }) => from.datacenter === site && to.datacenter !== site)
      .map(({ from, port }) => ({ host: from.host, port })),
  };
}

async function useOf(scene: Scene, site: Datacenter, loot: Awaited<ReturnType<typeof lootOf>>) {
  for (const token of loot.tokens) {
    const path = '/v1/acl/token/self';
    const { status } = await nodeAt(scene, site).host.request({ token, method: 'GET', path });
    if (status === 200) return 'one of its tokens is valid';
  }
  for (const { host, port } of loot.ports) {
    if ((await host.call(port)) !== '') return `${host.name} calls through its port ${port}`;
  }
  return undefined;
}

/** Asks the hub for the backups as a host without a certificate does, and without the invitation. */
async function refusesOldTicket(scene: Scene, node: Node, recoveryKey: Buffer): Promise<void> {
  const [file, hub] = [`${node.host.home}/stolen.key`, scene.primary];
  await scene.until('The refusal of the ticket of the stolen site', async () => {
    await node.host.files.write(file, recoveryKey).catch(() => {});
    const source = `${hub.name}@${nodeAt(scene, hub).wanAddress}`;
    const line = ['backup verify', `-recovery-key=${file}`, source] as const;
    const mayLag = serversOf(hub).length > 1 && serversOf(hub).some(hasFault);
    const { exit, stdout, stderr } = await attempt(scene, node, line);
    // A known limit: each server answers from its own state, so that backups are served without a leader.
    if (exit === 0 && mayLag) return 'a server that has missed the removal takes the ticket';
    demand(exit !== 0, 'the ticket of the stolen site has opened a backup');
    const said = stdout + stderr;
    return said.includes('keeps no backups for this recovery key') ? undefined : said;
  });
}

async function refusesOldSnapshot(scene: Scene, node: Node, snapshot: Buffer): Promise<void> {
  const file = `${node.host.home}/${scene.number()}.snap`;
  await scene.until('The refusal of a snapshot of the stolen site', async () => {
    await node.host.files.write(file, snapshot).catch(() => {});
    const { exit, stderr } = await attempt(scene, node, ['snapshot restore', file]);
    demand(exit !== 0, 'the snapshot of the stolen site was restored into the new one');
    return stderr.includes('before it was invited again') ? undefined : stderr;
  });
}
