/** Joins streams of the node world. Direct ones pass their bytes on without a copy. */

import { JoinedStreams } from '../join.ts';
import type { JoinCores } from '../join-types.ts';
import type { ByteStream, Network } from '../world.ts';
import { nodeClock } from './clock.ts';
import { Spreading, type WorkerSettings } from './direct/spreading.ts';
import { DirectStream } from './direct/stream.ts';
import { TURNS } from './direct/turns.ts';
import { ForwardingWorker } from './direct/worker.ts';
import { WorkerStream } from './direct/worker-stream.ts';
import { NodeStream } from './stream.ts';

/** Without `settings`, all bytes stay in this process. */
export function createJoining(
  settings: WorkerSettings | undefined,
): Required<Pick<Network, 'join' | 'workers'>> {
  const spreadings = new WeakMap<JoinCores, Spreading>();
  const workers = (cores: JoinCores | undefined): Spreading | undefined => {
    if (!settings || !cores || cores.count < 2) return undefined;
    const spreading = spreadings.get(cores) ?? new Spreading(cores, settings);
    spreadings.set(cores, spreading);
    return spreading;
  };
  const join: Network['join'] = (near, far, listener, cores) => {
    const worker = workerOf(near) ?? workerOf(far);
    if (worker?.canJoin(near) && worker.canJoin(far)) return worker.join(near, far, listener);
    lendChunks(near, far);
    lendChunks(far, near);
    for (const one of [near, far]) if (one instanceof NodeStream) one.resetIfKilled();
    const isDirect = near instanceof DirectStream || far instanceof DirectStream;
    const spreading = isDirect ? workers(cores) : undefined;
    return (
      spreading?.join(near, far, listener) ??
      new JoinedStreams(nodeClock, near, far, listener, TURNS)
    );
  };
  return { join, workers };
}

function workerOf(stream: ByteStream): ForwardingWorker | undefined {
  const home = stream instanceof WorkerStream ? stream.home : undefined;
  return home instanceof ForwardingWorker ? home : undefined;
}

/** Lets `from` use its buffer again, if `to` can do without it after a write. */
function lendChunks(from: ByteStream, to: ByteStream): void {
  if (to instanceof DirectStream) from.lendChunks?.();
  else if (!(from instanceof NodeStream) && from.lendChunks && to.copyWrites) {
    to.copyWrites();
    from.lendChunks();
  }
}
