/**
 * The agent's side of the gateway that `mobius start` runs in a child process. It tells that process
 * when to run the gateway, keeps it informed of who may have a tunnel, and makes its requests to
 * the agent's API. `gateway-runner` is the other side.
 */

import { fromCallback, setup } from 'xstate';
import type { Message } from '../messages.ts';
import type { GatewaySettings } from '../routes/own-gateway.ts';

/** The gateway counts as failed when so many processes in a row were lost before it listened. */
const LOSSES_MAX = 3;

/** What `start` waits for. */
export type GatewayState =
  | { readonly kind: 'closed' | 'opening' | 'listening' }
  | { readonly kind: 'failed'; readonly reason: string };

export type OwnGatewayEvent =
  | Message<'gateway.open' | 'gateway.listens' | 'gateway.failed' | 'process.lost'>
  | Message<'gateway.ask' | 'gateway.cancel' | 'verdict.store'>
  | Message<'certificates.changed' | 'node.stored'>
  | { readonly type: 'store.changed' }
  | { readonly type: 'shutdown' };

interface Order {
  readonly settings: GatewaySettings | null;
}

interface Context extends Order {
  /** The processes that were lost since the gateway last listened. */
  readonly losses: number;
}

const s = setup({
  types: { context: {} as Context, events: {} as OwnGatewayEvent },
  actors: {
    /** Sends `store.changed` for members, expulsions and the charter. Its end cancels all requests. */
    upkeep: fromCallback(() => {}),
  },
  actions: {
    prepare: () => {},
    /** Sends `gateway.wanted` with the present trust. */
    tell: (_, _params: Order & { readonly when: 'always' | 'if changed' }) => {},
    stop: () => {},
    publish: (_, _params: GatewayState) => {},
    /** Makes the request with the gateway's token, and answers. */
    serve: (_, _params: Message<'gateway.ask'>) => {},
    cancel: (_, _params: Message<'gateway.cancel'>) => {},
    cancelAll: () => {},
    /** Answers when the verdict is on the disk, and after the process was told the new trust. */
    storeVerdict: (_, _params: Order & Message<'verdict.store'>) => {},
  },
  guards: { isLostTooOften: ({ context }) => context.losses + 1 >= LOSSES_MAX },
});

const keepSettings = s.assign(({ event }) =>
  event.type === 'gateway.open' ? { settings: event.settings } : {},
);

const countLoss = s.assign(({ context }) => ({ losses: context.losses + 1 }));
const forgetLosses = s.assign({ losses: 0 });

const tell = (when: 'always' | 'if changed') =>
  ({
    type: 'tell',
    params: ({ context }: { readonly context: Context }) => ({ ...context, when }),
  }) as const;

export const ownGatewayMachine = s.createMachine({
  id: 'own-gateway',
  description:
    'Has a child process run the gateway of this node, and gives it certificates and answers.',
  options: { maxIterations: 1000 },
  context: { settings: null, losses: 0 },
  initial: 'held',
  on: {
    'gateway.ask': { actions: { type: 'serve', params: ({ event }) => event } },
    'gateway.cancel': { actions: { type: 'cancel', params: ({ event }) => event } },
    'verdict.store': {
      actions: { type: 'storeVerdict', params: ({ context, event }) => ({ ...context, ...event }) },
    },
    shutdown: '.stopped',
  },
  states: {
    held: {
      description: 'The process is started, but the gateway waits until the node may use it.',
      entry: 'prepare',
      on: { 'gateway.open': { target: 'wanted', actions: keepSettings } },
    },
    wanted: {
      description: 'The gateway should run, and learns of each change of certificates or members.',
      invoke: { src: 'upkeep' },
      entry: tell('always'),
      on: {
        'store.changed': { actions: tell('if changed') },
        'certificates.changed': { actions: tell('if changed') },
        'node.stored': { actions: tell('if changed') },
        'process.lost': [
          {
            guard: 'isLostTooOften',
            target: '.failed',
            actions: [
              'cancelAll',
              tell('always'),
              {
                type: 'publish',
                params: ({ event }) => ({
                  kind: 'failed',
                  reason: `its process was lost ${LOSSES_MAX} times in a row. The last one ${event.reason}`,
                }),
              },
            ],
          },
          { target: '.opening', actions: [countLoss, 'cancelAll', tell('always')] },
        ],
        'gateway.listens': '.listening',
        'gateway.failed': {
          target: '.failed',
          actions: {
            type: 'publish',
            params: ({ event }) => ({ kind: 'failed', reason: event.reason }),
          },
        },
      },
      initial: 'opening',
      states: {
        opening: {
          description: 'The process has not reported yet that the gateway listens.',
          entry: { type: 'publish', params: { kind: 'opening' } },
        },
        listening: {
          description: 'The gateway accepts connections.',
          entry: [forgetLosses, { type: 'publish', params: { kind: 'listening' } }],
        },
        failed: {
          description:
            'The gateway has given up, or its process is lost again and again; both are started again.',
          tags: 'trouble',
        },
      },
    },
    stopped: {
      description: 'The agent stops, and has told the gateway to close its connections.',
      type: 'final',
      entry: 'stop',
    },
  },
});
