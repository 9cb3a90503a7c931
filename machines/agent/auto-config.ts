/**
 * The settings, token and certificate that a client agent gets from its servers (`auto_config`).
 * The agent cannot be built without them, so `starting` runs before the supervisor tree: it takes
 * the stored answer, or asks until a server answers. In the tree, it stores renewed certificates,
 * and asks for everything again when the certificate has expired or is refused as not valid yet.
 */

import { fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { toError } from '../../src/base/errors/text.ts';
import { doubledPauseMs } from '../../src/base/time.ts';
import type { AutoConfigResponse } from '../../src/model/cluster/auto-config.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message, Reply } from '../messages.ts';

/** Pause after a round in which no server has answered: doubled each time, up to the maximum. */
const PAUSE_FIRST_MS = 1000;
const PAUSE_MOST_MS = 30_000;

/** The answer of a server; it holds a token and keys. */
export type Answer = Concealed<AutoConfigResponse> | null;

export type AutoConfigEvent = Message<'certificate.invalid' | 'certificate.renewed'>;

export interface AutoConfigInput {
  readonly agent: 'starting' | 'running';
}

export interface AutoConfigContext extends AutoConfigInput {
  readonly answer: Answer;
  /** Where the answer came from. */
  readonly origin: 'disk' | 'server';
  /** The request that is being served. */
  readonly request: AutoConfigEvent | null;
  readonly failures: number;
  readonly error: Error | null;
}

const s = setup({
  types: {
    context: {} as AutoConfigContext,
    events: {} as AutoConfigEvent | Settled,
    input: {} as AutoConfigInput,
  },
  actors: {
    /** The stored answer. Rejects for a damaged file: asking again would hide the problem. */
    load: fromPromise<Answer>(async () => null),
    /** Asks the servers in turn; rejects if none answers. */
    ask: fromPromise<Answer>(() => Promise.reject(new Error('no server to ask'))),
    /** Reads the configuration with the answer's settings; rejects if the result is invalid. */
    check: fromPromise<void, Answer>(async () => {}),
    store: fromPromise<void, Answer>(async () => {}),
    /** Puts the certificate of the answer and the checked configuration to use. */
    apply: fromPromise<void, Answer>(async () => {}),
    /** The stored answer with the certificate of the request. */
    amend: fromPromise<Answer, AutoConfigEvent | null>(async () => null),
  },
  actions: {
    announceRetry: (_, _params: { readonly error: Error | null; readonly inMs: number }) => {},
    /** Connections use the new certificate all the same. */
    announceUnstored: (_, _params: { readonly error: Error | null }) => {},
    /** Answers, or refuses with `error`. */
    settle: (
      _,
      _params: { readonly reply: Reply<null> | undefined; readonly error: Error | null },
    ) => {},
  },
  guards: {
    agentRuns: ({ context }) => context.agent === 'running',
    found: ({ event }) => outputOf<Answer>(event) !== null,
    isStored: ({ context }) => context.origin === 'disk',
  },
  delays: { backoff: ({ context }) => pauseOf(context) },
});

function pauseOf({ failures }: AutoConfigContext): number {
  return doubledPauseMs(failures, PAUSE_FIRST_MS, PAUSE_MOST_MS);
}

type Args = { readonly context: AutoConfigContext };

const answerOf = ({ context }: Args): Answer => context.answer;

const noteAnswer = (origin: AutoConfigContext['origin']) =>
  s.assign(({ event }) => ({ answer: outputOf<Answer>(event), origin, error: null, failures: 0 }));

const noteFailure = s.assign(({ context, event }) => ({
  error: toError((event as { readonly error?: unknown }).error),
  failures: context.failures + 1,
}));

const noteRequest = s.assign(({ event }) => ({ request: messageOf(event), error: null }));

const announceRetry = {
  type: 'announceRetry',
  params: ({ context }: Args) => ({ error: context.error, inMs: pauseOf(context) }),
} as const;

const announceUnstored = {
  type: 'announceUnstored',
  params: ({ context }: Args) => ({ error: context.error }),
} as const;

const answer = {
  type: 'settle',
  params: ({ context }: Args) => ({ reply: context.request?.reply, error: null }),
} as const;

const refuse = {
  type: 'settle',
  params: ({ context }: Args) => ({ reply: context.request?.reply, error: context.error }),
} as const;

/** Refuses a request while another is in progress. Its sender tries again after a pause. */
const refuseBusy = {
  type: 'settle',
  params: ({ event }: { readonly event: AutoConfigEvent }) => ({
    reply: event.reply,
    error: new Error('the previous certificate is still being replaced'),
  }),
} as const;

const CONFIGURED = '#auto-config.configured';
const failStart = { target: '#auto-config.failed', actions: noteFailure } as const;
const failRequest = { target: CONFIGURED, actions: [noteFailure, refuse] } as const;
const answerUnstored = {
  target: CONFIGURED,
  actions: [noteFailure, announceUnstored, answer],
} as const;

export const autoConfigMachine = s.createMachine({
  id: 'auto-config',
  description:
    'Gets the settings, token and certificate of a client agent from its servers, and keeps them on disk.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    answer: null,
    origin: 'disk',
    request: null,
    failures: 0,
    error: null,
  }),
  on: {
    'certificate.invalid': { actions: refuseBusy },
    'certificate.renewed': { actions: refuseBusy },
  },
  initial: 'choosing',
  states: {
    choosing: {
      description:
        'Decides whether the agent still needs its settings or is already running with them.',
      always: [{ guard: 'agentRuns', target: 'configured' }, { target: 'starting' }],
    },
    starting: {
      description:
        'The agent cannot start until it has valid settings from its disk or from a server.',
      initial: 'loading',
      states: {
        loading: {
          description: 'Reads the answer that a server gave at an earlier start from the disk.',
          invoke: {
            src: 'load',
            onDone: [
              { guard: 'found', target: 'checking', actions: noteAnswer('disk') },
              { target: 'asking' },
            ],
            onError: failStart,
          },
        },
        asking: {
          description: 'Asks the servers, one after another, for the settings of this agent.',
          invoke: {
            src: 'ask',
            onDone: { target: 'checking', actions: noteAnswer('server') },
            onError: { target: 'backingOff', actions: [noteFailure, announceRetry] },
          },
        },
        backingOff: {
          description: 'No server has answered, so the agent pauses before it asks again.',
          tags: 'trouble',
          after: { backoff: 'asking' },
        },
        checking: {
          description: 'Checks that the received settings form a valid configuration.',
          invoke: {
            src: 'check',
            input: answerOf,
            onDone: [{ guard: 'isStored', target: CONFIGURED }, { target: 'storing' }],
            onError: failStart,
          },
        },
        storing: {
          description: 'Writes the checked answer to the disk for the next start.',
          invoke: { src: 'store', input: answerOf, onDone: CONFIGURED, onError: failStart },
        },
      },
    },
    configured: {
      description:
        'The agent has its settings, and waits until its certificate is renewed or is no longer valid.',
      on: {
        'certificate.invalid': { target: 'replacing.asking', actions: noteRequest },
        'certificate.renewed': { target: 'replacing.amending', actions: noteRequest },
      },
    },
    replacing: {
      description:
        'The certificate is being replaced, and further requests for that are refused meanwhile.',
      initial: 'asking',
      states: {
        asking: {
          description:
            'The certificate is not valid now, so the servers are asked for all settings again.',
          invoke: {
            src: 'ask',
            onDone: { target: 'checking', actions: noteAnswer('server') },
            onError: failRequest,
          },
        },
        checking: {
          description: 'Checks that the new settings form a valid configuration.',
          invoke: { src: 'check', input: answerOf, onDone: 'applying', onError: failRequest },
        },
        applying: {
          description: 'Puts the new certificate and the checked settings to use.',
          invoke: { src: 'apply', input: answerOf, onDone: 'storing', onError: failRequest },
        },
        amending: {
          description: 'Puts the renewed certificate into the stored answer.',
          invoke: {
            src: 'amend',
            input: ({ context }) => context.request,
            onDone: { target: 'storing', actions: noteAnswer('disk') },
            onError: answerUnstored,
          },
        },
        storing: {
          description: 'Writes the changed answer to the disk.',
          invoke: {
            src: 'store',
            input: answerOf,
            onDone: { target: CONFIGURED, actions: answer },
            onError: answerUnstored,
          },
        },
      },
    },
    failed: {
      description:
        'The settings could not be read, checked or stored, so the agent does not start.',
      tags: 'trouble',
    },
  },
});
