/**
 * The keeper's answer to `prove`: each of its servers reads the copy from its disk, and the owner
 * gets their hashes in place of the bytes.
 */

import { newestFirst } from '../../federation/backups/names.ts';
import { KeeperReply, type KeeperRequest, MirrorRequest } from '../../model/federation/backup.ts';
import { BACKUP_MIRROR } from '../../rpc/methods/backup.ts';
import { absentServers, askServer, otherServers } from './other-servers.ts';
import { type BackupDeps, keeperDirectoryOf } from './stores.ts';

/** The most copies with a later name that an answer lists. The owner needs only one from the past. */
const LATER_MAX = 4;

export async function proveCopy(deps: BackupDeps, request: KeeperRequest): Promise<KeeperReply> {
  const { Owner, Name } = request;
  const directory = keeperDirectoryOf(deps);
  const asked = MirrorRequest.of({ Op: 'hash', Owner, Name });
  const answers = await Promise.all([
    directory.hashCopy(Owner, Name).then((Hash) => ({ Node: deps.node, Hash })),
    ...otherServers(deps).map(async (server) => {
      // The owner is told of a server that cannot answer, as of one that lacks the copy.
      const reply = await askServer(deps, server, BACKUP_MIRROR, asked).catch(() => undefined);
      return { Node: server.node, Hash: Buffer.from(reply?.Data ?? []).toString('hex') };
    }),
  ]);
  const all = newestFirst([{ Name, Bytes: 0, Node: '' }, ...(await directory.of(Owner).list())]);
  const later = all.slice(
    0,
    all.findIndex((one) => one.Name === Name),
  );
  return KeeperReply.of({
    Hashes: answers.filter(({ Hash }) => Hash !== ''),
    Unasked: [...answers.flatMap(({ Node, Hash }) => (Hash ? [] : Node)), ...absentServers(deps)],
    Backups: later.slice(-LATER_MAX),
  });
}
