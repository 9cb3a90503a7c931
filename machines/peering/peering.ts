/**
 * The life of one cluster peering, on the leader. The cluster that has redeemed the peering token
 * dials, and the other waits for it. The stream counts as open only while bytes of the peer arrive,
 * at least heartbeats, unless the link of a site carries and watches it. When either side deletes the
 * peering, its imported services are removed.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import {
  absentFault,
  NOT_LEADER,
  type PeerFault,
  silentFault,
  unfinishedFault,
} from '../../src/server/peering/faults.ts';
import type { PeerLink } from '../../src/server/peering/link.ts';
import type { PeeringReport, StreamActivity } from '../../src/server/peering/view.ts';
import type { Handle } from '../handle.ts';
import { outputOf, type Settled } from '../invoked.ts';

/**
 * The interval of heartbeats is the same as in Consul, which ends a stream after two minutes
 * without one.
 */
const HEARTBEAT_MS = 15 * SECOND_MS;
const SILENCE_MS = 4 * HEARTBEAT_MS;
/**
 * The pause between dials. It begins short, because each dial tries the next server and only the
 * leader accepts.
 */
const PAUSE = { firstMs: 50, mostMs: 8 * SECOND_MS };
/** A stream that has lasted this long counts as a success, so the count of failures is reset. */
const STEADY_MS = 10 * SECOND_MS;
/**
 * How long a waiting side reports no fault: after an election, the peer needs some dials to find
 * the new leader.
 */
const GRACE_MS = 30 * SECOND_MS;
/**
 * If only followers of the peer answer, that is reported as a fault after this many dials. Fewer
 * may be needed just to find its leader.
 */
const FAILURES_MIN = 6;
const CLEAR_AGAIN_MS = 5 * SECOND_MS;
const BARRIER_AGAIN_MS = 2 * SECOND_MS;

export interface PeeringRow {
  readonly id: string;
  readonly name: string;
  readonly dials: boolean;
  /**
   * How far the peering is. `offered`: a token was made, but the peer has not redeemed it yet.
   * `ready`: it has a stream secret. `deleted` and `terminated`: this cluster, or the peer, has
   * ended it.
   */
  readonly stage: 'offered' | 'ready' | 'deleted' | 'terminated';
  /**
   * Changes on the dialing side whenever a new token is redeemed, which makes it open a new stream.
   */
  readonly generation: string;
}

export interface OpenStream {
  readonly link: Handle<PeerLink>;
  readonly address: string;
  readonly isFirst: boolean;
}

export interface PeeringContext {
  readonly row: PeeringRow;
  readonly stream: OpenStream | null;
  readonly facts: StreamActivity;
  readonly fault: PeerFault | null;
  readonly failures: number;
}

export type PeeringEvent =
  | { readonly type: 'row.changed'; readonly row: PeeringRow }
  | { readonly type: 'stream.accepted'; readonly stream: OpenStream }
  | { readonly type: 'stream.progressed'; readonly facts: StreamActivity }
  | { readonly type: 'stream.ended'; readonly fault: PeerFault }
  | { readonly type: 'peer.heard' | 'peer.rested' }
  | { readonly type: 'peer.terminated' }
  /** The first import of a stream waits until the commands of the stream before it are applied. */
  | { readonly type: 'barrier.needed' };

/** The input of one dial. `worked` is the address of the last stream, which is tried first. */
export interface DialInput extends Pick<PeeringContext, 'row' | 'failures'> {
  readonly worked: string;
}

export type DialOutcome = OpenStream | PeerFault;

const NO_FACTS: StreamActivity = {
  imported: [],
  exported: [],
  lastHeartbeatMs: null,
  lastReceiveMs: null,
  lastSendMs: null,
  heardMarks: '',
  problem: null,
};

const pauseMs = ({ failures }: PeeringContext): number =>
  doubledPauseMs(failures, PAUSE.firstMs, PAUSE.mostMs);

/**
 * Counts a failed dial. An earlier fault is kept if the new one only says that a follower has
 * answered.
 */
function withFailure(context: PeeringContext, fault: PeerFault): Partial<PeeringContext> {
  const known =
    fault.id === NOT_LEADER && context.fault?.id !== 'peering.broken' ? context.fault : null;
  return { fault: known ?? fault, failures: context.failures + 1 };
}

type Phase = 'connected' | 'pausing' | 'unconnected';

