/** Recognizes the raft folder of a Consul server, whose log mobius cannot read. */

import type { Disk } from '../../src/world/world.ts';

/** Of Consul's two kinds of log: BoltDB, and its WAL. */
const FILES_OF_CONSUL = ['raft.db', 'wal/wal-meta.db'];

/**
 * Without its log, the server would go on from an old snapshot or from nothing, and without the vote
 * that it has given. A folder in which mobius has run before is its own, whatever else is there.
 */
export async function refuseLogOfConsul(disk: Disk, directory: string): Promise<void> {
  if (await disk.exists(`${directory}/vote`)) return;
  for (const name of FILES_OF_CONSUL) {
    if (!(await disk.exists(`${directory}/${name}`))) continue;
    throw new Error(
      `${directory}/${name} is the raft log of Consul, which mobius cannot read. It was not ` +
        'changed. With other servers: let this one leave as Consul, move the directory ' +
        `${directory} away, and start again. If it is the only one: first save a snapshot with ` +
        'Consul, and restore it afterwards (docs/start/migrate-from-consul.md)',
    );
  }
}
