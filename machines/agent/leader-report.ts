/**
 * Tells the leader of a trouble that only this agent knows, such as a port that does not listen, so
 * that `mobius status` shows it on every node. The leader keeps such reports only in memory and
 * forgets old ones, so a report is repeated while the trouble lasts, and taken back once afterwards.
 * An agent without trouble sends nothing.
 */

import { fromPromise, setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { Message } from '../messages.ts';

/** Changes within this time are sent together, and a trouble that passes within it is not sent at all. */
const GATHER_MS = SECOND_MS;
/** The pause after a server has not known the report. Consul logs an error for each. */
const UNKNOWN_PAUSE_MS = 10 * MINUTE_MS;

export type LeaderReportEvent = Message<
  | 'absences.changed'
  | 'closed-ports.changed'
  | 'unmet-ports.changed'
  | 'unsaved.changed'
  | 'leader.reported'
>;

/** What becomes of a report. `unknown`: the server runs Consul. */
export type Delivery = 'delivered' | 'failed' | 'unknown';

export interface LeaderReportContext {
  readonly everyMs: number;
  readonly items: readonly object[];
  /** Whether the leader may hold a report that names something. */
  readonly isReported: boolean;
}

const s = setup({
  types: {
    context: {} as LeaderReportContext,
    events: {} as LeaderReportEvent,
    input: {} as Pick<LeaderReportContext, 'everyMs'>,
  },
  actors: {
    /** Replaces the previous report. It has a time limit, and never rejects. */
    send: fromPromise<Delivery, { readonly items: readonly object[] }>(async () => 'delivered'),
  },
  guards: {
    isNew: ({ context, event }) => 'items' in event && !sameValue(context.items, event.items),
    hasTrouble: ({ context }) => context.items.length > 0,
    isWorthSending: ({ context }) => context.items.length > 0 || context.isReported,
    isUnknownThere: (_, delivery: Delivery) => delivery === 'unknown',
  },
  delays: {
    gathering: GATHER_MS,
    repetition: ({ context }) => context.everyMs,
    unknownPause: UNKNOWN_PAUSE_MS,
  },
});

const noteItems = s.assign(({ event }) => ('items' in event ? { items: event.items } : {}));
const noteReported = s.assign({ isReported: true });
const forgetReport = s.assign({ isReported: false });

const gather = { guard: 'isNew', target: 'gathering', actions: noteItems } as const;
const onChange = {
  'absences.changed': gather,
  'closed-ports.changed': gather,
  'unmet-ports.changed': gather,
  'unsaved.changed': gather,
} as const;

export const leaderReportMachine = s.createMachine({
  id: 'leader-report',
  description: 'Reports a trouble that only this agent knows to the leader, for mobius status.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ everyMs: input.everyMs, items: [], isReported: false }),
  initial: 'silent',
  on: {
    'absences.changed': { actions: noteItems },
    'closed-ports.changed': { actions: noteItems },
    'unmet-ports.changed': { actions: noteItems },
    'unsaved.changed': { actions: noteItems },
  },
  states: {
    silent: {
      description: 'There is no trouble, and nothing is sent.',
      entry: forgetReport,
      on: onChange,
    },
    gathering: {
      description: 'Something has changed, and further changes are awaited for a second.',
      after: { gathering: [{ guard: 'isWorthSending', target: 'sending' }, { target: 'silent' }] },
    },
    sending: {
      description: 'The report has been sent, and the leader has not answered yet.',
      tags: 'routine',
      entry: noteReported,
      on: { ...onChange, 'leader.reported': { target: 'sending', reenter: true } },
      invoke: {
        src: 'send',
        input: ({ context }) => ({ items: context.items }),
        // A report that fails is not repeated early: the next one follows, and old ones are forgotten.
        onDone: [
          {
            guard: { type: 'isUnknownThere', params: ({ event }) => event.output },
            target: 'unsupported',
          },
          { guard: 'hasTrouble', target: 'waiting' },
          { target: 'silent' },
        ],
      },
    },
    waiting: {
      description: 'The trouble lasts, and its report will be repeated, at once for a new leader.',
      tags: 'routine',
      on: { ...onChange, 'leader.reported': 'sending' },
      after: { repetition: 'sending' },
    },
    unsupported: {
      description: 'The servers do not know this report, so it is not sent for ten minutes.',
      entry: forgetReport,
      after: { unknownPause: 'gathering' },
    },
  },
});
