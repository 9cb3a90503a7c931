/**
 * The file by which commands find a server of `start` that has no federation. Such a server remembers no
 * settings, so the file exists only while it runs: the directory of a past trial must not lead commands
 * away from the node that `service install` has set up since.
 */

import type { Disk } from '../world/world.ts';

/** Such a server listens on loopback. A file with anything else must not send commands to another host. */
const ON_LOOPBACK = /^http:\/\/(127(\.\d{1,3}){3}|\[::1\]):\d{1,5}$/;

export function loneAddressFile(directory: string): string {
  return `${directory}/api-address`;
}

export async function loneAddressIn(disk: Disk, directory: string): Promise<string | undefined> {
  const path = loneAddressFile(directory);
  if (!(await disk.exists(path))) return undefined;
  const address = Buffer.from(await disk.readFile(path))
    .toString('utf8')
    .trim();
  return ON_LOOPBACK.test(address) ? address : undefined;
}
