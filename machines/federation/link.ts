/**
 * The link from this server to one other datacenter: whether it answers, and if not, why.
 *
 * A link pings on the connection that calls use. When that breaks or stays silent, it probes all
 * servers on new connections, and is down only if none of them answers: one lost gateway, server or
 * packet does not break a link. A link that is down probes every second. An old connection hides
 * expired certificates and new firewall rules, so a link that is up makes a new one (an audit) now
 * and then, and after any other dial has failed.
 */

import { setup } from 'xstate';
import { HOUR_MS, SECOND_MS } from '../../src/base/time.ts';
import { lostServersFault, silenceFault } from '../../src/federation/links/faults.ts';
import type { Answer, Link, LinkState } from '../../src/federation/links/view.ts';
import type { Fault } from '../../src/federation/problems/found.ts';
import type { LinkContext, LinkEvent, LinkInput, Overlap } from './link.types.ts';

/** These three add up to the time in which a black hole is noticed: less than ten seconds. */
export const PING_EVERY_MS = 7_200;
/** TCP has sent a lost segment twice more by then. */
const PING_SLOW_MS = 800;
const VERDICT_MS = 1_700;
/** On long paths the limits grow: a new connection through two gateways takes five round trips. */
const SLOW_ROUND_TRIPS = 3;
const VERDICT_ROUND_TRIPS = 8;
/**
 * One late answer raises the limits too, up to this round trip. On busy hosts each false alarm costs
 * handshakes, which make the next answers later still.
 */
const LATE_ANSWER_MAX_MS = SECOND_MS;
/** Pause between the probes of a link in doubt. Each may take another server and gateway. */
const STAGGER_MS = 200;
/** Failed probes after which no more are started, unless the datacenter has more servers. */
const FAILURES_MIN = 3;
/** Probes overlap, because one that hangs would notice the return of the path too late. */
const RETRY_MS = SECOND_MS;
/** After a start or a first join, gateways need some seconds to learn their routes. */
const GRACE_MS = 15 * SECOND_MS;
/** The same if the last probe was the first to get as far as TLS, as happens during a slow join. */
const GRACE_MAX_MS = 2 * GRACE_MS;
/** After a partition, gossip needs some seconds longer than calls. */
const FLAW_MS = 10 * SECOND_MS;
/** A handshake costs as much as many pings, and gossip makes new connections all the time. */
const AUDIT_EVERY_MS = 2 * HOUR_MS;
const AUDIT_PAUSE_MS = 5 * SECOND_MS;
/** Probes take different paths, and may fail in turn for different reasons. */
const DISSENT_MAX = 4;
const ROUND_TRIPS_KEPT = 3;

/** The median, which one repeated segment does not change. */
function roundTripOf({ roundTrips }: LinkContext): number | null {
  return [...roundTrips].sort((a, b) => a - b)[(roundTrips.length - 1) >> 1] ?? null;
}

function expectedMs(context: LinkContext): number {
  const late = Math.min(Math.max(...context.roundTrips), LATE_ANSWER_MAX_MS);
  return Math.max(roundTripOf(context) ?? 0, late);
}

function flawOf(context: LinkContext): Fault | null {
  const { dialFault, gossip } = context;
  return dialFault ?? (gossip.lost.length > 0 ? lostServersFault(context, gossip.lost) : null);
}

function withAnswer(context: LinkContext, answer: Answer): Partial<LinkContext> {
  const roundTrips = [...context.roundTrips, answer.roundTripMs].slice(-ROUND_TRIPS_KEPT);
  return { answer, roundTrips, fault: null, dissent: 0, started: 0, failed: 0 };
}

function withFailure(context: LinkContext, fault: Fault): Partial<LinkContext> {
  const known = context.fault;
  const stays = known !== null && known.id !== fault.id && context.dissent < DISSENT_MAX;
  return stays ? { dissent: context.dissent + 1 } : { fault, dissent: 0 };
}

type Measured = Exclude<LinkState, 'apart'>;

function reportOf(context: LinkContext, state: Measured): Omit<Link, 'sinceMs'> {
  const { to, answer, fault } = context;
  const faults = {
    unknown: fault,
    up: null,
    degraded: flawOf(context),
    down: fault ?? silenceFault(context),
  };
  return {
    datacenter: to,
    state,
    server: answer?.server ?? '',
    via: answer?.via ?? '',
    roundTripMs: state === 'down' ? null : roundTripOf(context),
    lastSuccessMs: answer?.atMs ?? null,
    fault: faults[state],
  };
}

const failuresMax = ({ gossip }: LinkContext): number => Math.max(FAILURES_MIN, gossip.servers);

