/**
 * The link between one untrusted site and its hub, on the leader of either. The site dials, and the hub
 * waits. A site has one link at a time: a second one is admitted only while the first is silent, so a
 * copy of the site cannot push out the original.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import {
  isLasting,
  type LinkFault,
  offlineFault,
  rivalFault,
} from '../../src/federation/sites/faults.ts';
import type { SiteLinkOffer } from '../../src/federation/sites/handshake.ts';
import type { SiteLinkReport } from '../../src/federation/sites/view.ts';
import type { LinkRefusal, SiteReport } from '../../src/model/federation/site.ts';
import type { Handle } from '../handle.ts';
import { outputOf, type Settled } from '../invoked.ts';

const PAUSE = { firstMs: 250, mostMs: 4 * SECOND_MS };
/** The pause after a refusal that only an operator can end. */
const REFUSED_MS = MINUTE_MS;
/** How long a hub reports no fault for a site without a link, which may be dialing a new leader. */
const GRACE_MS = 30 * SECOND_MS;
/** The same after a link that has ended in silence, which has taken up to 45 s by itself. */
const GRACE_AFTER_SILENCE_MS = 10 * SECOND_MS;
/** Within this time after a change, and no more often, a hub looks whether a quiet site must learn of it. */
export const REVIEW_MS = 30 * SECOND_MS;
/** The least time between two links of one site, so that it cannot keep the hub busy with new ones. */
const REST_MS = 200;
/** A site dials again after this much silence. Its connections last if the old link returns first. */
const REDIAL_MS = 2 * SECOND_MS;
/** A silent link still counts as online for this long, since a line that has suddenly filled looks the same. */
const LATE_MS = 5 * SECOND_MS;
/** But only until so long after its last byte, so that a dead site is offline within 30 s. */
const QUIET_MS_MAX = 29 * SECOND_MS;
/** A site that has just restarted is refused a few times too, until its old link has fallen silent. */
const RIVALS_MIN = 7;
/** The first dials after an election or a restart of the hub are expected to fail. */
const FAILURES_MIN = 3;

export interface SiteLinkRow {
  /** The name of the other end. */
  readonly name: string;
  /** Whether this is the site, and the other end its hub. */
  readonly dials: boolean;
  /** At the hub, the public key of the site. */
  readonly key: string;
}

export interface Offer {
  readonly offer: Handle<SiteLinkOffer>;
  readonly address: string;
}

export interface SiteLinkContext {
  readonly row: SiteLinkRow;
  /** The connection of the open link, or of the last one. */
  readonly current: Offer | null;
  readonly fault: LinkFault | null;
  readonly failures: number;
  /** How often a second link was refused while this one answered. */
  readonly rivals: number;
  readonly told: SiteReport | null;
  /** Whether the last link was silent when it ended. */
  readonly hasTimedOut: boolean;
}

export type SiteLinkEvent =
  | ({ readonly type: 'link.offered' } & Offer)
  /** `quietMs`: for how long nothing has arrived, if that is known. */
  | { readonly type: 'link.silent'; readonly quietMs?: number }
  | { readonly type: 'link.heard' | 'link.ended' }
  /** Something has changed that the hub's answer to the site's report is made from. */
  | { readonly type: 'news.possible' }
  /** The site's host has other addresses, so the link may be dead. */
  | { readonly type: 'line.changed' }
  | { readonly type: 'site.reported'; readonly told: SiteReport };

/** `probe`: find out whether the other end is still there. `review`: ask for a report if there is news. */
export type SessionRequest = { readonly type: 'probe' | 'review' };

export type DialOutcome = Offer | LinkFault;

function reportOf(
  { row, current, fault, failures, rivals, told }: SiteLinkContext,
  isOnline: boolean,
) {
  const isDoubt = row.dials && failures < FAILURES_MIN && fault !== null && !isLasting(fault);
  const shown = isOnline ? (rivals >= RIVALS_MIN ? rivalFault(row.name) : null) : fault;
  return { isOnline, address: current?.address ?? '', fault: isDoubt ? null : shown, told };
}

const s = setup({
  types: {
    context: {} as SiteLinkContext,
    events: {} as SiteLinkEvent | Settled,
    input: {} as SiteLinkRow,
  },
  actors: {
    /** Tries each gateway of the hub once. Its input is the number of failed rounds. */
    dial: fromPromise<DialOutcome, number>(() => new Promise(() => {})),
    /** Admits the current connection, and serves its streams. Stopping this actor closes the link. */
    session: fromCallback<SessionRequest, SiteLinkContext>(() => {}),
  },
  actions: {
    publish: (_, _params: { readonly report: SiteLinkReport }) => {},
    refuse: (
      _,
      _params: { readonly offer: Handle<SiteLinkOffer>; readonly why: LinkRefusal },
    ) => {},
  },
  guards: {
    dials: ({ context }) => context.row.dials,
    isOpen: ({ event }) => 'offer' in outputOf<DialOutcome>(event),
  },
  delays: {
    pause: ({ context: { fault, failures } }) =>
      fault !== null && isLasting(fault)
        ? REFUSED_MS
        : doubledPauseMs(failures, PAUSE.firstMs, PAUSE.mostMs),
    grace: ({ context }) => (context.hasTimedOut ? GRACE_AFTER_SILENCE_MS : GRACE_MS),
    review: REVIEW_MS,
    rest: REST_MS,
    redial: REDIAL_MS,
    late: ({ event }) => {
      const quietMs = ('quietMs' in event && event.quietMs) || 0;
      return Math.min(Math.max(Math.floor(QUIET_MS_MAX - quietMs), 0), LATE_MS);
    },
    rivalGone: 2 * REFUSED_MS,
  },
});

