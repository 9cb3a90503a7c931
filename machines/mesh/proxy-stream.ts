/**
 * One proxy that gets its configuration from this agent. Its first request names the proxy. The
 * stream then waits until there is a configuration for that name, and from then on sends the
 * changes. When the proxy is deregistered, it keeps its configuration; a new registration continues
 * the stream. When its token loses the right to it, the proxy loses its listeners.
 */

import { setup } from 'xstate';
import { sameValue } from '../../src/base/same-value.ts';
import type { ResourceSet } from '../../src/mesh/xds/encoded.ts';
import type { ExchangeForm, ProxyRequest, ProxyResponse } from '../../src/mesh/xds/protocol.ts';
import type { FastPath, FastStart } from '../fast-path.ts';
import {
  type ExchangeState,
  type Refusal,
  refusalIn,
  removeListeners,
  respond,
  standingRefusals,
  startExchange,
  takeRequest,
} from './exchange.ts';

export type ProxyStreamEvent =
  | {
      readonly type: 'request.received';
      readonly request: ProxyRequest;
      /** The proxy's ID; '' in later requests that leave it out. */
      readonly proxy: string;
    }
  | { readonly type: 'resources.changed'; readonly resources: ResourceSet }
  | { readonly type: 'right.withdrawn' | 'stream.ended' };

export interface ProxyStreamInput {
  readonly form: ExchangeForm;
}

export interface ProxyStreamContext {
  readonly proxy: string;
  /** The refused resources, until Envoy accepts them or no longer needs them. */
  readonly refusals: readonly Refusal[];
  readonly exchange: ExchangeState;
  readonly resources: ResourceSet;
  /** Responses to send after the last event. */
  readonly responses: readonly ProxyResponse[];
}

const NO_RESOURCES: ResourceSet = new Map();

const s = setup({
  types: {
    context: {} as ProxyStreamContext,
    events: {} as ProxyStreamEvent,
    input: {} as ProxyStreamInput,
  },
  actions: {
    /**
     * Send `resources.changed` with every change, and at once if there are resources, while this
     * stream is open.
     */
    follow: (_, _params: { readonly proxy: string }) => {},
    send: (_, _params: { readonly responses: readonly ProxyResponse[] }) => {},
    announceRefusal: (
      _,
      _params: { readonly proxy: string; readonly refusal: Refusal | null },
    ) => {},
    /** End the stream with a status: the request is not valid xDS. */
    refuse: (_, _params: { readonly reason: string }) => {},
  },
  guards: {
    typeless: (_, params: { readonly request: ProxyRequest }) => params.request.type === '',
    named: (_, params: { readonly proxy: string }) => params.proxy !== '',
    refused: ({ context }, params: { readonly request: ProxyRequest }) =>
      refusalIn(context.exchange, params.request) !== null,
    lacksSomething: ({ context }) => context.refusals.length > 0,
    lacksNothing: ({ context }) => context.refusals.length === 0,
  },
});

/**
 * Requests are recorded in every state; responses wait for a configuration. The first name stays:
 * rights are checked for the proxy whose configuration is followed.
 */
function noted(context: ProxyStreamContext, event: ProxyStreamEvent): ProxyStreamContext {
  if (event.type !== 'request.received') return context;
  const { refusals, resources, responses } = context;
  const exchange = takeRequest(context.exchange, event.request);
  return { proxy: context.proxy || event.proxy, refusals, exchange, responses, resources };
}

const noteRequest = s.assign(({ context, event }) => noted(context, event));

function answered(context: ProxyStreamContext, event: ProxyStreamEvent): ProxyStreamContext {
  const resources = event.type === 'resources.changed' ? event.resources : context.resources;
  const taken =
    event.type === 'request.received'
      ? takeRequest(context.exchange, event.request)
      : context.exchange;
  const { state, responses } = respond(taken, resources);
  const isRefusal = event.type === 'request.received' && event.request.refusal !== '';
  const refusals =
    isRefusal || context.refusals.length > 0 ? standingRefusals(state) : context.refusals;
  return {
    proxy: context.proxy,
    refusals: sameValue(refusals, context.refusals) ? context.refusals : refusals,
    exchange: state,
    responses,
    resources,
  };
}

