/**
 * Passes on what the stored charter says: which datacenter is the primary, and which ones are
 * removed. On the leader it fetches a newer charter from a datacenter that announces one. This is how
 * a datacenter that was away learns of a change, and how a former primary steps down.
 */

import { fromCallback, setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import { aheadOf, type Edition } from '../../src/federation/replication/announcement.ts';
import type { MembersView } from '../../src/model/cluster/member.ts';
import { type ExchangeTimes, recordExchangeMachine } from '../leader/record-exchange.ts';
import type { Message } from '../messages.ts';

const FETCH_TIMES: ExchangeTimes = { intervalMs: 2000, pauseMostMs: 0 };

export interface CharterSummary {
  readonly edition: Edition;
  readonly removed: readonly string[];
}

export interface CharterChanged extends CharterSummary {
  readonly type: 'charter.changed';
}

interface CharterWatchContext extends CharterSummary {
  readonly leading: boolean;
  readonly view: MembersView | undefined;
}

type CharterWatchEvent =
  CharterChanged | Message<'leadership.gained' | 'leadership.lost' | 'wan-members.changed'>;

function isBehind({ leading, view, edition }: CharterWatchContext): boolean {
  return leading && aheadOf(view, edition).length > 0;
}

const s = setup({
  types: {
    context: {} as CharterWatchContext,
    events: {} as CharterWatchEvent,
    /** What holds before the store is read. */
    input: {} as Edition,
  },
  actors: {
    /** Sends `charter.changed` at once, and after each change. */
    storeWatch: fromCallback(() => {}),
    exchange: recordExchangeMachine,
  },
  actions: {
    reportPrimary: (_, _params: { readonly primary: string }) => {},
    reportRemoved: (_, _params: { readonly datacenters: readonly string[] }) => {},
  },
  guards: {
    isBehind: ({ context }) => isBehind(context),
    isCurrent: ({ context }) => !isBehind(context),
  },
});

const reportCharter = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'charter.changed') return;
  const { edition, removed } = event;
  const { primary, generation } = context.edition;
  if (edition.primary !== primary || edition.generation !== generation) {
    enqueue({ type: 'reportPrimary', params: { primary: edition.primary } });
  }
  if (!sameValue(removed, context.removed)) {
    enqueue({ type: 'reportRemoved', params: { datacenters: removed } });
  }
});

const takeCharter = s.assign(({ event }) =>
  event.type === 'charter.changed' ? { edition: event.edition, removed: event.removed } : {},
);

export const charterWatchMachine = s.createMachine({
  id: 'charter-watch',
  description: 'Reports changes of the stored charter, and lets the leader fetch a newer charter.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ edition: input, removed: [], leading: false, view: undefined }),
  invoke: { src: 'storeWatch' },
  on: {
    'charter.changed': { actions: [reportCharter, takeCharter] },
    'leadership.gained': { actions: s.assign({ leading: true }) },
    'leadership.lost': { actions: s.assign({ leading: false }) },
    'wan-members.changed': {
      actions: s.assign(({ event }) => ('view' in event ? { view: event.view } : {})),
    },
  },
  initial: 'current',
  states: {
    current: {
      description: 'No datacenter announces a newer charter, or this server does not lead.',
      always: { guard: 'isBehind', target: 'fetching' },
    },
    fetching: {
      description: 'The leader asks the datacenters that announce a newer charter for it.',
      invoke: { src: 'exchange', input: FETCH_TIMES },
      always: { guard: 'isCurrent', target: 'current' },
    },
  },
});