type With = { readonly context: SiteLinkContext };
type Offered = { readonly event: Extract<SiteLinkEvent, { type: 'link.offered' }> };

const publish = (state: 'online' | 'offline') =>
  ({
    type: 'publish',
    params: ({ context }: With) => ({ report: reportOf(context, state === 'online') }),
  }) as const;
const refuse = (why: LinkRefusal) =>
  ({ type: 'refuse', params: ({ event }: Offered) => ({ offer: event.offer, why }) }) as const;
const note = s.assign(({ event }) => {
  if (event.type === 'site.reported') return { told: event.told };
  return event.type === 'link.offered'
    ? { current: { offer: event.offer, address: event.address } }
    : {};
});
const noteDial = s.assign(({ context, event }) => {
  const outcome = outputOf<DialOutcome>(event);
  return 'offer' in outcome
    ? { current: outcome }
    : { fault: outcome, failures: context.failures + 1 };
});
const countRival = s.assign(({ context }) => ({ rivals: context.rivals + 1 }));
const probe = s.sendTo('session', { type: 'probe' });
const review = s.sendTo('session', { type: 'review' });
const failuresOf = ({ context }: With): number => context.failures;

export const siteLinkMachine = s.createMachine({
  id: 'site-link',
  description: 'Keeps the one link between an untrusted site and its hub, which the site dials.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    row: input,
    current: null,
    fault: null,
    failures: 0,
    rivals: 0,
    told: null,
    hasTimedOut: false,
  }),
  on: { 'link.offered': { actions: refuse('later') } },
  initial: 'resting',
  states: {
    resting: {
      description: 'Lets a moment pass before the next link.',
      entry: [s.assign({ told: null }), publish('offline')],
      after: { rest: [{ guard: 'dials', target: 'dialing' }, { target: 'awaiting' }] },
    },
    awaiting: {
      description: 'The hub waits for the site to dial.',
      tags: 'trouble',
      on: { 'link.offered': { target: 'linked', actions: note } },
      after: {
        grace: {
          actions: [
            s.assign({ fault: ({ context }) => offlineFault(context.row.name) }),
            publish('offline'),
          ],
        },
      },
    },
    dialing: {
      description: 'The site dials the gateways of its hub, one after the other.',
      invoke: {
        id: 'dial',
        src: 'dial',
        input: failuresOf,
        onDone: [
          { guard: 'isOpen', target: 'linked', actions: noteDial },
          { target: 'pausing', actions: noteDial },
        ],
      },
    },
    pausing: {
      description:
        'The hub has not answered or has refused the site, which dials again after a pause.',
      tags: 'trouble',
      entry: publish('offline'),
      after: { pause: 'dialing' },
    },
    linked: {
      description:
        'The link is open, and carries calls, the peering and the connections of sidecars.',
      entry: s.assign({ fault: null, failures: 0, rivals: 0, told: null, hasTimedOut: false }),
      invoke: { id: 'session', src: 'session', input: ({ context }) => context },
      on: { 'link.ended': 'resting' },
      initial: 'heard',
      states: {
        heard: {
          description: 'The other end answers, so no other link of the site is admitted.',
          entry: publish('online'),
          on: {
            'link.silent': 'silent',
            'line.changed': { actions: probe },
            'site.reported': { actions: [note, publish('online')] },
          },
          type: 'parallel',
          states: {
            rivalry: {
              description: 'Remembers whether another host has the key of the site.',
              on: {
                'link.offered': {
                  target: '.contested',
                  // The site itself may be dialing from a new address, while its old link still rests.
                  actions: [refuse('busy'), probe, countRival, publish('online')],
                },
              },
              initial: 'alone',
              states: {
                alone: { description: 'No other host has dialed with the key of the site lately.' },
                contested: {
                  description: 'Another host has dialed with the key of the site, and was refused.',
                  tags: 'trouble',
                  after: {
                    rivalGone: {
                      target: 'alone',
                      actions: [s.assign({ rivals: 0 }), publish('online')],
                    },
                  },
                },
              },
            },
            news: {
              description: 'A hub looks for what a quiet site does not know yet.',
              // No change was noted while the link was silent.
              initial: 'due',
              states: {
                due: {
                  description: 'Something may have changed for the site, and a review will follow.',
                  tags: 'routine',
                  always: { guard: 'dials', target: 'current' },
                  after: { review: { target: 'current', actions: review } },
                },
                current: {
                  description: 'Nothing that concerns the site has changed since the last review.',
                  tags: 'routine',
                  on: { 'news.possible': 'due' },
                },
              },
            },
          },
        },
        silent: {
          description: 'Nothing has arrived for some seconds, so a new link may replace this one.',
          tags: 'trouble',
          after: { late: { actions: publish('offline') } },
          on: {
            // The timer that forgets the rivals has ended with `contested`.
            'link.heard': {
              target: 'heard',
              actions: s.assign({ fault: null, failures: 0, rivals: 0 }),
            },
            'link.offered': { target: '#site-link.linked', reenter: true, actions: note },
            'link.ended': {
              target: '#site-link.resting',
              actions: s.assign({ hasTimedOut: true }),
            },
          },
          initial: 'waiting',
          states: {
            waiting: {
              description: 'Waits for the link to return.',
              after: { redial: { guard: 'dials', target: 'redialing' } },
            },
            redialing: {
              description: 'The site dials a new link, since its address may have changed.',
              invoke: {
                id: 'redial',
                src: 'dial',
                input: failuresOf,
                onDone: [
                  {
                    guard: 'isOpen',
                    target: '#site-link.linked',
                    reenter: true,
                    actions: noteDial,
                  },
                  { target: 'waiting', actions: [noteDial, publish('offline')] },
                ],
              },
            },
          },
        },
      },
    },
  },
});