function reportOf(context: PeeringContext, phase: Phase): PeeringReport {
  const { row, stream, facts, fault, failures } = context;
  const isDoubt = fault?.id === NOT_LEADER && failures < FAILURES_MIN;
  return {
    name: row.name,
    isConnected: phase === 'connected',
    address: stream?.address ?? '',
    facts,
    fault: phase === 'connected' || isDoubt ? null : fault,
    retryInMs: phase === 'pausing' ? pauseMs(context) : null,
  };
}

const isEnded = ({ stage }: PeeringRow): boolean => stage === 'deleted' || stage === 'terminated';

const s = setup({
  types: {
    context: {} as PeeringContext,
    events: {} as PeeringEvent | Settled,
    input: {} as PeeringRow,
  },
  actors: {
    barrier: fromPromise<void>(() => new Promise(() => {})),
    dial: fromPromise<DialOutcome, DialInput>(() => new Promise(() => {})),
    /**
     * Runs the open stream, and sends a heartbeat for each `beat`. Stopping this actor closes the
     * stream.
     */
    session: fromCallback<{ readonly type: 'beat' | 'barrier.passed' }, PeeringContext>(() => {}),
    /** Records that the peer has deleted the peering. */
    terminate: fromPromise<void, PeeringRow>(() => new Promise(() => {})),
    /** Removes imports and roots, and the row if the peering was deleted here. */
    clear: fromPromise<void, PeeringRow>(() => new Promise(() => {})),
  },
  actions: {
    publish: (_, _params: { readonly report: PeeringReport }) => {},
    refuse: (_, _params: { readonly stream: OpenStream }) => {},
  },
  guards: {
    hasEnded: ({ context }) => isEnded(context.row),
    mayDial: ({ context }) => context.row.dials && context.row.stage === 'ready',
    isExpected: ({ context }) => context.row.stage === 'ready',
    isOpen: ({ event }) => 'link' in outputOf<DialOutcome>(event),
    keepsStream: ({ context, event }) =>
      event.type === 'row.changed' &&
      !isEnded(event.row) &&
      event.row.generation === context.row.generation,
  },
  delays: {
    barrierAgain: BARRIER_AGAIN_MS,
    beat: HEARTBEAT_MS,
    silence: SILENCE_MS,
    steady: STEADY_MS,
    grace: GRACE_MS,
    pause: ({ context }) => pauseMs(context),
    again: CLEAR_AGAIN_MS,
  },
});

type With = { readonly context: PeeringContext };

const publish = (phase: Phase) =>
  ({
    type: 'publish',
    params: ({ context }: With) => ({ report: reportOf(context, phase) }),
  }) as const;
const note = s.assign(({ context, event }) => {
  if (event.type === 'row.changed') return { row: event.row };
  if (event.type === 'stream.accepted') return { stream: event.stream };
  if (event.type === 'stream.progressed') return { facts: event.facts };
  return event.type === 'stream.ended' ? withFailure(context, event.fault) : {};
});
const noteDial = s.assign(({ context, event }) => {
  const outcome = outputOf<DialOutcome>(event);
  return 'link' in outcome ? { stream: outcome } : withFailure(context, outcome);
});
const noteSilence = s.assign(({ context }) =>
  withFailure(context, silentFault(context.row.name, context.stream?.address ?? '')),
);
const noteUnfinished = s.assign(({ context, event }) => ({
  fault: unfinishedFault(context.row.name, (event as { readonly error?: unknown }).error),
}));
const forgetFailures = s.assign({ failures: 0, fault: null });
const rowOf = ({ context }: With): PeeringRow => context.row;

