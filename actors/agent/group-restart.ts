/** Runs the chart of `operator restart -group`. */

import { createActor, toPromise } from 'xstate';
import { groupRestartMachine } from '../../machines/agent/group-restart.ts';
import { textOf } from '../../src/base/errors/text.ts';
import { tell } from '../tell.ts';

/** `restart` rejects for a site that is not back. Resolves with what the chart knew at its end. */
export async function restartSites(
  pending: readonly string[],
  restart: (site: string) => Promise<{ readonly isProof: boolean }>,
) {
  const machine = groupRestartMachine.provide({
    actions: {
      restartSite: ({ self }, { site }) =>
        // The chart of the site is built after this action has ended, as XState demands.
        void Promise.resolve(site)
          .then(restart)
          .then(
            ({ isProof }) => tell(self, { type: 'site.returned', site, isProof }),
            (error: unknown) => tell(self, { type: 'site.failed', site, error: textOf(error) }),
          ),
    },
  });
  const actor = createActor(machine, { input: { pending } });
  await toPromise(actor.start());
  return actor.getSnapshot().context;
}
