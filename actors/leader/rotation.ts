/** Binds the phases of a rotation to the store and to the other datacenters. */

import { fromCallback, fromPromise } from 'xstate';
import { type RotationStepInput, rotationMachine } from '../../machines/leader/rotation.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Publish } from '../../src/base/views.ts';
import { factsIn } from '../../src/federation/secrets/facts.ts';
import type { SecretsDeps } from '../../src/server/secrets/keeping.ts';
import { runRotationStep } from '../../src/server/secrets/rotation-steps.ts';
import { child } from '../assembly/child.ts';
import { followStore } from '../federation/store-watch.ts';

export function rotationDuty(deps: SecretsDeps, publishWaiting: Publish<string>): ChildSpec {
  const logic = rotationMachine.provide({
    actors: {
      storeWatch: fromCallback(({ sendBack }) =>
        followStore(deps.store, factsIn, ({ rotation }) => {
          const { id = '', phase = 'done' } = rotation ?? {};
          sendBack({ type: 'rotation.stored', id, phase });
        }),
      ),
      step: fromPromise<void, RotationStepInput>(({ input, signal }) =>
        runRotationStep(deps, { ...input, signal }),
      ),
    },
    actions: { reportWaiting: (_, { waiting }) => publishWaiting(waiting) },
  });
  return child('rotation', logic);
}