const s = setup({
  types: { context: {} as LinkContext, events: {} as LinkEvent, input: {} as LinkInput },
  actions: {
    publish: (_, _params: { readonly link: Omit<Link, 'sinceMs'> }) => {},
    /** Answered by `answered`, `connection.lost`, or not at all. */
    ping: () => {},
    /** Answered by `connection.busy`, or not at all. */
    lookForBytes: () => {},
    /**
     * Dials the next server in the order of calls: `answered` or `probe.failed`. It may be left out
     * while another probe is in progress.
     */
    probe: (_, _params: { readonly turn: number; readonly overlap: Overlap }) => {},
    /** Answered by `audit.finished`. */
    audit: () => {},
    /** Closes the connections to the datacenter that do not answer. */
    dropSilent: () => {},
    announceRecovery: () => {},
  },
  guards: {
    flawed: ({ context }) => flawOf(context) !== null,
    flawless: ({ context }) => flawOf(context) === null,
    wasOnlyLate: ({ event }) => event.type === 'answered' && event.answer.connection === 'in use',
    isCauseSteady: ({ context }) => context.fault?.hop !== 'tls' || context.dissent === 0,
    dialsFail: ({ context }) => context.dialFault !== null,
    mayProbe: ({ context }) => context.failed < failuresMax(context),
    lastProbeFailed: ({ context }) =>
      context.failed + 1 >= Math.max(failuresMax(context), context.started),
    hasJoined: ({ context, event }) =>
      event.type === 'gossip.changed' && context.gossip.servers === 0 && event.gossip.servers > 0,
  },
  delays: {
    slow: ({ context }) => Math.max(PING_SLOW_MS, SLOW_ROUND_TRIPS * expectedMs(context)),
    verdict: ({ context }) => Math.max(VERDICT_MS, VERDICT_ROUND_TRIPS * expectedMs(context)),
    pause: PING_EVERY_MS,
    stagger: STAGGER_MS,
    retry: RETRY_MS,
    grace: GRACE_MS,
    graceMax: GRACE_MAX_MS,
    flaw: FLAW_MS,
    auditDue: AUDIT_EVERY_MS,
    auditPause: AUDIT_PAUSE_MS,
  },
});

type With = { readonly context: LinkContext };

const publish = (state: Measured) =>
  ({
    type: 'publish',
    params: ({ context }: With) => ({ link: reportOf(context, state) }),
  }) as const;
const probe = (overlapOf: (context: LinkContext) => Overlap) => [
  {
    type: 'probe',
    params: ({ context }: With) => ({ turn: context.started, overlap: overlapOf(context) }),
  } as const,
  s.assign(({ context }) => ({ started: context.started + 1 })),
];
const probeOtherPath = probe(() => 'to try other paths');
/** A host that TCP reaches has the earlier handshake. If it is busy, more would keep it so. */
const probeAgain = probe(({ fault }) =>
  fault?.hop === 'tcp' ? 'to notice a return' : 'to try another server',
);
/** Earlier probes may hang on the old way until their time is over. */
const probeNewPath = probe(() => 'to notice a return');
const note = s.assign(({ context, event }) => {
  if (event.type === 'gossip.changed') return { gossip: event.gossip };
  if (event.type === 'answered') return withAnswer(context, event.answer);
  if (event.type === 'probe.failed') return withFailure(context, event.fault);
  return event.type === 'audit.finished' ? { dialFault: event.fault } : {};
});
const countFailure = s.assign(({ context, event }) =>
  event.type === 'probe.failed' ? { failed: context.failed + 1, fault: event.fault } : {},
);
const noteEarlyFailure = s.assign(({ context, event }) => {
  if (event.type !== 'probe.failed') return {};
  const hasChanged = context.fault !== null && context.fault.id !== event.fault.id;
  return { failed: context.failed + 1, fault: event.fault, dissent: Number(hasChanged) };
});
const noteCause = s.assign(({ context }) => ({
  lastFailure: (context.fault ?? silenceFault(context)).cause,
}));
const forgetProbes = s.assign({ started: 0, failed: 0, fault: null });

/** Probes every second, and at once when gateways change. */
const probing = {
  initial: 'probing',
  states: {
    probing: {
      description: 'Tries to reach a server of the datacenter every second.',
      entry: probeAgain,
      after: { retry: { target: 'probing', reenter: true } },
      on: { 'gateways.changed': { target: 'probing', reenter: true } },
    },
  },
} as const;

/** Publishes the news that the other regions of `reachable` note. */
const republish = (state: Measured) =>
  ({
    answered: { actions: publish(state) },
    'gossip.changed': { actions: [note, publish(state)] },
  }) as const;

