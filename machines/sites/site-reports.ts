/**
 * Decides what an untrusted site does on one open link to its hub. It has two regions.
 *
 * `reports`: the site reports at once, after each change that the hub must know, when the hub asks, and
 * otherwise every 30 seconds. A report that says nothing new is made but not sent. The answer brings the
 * hub's addresses, the site's partners, and the admission of its gateways.
 *
 * `peerings`: the site opens a stream for each peering that has none. One that has ended soon, as that to
 * a partner which is off does, is opened again after a pause that doubles.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { messageOf, type Settled } from '../invoked.ts';

/** The hub refuses a site that reports more than once a second for long. */
const SPACING_MS = SECOND_MS;
const ROUTINE_MS = 30 * SECOND_MS;
/** The time between two openings of one stream. The other end takes at most two a second. */
const REOPEN = { firstMs: SECOND_MS, mostMs: 5 * MINUTE_MS };
/** A stream that has lasted this long counts as no failure. */
const STEADY_MS = MINUTE_MS;

/** `nowMs` is the time on the monotonic clock. */
export type SiteReportsEvent =
  /** The site wants other partners, or has other ports or gateways. */
  | { readonly type: 'report.needed' }
  | { readonly type: 'link.silent' | 'link.ended' }
  /** The hub also asks for a report when a partner has returned. */
  | { readonly type: 'hub.asked' | 'link.heard' | 'peerings.changed'; readonly nowMs: number }
  | {
      readonly type: 'stream.ended';
      readonly nowMs: number;
      readonly peer: string;
      readonly ageMs: number;
    };

interface Reopening {
  /** How many streams in a row have ended soon. */
  readonly failures: number;
  readonly openedAtMs: number;
}

interface Context {
  /** Whether the hub lacks something that the running or last report does not have. */
  readonly isNeeded: boolean;
  readonly isSilent: boolean;
  /** The latest time that this chart knows. */
  readonly nowMs: number;
  /** By peer: its last stream that has ended. */
  readonly ended: ReadonlyMap<string, Reopening>;
}

/** The peers whose streams must not be opened yet, each with the end of its pause. */
function listPauses({ ended, nowMs }: Context) {
  return [...ended]
    .map(([peer, { failures, openedAtMs }]) => ({
      peer,
      untilMs: openedAtMs + doubledPauseMs(failures, REOPEN.firstMs, REOPEN.mostMs),
    }))
    .filter(({ untilMs }) => untilMs > nowMs);
}

function findNextDueMs(context: Context): number {
  return Math.min(...listPauses(context).map(({ untilMs }) => untilMs));
}

function endedAfter({ ended }: Context, event: SiteReportsEvent): Context['ended'] {
  if (event.type === 'hub.asked') {
    return new Map([...ended].map(([peer, last]) => [peer, { ...last, failures: 0 }]));
  }
  if (event.type !== 'stream.ended') return ended;
  const { peer, ageMs, nowMs } = event;
  const failures = ageMs >= STEADY_MS ? 0 : (ended.get(peer)?.failures ?? 0) + 1;
  return new Map(ended).set(peer, { failures, openedAtMs: nowMs - ageMs });
}

const s = setup({
  types: { context: {} as Context, events: {} as SiteReportsEvent | Settled },
  actors: {
    /** Sends `peerings.changed` at once, and that or `report.needed` after each change of the store. */
    storeWatch: fromCallback(() => {}),
    report: fromPromise<void>(() => new Promise(() => {})),
  },
  actions: {
    /** Opens the streams of the peerings that have none, except for those of the `paused` peers. */
    openStreams: (_, _params: { readonly paused: readonly string[] }) => {},
    noteFailure: (_, _params: { readonly error: unknown }) => {},
  },
  guards: {
    isNeeded: ({ context }) => context.isNeeded,
    isHeard: ({ context }) => !context.isSilent,
    isSilent: ({ context }) => context.isSilent,
    hasPause: ({ context }) => listPauses(context).length > 0,
  },
  delays: {
    spacing: SPACING_MS,
    routine: ROUTINE_MS - SPACING_MS,
    nextDue: ({ context }) => findNextDueMs(context) - context.nowMs,
  },
});

const need = s.assign({ isNeeded: true });

const note = s.assign(({ context, event }) => ({
  nowMs: 'nowMs' in event ? event.nowMs : context.nowMs,
  ended: endedAfter(context, messageOf(event)),
  isSilent: event.type === 'link.silent' || (context.isSilent && event.type !== 'link.heard'),
}));

const LOOK_AGAIN = { target: '.deciding', actions: note } as const;

const openStreams = {
  type: 'openStreams',
  params: ({ context }: { readonly context: Context }) => ({
    paused: listPauses(context).map(({ peer }) => peer),
  }),
} as const;

export const siteReportsMachine = s.createMachine({
  id: 'site-reports',
  description:
    'Reports each change to the hub of this site, and keeps the streams of its peerings open.',
  options: { maxIterations: 1000 },
  context: { isNeeded: false, isSilent: false, nowMs: 0, ended: new Map() },
  initial: 'linked',
  states: {
    linked: {
      description: 'The link to the hub is open.',
      type: 'parallel',
      invoke: { src: 'storeWatch' },
      on: { 'link.ended': 'ended' },
      states: {
        reports: {
          description: 'Keeps the hub informed.',
          on: { 'report.needed': { actions: need }, 'hub.asked': { actions: need } },
          initial: 'reporting',
          states: {
            reporting: {
              description:
                'Sends a report unless the hub knows it, and stores what the hub answers.',
              tags: 'routine',
              entry: s.assign({ isNeeded: false }),
              invoke: {
                id: 'report',
                src: 'report',
                onDone: 'spacing',
                onError: {
                  target: 'spacing',
                  actions: [
                    need,
                    { type: 'noteFailure', params: ({ event }) => ({ error: event.error }) },
                  ],
                },
              },
            },
            spacing: {
              description: 'Lets a second pass, so that many changes cause few reports.',
              tags: 'routine',
              after: { spacing: 'current' },
            },
            current: {
              description: 'The hub knows all that it must.',
              tags: 'routine',
              always: { guard: 'isNeeded', target: 'due' },
              after: { routine: 'due' },
            },
            due: {
              description: 'A report is due, and waits until the link is heard again.',
              always: { guard: 'isHeard', target: 'reporting' },
            },
          },
        },
        peerings: {
          description: 'Keeps a stream open to the hub and to each partner.',
          on: {
            'peerings.changed': LOOK_AGAIN,
            'stream.ended': LOOK_AGAIN,
            'hub.asked': LOOK_AGAIN,
            'link.silent': LOOK_AGAIN,
            'link.heard': LOOK_AGAIN,
          },
          initial: 'resting',
          states: {
            deciding: {
              description: 'Opens the streams that are due, unless the link is silent.',
              always: [
                { guard: 'isSilent', target: 'resting' },
                { guard: 'hasPause', target: 'pausing', actions: openStreams },
                { target: 'resting', actions: openStreams },
              ],
            },
            resting: {
              description: 'No stream is to be opened until something changes.',
              tags: 'routine',
            },
            pausing: {
              description: 'A stream has ended soon, and is opened again after a pause.',
              tags: 'routine',
              after: {
                nextDue: {
                  target: 'deciding',
                  actions: s.assign({ nowMs: ({ context }) => findNextDueMs(context) }),
                },
              },
            },
          },
        },
      },
    },
    ended: { description: 'The link has closed.', type: 'final' },
  },
});
