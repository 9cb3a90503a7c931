/**
 * The statechart of a node in a gossip pool.
 *
 * The node is alone, joining, together with others, leaving, or gone. A leave has three parts:
 * serf's leave intent is broadcast, then memberlist's dead message, and then the node still answers
 * for a while. Packets and ticks change the table through pure functions on the state (`step.ts`).
 * Their only clock is the time in the events, and their only random numbers come from the seed.
 */

import { setup } from 'xstate';
import type { CoordinatesView, MembersView, UserEvent } from '../../src/model/cluster/member.ts';
import type { KeyRing } from '../../src/wire/gossip/keyring.ts';
import type { Query } from '../../src/wire/gossip/serf.ts';
import type { SnapshotLine } from '../../src/wire/gossip/snapshot.ts';
import type { LogLevel } from '../../src/world/log/log.ts';
import type { ByteStream } from '../../src/world/world.ts';
import type { Handle } from '../handle.ts';
import type { Message, Reply } from '../messages.ts';
import {
  answering,
  type Effects,
  type ExchangeAnswer,
  type ExchangeOrder,
  type LogOrder,
  type PlainPacket,
  type ReplyOrder,
  type ResolveOrder,
  type SealKey,
} from './effects.ts';
import { figuresOf } from './figures.ts';
import { countMembers } from './member.ts';
import type { ReceivedQuery } from './serf-requests.ts';
import { initialState, type PoolInput } from './start.ts';
import type { PoolState } from './state.ts';
import { hasCompany, isBroadcasting, type PoolEvent, stepPool } from './step.ts';

export interface PoolContext {
  readonly pool: PoolState;
  readonly input: PoolInput;
  /** When the armed tick is due. */
  readonly wakeMs: number;
  /** Callers that wait for the end of the leave. */
  readonly leavers: readonly Reply<null>[];
}

/** Messages that this chart handles. All others are passed to `stepPool`. */
type OutsideTable =
  'members.leave' | 'figures.read' | 'stream.opened' | 'stream.failed' | 'stream.accepted';

/** The actor adds the monotonic time to every event. */
type Timed<E> = E & { readonly nowMs?: number };

export type PoolMachineEvent = Timed<
  | Exclude<PoolEvent, { readonly type: 'pool.start' | 'pool.leave' | 'pool.depart' }>
  | Message<OutsideTable>
>;

const s = setup({
  types: {
    context: {} as PoolContext,
    events: {} as PoolMachineEvent,
    input: {} as PoolInput,
  },
  actions: {
    sendPackets: (_, _params: { packets: readonly PlainPacket[]; seal: SealKey }) => {},
    openExchanges: (_, _params: { orders: readonly ExchangeOrder[]; keyRing: KeyRing }) => {},
    answerExchanges: (_, _params: { answers: readonly ExchangeAnswer[]; keyRing: KeyRing }) => {},
    useStream: (_, _params: { id: number; stream: Handle<ByteStream>; keyRing: KeyRing }) => {},
    serveStream: (_, _params: { stream: Handle<ByteStream>; keyRing: KeyRing }) => {},
    dropExchange: (_, _params: { id: number; error: Error }) => {},
    resolveAddresses: (_, _params: { orders: readonly ResolveOrder[] }) => {},
    deliverReplies: (_, _params: { replies: readonly ReplyOrder[] }) => {},
    publishMembers: (_, _params: { view: MembersView }) => {},
    publishCoordinates: (_, _params: { view: CoordinatesView }) => {},
    deliverEvents: (_, _params: { events: readonly UserEvent[] }) => {},
    deliverQueries: (_, _params: { queries: readonly ReceivedQuery[] }) => {},
    saveSnapshot: (_, _params: { lines: readonly SnapshotLine[] }) => {},
    /** Answered by `keys.written`. */
    saveKeyRing: (_, _params: { keyRing: KeyRing; queries: readonly Query[] }) => {},
    writeLogs: (_, _params: { logs: readonly LogOrder[] }) => {},
    note: (_, _params: { level: LogLevel; text: string }) => {},
    wake: (_, _params: { atMs: number }) => {},
    endLeave: (_, _params: { leavers: readonly Reply<null>[] }) => {},
    refuse: (_, _params: { event: PoolMachineEvent; text: string }) => {},
  },
  guards: {
    isOusted: ({ context }) => context.pool.ousted,
    isJoining: ({ context }) => context.pool.joins.size > 0,
    hasCompany: ({ context }) => hasCompany(context.pool),
    isTogether: ({ context }) => context.pool.joins.size === 0 && hasCompany(context.pool),
    isAlone: ({ context }) => context.pool.joins.size === 0 && !hasCompany(context.pool),
    intentIsOut: ({ context }) => !isBroadcasting(context.pool, 'leave-intent'),
    goodbyeIsOut: ({ context }) => !isBroadcasting(context.pool, 'leave-dead'),
  },
  delays: {
    propagateDelay: ({ context }) => context.pool.config.serf.leavePropagateDelayMs,
  },
});

