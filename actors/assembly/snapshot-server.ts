/** Serves the connections of the server port on which a snapshot is saved or restored. */

import { textOf } from '../../src/base/errors/text.ts';
import { serveSnapshot } from '../../src/rpc/server/snapshot-conversation.ts';
import type { SnapshotSpool } from '../../src/rpc/snapshot-spool.ts';
import type { SnapshotCaller } from '../../src/rpc/snapshots.ts';
import { refusalLog } from '../../src/server/port/refusal-log.ts';
import { snapshotsFor } from '../../src/server/secrets/foreign-snapshots.ts';
import type { ByteStream } from '../../src/world/world.ts';
import type { Foundation } from './foundation.ts';

export function snapshotServer(
  { log, world: { clock }, managed, plan: { datacenter } }: Foundation,
  { snapshots, spool }: { readonly snapshots: SnapshotCaller; readonly spool: SnapshotSpool },
) {
  const broken = refusalLog(log.child('snapshot'), clock, 'a snapshot connection was broken off');
  return (stream: ByteStream): void => {
    const served = managed
      ? snapshotsFor({ datacenter, spool, clock }, snapshots, stream.tls)
      : snapshots;
    serveSnapshot(stream, served).catch((error) => broken(stream.remote, textOf(error)));
  };
}
