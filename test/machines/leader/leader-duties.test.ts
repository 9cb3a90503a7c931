import { expect, test } from 'vitest';
import type { AnyMachineSnapshot, EventObject } from 'xstate';
import { leaderDutiesMachine } from '../../../machines/leader/leader-duties.ts';
import { modelTest } from '../../support/model-test.ts';
import { createStepper } from '../../support/step.ts';

const gained = { type: 'leadership.gained', term: 1 };
const lost = { type: 'leadership.lost', term: 1 };
const passed = { type: 'xstate.done.actor.0.leader-duties.preparing' };
const failed = {
  type: 'xstate.error.actor.0.leader-duties.preparing',
  error: new Error('leadership lost'),
};
const moved = { type: 'primary.moved', primary: 'west' };
const changed = { type: 'xstate.done.actor.0.leader-duties.leading.changing' };
const notChanged = { ...failed, type: 'xstate.error.actor.0.leader-duties.leading.changing' };
const opened = { type: 'xstate.done.actor.0.leader-duties.leading.awaitingGateway' };
const gaveUp = { type: 'xstate.error.actor.duties', error: new Error('supervisor gave up') };
const waited = (delay: string, state: string) => ({
  type: `xstate.after.${delay}.leader-duties.${state}`,
});

/** The state after the events, and what each of them caused. */
function run(events: readonly EventObject[]) {
  const stepper = createStepper(leaderDutiesMachine);
  let { snapshot } = stepper.start();
  const did = events.map((event) => {
    const step = stepper.next(snapshot, event);
    snapshot = step.snapshot;
    return step.effects.map(({ type }) => type).filter((type) => !type.startsWith('xstate.'));
  });
  return { value: snapshot.value, did };
}

test('every state and transition is reachable', () => {
  modelTest(leaderDutiesMachine, {
    inputs: [{ hasGateway: false }, { hasGateway: true }],
    key: ({ hasGateway }) => hasGateway,
    events: (snapshot: AnyMachineSnapshot) => [
      ...(snapshot.matches({ leading: 'awaitingGateway' }) ? [opened] : []),
      gained,
      lost,
      moved,
      ...(snapshot.matches({ leading: 'changing' }) ? [changed, notChanged] : []),
      ...(snapshot.matches('preparing') ? [passed, failed] : []),
      ...(snapshot.matches({ leading: 'working' }) ? [gaveUp] : []),
    ],
    invariant: ({ before, event, snapshot, effects }) => {
      const did = (action: string): boolean => effects.some(({ type }) => type === action);
      const [led, leads] = [before.matches('leading'), snapshot.matches('leading')];
      // Consistent reads are served only between a barrier and the next news of leadership.
      expect(did('startServing')).toBe(event === passed);
      expect(did('stopServing')).toBe(led && !leads);
      expect(leads).toBe(event === passed || (led && event !== lost && event !== gained));
    },
  });
});

test('reads, session timers and duties begin with one barrier, and end with leadership', () => {
  expect(run([gained, passed, lost])).toEqual({
    value: 'following',
    did: [[], ['startServing', 'announceLeader'], ['stopServing', 'announceLoss']],
  });
});

test('when the primary moves, the duties change and reads go on', () => {
  expect(run([gained, passed, moved]).value).toEqual({ leading: 'changing' });
  const { value, did } = run([gained, passed, moved, changed]);
  expect(value).toEqual({ leading: 'working' });
  expect(did.slice(2)).toEqual([[], []]);
});

test('a leader repeats a failed barrier', () => {
  const { value, did } = run([gained, failed, waited('barrierPause', 'pausing'), passed]);
  expect(value).toEqual({ leading: 'working' });
  expect(did).toEqual([[], ['announceBarrierFailure'], [], ['startServing', 'announceLeader']]);
});

test('each leadership waits for a new barrier', () => {
  expect(run([gained, passed, gained])).toMatchObject({ value: 'preparing' });
  expect(run([gained, lost, gained])).toMatchObject({ value: 'preparing' });
});

test('#9498: failed duties start again, and end neither leadership nor session timers', () => {
  const pause = waited('dutiesPause', 'leading.resting');
  const { value, did } = run([gained, passed, gaveUp, pause]);
  expect(value).toEqual({ leading: 'working' });
  expect(did.slice(2)).toEqual([['announceGivenUp'], []]);
});
