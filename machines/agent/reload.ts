/**
 * A reload of the configuration: reads the files, checks that the plan fits what is registered,
 * hands it to the actors concerned one by one, and answers when the last one has applied it. Reloads
 * never overlap, so an older plan cannot replace a newer one. Requests that arrive during a reload
 * share the next one, because the files may have changed since they were read.
 */

import { fromPromise, setup } from 'xstate';
import type { Concealed } from '../../src/base/concealed.ts';
import { toError } from '../../src/base/errors/text.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { TlsMaterial } from '../../src/wire/tls/configurator.ts';
import { messageOf, outputOf, type Settled } from '../invoked.ts';
import type { Message, Reply } from '../messages.ts';
import type { ReceiversOf } from '../routes.ts';

export type ReloadReceiver = ReceiversOf<'reload', 'configuration.reloaded'>;

export type ReloadEvent = Message<
  'reload.requested' | 'configuration.reload' | 'configuration.apply'
>;

export interface ReloadInput {
  /** The receivers that run in this agent, in order. */
  readonly receivers: readonly ReloadReceiver[];
}

/** What was read from the files. */
export interface Reading {
  readonly plan: Concealed<AgentPlan>;
  readonly warnings: readonly string[];
  /** Changed keys that take effect at the next start. */
  readonly waiting: readonly string[];
  readonly material: Concealed<TlsMaterial>;
}

export interface Delivery {
  readonly to: ReloadReceiver;
  readonly plan: Concealed<AgentPlan>;
}

export interface ReloadContext extends ReloadInput {
  /** Requests for a later reload. */
  readonly queued: readonly ReloadEvent[];
  /** Requests that the current reload serves. */
  readonly served: readonly ReloadEvent[];
  /** `null` if the plan did not come from the files. */
  readonly reading: Reading | null;
  /** Not applied yet; the first one is under way. */
  readonly deliveries: readonly Delivery[];
  /** Why the latest reload failed. */
  readonly error: Error | null;
}

const s = setup({
  types: {
    context: {} as ReloadContext,
    events: {} as ReloadEvent | Settled,
    input: {} as ReloadInput,
  },
  actors: {
    /** Resolves with `null` in an agent that has no configuration to read. */
    read: fromPromise<Reading | null>(async () => null),
    /** Sends `configuration.proposed` and waits for the answer. */
    propose: fromPromise<void, Reading | null>(async () => {}),
    /** Sends `certificates.read` and waits for the answer. */
    useCertificates: fromPromise<void, Reading | null>(async () => {}),
    /** Sends `configuration.reloaded` and waits for the answer. */
    deliver: fromPromise<void, Delivery | undefined>(async () => {}),
    /** Sends `definitions.confirm` and waits for the answer. */
    confirm: fromPromise<void, Reading | null>(async () => {}),
  },
  actions: {
    /** Applies the settings of the process, and tells the duties that wait for new certificates. */
    accept: (_, _params: { readonly reading: Reading | null }) => {},
    announce: (_, _params: { readonly reading: Reading | null }) => {},
    announceFailure: (_, _params: { readonly error: Error | null }) => {},
    /** Answers the callers, or refuses them with `error`. */
    settle: (
      _,
      _params: { readonly replies: readonly Reply<null>[]; readonly error: Error | null },
    ) => {},
  },
  guards: {
    planGiven: ({ context }) => context.queued[0]?.type === 'configuration.apply',
    requested: ({ context }) => context.queued.length > 0,
    allApplied: ({ context }) => context.deliveries.length === 0,
    nobodyWaits: ({ context }) => repliesOf(context).length === 0,
  },
});

function repliesOf({ served }: ReloadContext): readonly Reply<null>[] {
  return served.flatMap((request) => ('reply' in request ? [request.reply] : []));
}

function deliveriesOf({ receivers }: ReloadContext, plan: Concealed<AgentPlan>): Delivery[] {
  return receivers.map((to) => ({ to, plan }));
}

const queue = s.assign(({ context, event }) => ({ queued: [...context.queued, messageOf(event)] }));

const takeGiven = s.assign(({ context }) => {
  const [first, ...queued] = context.queued;
  if (first?.type !== 'configuration.apply') return {};
  const deliveries = deliveriesOf(context, first.plan);
  return { queued, served: [first], reading: null, deliveries, error: null };
});

