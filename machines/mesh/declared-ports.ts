/**
 * Keeps the ports of a host as its configuration says, and as the lists say that it follows. Each pass
 * compares all of them with the agent's sidecars, so a pass that fails is simply repeated. The sidecars
 * are stored like those of the commands, and go on while nothing can be changed.
 */

import { assign, fromCallback, fromPromise, setup } from 'xstate';
import { doubledPauseMs, SECOND_MS } from '../../src/base/time.ts';
import type { UnmetPort } from '../../src/model/federation/overview.ts';
import type { DeclaredPorts } from '../../src/model/fleet/declared-ports.ts';
import type { Message } from '../messages.ts';

/** Changes within this time share one pass. */
const GATHER_MS = 200;
/** A sidecar that was deregistered in another way returns after this time. */
const CHECK_MS = 30 * SECOND_MS;
const RETRY_MAX_MS = 15 * SECOND_MS;
/** The first passes after a start often fail, since no server leads yet. They take 7 s together. */
const QUIET_PASSES = 3;

type Reloaded = Message<'configuration.reloaded'>;

export interface DeclaredPortsContext {
  readonly declared: DeclaredPorts;
  /** Whether the configuration has changed since the running pass began. */
  readonly isOutdated: boolean;
  /** The passes in a row that have left something unmet. */
  readonly failures: number;
  readonly unmet: readonly UnmetPort[];
}

export interface DeclaredPortsInput {
  readonly declared: DeclaredPorts;
}

const s = setup({
  types: {
    context: {} as DeclaredPortsContext,
    events: {} as Reloaded | { readonly type: 'lists.changed' },
    input: {} as DeclaredPortsInput,
  },
  actors: {
    /** Sends `lists.changed` once, when a followed list differs from that of the last pass. */
    watchLists: fromCallback<{ readonly type: string }, DeclaredPorts>(() => {}),
    /** Opens and closes sidecars, and resolves with what is still not as declared. Never rejects. */
    changePorts: fromPromise<readonly UnmetPort[], DeclaredPorts>(async () => []),
  },
  actions: {
    confirmReload: (_, _params: Reloaded) => {},
    /** Replaces what the log and `mobius status` say about this host's ports. */
    report: (_, _params: { readonly unmet: readonly UnmetPort[] }) => {},
  },
  guards: {
    isOutdated: ({ context }) => context.isOutdated,
    keepsFailing: ({ context }) => context.failures > QUIET_PASSES,
    hasFailed: ({ context }) => context.failures > 0,
    declaresPorts: ({ context: { declared } }) =>
      declared.sidecars.length + declared.follows.length > 0,
  },
  delays: {
    gathering: GATHER_MS,
    check: CHECK_MS,
    retry: ({ context }) => doubledPauseMs(context.failures, SECOND_MS, RETRY_MAX_MS),
  },
});

const beginPass = s.assign({ isOutdated: false });
const noteConfiguration = s.assign(({ event }) =>
  'plan' in event ? { declared: event.plan.value.definitions.ports, isOutdated: true } : {},
);
const confirmReload = {
  type: 'confirmReload',
  params: ({ event }: { readonly event: Reloaded }) => event,
} as const;
const report = {
  type: 'report',
  params: ({ context }: { readonly context: DeclaredPortsContext }) => ({ unmet: context.unmet }),
} as const;

export const declaredPortsMachine = s.createMachine({
  id: 'declared-ports',
  description: 'Keeps the ports of this host as its configuration and the followed lists say.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ declared: input.declared, isOutdated: false, failures: 0, unmet: [] }),
  on: { 'configuration.reloaded': { actions: [noteConfiguration, confirmReload] } },
  // Even without blocks there is one pass, which closes the ports of an earlier configuration.
  initial: 'gathering',
  states: {
    gathering: {
      description: 'Something has changed, and further changes are awaited for a moment.',
      after: { gathering: 'changing' },
    },
    changing: {
      description: 'It opens the ports that are missing, and closes those that are withdrawn.',
      tags: 'routine',
      entry: beginPass,
      invoke: {
        src: 'changePorts',
        input: ({ context }) => context.declared,
        onDone: {
          target: 'judging',
          actions: assign(({ context, event }) => ({
            unmet: event.output,
            failures: event.output.length === 0 ? 0 : context.failures + 1,
          })),
        },
      },
    },
    judging: {
      description: 'The result of the pass decides when the next one begins.',
      always: [
        { guard: 'isOutdated', target: 'gathering' },
        { guard: 'keepsFailing', target: 'waiting.failing' },
        { guard: 'hasFailed', target: 'waiting.retrying' },
        { guard: 'declaresPorts', target: 'waiting.current' },
        { target: 'waiting' },
      ],
    },
    waiting: {
      description: 'It waits for a change of the configuration or of a list.',
      invoke: { src: 'watchLists', input: ({ context }) => context.declared },
      on: {
        'configuration.reloaded': {
          target: 'gathering',
          actions: [noteConfiguration, confirmReload],
        },
        'lists.changed': 'gathering',
      },
      initial: 'unused',
      states: {
        unused: { description: 'The configuration declares no ports.', entry: report },
        current: {
          description: 'All ports are as declared.',
          tags: 'routine',
          entry: report,
          after: { check: '#declared-ports.changing' },
        },
        retrying: {
          description: 'A change has failed, and is tried again before it is reported.',
          after: { retry: '#declared-ports.changing' },
        },
        failing: {
          description: 'A change keeps failing, which the status shows, and is tried again.',
          tags: 'trouble',
          entry: report,
          after: { retry: '#declared-ports.changing' },
        },
      },
    },
  },
});
