/** Serves the connections of the server port on which a snapshot is saved or restored. */

import { textOf } from '../../src/base/errors/text.ts';
import { serveSnapshot } from '../../src/rpc/server/snapshot-conversation.ts';
import type { SnapshotSpool } from '../../src/rpc/snapshot-spool.ts';
import type { SnapshotCaller } from '../../src/rpc/snapshots.ts';
import { refusalLog } from '../../src/server/port/refusal-log.ts';
import { foreignSnapshots } from '../../src/server/secrets/foreign-snapshots.ts';
import type { ByteStream } from '../../src/world/world.ts';
import type { Foundation } from './foundation.ts';

export function snapshotServer(
  { log, world: { clock }, managed, tls }: Foundation,
  { snapshots, spool }: { readonly snapshots: SnapshotCaller; readonly spool: SnapshotSpool },
) {
  const broken = refusalLog(log.child('snapshot'), clock, 'a snapshot connection was broken off');
  return (stream: ByteStream): void => {
    const served =
      managed && !tls.isOfOwnAgent(stream.tls)
        ? foreignSnapshots({ spool, clock }, snapshots)
        : snapshots;
    serveSnapshot(stream, served).catch((error) => broken(stream.remote, textOf(error)));
  };
}
