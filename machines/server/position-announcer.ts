/**
 * Lets the leader announce the position of its latest withdrawal in one pool of gossip. The pool's own
 * member shows which tag is in effect, so it is set again if another change of tags has replaced it.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import type { Message } from '../messages.ts';

export interface PositionAnnouncerInput {
  /** The least time between two announcements, each of which all members of the pool receive. */
  readonly pauseMs: number;
}

export interface PositionAnnouncerContext extends PositionAnnouncerInput {
  readonly index: number;
  /** The tag that this server should have and lacks; empty if there is none. */
  readonly due: string;
}

export type PositionAnnouncerEvent =
  | Message<'lan-members.changed' | 'wan-members.changed' | 'leadership.gained'>
  | { readonly type: 'position.changed'; readonly index: number }
  | { readonly type: 'tag.compared'; readonly due: string };

const s = setup({
  types: {
    context: {} as PositionAnnouncerContext,
    events: {} as PositionAnnouncerEvent,
    input: {} as PositionAnnouncerInput,
  },
  actors: {
    /** Sends `position.changed` at once, and after each withdrawal and each new epoch. */
    storeWatch: fromCallback(() => {}),
    setTag: fromPromise<void, { readonly text: string }>(async () => {}),
  },
  actions: {
    /** Sends `tag.compared`. */
    compareTag: (_, _params: { readonly index: number }) => {},
  },
  guards: { isDue: ({ context }) => context.due !== '' },
  delays: { pause: ({ context }) => context.pauseMs },
});

const absorb = s.assign(({ event }) => {
  if (event.type === 'position.changed') return { index: event.index };
  return event.type === 'tag.compared' ? { due: event.due } : {};
});

const compareTag = {
  type: 'compareTag',
  params: ({ context }: { readonly context: PositionAnnouncerContext }) => ({
    index: context.index,
  }),
} as const;

export const positionAnnouncerMachine = s.createMachine({
  id: 'position-announcer',
  description:
    'Announces the raft index of the latest withdrawal in a gossip tag, while this server leads.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, index: 0, due: '' }),
  invoke: { src: 'storeWatch' },
  on: {
    'lan-members.changed': { actions: compareTag },
    'wan-members.changed': { actions: compareTag },
    'leadership.gained': { actions: compareTag },
    'position.changed': { actions: [absorb, compareTag] },
    'tag.compared': { actions: absorb },
  },
  initial: 'current',
  states: {
    current: {
      description: 'There is nothing new to announce.',
      always: { guard: 'isDue', target: 'announcing' },
    },
    announcing: {
      description: 'Sets the tag, and then pauses, so that announcements do not flood the pool.',
      // The pool keeps the tag even if it has not sent it in time.
      invoke: { src: 'setTag', input: ({ context }) => ({ text: context.due }), onError: {} },
      after: { pause: 'current' },
    },
  },
});
