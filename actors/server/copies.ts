/** Binds the owner of the copies' states to its view, and lets the replicators report to it. */

import { fromCallback } from 'xstate';
import type { CopyReporter } from '../../machines/routes/replication.ts';
import { type Post, receiversOf } from '../../machines/routes.ts';
import { copiesMachine } from '../../machines/server/copies.ts';
import type { Publish } from '../../src/base/views.ts';
import type { Copies, CopyReport } from '../../src/federation/replication/copies.ts';
import type { Clock } from '../../src/world/world.ts';
import type { Bus } from '../bus.ts';

export interface CopiesDeps {
  readonly post: Post<'copies'>;
  readonly published: () => Copies;
  readonly publish: Publish<Copies>;
}

export function createCopiesActor({ post, published, publish }: CopiesDeps): typeof copiesMachine {
  return copiesMachine.provide({
    actors: {
      published: fromCallback(({ sendBack }) =>
        sendBack({ type: 'copies.found', copies: published() }),
      ),
    },
    actions: {
      publish: (_, { copies }) => publish(copies),
      wakeReplicators: () => {
        for (const to of receiversOf('copies', 'replication.released')) {
          post.send(to, { type: 'replication.released' });
        }
      },
    },
  });
}

export type ReportCopy = (report: CopyReport) => void;

/** The function with which the actor `from` reports. */
export function copyReporter(
  bus: Pick<Bus, 'postFor'>,
  clock: Clock,
  from: CopyReporter,
): ReportCopy {
  const post = bus.postFor(from);
  return (report) =>
    post.send('copies', {
      type: 'copy.reported',
      report,
      nowMs: clock.monotonic(),
      wallMs: clock.now(),
    });
}
