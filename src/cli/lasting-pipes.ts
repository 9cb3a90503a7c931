/** Lets a command read the files of its flags a second time, although some of them may be pipes. */

import type { Disk } from '../world/world.ts';

/**
 * A regular file is read again, since its content may have been replaced. Anything else gives what it
 * gave first: a pipe such as `-token-file=<(…)` would be empty, and a named one would block.
 */
export function withLastingPipes(disk: Disk): Disk {
  const contents = new Map<string, Uint8Array>();
  // The path of an unnamed pipe cannot be resolved.
  const isRegular = (path: string): Promise<boolean> =>
    disk.inspect(path).then(
      ({ kind }) => kind === 'file',
      () => false,
    );
  return {
    ...disk,
    async readFile(path) {
      const earlier = contents.get(path);
      if (earlier !== undefined && !(await isRegular(path))) return earlier;
      const content = await disk.readFile(path);
      contents.set(path, content);
      return content;
    },
  };
}
