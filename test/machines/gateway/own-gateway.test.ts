/** Goal: both sides of the gateway's child process keep it informed, and stop it in order. */

import { expect, test } from 'vitest';
import { gatewayRunnerMachine } from '../../../machines/gateway/gateway-runner.ts';
import { ownGatewayMachine } from '../../../machines/gateway/own-gateway.ts';
import { did } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const plain = (...types: string[]) => types.map((type) => ({ type }));
const CHANGES = ['store.changed', 'certificates.changed', 'node.stored', 'process.lost'];

test('a gateway that is wanted hears of every change, and one that is held does not run', () => {
  modelTest(ownGatewayMachine, {
    events: [
      { type: 'gateway.open', settings: {} } as { type: string },
      ...plain(...CHANGES, 'gateway.listens', 'gateway.failed', 'shutdown'),
      ...plain('gateway.ask', 'gateway.cancel', 'verdict.store'),
    ],
    key: ({ losses }) => losses,
    invariant: (step) => {
      const { before, event, snapshot } = step;
      const isNews = before.matches('held') || CHANGES.includes(event.type);
      expect(did(step, 'tell')).toBe(snapshot.matches('wanted') && isNews);
      expect(did(step, 'stop')).toBe(event.type === 'shutdown');
      if (event.type === 'process.lost') {
        expect(snapshot.matches({ wanted: 'listening' })).toBe(false);
      }
    },
  });
});

test('a gateway has failed after three lost processes in a row, and not after scattered ones', () => {
  const stateAfter = (...types: string[]) => {
    const stepper = createStepper(ownGatewayMachine);
    let { snapshot } = stepper.start(undefined);
    for (const event of plain('gateway.open', ...types))
      ({ snapshot } = stepper.next(snapshot, event));
    return snapshot.value.wanted;
  };
  const lost = 'process.lost';
  expect(stateAfter(lost, lost)).toBe('opening');
  expect(stateAfter(lost, lost, lost)).toBe('failed');
  expect(stateAfter(lost, lost, 'gateway.listens', lost, lost)).toBe('opening');
});

test('the runner keeps every order, and ends only after its gateway', () => {
  modelTest(gatewayRunnerMachine, {
    events: [
      ...plain('gateway.prepare', 'gateway.wanted', 'gateway.stop', 'shutdown'),
      ...plain('listeners.opened', 'gateway.ended', 'line.changed'),
    ],
    invariant: (step) => {
      const { before, event, snapshot } = step;
      expect(did(step, 'keep')).toBe(event.type === 'gateway.wanted');
      if (!before.matches('running')) return;
      const hasEnded = event.type === 'gateway.ended';
      const wasDraining = before.matches({ running: 'draining' });
      expect(snapshot.matches('stopped')).toBe(hasEnded && wasDraining);
      expect(did(step, 'fail')).toBe(hasEnded && !wasDraining);
    },
  });
});
