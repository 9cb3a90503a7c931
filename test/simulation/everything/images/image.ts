/** Takes the image of a host's data directory, and starts hosts from it. */

import { cutBothWays } from '../faults/cut.ts';
import type { Node } from '../node.ts';
import type { Scene } from '../scene.ts';
import type { Undo } from '../stage.ts';

/** The files by their paths below the data directory. */
export type Image = ReadonlyMap<string, Buffer>;

/** The node stands still meanwhile, as under a hypervisor, and goes on in the same term of office. */
export async function takeImage({ host, dataDir }: Node): Promise<Image> {
  const thaw = host.freeze();
  const image = new Map<string, Buffer>();
  for (const path of await host.files.below(dataDir)) {
    const content = await host.files.read(path);
    if (content !== undefined) image.set(path.slice(dataDir.length), content);
  }
  thaw();
  return image;
}

export async function writeImage({ host, dataDir }: Node, image: Image): Promise<void> {
  if ((await host.files.below(dataDir)).length > 0) await host.files.remove(dataDir);
  for (const [path, content] of image) await host.files.write(dataDir + path, content);
}

/** Returns the function that lets the nodes start again. */
export function powerOff(nodes: readonly Node[]): Undo {
  const releases = nodes.map((node) => node.hold());
  for (const { host } of nodes) host.cutPower();
  return () => {
    for (const release of releases) release();
  };
}

export function cutNodes({ stage }: Scene, one: readonly Node[], other: readonly Node[]): Undo {
  const listHosts = (nodes: readonly Node[]) => nodes.map(({ host }) => host);
  return cutBothWays(stage, listHosts(one), listHosts(other));
}
