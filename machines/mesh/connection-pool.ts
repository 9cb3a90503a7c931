/**
 * The pauses of one pool of shared connections, at the caller's sidecar. It decides when calls dial
 * connections of their own, when they stop dialing in search of further instances behind a gateway, and
 * when they keep an old connection because its replacement has failed.
 *
 * Only calls dial, so the end of a pause starts nothing. It changes what the next call does.
 */

import { setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import type { PoolEvent } from '../../src/mesh/proxy/shared/pauses.ts';

/** The first and the longest pause after a sidecar has declined to share. It doubles with each refusal. */
const DECLINED_MS = [SECOND_MS, MINUTE_MS] as const;
const CROWDED_MS = MINUTE_MS;
/** The same after a round of dials that found only known instances, as with a subset. */
const UNFOUND_MS = [10 * SECOND_MS, 30 * MINUTE_MS] as const;
/** After the dial of a replacement has failed, calls take the old connection for so long. */
const KEEP_OLD_MS = MINUTE_MS;

interface ConnectionPoolContext {
  /** The declined offers since the pool last had a connection to each instance. */
  readonly refusals: number;
  /** The dials that have found a known instance since the pool last changed. */
  readonly misses: number;
  /** The number of healthy instances. */
  readonly count: number;
}

/**
 * The rounds of dials that have found no new instance. A gateway picks an instance at random, so one
 * dial each would miss some: a round has twice as many dials as there are instances, plus two.
 */
const roundsOf = (misses: number, count: number): number => misses / (2 * count + 2);

const s = setup({
  types: { context: {} as ConnectionPoolContext, events: {} as PoolEvent },
  guards: {
    endsRound: ({ context: { misses, count }, event }) =>
      event.type === 'instance.greeted' &&
      event.isKnown &&
      Number.isInteger(roundsOf(misses + 1, count)),
    completes: ({ event }) => event.type === 'instance.greeted' && event.isComplete,
  },
  delays: {
    declined: ({ context }) => doubledPauseMs(context.refusals, ...DECLINED_MS),
    crowded: CROWDED_MS,
    remembered: DECLINED_MS[1],
    unfound: ({ context: { misses, count } }) =>
      doubledPauseMs(roundsOf(misses, count), ...UNFOUND_MS),
    failed: UNFOUND_MS[0],
    kept: KEEP_OLD_MS,
  },
});

const countRefusal = s.assign(({ context }) => ({ refusals: context.refusals + 1 }));
const forgetRefusals = s.assign({ refusals: 0 });
const countMiss = s.assign(({ context, event }) => ({
  misses: event.type === 'instance.greeted' && event.isKnown ? context.misses + 1 : 0,
}));
const keepCount = s.assign(({ event }) =>
  event.type === 'instances.counted' ? { count: event.count, misses: 0 } : {},
);

export const connectionPoolMachine = s.createMachine({
  id: 'connection-pool',
  description:
    'Decides when the calls to one destination share connections, and dial further ones.',
  options: { maxIterations: 1000 },
  context: { refusals: 0, misses: 0, count: 1 },
  initial: 'open',
  states: {
    open: {
      description: 'The pool is in use.',
      type: 'parallel',
      on: { close: 'closed' },
      states: {
        sharing: {
          description: 'Decides whether calls take shared connections.',
          initial: 'offering',
          on: {
            'connection.crowded': '.crowded',
            'instance.greeted': { guard: 'completes', actions: forgetRefusals },
          },
          states: {
            offering: {
              description: 'Calls take shared connections, and their dials offer to share.',
              on: { 'offer.declined': { target: 'declined', actions: countRefusal } },
            },
            declined: {
              description: 'The other sidecar does not share, so each call dials for itself.',
              tags: 'routine',
              after: { declined: 'retrying' },
            },
            crowded: {
              description: 'Each call dials for itself, so that workers can carry the transfers.',
              after: { crowded: 'retrying' },
            },
            retrying: {
              description: 'Dials offer to share again, and the pool is kept even if it is empty.',
              tags: 'routine',
              after: { remembered: 'offering' },
              on: { 'offer.declined': { target: 'declined', actions: countRefusal } },
            },
          },
        },
        search: {
          description: 'Decides whether calls dial to find the instances that have no connection.',
          initial: 'searching',
          on: {
            'instances.counted': { target: '.searching', actions: keepCount },
            'instance.greeted': [
              { guard: 'endsRound', target: '.unfound', actions: countMiss },
              { actions: countMiss },
            ],
            'search.failed': '.failed',
          },
          states: {
            searching: { description: 'The turn of an instance without a connection is a dial.' },
            unfound: {
              description: 'A round of dials has found only known instances, which take all calls.',
              after: { unfound: 'searching' },
            },
            failed: {
              description: 'A dial has failed, so the known instances take all calls.',
              tags: 'trouble',
              after: { failed: 'searching' },
            },
          },
        },
        renewal: {
          description: 'Decides whether calls dial to replace an old or slow connection.',
          initial: 'replacing',
          on: { 'replacement.failed': '.keeping' },
          states: {
            replacing: { description: 'A call dials a replacement when one is due.' },
            keeping: {
              description: 'A replacement has failed, so calls take the old connection.',
              tags: 'routine',
              after: { kept: 'replacing' },
            },
          },
        },
      },
    },
    closed: { description: 'The pool is no longer used.', type: 'final' },
  },
});
