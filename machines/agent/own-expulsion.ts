/**
 * Tells the operator of an expelled host why nothing works there. Servers only close the connections
 * of such a host, so a node that stays cut off asks each server that it has known for the reason.
 * The node only logs the answer and shows it in its status. It goes on running, because
 * another expelled server could forge it.
 */

import { fromPromise, setup } from 'xstate';
import { MINUTE_MS, SECOND_MS } from '../../src/base/time.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message } from '../messages.ts';

/** Long enough for a start or an election, during which a node reaches no leader either. */
const PATIENCE_MS = 5 * SECOND_MS;
const REPEAT_MS = 10 * MINUTE_MS;

export interface OwnExpulsionContext {
  /** A server knows no leader, or a client agent reaches no server. Every node starts like that. */
  readonly isCutOff: boolean;
  /** The servers that were asked in this round. The last one is being asked. */
  readonly asked: readonly string[];
}

const s = setup({
  types: { context: {} as OwnExpulsionContext, events: {} as Message<'contact.changed'> | Settled },
  actors: {
    /** Resolves with the gossip addresses of the servers in the node's directory. */
    readServers: fromPromise<readonly string[]>(async () => []),
    /** Resolves with the server's reason for refusing this node; empty if it has none. */
    ask: fromPromise<string, string>(async () => ''),
  },
  actions: {
    announce: (_, _params: { readonly verdict: string }) => {},
    publish: (_, _params: { readonly isExpelled: boolean }) => {},
  },
  guards: {
    isCutOff: ({ context }) => context.isCutOff,
    hasContact: ({ context }) => !context.isCutOff,
    hasServerToAsk: ({ context, event }) => nextServer(context, outputOf(event)) !== undefined,
    isRefused: ({ event }) => outputOf<string>(event) !== '',
  },
  delays: { patience: PATIENCE_MS, repeat: REPEAT_MS },
});

function nextServer({ asked }: OwnExpulsionContext, servers: readonly string[]) {
  return servers.find((server) => !asked.includes(server));
}

const takeServer = s.assign(({ context, event }) => ({
  asked: context.asked.concat(nextServer(context, outputOf(event)) ?? []),
}));

export const ownExpulsionMachine = s.createMachine({
  id: 'own-expulsion',
  description: 'Finds out whether a node that reaches no server was expelled, and logs the reason.',
  options: { maxIterations: 1000 },
  context: { isCutOff: true, asked: [] },
  on: {
    'contact.changed': {
      actions: s.assign(({ event }) => ({ isCutOff: messageOf(event).isCutOff })),
    },
  },
  initial: 'waiting',
  states: {
    connected: {
      description: 'The node has contact with its datacenter, so it has no reason to ask.',
      entry: { type: 'publish', params: { isExpelled: false } },
      always: { guard: 'isCutOff', target: 'waiting' },
    },
    waiting: {
      description: 'The node is cut off, and waits whether that is only a start or an election.',
      tags: 'routine',
      always: { guard: 'hasContact', target: 'connected' },
      entry: s.assign({ asked: [] }),
      after: { patience: 'checking' },
    },
    checking: {
      description: 'The node looks for a server that it has not asked yet.',
      tags: 'routine',
      always: { guard: 'hasContact', target: 'connected' },
      invoke: {
        id: 'readServers',
        src: 'readServers',
        onDone: [
          { guard: 'hasServerToAsk', target: 'asking', actions: takeServer },
          { target: 'waiting' },
        ],
      },
    },
    asking: {
      description: 'The node asks one server whether it refuses its certificate.',
      invoke: {
        id: 'ask',
        src: 'ask',
        input: ({ context }) => context.asked.at(-1) ?? '',
        onDone: [
          {
            guard: 'isRefused',
            target: 'expelled',
            actions: { type: 'announce', params: ({ event }) => ({ verdict: event.output }) },
          },
          { target: 'checking' },
        ],
        onError: 'checking',
      },
    },
    expelled: {
      description:
        'A server has said that this node is expelled, which is logged every ten minutes.',
      tags: 'trouble',
      entry: { type: 'publish', params: { isExpelled: true } },
      always: { guard: 'hasContact', target: 'connected' },
      after: { repeat: 'waiting' },
    },
  },
});
