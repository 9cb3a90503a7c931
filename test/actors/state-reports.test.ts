/** Goal: a restarted actor receives the current state again, though it is not sent again. */

import { expect, test } from 'vitest';
import { type AnyActorRef, fromTransition } from 'xstate';
import { createBus } from '../../actors/bus.ts';
import { createSupervisorActor, startRoot } from '../../actors/supervisor.ts';
import type { Message } from '../../machines/messages.ts';
import type { SupervisorInput } from '../../machines/supervisor.types.ts';
import { createMemoryLog } from '../../src/world/log/log.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';

type Fact = Message<'leadership.gained' | 'leadership.lost'>;

/** A duty of the leader under a supervisor, with all it received; fails at the given term. */
function play(failsOver?: number) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'a', addresses: [] }).world;
  const log = createMemoryLog();
  const bus = createBus({ clock, log });
  const told: string[] = [];
  const hears = fromTransition((state: null, event: Fact | { readonly type: 'crash' }) => {
    if (event.type === 'crash') throw new Error('broke');
    if ('term' in event) {
      told.push(`${event.type} ${event.term}`);
      if (event.term === failsOver) throw new Error('broke');
    }
    return state;
  }, null);
  const root = startRoot({
    logic: createSupervisorActor({ log, bus }),
    name: 'mobius',
    clock,
    bus,
    input: {
      strategy: 'one-for-one',
      intensity: 5,
      periodMs: 10_000,
      backoffMs: [100, 1000],
      children: ['raft', 'leader-duties'].map((id) => ({
        id,
        logic: hears,
        restart: 'permanent',
        shutdownMs: 0,
      })),
    } satisfies SupervisorInput,
  });
  const raft = bus.postFor('raft');
  const crash = async (name: string): Promise<void> => {
    (root.actor.system.get(name) as AnyActorRef | undefined)?.send({ type: 'crash' });
    await simulation.run(1_000);
  };
  return {
    told,
    crash,
    say: async (type: Fact['type'], term: number) => {
      raft.send('leader-duties', { type, term });
      await simulation.run(1_000);
      return told.splice(0);
    },
  };
}

test('a restarted duty receives the latest messages about the leader, in their order', async () => {
  const { told, crash, say } = play();
  await say('leadership.gained', 2);
  await say('leadership.lost', 2);
  await say('leadership.gained', 3);
  await crash('leader-duties');
  expect(told).toEqual(['leadership.lost 2', 'leadership.gained 3']);
});

test('the message that made it fail is not repeated', async () => {
  const { crash, say, told } = play(3);
  await say('leadership.lost', 2);
  expect(await say('leadership.gained', 3)).toEqual(['leadership.gained 3', 'leadership.lost 2']);
  await crash('leader-duties');
  expect(told).toEqual(['leadership.lost 2']);
});

test('messages of a sender that restarted itself are not repeated', async () => {
  const { crash, say, told } = play();
  await say('leadership.gained', 2);
  await crash('raft');
  await crash('leader-duties');
  expect(told).toEqual([]);
});
