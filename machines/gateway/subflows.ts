/**
 * Decides over how many subflows one end of a tunnel spreads its transfers. It starts with the first sign
 * that loss holds a transfer back, and ends with that transfer. Each further sign adds a subflow, and each
 * sign of a queue takes some away: the line is full then, and other programs need their share of it.
 * If the subflows themselves cause the loss, it gives up all of them.
 */

import { setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { SUBFLOWS_MAX } from '../../src/wire/tunnel/limits.ts';

const FIRST_WIDTH = 4;
/** How long the chart waits for a second loss. A single one may be random, and a subflow costs a handshake. */
const SECOND_SIGN_MS = 5 * SECOND_MS;
/** Dials that have had this long without success are repeated. */
const DIAL_MS = 5 * SECOND_MS;
const OPENING_MS = 15 * SECOND_MS;
const YIELDING_MS = 10 * SECOND_MS;
/** Each further trial slows a transfer down for about ten seconds. */
const OVERRUN_MS = 3 * MINUTE_MS;
const UNAVAILABLE_MS = 5 * MINUTE_MS;

export type SubflowsEvent =
  /** `open` counts the subflows that work. */
  | {
      readonly type: 'line.lossy' | 'line.queued' | 'line.overrun' | 'line.clear';
      readonly open: number;
    }
  | { readonly type: 'transfer.ended' }
  | { readonly type: 'tunnel.closed' };

interface SubflowsContext {
  readonly width: number;
}

const s = setup({
  types: { context: {} as SubflowsContext, events: {} as SubflowsEvent },
  actions: {
    /** Lets transfers use so many subflows, as far as they are open. */
    use: (_, _params: { readonly width: number }) => {},
    /** Has the dialer of the tunnel open subflows until there are so many. */
    ask: (_, _params: { readonly width: number }) => {},
    announceSpreading: () => {},
    announceOverrun: () => {},
    announceUnavailable: () => {},
  },
  guards: {
    hasSubflow: ({ event }) => 'open' in event && event.open > 0,
    isNarrowest: ({ context }) => context.width === 1,
    lacksSubflows: ({ context, event }) => 'open' in event && event.open < context.width,
  },
  delays: {
    secondSign: SECOND_SIGN_MS,
    dial: DIAL_MS,
    opening: OPENING_MS,
    yielding: YIELDING_MS,
    overrun: OVERRUN_MS,
    unavailable: UNAVAILABLE_MS,
  },
});

const widthOf = ({ context }: { readonly context: SubflowsContext }) => ({ width: context.width });
const use = { type: 'use', params: widthOf } as const;
const ask = { type: 'ask', params: widthOf } as const;
const widen = s.assign(({ context }) => ({ width: Math.min(context.width + 2, SUBFLOWS_MAX) }));
const narrow = s.assign(({ context }) => ({ width: Math.floor(0.75 * context.width) }));

export const subflowsMachine = s.createMachine({
  id: 'subflows',
  description: 'Spreads a transfer over further connections while loss holds it back.',
  options: { maxIterations: 1000 },
  context: { width: FIRST_WIDTH },
  initial: 'suspecting',
  on: { 'tunnel.closed': '.ended' },
  states: {
    suspecting: {
      description: 'A transfer has lost a packet on a line without a queue.',
      after: { secondSign: 'ended' },
      on: { 'line.lossy': 'spreading', 'line.queued': 'ended', 'transfer.ended': 'ended' },
    },
    spreading: {
      description: 'Transfers take the subflows, and leave the tunnel to small calls.',
      entry: use,
      exit: { type: 'use', params: { width: 0 } },
      on: {
        'line.queued': [{ guard: 'isNarrowest', target: 'yielding' }, { actions: [narrow, use] }],
        'line.overrun': 'overrun',
        'transfer.ended': 'ended',
      },
      initial: 'opening',
      states: {
        opening: {
          description: 'Waits for the first subflow.',
          entry: ask,
          after: { opening: '#subflows.unavailable' },
          on: {
            'line.lossy': { guard: 'hasSubflow', target: 'open', actions: 'announceSpreading' },
            'line.clear': { guard: 'hasSubflow', target: 'open', actions: 'announceSpreading' },
          },
        },
        open: {
          description: 'Adds subflows while loss still holds the transfer back.',
          on: {
            'line.lossy': [
              { guard: 'lacksSubflows', target: 'dialing' },
              { actions: [widen, use] },
            ],
          },
        },
        dialing: {
          description: 'Has asked for the subflows that are missing.',
          entry: ask,
          after: { dial: 'open' },
        },
      },
    },
    yielding: {
      description:
        'Even one connection fills the line, so transfers stay in the tunnel for a while.',
      after: { yielding: 'ended' },
    },
    overrun: {
      description:
        'Subflows have only added loss, as behind a policer, so transfers stay in the tunnel.',
      entry: 'announceOverrun',
      after: { overrun: 'ended' },
    },
    unavailable: {
      description:
        'No subflow has opened: the other end lacks them, or its address leads elsewhere.',
      entry: 'announceUnavailable',
      after: { unavailable: 'ended' },
    },
    ended: { description: 'Transfers stay in the tunnel.', type: 'final' },
  },
});
