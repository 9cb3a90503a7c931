/** Binds the phases of an expulsion to the store, raft and the other datacenters. */

import { fromCallback, fromPromise } from 'xstate';
import { expulsionMachine, type StepInput } from '../../machines/leader/expulsion.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Publish } from '../../src/base/views.ts';
import { expellingIn } from '../../src/federation/members/expelling.ts';
import type { MembersDeps } from '../../src/server/members/deps.ts';
import { runExpelStep } from '../../src/server/members/expel-steps.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';

export function expulsionDuty(deps: MembersDeps, publishWaiting: Publish<string>): ChildSpec {
  const logic = expulsionMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) =>
        followStore(deps.store, expellingIn, (latest) => {
          const id = latest?.expulsion.ID ?? '';
          sendBack({ type: 'expelling.stored', id, phase: latest?.phase ?? 'done' });
        }),
      ),
      step: fromPromise<void, StepInput>(({ input }) => runExpelStep(deps, input)),
    },
    actions: { reportWaiting: (_, { waiting }) => publishWaiting(waiting) },
  });
  return child('expulsion', logic);
}
