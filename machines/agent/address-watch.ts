/**
 * Notices that the host has lost the node's IP address. Listeners, gossip, raft and the catalog all
 * have that address since the start, so the node follows by starting again at the new one. Where that
 * is not safe, the machine reports why, and keeps looking.
 *
 *     holding ⇄ settling → choosing → checking → moving
 *                   ↑          ↓          ↓
 *                   └────── stranded ←────┘
 *
 * The lone node of a site is not stranded at once: `retreating` moves it to loopback. After that start
 * it looks for a way back whenever the host's addresses change.
 *
 *     resettling → returning → moving
 *          ↑           ↓
 *          └────── retreated
 *
 * A change that leaves the node's address alone can still cut its connections, as when a modem dials
 * again. So each change is also announced to those that rest on the line.
 */

import { fromCallback, fromPromise, setup } from 'xstate';
import {
  type AddressHistory,
  type AddressMove,
  type AddressObstacle,
  type LostAddress,
  RETREAT_ADDRESS,
  successorsOf,
} from '../../src/agent/host-address.ts';
import { sameValue } from '../../src/base/same-value.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import type { HostAddress } from '../../src/world/world.ts';
import { failureOf, messageOf, outputOf, type Settled } from '../invoked.ts';

/** A DHCP client may remove an address and add it again, as when it renews a lease. */
const SETTLE_MS = 3 * SECOND_MS;
/** The operator may have mended a file, or removed the other servers. */
const RETRY_MS = 30 * SECOND_MS;

export const RETREAT: HostAddress = { name: 'lo', address: RETREAT_ADDRESS, internal: true };

type Move = Omit<AddressMove, 'atMs'>;

/** `own` is `RETREAT` for a node that has retreated. */
export type AddressWatchInput = Pick<AddressHistory, 'own' | 'atStart'>;

export interface AddressWatchContext extends AddressHistory {
  /** What was last reported; `null` while the host has the address. */
  readonly lost: LostAddress | null;
  readonly mayRetreat: boolean;
}

export interface AddressesChanged {
  readonly type: 'addresses.changed';
  readonly addresses: readonly HostAddress[];
  /** Set if this node is all of a site, so that no other node needs its address. */
  readonly mayRetreat?: boolean;
}

const s = setup({
  types: {
    context: {} as AddressWatchContext,
    events: {} as AddressesChanged | Settled,
    input: {} as AddressWatchInput,
  },
  actors: {
    /** Reports the host's addresses whenever they differ from its input. Each report starts it again. */
    watchHost: fromCallback<AddressesChanged, readonly HostAddress[]>(() => {}),
    checkMove: fromPromise<AddressObstacle | null, HostAddress>(async () => null),
    checkReturn: fromPromise<Move | null>(async () => null),
  },
  actions: {
    report: (_, _params: { readonly lost: LostAddress | null }) => {},
    move: (_, _params: Move) => {},
    announceChange: () => {},
  },
  guards: {
    hasAddress: ({ context, event }) =>
      messageOf(event).addresses.some(({ address }) => address === context.own.address),
    hasSuccessors: ({ context }, count: number) => successorsOf(context).length === count,
    isSafe: ({ event }) => outputOf(event) === null,
    mayRetreat: ({ context }) => context.mayRetreat,
    hasRetreated: ({ context }) => context.own.internal,
    hasWayBack: ({ event }) => outputOf(event) !== null,
  },
  delays: { settle: SETTLE_MS, retry: RETRY_MS },
});

const successorOf = (context: AddressHistory): HostAddress =>
  successorsOf(context)[0] ?? context.own;

const noteAddresses = s.assign(({ event }) => ({
  present: messageOf(event).addresses,
  mayRetreat: messageOf(event).mayRetreat === true,
}));

const moveOf = ({ own }: AddressHistory, to: HostAddress): Move => ({
  from: own.address,
  to: to.address,
});

const noteHeld = s.enqueueActions(({ context, event, enqueue }) => {
  enqueue.assign({
    present: messageOf(event).addresses,
    before: messageOf(event).addresses,
    lost: null,
  });
  if (context.lost !== null) enqueue({ type: 'report', params: { lost: null } });
});

