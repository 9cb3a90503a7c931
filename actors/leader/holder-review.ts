/** Binds the review of the holders of certificates to the store. */

import { type AnyEventObject, fromCallback, fromPromise } from 'xstate';
import {
  type HolderReviewEvent,
  holderReviewMachine,
  type Review,
} from '../../machines/leader/holder-review.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import {
  pruneWithdrawals,
  type ReviewDeps,
  readRightsVersion,
  reviewHolders,
} from '../../src/server/withdrawals/review.ts';
import { limitedWarnings } from '../../src/world/log/repeats.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';

/** A duty of the leader. */
export function holderReviewDuty(deps: ReviewDeps): ChildSpec {
  const warn = limitedWarnings(deps.log, deps.clock);
  const logic = holderReviewMachine.provide({
    actors: {
      review: fromPromise<Review, readonly string[]>(({ input }) => reviewHolders(deps, input)),
      prune: fromPromise(() => pruneWithdrawals(deps)),
      watch: fromCallback<AnyEventObject, number>(({ input, sendBack }) =>
        followStore(deps.store, readRightsVersion, (version) => {
          if (version !== input) sendBack({ type: 'rights.changed' } satisfies HolderReviewEvent);
        }),
      ),
    },
    actions: {
      announceFailure: (_, { error }) =>
        warn('cannot review the holders of certificates, will retry', '', { error }),
    },
  });
  return child('holder-review', logic);
}