type Enqueue = Parameters<Parameters<typeof s.enqueueActions>[0]>[0]['enqueue'];

/** An action of the chart with its parameters. */
export type PoolOrder = Parameters<Enqueue>[0] & {
  readonly type: string;
  readonly params: unknown;
};

function ordersOf(effects: Effects, pool: PoolState): PoolOrder[] {
  const { keyRing } = pool;
  const seal = pool.config.outgoing === 'encrypt' ? (keyRing.keys[0] ?? null) : null;
  const { packets, exchanges, answers, resolves, replies, events, queries } = effects;
  const orders: PoolOrder[] = [];
  if (effects.logs.length > 0) orders.push({ type: 'writeLogs', params: { logs: effects.logs } });
  if (answers.length > 0) orders.push({ type: 'answerExchanges', params: { answers, keyRing } });
  if (packets.length > 0) orders.push({ type: 'sendPackets', params: { packets, seal } });
  if (exchanges.length > 0) {
    orders.push({ type: 'openExchanges', params: { orders: exchanges, keyRing } });
  }
  if (resolves.length > 0) orders.push({ type: 'resolveAddresses', params: { orders: resolves } });
  if (effects.keyRing) {
    const params = { keyRing: effects.keyRing, queries: effects.keyQueries };
    orders.push({ type: 'saveKeyRing', params });
  }
  const lines = effects.snapshot;
  if (lines.length > 0) orders.push({ type: 'saveSnapshot', params: { lines } });
  if (effects.view) orders.push({ type: 'publishMembers', params: { view: effects.view } });
  const { coordinates } = effects;
  if (coordinates) orders.push({ type: 'publishCoordinates', params: { view: coordinates } });
  if (events.length > 0) orders.push({ type: 'deliverEvents', params: { events } });
  if (queries.length > 0) orders.push({ type: 'deliverQueries', params: { queries } });
  if (replies.length > 0) orders.push({ type: 'deliverReplies', params: { replies } });
  return orders;
}

/** Applies an event to the table. Returns the new table and the actions to run. */
export function stepTable(
  context: PoolContext,
  event: PoolEvent,
  nowMs: number,
): { readonly pool: PoolState; readonly wakeMs: number; readonly orders: readonly PoolOrder[] } {
  const { state, effects, wakeMs } = stepPool(context.pool, event, nowMs);
  const orders = ordersOf(effects, state);
  if (wakeMs !== context.wakeMs || event.type === 'tick') {
    orders.push({ type: 'wake', params: { atMs: wakeMs } });
  }
  return { pool: state, wakeMs, orders };
}

function take(
  context: PoolContext,
  enqueue: Enqueue,
  event: PoolEvent,
  nowMs: number,
  leavers: readonly Reply<null>[] = context.leavers,
): void {
  const { pool, wakeMs, orders } = stepTable(context, event, nowMs);
  enqueue.assign({ pool, wakeMs, leavers });
  for (const order of orders) enqueue(order);
}

const handle = s.enqueueActions(({ context, event, enqueue }) => {
  if (isOutsideTable(event)) return;
  take(context, enqueue, event, event.nowMs ?? context.pool.nowMs);
});

const begin = s.enqueueActions(({ context, enqueue }) => {
  const { input } = context;
  take(context, enqueue, { type: 'pool.start', input }, input.nowMs);
});

const beginLeave = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'members.leave') return;
  const leavers = [...context.leavers, event.reply];
  take(context, enqueue, { type: 'pool.leave' }, event.nowMs ?? context.pool.nowMs, leavers);
});

const joinLeave = s.assign(({ context, event }) =>
  event.type === 'members.leave' ? { leavers: [...context.leavers, event.reply] } : {},
);

const depart = s.enqueueActions(({ context, enqueue }) => {
  take(context, enqueue, { type: 'pool.depart' }, context.pool.nowMs);
});

const handOverStream = s.enqueueActions(({ context, event, enqueue }) => {
  const { keyRing } = context.pool;
  if (event.type === 'stream.opened') {
    enqueue({ type: 'useStream', params: { id: event.id, stream: event.stream, keyRing } });
  } else if (event.type === 'stream.accepted') {
    enqueue({ type: 'serveStream', params: { stream: event.stream, keyRing } });
  } else if (event.type === 'stream.failed') {
    enqueue({ type: 'dropExchange', params: { id: event.id, error: event.error } });
  }
});

const answerFigures = s.enqueueActions(({ context, event, enqueue }) => {
  if (event.type !== 'figures.read') return;
  const replies = [answering(event.reply, figuresOf(context.pool))];
  enqueue({ type: 'deliverReplies', params: { replies } });
});

function isOutsideTable(event: PoolMachineEvent): event is Timed<Message<OutsideTable>> {
  const { type } = event;
  return type.startsWith('stream.') || type === 'members.leave' || type === 'figures.read';
}

