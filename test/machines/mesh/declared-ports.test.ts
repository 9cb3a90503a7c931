/** Goal: no reload is lost, each is answered, and a failure is reported only if it lasts. */

import { expect, test } from 'vitest';
import {
  type DeclaredPortsContext,
  declaredPortsMachine,
} from '../../../machines/mesh/declared-ports.ts';
import { Concealed } from '../../../src/base/concealed.ts';
import { inputsOf } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';

const NONE = { sidecars: [], follows: [] };
const FOLLOWING = { sidecars: [], follows: [{ group: 'shops', host: '', portMin: 1, portMax: 2 }] };
const UNMET = { What: 'follow shops', Services: [], Reason: 'no list' };

test('the model reaches every state and transition of the declared ports', () => {
  modelTest(declaredPortsMachine, {
    inputs: [{ declared: NONE }],
    events: [
      { type: 'lists.changed' },
      ...[NONE, FOLLOWING].map((ports) => ({
        type: 'configuration.reloaded',
        plan: new Concealed({ definitions: { ports } }),
      })),
      ...[[], [UNMET]].map((output) => ({
        type: 'xstate.done.actor.0.declared-ports.changing',
        output,
      })),
    ],
    key: ({ declared, isOutdated, failures }) => [declared, isOutdated, Math.min(failures, 5)],
    invariant(step) {
      const { snapshot, event } = step;
      const { declared, isOutdated, unmet }: DeclaredPortsContext = snapshot.context;
      if (event.type === 'configuration.reloaded') expect(isOutdated).toBe(true);
      if (snapshot.matches('waiting')) expect(isOutdated).toBe(false);
      if (snapshot.matches({ waiting: 'current' }) || snapshot.matches({ waiting: 'unused' }))
        expect(unmet).toEqual([]);
      for (const input of inputsOf(step, 'changePorts')) expect(input).toEqual(declared);
    },
  });
});