const takeRequests = s.assign(({ context: { queued } }) => ({
  queued: queued.filter(({ type }) => type === 'configuration.apply'),
  served: queued.filter(({ type }) => type !== 'configuration.apply'),
  error: null,
}));

const noteReading = s.assign(({ context, event }) => {
  const reading = outputOf<Reading | null>(event);
  return { reading, deliveries: reading === null ? [] : deliveriesOf(context, reading.plan) };
});

const noteDelivered = s.assign(({ context }) => ({ deliveries: context.deliveries.slice(1) }));

const noteFailure = s.assign(({ event }) => ({
  error: toError((event as { readonly error?: unknown }).error),
}));

const settle = {
  type: 'settle',
  params: ({ context }: { context: ReloadContext }) => ({
    replies: repliesOf(context),
    error: context.error,
  }),
} as const;

const announce = {
  type: 'announce',
  params: ({ context }: { context: ReloadContext }) => ({ reading: context.reading }),
} as const;

const accept = { ...announce, type: 'accept' } as const;

const announceFailure = {
  type: 'announceFailure',
  params: ({ context }: { context: ReloadContext }) => ({ error: context.error }),
} as const;

export const reloadMachine = s.createMachine({
  id: 'reload',
  description: 'Reads the configuration again, and hands it to each actor that it concerns.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    queued: [],
    served: [],
    reading: null,
    deliveries: [],
    error: null,
  }),
  on: {
    'reload.requested': { actions: queue },
    'configuration.reload': { actions: queue },
    'configuration.apply': { actions: queue },
  },
  initial: 'idle',
  states: {
    idle: {
      description: 'No reload is under way.',
      initial: 'asStarted',
      always: [
        { guard: 'planGiven', target: 'choosing', actions: takeGiven },
        { guard: 'requested', target: 'reading', actions: takeRequests },
      ],
      states: {
        asStarted: { description: 'The agent has the configuration with which it started.' },
        applied: { description: 'The last reload was applied completely.' },
        failed: { description: 'The last reload has failed.', tags: 'trouble' },
      },
    },
    reading: {
      description: 'The configuration files and the certificates are being read.',
      invoke: {
        id: 'read',
        src: 'read',
        onDone: { target: 'checking', actions: noteReading },
        onError: { target: 'failing', actions: noteFailure },
      },
    },
    checking: {
      description: 'The new services and checks are compared with those that are registered.',
      invoke: {
        id: 'propose',
        src: 'propose',
        input: ({ context }) => context.reading,
        onDone: 'usingCertificates',
        onError: { target: 'failing', actions: noteFailure },
      },
    },
    usingCertificates: {
      description: 'The certificates that were read are being put to use for new connections.',
      invoke: {
        id: 'useCertificates',
        src: 'useCertificates',
        input: ({ context }) => context.reading,
        onDone: { target: 'choosing', actions: accept },
        onError: { target: 'failing', actions: noteFailure },
      },
    },
    choosing: {
      description: 'The reload goes on to the next actor, or ends if none is left.',
      always: [
        { guard: 'allApplied', target: 'confirming', actions: announce },
        { target: 'applying' },
      ],
    },
    applying: {
      description: 'One actor is applying its new settings.',
      invoke: {
        id: 'deliver',
        src: 'deliver',
        input: ({ context }) => context.deliveries[0],
        onDone: { target: 'choosing', actions: noteDelivered },
        onError: { target: 'failing', actions: noteFailure },
      },
    },
    confirming: {
      description:
        'The reload is applied, and waits for the catalog to accept its services and checks.',
      invoke: {
        id: 'confirm',
        src: 'confirm',
        input: ({ context }) => context.reading,
        onDone: { target: 'idle.applied', actions: settle },
        onError: { target: 'failing', actions: noteFailure },
      },
    },
    failing: {
      description: 'The failure is answered to the callers, or logged if none waits.',
      tags: 'trouble',
      always: [
        { guard: 'nobodyWaits', target: 'idle.failed', actions: announceFailure },
        { target: 'idle.failed', actions: settle },
      ],
    },
  },
});
