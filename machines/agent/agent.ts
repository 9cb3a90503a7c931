/**
 * The agent as a whole. It runs until it is asked to leave or to stop. A leave is announced to the
 * gossip pools first, so that the other nodes do not have to detect a failure; a stop only hands
 * over leadership. Both end the supervisor tree last, which stops everything in reverse order of
 * its start.
 */

import { setup } from 'xstate';
import type { AddressMove } from '../../src/agent/host-address.ts';
import type {
  CoordinatesView,
  MembersView,
  PoolKind,
  UserEvent,
} from '../../src/model/cluster/member.ts';
import type { Message, Reply } from '../messages.ts';

/** What each signal does: Consul's `leave_on_terminate` and `skip_leave_on_interrupt`. */
export interface AgentInput {
  readonly onTerminate: 'leave' | 'stop';
  readonly onInterrupt: 'leave' | 'stop';
}

export type AgentEvent =
  | Message<'shutdown.requested'>
  | Message<'configuration.reloaded'>
  | Message<'lan-members.changed'>
  | Message<'wan-members.changed'>
  | Message<'coordinates.changed'>
  | Message<'user-events.received'>
  | Message<'retry-join.exhausted'>
  | Message<'leave.requested'>
  | Message<'address.replaced'>
  | { readonly type: 'restart.announced' }
  | { readonly type: 'restart.confirmed' }
  | { readonly type: 'restart.denied' }
  | { readonly type: 'leave.finished' }
  | { readonly type: 'handover.finished' };

/** Why the agent ended. */
export type AgentEnding =
  | { readonly kind: 'stopped' }
  | { readonly kind: 'left' }
  /** The agent's service manager will start it again, so even a client agent stays a member. */
  | { readonly kind: 'restarting' }
  /** The same process starts it again at a new address. */
  | { readonly kind: 'moving'; readonly move: AddressMove }
  | { readonly kind: 'failed'; readonly text: string };

export interface AgentContext {
  readonly input: AgentInput;
  readonly ending: AgentEnding;
  /** Callers that wait until the leave has finished. */
  readonly waiting: readonly Reply<null>[];
}

const agentSetup = setup({
  types: {
    context: {} as AgentContext,
    events: {} as AgentEvent,
    input: {} as AgentInput,
    output: {} as AgentEnding,
  },
  actions: {
    shareMembers: (_, _params: { readonly view: MembersView }) => {},
    shareCoordinates: (_, _params: { readonly view: CoordinatesView }) => {},
    takeEvents: (
      _,
      _params: { readonly pool: PoolKind; readonly events: readonly UserEvent[] },
    ) => {},
    /** Apply the settings that belong to no other actor, and answer. */
    reconfigure: (_, _params: Message<'configuration.reloaded'>) => {},
    /** Ask the leader; answered by `restart.confirmed` or `restart.denied`. */
    confirmRestart: () => {},
    /** Leave all pools; answered by `leave.finished`. */
    beginLeaving: () => {},
    /** Hand leadership to another server; answered by `handover.finished`. */
    handOver: () => {},
    answerLeavers: (_, _params: { readonly waiting: readonly Reply<null>[] }) => {},
    /** End the supervisor tree. */
    endTree: (_, _params: { readonly ending: AgentEnding }) => {},
  },
  guards: {
    leavesOnSignal: ({ context, event }) => {
      if (event.type !== 'shutdown.requested') return false;
      const { onInterrupt, onTerminate } = context.input;
      return (event.signal === 'SIGINT' ? onInterrupt : onTerminate) === 'leave';
    },
  },
});

const noteLeaver = agentSetup.assign(({ context, event }) => ({
  waiting: event.type === 'leave.requested' ? [...context.waiting, event.reply] : context.waiting,
}));
const noteLeft = agentSetup.assign({ ending: { kind: 'left' } });
const noteRestarting = agentSetup.assign({ ending: { kind: 'restarting' } });
const noteMoving = agentSetup.assign(({ context, event }) => ({
  ending:
    event.type === 'address.replaced'
      ? ({ kind: 'moving', move: event.move } as const)
      : context.ending,
}));
const noteExhausted = agentSetup.assign(({ context, event }) => ({
  ending:
    event.type === 'retry-join.exhausted'
      ? ({ kind: 'failed', text: event.error } as const)
      : context.ending,
}));

/** The machine. It stays in `ended` until the tree stops it. */
export const agentMachine = agentSetup.createMachine({
  id: 'agent',
  description:
    'Runs the agent as a whole, and decides whether a signal makes it leave the cluster or only stop.',
  context: ({ input }) => ({ input, ending: { kind: 'stopped' }, waiting: [] }),
  initial: 'running',
  options: { maxIterations: 1000 },
  on: {
    'configuration.reloaded': { actions: { type: 'reconfigure', params: ({ event }) => event } },
    'lan-members.changed': {
      actions: { type: 'shareMembers', params: ({ event }) => ({ view: event.view }) },
    },
    'wan-members.changed': {
      actions: { type: 'shareMembers', params: ({ event }) => ({ view: event.view }) },
    },
    'coordinates.changed': {
      actions: { type: 'shareCoordinates', params: ({ event }) => ({ view: event.view }) },
    },
  },
  states: {
    running: {
      description: 'The agent serves requests, and passes on what the gossip pools report.',
      on: {
        'user-events.received': {
          actions: {
            type: 'takeEvents',
            params: ({ event }) => ({ pool: event.pool, events: event.events }),
          },
        },
        'shutdown.requested': [
          { guard: 'leavesOnSignal', target: 'leaving' },
          { target: 'handingOver' },
        ],
        'leave.requested': { target: 'leaving', actions: noteLeaver },
        'retry-join.exhausted': { target: 'ended', actions: noteExhausted },
        'restart.confirmed': { target: 'handingOver', actions: noteRestarting },
        'address.replaced': { target: 'handingOver', actions: noteMoving },
      },
      initial: 'serving',
      states: {
        serving: {
          description: 'The agent does its work, and no order to restart is open.',
          on: { 'restart.announced': 'confirmingRestart' },
        },
        confirmingRestart: {
          description:
            'Gossip says that this node should restart, and the agent asks the leader whether an operator has ordered that.',
          entry: 'confirmRestart',
          on: { 'restart.denied': 'serving' },
        },
      },
    },
    handingOver: {
      description:
        'The agent is stopping, and first hands leadership to another server if it is the leader.',
      entry: 'handOver',
      on: { 'handover.finished': 'ended' },
    },
    leaving: {
      description:
        'The agent announces to the gossip pools that it leaves, so that nobody has to detect a failure.',
      entry: 'beginLeaving',
      on: {
        'leave.requested': { actions: noteLeaver },
        'leave.finished': {
          target: 'ended',
          actions: [
            noteLeft,
            { type: 'answerLeavers', params: ({ context }) => ({ waiting: context.waiting }) },
          ],
        },
      },
    },
    ended: {
      description: 'The agent has asked the supervisor tree to stop all actors.',
      entry: { type: 'endTree', params: ({ context }) => ({ ending: context.ending }) },
    },
  },
});
