/**
 * The life of one shared connection between two built-in sidecars, at either end. It decides whether the
 * connection takes calls, and what becomes of the calls that a silent or lost connection has not answered.
 *
 * Such a call may have reached its service, so it is never simply sent again. The caller asks the same
 * sidecar on another connection, and resets the call if no answer comes in time. A full line gets more
 * time, and a call that has no other way gets all of its time.
 */

import { setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { LifeEvent, LifeInput } from '../../src/mesh/proxy/shared/life.ts';

/** As long as a call may wait for its turn and its authorization. */
const PROOF_MS = 45 * SECOND_MS;
const REVIEW_MS = 10 * MINUTE_MS;
/** A connection ends after so many reviews in a row have found it unused. */
const IDLE_REVIEWS = 6;
/**
 * A review lets a connection be replaced once it has carried so many calls, so that calls find a better
 * path or a new gateway. The handshake then adds little to each call.
 */
const AGED_CALLS = 100;

interface SharedConnectionContext extends LifeInput {
  /** The calls up to the last review. */
  readonly calls: number;
  readonly idleReviews: number;
  /** That of the latest silence. */
  readonly slackMs: number;
  /** Why it takes no more calls. */
  readonly reason: string;
}

type Counted = Extract<LifeEvent, { type: 'use.counted' }>;

const isIdle = ({ calls }: SharedConnectionContext, counted: Counted): boolean =>
  counted.open === 0 && counted.calls === calls;

const s = setup({
  types: {
    context: {} as SharedConnectionContext,
    events: {} as LifeEvent,
    input: {} as LifeInput,
  },
  actions: {
    /** These are the steps of `LifeSteps`. */
    countUse: () => {},
    drain: () => {},
    recall: () => {},
    abandon: () => {},
    close: (_, _params: { readonly reason: string }) => {},
  },
  guards: {
    unusedForLong: ({ context, event }) =>
      event.type === 'use.counted' &&
      isIdle(context, event) &&
      context.idleReviews + 1 >= IDLE_REVIEWS,
    muchUsed: ({ event }) => event.type === 'use.counted' && event.calls >= AGED_CALLS,
    empty: ({ event }) => event.type === 'use.counted' && event.open === 0,
    betterElsewhere: ({ event }) =>
      event.type === 'recall.ended' && event.isUnreachable && event.hasOtherWay,
    callsInDoubt: ({ event }) => event.type === 'connection.closed' && event.unanswered > 0,
  },
  delays: {
    proof: PROOF_MS,
    review: REVIEW_MS,
    patience: ({ context }) => context.patienceMs + context.slackMs,
  },
});

const keepCount = s.assign(({ context, event }) =>
  event.type === 'use.counted'
    ? { calls: event.calls, idleReviews: isIdle(context, event) ? context.idleReviews + 1 : 0 }
    : {},
);
const keepReason = s.assign(({ context, event }) => ({
  reason: 'reason' in event ? event.reason : context.reason,
}));
const keepSlack = s.assign(({ event }) => ({ slackMs: 'slackMs' in event ? event.slackMs : 0 }));
const retireAsSilent = s.raise({ type: 'retire', reason: 'it is silent' });
const retireAsUnused = s.raise({ type: 'retire', reason: 'it is not used' });

export const sharedConnectionMachine = s.createMachine({
  id: 'shared-connection',
  description: 'Holds one connection between two sidecars, which carries many calls.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    calls: 0,
    idleReviews: 0,
    slackMs: 0,
    reason: 'it was closed',
  }),
  initial: 'connected',
  on: { close: { target: '.ended', actions: keepReason } },
  states: {
    connected: {
      description: 'The connection is open.',
      type: 'parallel',
      on: { 'connection.closed': [{ guard: 'callsInDoubt', target: 'lost' }, { target: 'ended' }] },
      states: {
        intake: {
          description: 'Decides whether the connection takes new calls.',
          initial: 'unproven',
          states: {
            unproven: {
              description:
                'The dialer waits for the greeting, and the acceptor for an allowed call.',
              after: { proof: { actions: retireAsUnused } },
              on: {
                'connection.proven': 'taking',
                retire: { target: 'draining', actions: keepReason },
              },
            },
            taking: {
              description: 'It takes calls, and its use is reviewed every ten minutes.',
              initial: 'young',
              on: { retire: { target: 'draining', actions: keepReason } },
              states: {
                young: {
                  description: 'No other connection is needed.',
                  tags: 'routine',
                  after: { review: { target: 'young', reenter: true, actions: 'countUse' } },
                  on: {
                    'use.counted': [
                      { guard: 'unusedForLong', actions: retireAsUnused },
                      { guard: 'muchUsed', target: 'aged', actions: keepCount },
                      { actions: keepCount },
                    ],
                  },
                },
                aged: {
                  description: 'The next call dials a connection that replaces this one.',
                  tags: 'routine',
                  after: { review: { target: 'aged', reenter: true, actions: 'countUse' } },
                  on: {
                    'use.counted': [
                      { guard: 'unusedForLong', actions: retireAsUnused },
                      { actions: keepCount },
                    ],
                  },
                },
              },
            },
            draining: {
              description: 'It takes no new call, and ends after its last one.',
              entry: 'drain',
              after: { review: { target: 'lingering' } },
            },
            lingering: {
              description:
                'It has drained for long, and is closed once it is found without a call.',
              tags: 'routine',
              after: { review: { target: 'lingering', reenter: true, actions: 'countUse' } },
              on: { 'use.counted': { guard: 'empty', target: '#shared-connection.ended' } },
            },
          },
        },
        line: {
          description: 'Follows whether the other sidecar answers.',
          initial: 'answering',
          states: {
            answering: {
              description: 'No answer is overdue.',
              on: { 'connection.silent': { target: 'silent', actions: keepSlack } },
            },
            silent: {
              description:
                'An answer is overdue, so new calls avoid it and unanswered ones are recalled.',
              tags: 'trouble',
              entry: 'recall',
              after: { patience: { actions: ['abandon', retireAsSilent] } },
              on: {
                'connection.heard': { target: 'answering', actions: keepSlack },
                'recall.ended': { guard: 'betterElsewhere', actions: 'abandon' },
              },
            },
          },
        },
      },
    },
    lost: {
      description: 'The connection has closed, and its unanswered calls are recalled.',
      tags: 'trouble',
      entry: 'recall',
      after: { patience: 'ended' },
      on: { 'recall.ended': 'ended' },
    },
    ended: {
      description: 'The connection is closed, and has no calls.',
      type: 'final',
      entry: { type: 'close', params: ({ context }) => ({ reason: context.reason }) },
    },
  },
});
