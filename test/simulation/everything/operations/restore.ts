/** A datacenter loses all its servers, and is restored from the copy at its keeper. */

import { SECOND_MS } from '../../../../src/base/time.ts';
import { checkWrites } from '../checks/writes.ts';
import { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { attempt, nodeAt, setUp } from '../operator.ts';
import { type Datacenter, type Scene, serversOf } from '../scene.ts';
import { backUpNow } from './back-up.ts';
import { replace } from './replace.ts';

type Copies = NonNullable<Datacenter['copies']>;

export const restore: Operation = (scene, places) => {
  const lost = scene.pick(places.all.filter(({ copies }) => copies !== undefined));
  if (lost === undefined) return undefined;
  return {
    text: `restores ${lost.name} after the loss of all its servers`,
    async run() {
      const fromMs = await backUpNow(scene, lost);
      await scene.stage.pause(scene.random.between(0, 5 * SECOND_MS));
      await loseAndRestore(scene, lost, fromMs);
    },
  };
};

/** `fromMs`: the newest backup was begun then. */
export async function loseAndRestore(
  scene: Scene,
  datacenter: Datacenter,
  fromMs: number,
  under = scene.pick(['its name', 'its name', 'a new name'] as const),
  fetch = fromKeeper,
) {
  const servers = serversOf(datacenter);
  const hasRoutes = (one: Node) => scene.routes.some(({ from, to }) => from === one || to === one);
  const first = (servers.find(hasRoutes) ?? servers[0]) as Node;
  // The new host gets the DNS name of one server, so that spokes and sites find it. They may have
  // forgotten that of a server which was down.
  const [{ wanName, wanPort } = first] = [first, ...servers].sort(
    (a, b) => a.troubledMs - b.troubledMs,
  );
  const host = scene.stage.host(`${datacenter.name}-${scene.number()}`);
  const name = under === 'its name' ? first.name : host.name;
  scene.say(`Lost with their disks: ${servers.map((one) => one.host.name).join(', ')}.`);
  const node = new Node(scene, { ...first, name, wanName, wanPort }, host);
  // What a server of the same name had exposed comes back by itself, unless the restore names it.
  let printed = '';
  await replace(
    scene,
    servers,
    node,
    (lost, used) => lost.name !== name || printed.includes(`has a permit for ${used}, but`),
    async () => {
      printed = await setUp(scene, node, await flagsFor(scene, node, fetch));
      scene.losses.push({ datacenter, fromMs, untilMs: scene.stage.nowMs() });
    },
  );
  await checkWrites(scene, datacenter);
}

/** Resolves with the value of `-restore` for the new node. */
async function fromKeeper(scene: Scene, { datacenter, host }: Node): Promise<string> {
  const { keeper } = datacenter.copies as Copies;
  const { wanAddress } = nodeAt(scene, keeper);
  if (wanAddress !== undefined) return chooseIn(`${keeper.name}@${wanAddress}`, datacenter);
  const at = nodeAt(scene, keeper);
  const file = `${at.host.home}/${scene.number()}.snap.age`;
  let name = datacenter.olderBackup ? `${datacenter.olderBackup}.snap.age` : datacenter.name;
  await scene.until(`Fetching the newest backup of ${name}`, async () => {
    scene.commandBegins();
    const { exit, stderr } = await attempt(scene, at, ['backup fetch', `-output=${file}`, name]);
    // A fetch that is in doubt offers backups. The operator names the one that is known to be right.
    const known = `${datacenter.newestBackup}.snap.age`;
    if (stderr.includes('Name one') && stderr.includes(known)) name = known;
    return exit === 0 ? undefined : stderr;
  });
  const source = `${host.home}/copy.snap.age`;
  await host.files.write(source, (await at.host.files.read(file)) ?? '');
  return source;
}

/** The value of `-restore` for a store. Without a name, the command takes the newest backup. */
export function chooseIn(store: string, { olderBackup }: Datacenter): string {
  return olderBackup === undefined ? store : `${store}/${olderBackup}.snap.age`;
}

export async function flagsFor(scene: Scene, node: Node, fetch = fromKeeper) {
  const { datacenter, host, place, wanName } = node;
  await host.files.write(`${host.home}/recovery.key`, (datacenter.copies as Copies).recoveryKey);
  const source = await fetch(scene, node);
  datacenter.olderBackup = undefined;
  // Without another datacenter, none can confirm that this one is lost.
  const isAlone = scene.members.length === 1 && datacenter === scene.primary;
  return [
    ...place,
    ...(wanName === undefined ? ['-dial-out'] : []),
    ...(isAlone ? ['-force'] : []),
    `-datacenter=${datacenter.name}`,
    `-recovery-key=${host.home}/recovery.key`,
    ...(datacenter.copies?.signer ? [`-signer=${datacenter.copies.signer}`] : []),
    `-restore=${source}`,
  ];
}
