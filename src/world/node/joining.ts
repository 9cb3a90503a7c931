/** Joins streams of the node world. Direct ones pass their bytes on without a copy. */

import { JoinedStreams } from '../join.ts';
import type { JoinCores } from '../join-types.ts';
import type { ByteStream, Network } from '../world.ts';
import { Spreading, type WorkerSettings } from './direct/spreading.ts';
import { DirectStream } from './direct/stream.ts';
import { NodeStream } from './stream.ts';

/** Without `workers`, all bytes stay in this process. */
export function createJoin(workers: WorkerSettings | undefined): Network['join'] {
  const spreadings = new WeakMap<JoinCores, Spreading>();
  return (near, far, listener, cores) => {
    lendChunks(near, far);
    lendChunks(far, near);
    const isDirect = near instanceof DirectStream && far instanceof DirectStream;
    if (!isDirect || !workers || !cores || cores.count < 2) {
      return new JoinedStreams(near, far, listener);
    }
    const spreading = spreadings.get(cores) ?? new Spreading(cores, workers);
    spreadings.set(cores, spreading);
    return spreading.join(near, far, listener);
  };
}

/** Lets `from` use its buffer again, if `to` can do without it after a write. */
function lendChunks(from: ByteStream, to: ByteStream): void {
  if (to instanceof DirectStream) from.lendChunks?.();
  else if (!(from instanceof NodeStream) && from.lendChunks && to.copyWrites) {
    to.copyWrites();
    from.lendChunks();
  }
}
