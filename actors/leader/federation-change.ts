/** Binds the phases of a promotion or a removal to the store and to the other datacenters. */

import { fromCallback, fromPromise } from 'xstate';
import {
  federationChangeMachine,
  type StepInput,
} from '../../machines/leader/federation-change.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Publish } from '../../src/base/views.ts';
import { changeIn } from '../../src/federation/charter/change.ts';
import { runStep, type StepDeps } from '../../src/server/primary/change-steps.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';

export function federationChangeDuty(deps: StepDeps, publishWaiting: Publish<string>): ChildSpec {
  const { store } = deps;
  const logic = federationChangeMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) =>
        followStore(store, changeIn, (change) => {
          sendBack({ type: 'change.stored', id: change?.id ?? '', phase: change?.phase ?? 'done' });
        }),
      ),
      step: fromPromise<void, StepInput>(async ({ input: { phase, last, waiting }, signal }) => {
        const change = changeIn(store.view());
        if (change?.phase === phase) await runStep(deps, phase, { change, last, waiting, signal });
      }),
    },
    actions: {
      reportWaiting: (_, { waiting }) => publishWaiting(waiting),
    },
  });
  return child('federation-change', logic);
}
