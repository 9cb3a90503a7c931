/** Binds the chart `position-watch` to one source of withdrawals, and to the rights that it amends. */

import { fromPromise } from 'xstate';
import { positionWatchMachine } from '../../machines/server/position-watch.ts';
import { POSITION_TAG } from '../../src/model/withdrawals/position.ts';
import type { CatchUpDeps, Source } from '../../src/server/withdrawals/catch-up.ts';
import type { Log } from '../../src/world/log/log.ts';
import { soon } from '../../src/world/microtask.ts';

export function createPositionWatchActor(
  deps: CatchUpDeps & { readonly log: Log },
  source: Source,
): typeof positionWatchMachine {
  const { log, rights } = deps;
  return positionWatchMachine.provide({
    actors: { catchUp: fromPromise(({ signal }) => source.catchUp(deps, signal)) },
    actions: {
      // By then the agent has published the members that have woken this actor.
      readClaims: ({ self }) =>
        soon(() => {
          const { status, context } = self.getSnapshot();
          const tags = source.claims(deps).map(({ member }) => member.tags[POSITION_TAG]);
          const claims = [...new Set(tags)].join();
          if (status === 'active' && claims !== context.claims)
            self.send({ type: 'claims.read', claims });
        }),
      stopGranting: (_, { error }) => {
        const lack = { source: source.datacenter(deps), error };
        rights.setLack(lack);
        log.error('refuses tokens and new calls, since it cannot get a withdrawal', lack);
      },
      resumeGranting: () => {
        if (rights.setLack(undefined)) log.info('accepts tokens and new calls again');
      },
    },
  });
}