export const peeringMachine = s.createMachine({
  id: 'peering',
  description:
    'Keeps the stream of one cluster peering open, and removes the imported services when the peering ends.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ row: input, stream: null, facts: NO_FACTS, fault: null, failures: 0 }),
  on: {
    'row.changed': { target: '.deciding', actions: [note, forgetFailures] },
    'stream.accepted': {
      actions: { type: 'refuse', params: ({ event }) => ({ stream: event.stream }) },
    },
  },
  initial: 'deciding',
  states: {
    deciding: {
      description:
        'Decides from the stored peering whether to dial, to wait for the peer or to clean up.',
      always: [
        { guard: 'hasEnded', target: 'clearing' },
        { guard: 'mayDial', target: 'dialing' },
        { target: 'awaiting' },
      ],
    },
    awaiting: {
      description: 'Waits for the peer to open a stream.',
      entry: publish('unconnected'),
      on: { 'stream.accepted': { target: 'streaming', actions: note } },
      after: {
        grace: {
          guard: 'isExpected',
          actions: [
            s.assign({ fault: ({ context }) => absentFault(context.row.name) }),
            publish('unconnected'),
          ],
        },
      },
    },
    dialing: {
      description: 'Opens a stream to a server of the peer.',
      entry: publish('unconnected'),
      invoke: {
        id: 'dial',
        src: 'dial',
        input: ({ context: { row, failures, stream } }) => ({
          row,
          failures,
          worked: stream?.address ?? '',
        }),
        onDone: [
          { guard: 'isOpen', target: 'streaming', actions: noteDial },
          { target: 'pausing', actions: noteDial },
        ],
      },
    },
    pausing: {
      description:
        'The stream has ended or could not be opened, and the next dial follows after a pause.',
      tags: 'trouble',
      entry: publish('pausing'),
      after: { pause: 'dialing' },
    },
    streaming: {
      description: 'The stream is open, and both sides send the services that they export.',
      type: 'parallel',
      entry: [
        s.assign({ facts: ({ context }) => ({ ...context.facts, problem: null }) }),
        publish('connected'),
      ],
      invoke: { id: 'session', src: 'session', input: ({ context }) => context },
      after: { steady: { actions: forgetFailures } },
      on: {
        'row.changed': { guard: 'keepsStream', actions: note },
        // The peer opens a second stream only when it has lost the first, so the new one replaces
        // it.
        'stream.accepted': { target: 'streaming', reenter: true, actions: note },
        'stream.progressed': { actions: [note, publish('connected')] },
        'stream.ended': { target: 'broken', actions: note },
        'peer.terminated': 'terminating',
      },
      states: {
        beating: {
          description: 'Shows the peer that this side is alive.',
          initial: 'resting',
          states: {
            resting: {
              description: 'Sends a heartbeat every 15 seconds, if the peer needs one.',
              tags: 'routine',
              after: {
                beat: {
                  target: 'resting',
                  reenter: true,
                  actions: s.sendTo('session', { type: 'beat' }),
                },
              },
            },
          },
        },
        importing: {
          description: 'Lets the imports begin when the log has taken a write.',
          initial: 'resting',
          states: {
            resting: {
              description: 'No import waits for the log.',
              on: { 'barrier.needed': 'passing' },
            },
            passing: {
              description: 'Waits until all earlier commands are applied.',
              invoke: {
                id: 'barrier',
                src: 'barrier',
                onDone: {
                  target: 'resting',
                  actions: s.sendTo('session', { type: 'barrier.passed' }),
                },
                onError: 'awaitingDisk',
              },
            },
            awaitingDisk: {
              description:
                'The log takes no writes, and the stream stays open, since a new one would bring everything again.',
              tags: 'trouble',
              after: { barrierAgain: 'passing' },
            },
          },
        },
        hearing: {
          description: 'Watches whether the peer is alive.',
          initial: 'heard',
          states: {
            heard: {
              description: 'Bytes of the peer have arrived within the last minute.',
              tags: 'routine',
              on: { 'peer.heard': { target: 'heard', reenter: true }, 'peer.rested': 'relying' },
              after: { silence: { target: '#peering.broken', actions: noteSilence } },
            },
            relying: {
              description:
                'The link of a site carries the stream, and ends it if the peer is lost.',
            },
          },
        },
      },
    },
    broken: {
      description: 'The stream has ended, and the side that dials will open a new one.',
      tags: 'trouble',
      always: [{ guard: 'mayDial', target: 'pausing' }, { target: 'awaiting' }],
    },
    terminating: {
      description: 'The peer has deleted the peering, which is being written to the store.',
      entry: [forgetFailures, publish('unconnected')],
      // There is no `onDone`: the write changes the stored peering, and `row.changed` leaves this
      // state.
      invoke: {
        id: 'terminate',
        src: 'terminate',
        input: rowOf,
        onError: { target: 'unfinished', actions: noteUnfinished },
      },
    },
    clearing: {
      description: 'Removes the services and root certificates that were imported from the peer.',
      entry: [s.assign({ facts: NO_FACTS }), publish('unconnected')],
      invoke: {
        id: 'clear',
        src: 'clear',
        input: rowOf,
        onDone: { target: 'ended', actions: forgetFailures },
        onError: { target: 'unfinished', actions: noteUnfinished },
      },
    },
    unfinished: {
      description: 'A write that ends the peering has failed, and is repeated in five seconds.',
      tags: 'trouble',
      entry: publish('unconnected'),
      after: { again: [{ guard: 'hasEnded', target: 'clearing' }, { target: 'terminating' }] },
    },
    ended: {
      description: 'The imports are removed, and only a new token can revive the peering.',
      entry: publish('unconnected'),
    },
  },
});