export const linkMachine = s.createMachine({
  id: 'link',
  description: 'Finds out whether one other datacenter answers this server, and if not, why.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    answer: null,
    roundTrips: [],
    fault: null,
    lastFailure: '',
    dissent: 0,
    dialFault: null,
    started: 0,
    failed: 0,
  }),
  initial: 'unknown',
  states: {
    unknown: {
      description:
        'The datacenter has not answered yet, but gateways may still be learning their routes.',
      ...probing,
      entry: [forgetProbes, publish('unknown')],
      on: {
        answered: { target: 'reachable', actions: [note, 'announceRecovery'] },
        'probe.failed': { actions: [noteEarlyFailure, publish('unknown')] },
        'gossip.changed': [
          { guard: 'hasJoined', target: 'unknown', reenter: true, actions: note },
          { actions: note },
        ],
      },
      after: { grace: { guard: 'isCauseSteady', target: 'down' }, graceMax: 'down' },
    },
    reachable: {
      description: 'The datacenter has answered, and is pinged regularly.',
      type: 'parallel',
      entry: s.assign({ dialFault: null }),
      states: {
        pulse: {
          description: 'Pings the datacenter on the connection that calls use.',
          initial: 'resting',
          states: {
            resting: {
              description: 'Waits until the next ping is due.',
              on: { 'connection.lost': 'doubting', answered: { actions: note } },
              after: { pause: 'pinging' },
            },
            pinging: {
              description: 'A ping has been sent, and its answer has not arrived yet.',
              entry: 'ping',
              on: {
                answered: { target: 'resting', actions: note },
                'connection.lost': 'doubting',
              },
              after: { slow: { target: 'doubting', actions: 'lookForBytes' } },
            },
            doubting: {
              description:
                'The connection is silent or broken, and the link is down unless a server answers soon.',
              entry: [forgetProbes, ...probeOtherPath],
              on: {
                answered: [
                  { guard: 'wasOnlyLate', target: 'resting', actions: note },
                  { target: 'resting', actions: [note, 'dropSilent', 'announceRecovery'] },
                ],
                'connection.busy': 'resting',
                'path.replaced': { actions: probeNewPath },
                'probe.failed': [
                  { guard: 'lastProbeFailed', target: '#link.down', actions: countFailure },
                  { actions: countFailure },
                ],
              },
              after: { verdict: '#link.down' },
              initial: 'probing',
              states: {
                probing: {
                  description: 'Tries one server after another on new connections.',
                  after: {
                    stagger: {
                      guard: 'mayProbe',
                      target: 'probing',
                      reenter: true,
                      actions: probeOtherPath,
                    },
                  },
                },
              },
            },
          },
        },
        health: {
          description: 'Tells a link that works fully from one that works only in part.',
          initial: 'up',
          states: {
            up: {
              description: 'The link is reported as up.',
              entry: publish('up'),
              on: republish('up'),
              initial: 'flawless',
              states: {
                flawless: {
                  description:
                    'New connections succeed, and gossip finds all remote servers alive.',
                  always: { guard: 'flawed', target: 'flawed' },
                },
                flawed: {
                  description:
                    'New connections fail or a remote server is lost, but not yet for long enough to report it.',
                  always: { guard: 'flawless', target: 'flawless' },
                  after: { flaw: '#link.reachable.health.degraded' },
                },
              },
            },
            degraded: {
              description: 'Calls work, but new connections fail or a remote server is lost.',
              tags: 'trouble',
              entry: publish('degraded'),
              on: republish('degraded'),
              always: { guard: 'flawless', target: 'up' },
            },
          },
        },
        audit: {
          description:
            'Opens a new connection now and then, because an old one hides expired certificates and new firewall rules.',
          initial: 'pausing',
          states: {
            pausing: {
              description: 'Keeps a few seconds between two trial connections.',
              after: {
                auditPause: [{ guard: 'dialsFail', target: 'dialing' }, { target: 'waiting' }],
              },
            },
            waiting: {
              description:
                'Waits for two hours, or until another connection to the datacenter fails.',
              on: { 'link.doubted': 'dialing' },
              after: { auditDue: 'dialing' },
            },
            dialing: {
              description: 'Opens a trial connection to the datacenter.',
              entry: 'audit',
              on: { 'audit.finished': { target: 'pausing', actions: note } },
            },
          },
        },
      },
    },
    down: {
      description: 'No server of the datacenter answers.',
      tags: 'trouble',
      ...probing,
      entry: ['dropSilent', noteCause, publish('down')],
      exit: s.assign({ lastFailure: '' }),
      on: {
        answered: { target: 'reachable', actions: [note, 'dropSilent', 'announceRecovery'] },
        'probe.failed': { actions: [note, noteCause, publish('down')] },
        'path.replaced': { actions: probeNewPath },
        'gossip.changed': [
          { guard: 'hasJoined', target: 'unknown', actions: note },
          { actions: note },
        ],
      },
    },
  },
});
