import { expect, it } from 'vitest';
import { type AutoConfigContext, autoConfigMachine } from '../../../machines/agent/auto-config.ts';
import { Concealed } from '../../../src/base/concealed.ts';
import { modelTest } from '../../support/model-test.ts';
import { UNHEARD } from '../../support/replies.ts';

const reply = UNHEARD;

it('reaches every state and transition, and stores only what it has checked or amended', () => {
  modelTest(autoConfigMachine, {
    inputs: [{ agent: 'starting' }, { agent: 'running' }],
    key: ({ origin }: AutoConfigContext) => origin,
    events: ({ children }) => [
      { type: 'certificate.invalid', reply },
      { type: 'certificate.renewed', certificate: new Concealed(null), reply },
      ...Object.keys(children).flatMap((id) => [
        { type: `xstate.done.actor.${id}`, output: new Concealed({}) },
        { type: `xstate.done.actor.${id}`, output: null },
        { type: `xstate.error.actor.${id}`, error: new Error('no') },
      ]),
    ],
    invariant: ({ before, snapshot, event, effects }) => {
      const [from, to] = [before, snapshot].map(({ value }) => JSON.stringify(value));
      if (to !== from && to?.includes('storing')) {
        expect(`${from} ${event.type}`).toMatch(/(checking|applying|amending).* xstate\.done/);
      }
      if (before.matches('replacing') && snapshot.matches('configured')) {
        expect(effects.filter(({ type }) => type === 'settle')).toHaveLength(1);
      }
    },
  });
});