const answer = s.assign(({ context, event }) => answered(context, event));

const send = {
  type: 'send',
  params: ({ context }: { readonly context: ProxyStreamContext }) => ({
    responses: context.responses,
  }),
} as const;

const firstContext = (form: ExchangeForm): ProxyStreamContext => ({
  proxy: '',
  refusals: [],
  exchange: startExchange(form),
  resources: NO_RESOURCES,
  responses: [],
});

export const proxyStreamMachine = s.createMachine({
  id: 'proxy-stream',
  description: 'Sends one connected Envoy its configuration, and then each change of it.',
  options: { maxIterations: 1000 },
  context: ({ input }) => firstContext(input.form),
  on: { 'stream.ended': '.ended' },
  initial: 'nameless',
  states: {
    nameless: {
      description: 'It waits for the request in which the proxy names itself.',
      on: {
        'request.received': [
          {
            guard: { type: 'typeless', params: ({ event }) => ({ request: event.request }) },
            target: 'ended',
            actions: { type: 'refuse', params: { reason: 'type URL is required for ADS' } },
          },
          {
            guard: { type: 'named', params: ({ event }) => ({ proxy: event.proxy }) },
            target: 'waiting',
            actions: noteRequest,
          },
          { actions: noteRequest },
        ],
      },
    },
    waiting: {
      description: 'It waits until there is a configuration for this proxy.',
      entry: { type: 'follow', params: ({ context }) => ({ proxy: context.proxy }) },
      on: {
        'request.received': { actions: noteRequest },
        'resources.changed': { target: 'configured', actions: [answer, send] },
      },
    },
    configured: {
      description: 'It sends the changes of the configuration, and notes what the proxy accepts.',
      initial: 'complete',
      states: {
        complete: {
          description: 'The proxy has refused nothing that it still needs.',
          always: { guard: 'lacksSomething', target: 'lacking' },
        },
        lacking: {
          description:
            'The proxy has refused a part of its configuration, and runs without that change.',
          tags: 'trouble',
          always: { guard: 'lacksNothing', target: 'complete' },
        },
      },
      on: {
        'request.received': [
          {
            guard: { type: 'refused', params: ({ event }) => ({ request: event.request }) },
            actions: [
              {
                type: 'announceRefusal',
                params: ({ context, event }) => ({
                  proxy: context.proxy,
                  refusal: refusalIn(context.exchange, event.request),
                }),
              },
              answer,
              send,
            ],
          },
          { actions: [answer, send] },
        ],
        'resources.changed': { actions: [answer, send] },
        // The stream is ended next, with the reason.
        'right.withdrawn': {
          actions: {
            type: 'send',
            params: ({ context }) => ({ responses: [removeListeners(context.exchange)] }),
          },
        },
      },
    },
    ended: {
      description: 'The stream has ended.',
      type: 'final',
    },
  },
});

export const proxyStreamFastStart: FastStart<typeof proxyStreamMachine> = ({ form }) => ({
  context: firstContext(form),
  orders: [],
  target: 'nameless',
});

const COMPLETE = { configured: 'complete' };

/**
 * The way of a proxy that refuses nothing: its first request, changes and their acknowledgements.
 * After a fault of the network, all proxies take it at once.
 */
export const proxyStreamFastPath: FastPath<typeof proxyStreamMachine> = (snapshot, event) => {
  const { value } = snapshot;
  if (value === 'nameless') {
    if (event.type !== 'request.received' || !event.request.type || !event.proxy) return undefined;
    const context = noted(snapshot.context, event);
    const orders = [{ type: 'follow', params: { proxy: context.proxy } }];
    return { context, orders, target: 'waiting' };
  }
  const isConfigured = typeof value === 'object';
  const isAnswered =
    event.type === 'resources.changed'
      ? isConfigured || value === 'waiting'
      : isConfigured && event.type === 'request.received' && event.request.refusal === '';
  if (!isAnswered || snapshot.context.refusals.length > 0) return undefined;
  const context = answered(snapshot.context, event);
  const orders = [{ type: 'send', params: { responses: context.responses } }];
  return { context, orders, target: COMPLETE };
};
