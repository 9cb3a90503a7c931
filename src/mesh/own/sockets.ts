/** Checks the unix sockets that `expose` connects to and `reach` listens on. */

import { dirname } from 'node:path';
import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { socketViolations } from '../../model/catalog/service-rules.ts';
import { codeOf } from '../../world/errors.ts';
import { discard } from '../../world/join.ts';
import type { Network } from '../../world/world.ts';

export function socketViolation(path: string, port: number): string | undefined {
  if (port !== 0) return 'a unix socket has no port';
  // Two spellings of one path would be two sidecars with one socket.
  if (/\p{C}|\/\.{0,2}(\/|$)/u.test(path)) {
    return 'the path of a socket must name a file, without "..", "." or "//"';
  }
  return socketViolations(path)[0];
}

/**
 * Why `reach` cannot listen at this path; `undefined` if it can. Listening replaces a socket that is
 * there, so one that another program answers at must be found first.
 */
export async function takenSocket(
  network: Pick<Network, 'connectUnix' | 'listenUnix'>,
  path: string,
): Promise<string | undefined> {
  try {
    discard(await network.connectUnix(path));
    return `Another program listens at ${path}`;
  } catch (error) {
    // Any other failure, such as a missing right or a full queue, leaves open whether it is in use.
    if (!['ENOENT', 'ECONNREFUSED', 'ENOTSOCK'].includes(codeOf(error) ?? '')) return textOf(error);
  }
  try {
    await (await network.listenUnix({ path, user: '', group: '', mode: '' }, discard)).close();
    return undefined;
  } catch (error) {
    const needs = `${textOf(error)}. Its directory must exist and be writable for the agent, and no other file may have the name`;
    // The unit of `service install` makes all but the data directory read-only.
    if (!['EROFS', 'EACCES'].includes(codeOf(error) ?? '')) return needs;
    const remedy = mobius('service install', { writable: dirname(path) });
    return `${needs}. An agent under systemd also needs ${inSentence(remedy)}`;
  }
}
