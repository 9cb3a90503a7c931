/** The only server of a datacenter saves its backups in a directory too, is lost, and is restored from there. */

import type { Node } from '../node.ts';
import type { Operation } from '../operation.ts';
import { type Scene, serversOf } from '../scene.ts';
import { backUpNow } from './back-up.ts';
import { chooseIn, loseAndRestore } from './restore.ts';

const directoryOf = ({ host }: Node): string => `${host.home}/share`;

export const restoreFromDirectory: Operation = (scene, places) => {
  const withKey = places.all.filter(({ copies }) => copies !== undefined).map(serversOf);
  const server = scene.pick(withKey.filter(({ length }) => length === 1).flat());
  if (server === undefined) return undefined;
  const { datacenter } = server;
  return {
    text: `backs ${datacenter.name} up into a directory, and restores it from there`,
    async run() {
      await restartWithDirectory(scene, server);
      const fromMs = await backUpNow(scene, datacenter);
      await loseAndRestore(scene, datacenter, fromMs, undefined, (_, next) => mount(server, next));
    },
  };
};

async function restartWithDirectory(scene: Scene, server: Node): Promise<void> {
  const { files, home } = server.host;
  const path = `${home}/settings.json`;
  const before = JSON.parse(String(await files.read(path)));
  const settings = JSON.stringify({ ...before, backup: { directory: directoryOf(server) } });
  await scene.until(`Writing ${path}`, () =>
    files.write(path, settings).then(() => undefined, String),
  );
  await server.stop();
}

/** Hosts share no files, so the new one gets a copy of the directory. */
async function mount(lost: Node, next: Node): Promise<string> {
  const [from, to] = [directoryOf(lost), directoryOf(next)];
  for (const path of await lost.host.files.below(from)) {
    const content = await lost.host.files.read(path);
    await next.host.files.write(to + path.slice(from.length), content ?? '');
  }
  return chooseIn(to, next.datacenter);
}
