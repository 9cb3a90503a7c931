import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { type AgentEvent, agentMachine } from '../../../machines/agent/agent.ts';
import { reloaded } from '../../support/agents/reloaded.ts';
import { did } from '../../support/invariants.ts';
import { modelTest } from '../../support/model-test.ts';
import { UNHEARD } from '../../support/replies.ts';

const reply = UNHEARD;

test('the model reaches every state and transition of an agent', () => {
  const events: readonly AgentEvent[] = [
    { type: 'shutdown.requested', signal: 'SIGINT' },
    { type: 'shutdown.requested', signal: 'SIGTERM' },
    reloaded(),
    { type: 'lan-members.changed', view: {} } as AgentEvent,
    { type: 'wan-members.changed', view: {} } as AgentEvent,
    { type: 'coordinates.changed', view: {} } as AgentEvent,
    { type: 'user-events.received', pool: 'lan', events: [] },
    { type: 'retry-join.exhausted', error: 'max retries' },
    { type: 'leave.requested', reply },
    { type: 'address.replaced', move: { from: '10.0.0.1', to: '10.0.0.2', atMs: 1 } },
    { type: 'restart.announced' },
    { type: 'restart.confirmed' },
    { type: 'restart.denied' },
    { type: 'leave.finished' },
    { type: 'handover.finished' },
  ];
  modelTest(agentMachine, {
    inputs: [
      { onTerminate: 'leave', onInterrupt: 'stop' },
      { onTerminate: 'stop', onInterrupt: 'leave' },
    ],
    events,
    key: (context: { ending: { kind: string }; waiting: readonly unknown[] }) => [
      context.ending.kind,
      Math.min(context.waiting.length, 2),
    ],
    invariant: (step) => {
      // The actors are stopped only after the leave or the handover, unless the agent never joined.
      const { event, before } = step;
      if (did(step, 'endTree'))
        expect(['leave.finished', 'handover.finished', 'retry-join.exhausted']).toContain(
          event.type,
        );
      // A leave removes a server from the Raft group, so a signal causes it only if so configured.
      if (did(step, 'beginLeaving') && 'signal' in event) {
        expect(
          before.context.input[event.signal === 'SIGINT' ? 'onInterrupt' : 'onTerminate'],
        ).toBe('leave');
      }
    },
  });
});

test('a signal makes the agent leave or stop, as configured', () => {
  const begun: string[] = [];
  const machine = agentMachine.provide({
    actions: {
      beginLeaving: () => void begun.push('leave'),
      handOver: ({ self }) => {
        begun.push('hand over');
        self.send({ type: 'handover.finished' });
      },
      endTree: (_, { ending }) => void begun.push(ending.kind),
    },
  });
  const run = (signal: 'SIGINT' | 'SIGTERM'): void => {
    const actor = createActor(machine, {
      input: { onTerminate: 'leave', onInterrupt: 'stop' },
    }).start();
    actor.send({ type: 'shutdown.requested', signal });
    actor.stop();
  };
  run('SIGINT');
  run('SIGTERM');
  expect(begun).toEqual(['hand over', 'stopped', 'leave']);
});