const LEAVING_TEXT = 'the pool is being left';
const LEFT_TEXT = 'the pool has been left';

const refuseWhile = (text: string) => ({
  type: 'refuse' as const,
  params: ({ event }: { event: PoolMachineEvent }) => ({ event, text }),
});

/** Commands that are refused once the node is leaving. */
const refuseCommands = (text: string) => ({
  'members.join': { actions: refuseWhile(text) },
  'members.force-leave': { actions: refuseWhile(text) },
  'user-event.fire': { actions: refuseWhile(text) },
  'query.start': { actions: refuseWhile(text) },
  'tags.set': { actions: refuseWhile(text) },
  'keys.change': { actions: refuseWhile(text) },
  'keys.set': { actions: refuseWhile(text) },
});

const tableTraffic = {
  tick: { actions: handle },
  'packets.received': { actions: handle },
  'packets.failed': { actions: handle },
  'exchange.requested': { actions: handle },
  'exchange.refused': { actions: handle },
  'exchange.answered': { actions: handle },
  'exchange.failed': { actions: handle },
  'addresses.resolved': { actions: handle },
  'keys.written': { actions: handle },
};

/** Whether an event goes to the table in every state of the chart but `left`. */
export function isTableTraffic(
  event: PoolMachineEvent,
): event is Extract<PoolMachineEvent, { readonly type: keyof typeof tableTraffic }> {
  return event.type in tableTraffic;
}

const traffic = {
  ...tableTraffic,
  'stream.opened': { actions: handOverStream },
  'stream.failed': { actions: handOverStream },
  'stream.accepted': { actions: handOverStream },
};

export const poolMachine = s.createMachine({
  id: 'gossip-pool',
  description:
    'Learns by gossip which members of a pool are alive, and spreads events and queries among them.',
  meta: {
    crowd: {
      machine: 'gossip-member',
      title: 'Its members',
      count: ({ pool }: PoolContext) => countMembers(pool),
    },
  },
  context: ({ input }) => ({
    pool: initialState(input),
    input,
    wakeMs: input.nowMs,
    leavers: [],
  }),
  entry: begin,
  on: { 'figures.read': { actions: answerFigures } },
  initial: 'present',
  states: {
    present: {
      description: 'This node is a member of the pool, and probes the other members.',
      initial: 'alone',
      always: {
        guard: 'isOusted',
        target: 'left',
        actions: { type: 'note', params: { level: 'error', text: 'another member has our name' } },
      },
      on: {
        ...traffic,
        'members.join': { actions: handle },
        'members.force-leave': { actions: handle },
        'members.exclude': { actions: handle },
        'members.bar': { actions: handle },
        'members.apart': { actions: handle },
        'members.watched': { actions: handle },
        'user-event.fire': { actions: handle },
        'query.start': { actions: handle },
        'query.respond': { actions: handle },
        'tags.set': { actions: handle },
        'keys.change': { actions: handle },
        'keys.set': { actions: handle },
        'members.leave': { target: 'leaving', actions: beginLeave },
      },
      states: {
        alone: {
          description: 'It knows no other member that is alive.',
          always: [
            { guard: 'isJoining', target: 'joining' },
            { guard: 'hasCompany', target: 'together' },
          ],
        },
        joining: {
          description: 'It exchanges lists of members with the addresses that it was told to join.',
          always: [
            { guard: 'isTogether', target: 'together' },
            { guard: 'isAlone', target: 'alone' },
          ],
        },
        together: {
          description: 'It knows at least one other member that is alive.',
          always: [
            { guard: 'isJoining', target: 'joining' },
            { guard: 'isAlone', target: 'alone' },
          ],
        },
      },
    },
    leaving: {
      description: 'It leaves the pool in order, so that the others do not take it for failed.',
      initial: 'announcing',
      on: {
        ...traffic,
        ...refuseCommands(LEAVING_TEXT),
        'query.respond': { actions: handle },
        'members.leave': { actions: joinLeave },
      },
      states: {
        announcing: {
          description: 'It spreads its intention to leave.',
          always: { guard: 'intentIsOut', target: 'departing' },
        },
        departing: {
          description: 'It spreads the message that it is gone.',
          entry: depart,
          always: { guard: 'goodbyeIsOut', target: 'lingering' },
        },
        lingering: {
          description: 'It still answers for a while, so that the news can reach all members.',
          after: { propagateDelay: '#gossip-pool.left' },
        },
      },
    },
    left: {
      description:
        'It has left, or another member has taken its name, and it refuses all commands.',
      entry: { type: 'endLeave', params: ({ context }) => ({ leavers: context.leavers }) },
      on: {
        ...refuseCommands(LEFT_TEXT),
        'query.respond': { actions: refuseWhile(LEFT_TEXT) },
        'members.leave': {
          actions: { type: 'endLeave', params: ({ event }) => ({ leavers: [event.reply] }) },
        },
      },
    },
  },
  options: { maxIterations: 1000 },
});
