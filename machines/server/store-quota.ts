/**
 * Decides whether the store has room, is filling or is full. While it is full, the leader refuses
 * writes that add data (`src/server/quota/admission.ts`). Each level ends well below the point at which
 * it begins, so that a store near a threshold does not change its level with every write.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import type { QuotaLevel } from '../../src/server/quota/limit.ts';
import type { Message } from '../messages.ts';

/** In percent of the limit. */
const FILLING_FROM = 70;
const FILLING_UNTIL = 65;
const FULL_FROM = 100;
const FULL_UNTIL = 90;

export interface Measurement {
  /** The size of the data, in whole percent of the limit. */
  readonly percent: number;
  /**
   * Changes with the limit and with each restore of a snapshot. Empty unless this server leads and
   * has applied the log, because only then do its own decisions make the data grow.
   */
  readonly epoch: string;
}

export interface StoreQuotaContext extends Measurement {
  /**
   * Where the reserve for needed writes begins. Data may be far above the limit, after an upgrade or
   * when the limit was lowered, and sessions must then still work. The reserve therefore begins at
   * the size that the leader has found, and moves only down from there.
   */
  readonly reserveFrom: number;
}

export type StoreQuotaEvent =
  ({ readonly type: 'store.measured' } & Measurement) | Message<'configuration.reloaded'>;

function measured(before: StoreQuotaContext, { percent, epoch }: Measurement): StoreQuotaContext {
  const isFound = epoch === '' || epoch !== before.epoch;
  const from = isFound ? percent : Math.min(percent, before.reserveFrom);
  return { percent, epoch, reserveFrom: Math.max(FULL_FROM, from) };
}

const s = setup({
  types: { context: {} as StoreQuotaContext, events: {} as StoreQuotaEvent },
  actors: {
    /** Sends `store.measured` whenever the measurement has changed. */
    measure: fromCallback(() => {}),
    /** Removes tombstones early, so that deleted keys free their room. */
    reapTombstones: fromPromise<void>(async () => {}),
  },
  actions: {
    publish: (_, _params: { readonly level: QuotaLevel }) => {},
    announce: (_, _params: { readonly level: QuotaLevel }) => {},
    reconfigure: (_, _params: Message<'configuration.reloaded'>) => {},
  },
  guards: {
    hasRoom: ({ context }) => context.percent < FILLING_UNTIL,
    isFilling: ({ context }) => context.percent >= FILLING_FROM,
    isFull: ({ context }) => context.percent >= FULL_FROM,
    isRelieved: ({ context }) => context.percent < FULL_UNTIL,
  },
});

const publish = (level: QuotaLevel) => ({ type: 'publish', params: { level } }) as const;

const enter = (target: QuotaLevel) =>
  ({ target, actions: { type: 'announce', params: { level: target } } }) as const;

const note = s.assign(({ context, event }) =>
  event.type === 'store.measured' ? measured(context, event) : context,
);

export const storeQuotaMachine = s.createMachine({
  id: 'store-quota',
  description:
    'Compares the size of the store with the memory of the servers, and decides when writes that add data are refused.',
  options: { maxIterations: 1000 },
  context: { percent: 0, epoch: '', reserveFrom: FULL_FROM },
  invoke: { src: 'measure' },
  on: {
    'configuration.reloaded': { actions: { type: 'reconfigure', params: ({ event }) => event } },
  },
  initial: 'roomy',
  states: {
    roomy: {
      description: 'The data are well below the limit, and all writes are accepted.',
      entry: publish('roomy'),
      on: { 'store.measured': { actions: [note, publish('roomy')] } },
      always: [
        { guard: 'isFull', ...enter('full') },
        { guard: 'isFilling', ...enter('filling') },
      ],
    },
    filling: {
      description: 'The data approach the limit, so the status warns, but all writes are accepted.',
      entry: publish('filling'),
      on: { 'store.measured': { actions: [note, publish('filling')] } },
      always: [
        { guard: 'isFull', ...enter('full') },
        { guard: 'hasRoom', ...enter('roomy') },
      ],
    },
    full: {
      description:
        'The data have reached the limit, so a leader refuses writes that add data until a tenth of the limit is free again.',
      tags: 'trouble',
      entry: publish('full'),
      invoke: { src: 'reapTombstones' },
      on: { 'store.measured': { actions: [note, publish('full')] } },
      always: [
        { guard: 'hasRoom', ...enter('roomy') },
        { guard: 'isRelieved', ...enter('filling') },
      ],
    },
  },
});
