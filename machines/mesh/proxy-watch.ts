/**
 * Decides when a proxy gets a new configuration: an Envoy, or the built-in gateway. A configuration
 * is made only from complete answers, because a proxy drops whatever is missing in it. Changes that
 * come close together give one configuration. Until there is a new one, the proxy keeps its last.
 *
 * An agent may have thousands of these, so the chart orders a timer in place of `after`. The
 * answers stay with the actor: they contain private keys.
 */

import { setup } from 'xstate';
import type { Missing } from '../../src/mesh/watch/gathered-reads.ts';

/** Minimum time between two configurations of a proxy, as in Consul. */
export const COALESCE_MS = 200;
/** The answers that belong to one change arrive slightly apart; this delay combines them. */
const GATHER_MS = 20;
/** How long a configuration waits for answers that may never come, as from a remote datacenter. */
export const PATIENCE_MS = 2_000;

/** Times are monotonic. */
export type ProxyWatchEvent =
  | { readonly type: 'registration.changed'; readonly kind: string }
  | { readonly type: 'reads.incomplete'; readonly missing: Missing; readonly nowMs: number }
  | { readonly type: 'reads.completed'; readonly nowMs: number }
  | { readonly type: 'timer.fired'; readonly nowMs: number }
  | { readonly type: 'configuration.failed'; readonly reason: string }
  | { readonly type: 'shutdown' };

export interface ProxyWatchInput {
  /** The ID of its service. */
  readonly proxy: string;
  /** The kind of its service; '' while no proxy is registered with this ID. */
  readonly kind: string;
}

export interface ProxyWatchContext extends ProxyWatchInput {
  /** The reads that the next configuration waits for. */
  readonly missing: Missing | null;
  /** When the slow reads are no longer waited for. */
  readonly patienceEndsAtMs: number | null;
  readonly publishedAtMs: number | null;
  /** Why the last configuration could not be made. */
  readonly problem: string;
}

function timeOf(event: ProxyWatchEvent): number {
  return 'nowMs' in event ? event.nowMs : 0;
}

function missingAfter(context: ProxyWatchContext, event: ProxyWatchEvent): Missing | null {
  if (event.type === 'reads.incomplete') return event.missing;
  return event.type === 'timer.fired' ? context.missing : null;
}

const s = setup({
  types: {
    context: {} as ProxyWatchContext,
    events: {} as ProxyWatchEvent,
    input: {} as ProxyWatchInput,
  },
  actions: {
    /** Starts the reads of the current registration, then ends those of the last one. */
    startReads: () => {},
    endReads: () => {},
    /** Stops waiting for the slow reads that are missing. */
    skipSlowReads: () => {},
    /** Replaces the timer; the event is `timer.fired`. */
    arm: (_, _params: { readonly delayMs: number }) => {},
    disarm: () => {},
    /** Makes a configuration from the last complete answers, and passes it on. */
    publish: () => {},
  },
  guards: {
    registered: ({ context, event }) =>
      (event.type === 'registration.changed' ? event.kind : context.kind) !== '',
    incomplete: ({ context }) => context.missing !== null,
    onlySlowMissing: ({ context, event }) => missingAfter(context, event)?.needed.length === 0,
  },
});

const noteRegistration = s.assign(({ context, event }) => ({
  kind: event.type === 'registration.changed' ? event.kind : context.kind,
  missing: null,
  patienceEndsAtMs: null,
}));

/** Patience is counted from the first wait, so that steady changes do not prolong it. */
const noteReads = s.assign(({ context, event }) => {
  const missing = missingAfter(context, event);
  if (missing === null) return { missing, patienceEndsAtMs: null };
  if (missing.needed.length > 0) return { missing };
  return { missing, patienceEndsAtMs: context.patienceEndsAtMs ?? timeOf(event) + PATIENCE_MS };
});

const notePublished = s.assign(({ event }) => ({ publishedAtMs: timeOf(event), problem: '' }));
const noteProblem = s.assign(({ event }) => ({
  problem: event.type === 'configuration.failed' ? event.reason : '',
}));
const endPatience = s.assign({ patienceEndsAtMs: null });

interface Moment {
  readonly context: ProxyWatchContext;
  readonly event: ProxyWatchEvent;
}

function patienceLeft({ context, event }: Moment): { readonly delayMs: number } {
  return { delayMs: Math.max((context.patienceEndsAtMs ?? 0) - timeOf(event), 0) };
}

/** The first configuration is made as soon as all answers at hand were processed. */
function settlingTime({ context: { publishedAtMs }, event }: Moment): { readonly delayMs: number } {
  if (publishedAtMs === null) return { delayMs: 0 };
  return { delayMs: Math.max(publishedAtMs + COALESCE_MS - timeOf(event), GATHER_MS) };
}

const publish = [notePublished, { type: 'publish' }] as const;

export const proxyWatchMachine = s.createMachine({
  id: 'proxy-watch',
  description:
    'Decides when one proxy gets a new configuration, which is made only from complete answers.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({
    ...input,
    missing: null,
    patienceEndsAtMs: null,
    publishedAtMs: null,
    problem: '',
  }),
  initial: 'unregistered',
  on: { shutdown: '.stopped' },
  states: {
    unregistered: {
      description: 'No proxy is registered under this ID.',
      always: { guard: 'registered', target: 'watching' },
      on: { 'registration.changed': { actions: noteRegistration } },
    },
    watching: {
      description: 'It follows all data that the configuration of the proxy depends on.',
      entry: 'startReads',
      on: {
        'registration.changed': [
          { guard: 'registered', target: 'watching', reenter: true, actions: noteRegistration },
          { target: 'unregistered', actions: [noteRegistration, 'endReads'] },
        ],
        'reads.incomplete': [
          { guard: 'onlySlowMissing', target: '.lingering', actions: noteReads },
          { target: '.gathering', actions: noteReads },
        ],
        'reads.completed': { target: '.settling', actions: noteReads },
        'configuration.failed': { actions: noteProblem },
      },
      initial: 'gathering',
      states: {
        gathering: {
          description: 'It waits for an answer that no configuration can do without.',
        },
        lingering: {
          description:
            'It waits a short time for slow answers, such as those of a remote datacenter.',
          entry: { type: 'arm', params: patienceLeft },
          exit: 'disarm',
          on: { 'timer.fired': { target: 'gathering', actions: [endPatience, 'skipSlowReads'] } },
        },
        settling: {
          description: 'A configuration is due, and it waits a moment for further changes.',
          entry: { type: 'arm', params: settlingTime },
          exit: 'disarm',
          on: {
            'reads.incomplete': { actions: noteReads },
            'reads.completed': { actions: noteReads },
            'timer.fired': [
              { guard: 'onlySlowMissing', target: 'lingering', actions: publish },
              { guard: 'incomplete', target: 'gathering', actions: publish },
              { target: 'current', actions: publish },
            ],
          },
        },
        current: {
          description: 'The latest configuration has been passed on.',
          on: { 'configuration.failed': { target: 'outdated', actions: noteProblem } },
        },
        outdated: {
          description:
            'An invalid setting prevents a new configuration, so the proxy keeps its last one.',
          tags: 'trouble',
        },
      },
    },
    stopped: {
      description: 'It no longer follows this proxy.',
      type: 'final',
    },
  },
});