/** An obstacle that repeats is reported once. */
const noteObstacle = (obstacleOf: (event: unknown) => AddressObstacle) =>
  s.enqueueActions(({ context, event, enqueue }) => {
    const successors = successorsOf(context).map(({ address }) => address);
    const lost = { address: context.own.address, successors, ...obstacleOf(event) };
    if (sameValue(lost, context.lost)) return;
    enqueue.assign({ lost });
    enqueue({ type: 'report', params: { lost } });
  });

const noteFailure = noteObstacle((event) => ({ why: 'failing', error: failureOf(event) }));

export const addressWatchMachine = s.createMachine({
  id: 'address-watch',
  description: "Starts the node again at its host's new address, or reports why it cannot.",
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    before: input.atStart,
    present: input.atStart,
    lost: null,
    mayRetreat: false,
  }),
  invoke: { src: 'watchHost', input: ({ context }) => context.present },
  on: {
    'addresses.changed': [
      {
        guard: 'hasRetreated',
        target: '.resettling',
        reenter: true,
        actions: [noteAddresses, 'announceChange'],
      },
      {
        guard: 'hasAddress',
        target: '.holding',
        reenter: true,
        actions: [noteHeld, 'announceChange'],
      },
      { target: '.settling', reenter: true, actions: [noteAddresses, 'announceChange'] },
    ],
  },
  initial: 'holding',
  states: {
    holding: {
      description: 'The host has the address of this node.',
      always: { guard: 'hasRetreated', target: 'resettling' },
    },
    settling: {
      description: 'The address is gone, and the host gets a moment to finish its changes.',
      after: { settle: 'choosing' },
    },
    choosing: {
      description: 'The node can move only if exactly one address has come in place of its own.',
      always: [
        { guard: { type: 'hasSuccessors', params: 1 }, target: 'checking' },
        { guard: 'mayRetreat', target: 'retreating' },
        {
          guard: { type: 'hasSuccessors', params: 0 },
          target: 'stranded',
          actions: noteObstacle(() => ({ why: 'no-successor' })),
        },
        { target: 'stranded', actions: noteObstacle(() => ({ why: 'unclear' })) },
      ],
    },
    checking: {
      description: 'The settings are read as a start at the new address would read them.',
      invoke: {
        id: 'checkMove',
        src: 'checkMove',
        input: ({ context }) => successorOf(context),
        onDone: [
          {
            guard: 'isSafe',
            target: 'moving',
            actions: {
              type: 'move',
              params: ({ context }) => moveOf(context, successorOf(context)),
            },
          },
          { guard: 'mayRetreat', target: 'retreating' },
          { target: 'stranded', actions: noteObstacle(outputOf) },
        ],
        onError: { target: 'stranded', actions: noteFailure },
      },
    },
    retreating: {
      description: 'The settings are read as a start on loopback would read them.',
      invoke: {
        id: 'checkRetreat',
        src: 'checkMove',
        input: RETREAT,
        onDone: [
          {
            guard: 'isSafe',
            target: 'moving',
            actions: { type: 'move', params: ({ context }) => moveOf(context, RETREAT) },
          },
          { target: 'stranded', actions: noteObstacle(outputOf) },
        ],
        onError: { target: 'stranded', actions: noteFailure },
      },
    },
    resettling: {
      description: 'The node runs on loopback, and the host gets a moment to finish its changes.',
      after: { settle: 'returning' },
    },
    returning: {
      description: 'The settings are read to learn whether the host has all their addresses now.',
      invoke: {
        id: 'checkReturn',
        src: 'checkReturn',
        onDone: [
          {
            guard: 'hasWayBack',
            target: 'moving',
            actions: { type: 'move', params: ({ event }) => outputOf<Move>(event) },
          },
          { target: 'retreated' },
        ],
        onError: { target: 'retreated' },
      },
    },
    retreated: {
      description: 'The node of this site runs on loopback, until its host has an address for it.',
    },
    stranded: {
      description: 'Other nodes cannot reach this one, and it cannot move by itself.',
      tags: 'trouble',
      after: { retry: 'choosing' },
    },
    moving: {
      description: 'The agent stops, to start again at the new address.',
      on: { 'addresses.changed': {} },
    },
  },
});
