/**
 * `operator restart -group`: restarts the untrusted sites of a group. It runs in the process of the
 * command. Within each site, `rolling-restart` takes the nodes in turn.
 *
 *     trying → spreading → done
 *        └─────────┴→ stopping → stopped
 *
 * One site goes first and alone, so that a bad release closes one shop at most. A site in which nothing
 * new was installed shows nothing, so the next one goes alone too. After the first failure, no further
 * site is begun.
 */

import { setup } from 'xstate';

export const SITES_AT_A_TIME = 4;

export type GroupRestartEvent =
  /** `isProof`: it now runs what the command is to bring, and not the release that it had. */
  | { readonly type: 'site.returned'; readonly site: string; readonly isProof: boolean }
  | { readonly type: 'site.failed'; readonly site: string; readonly error: string };

export interface GroupRestartInput {
  /** The names of the sites, in their order. */
  readonly pending: readonly string[];
}

export interface GroupRestartContext extends GroupRestartInput {
  readonly restarting: readonly string[];
  readonly returned: readonly string[];
  /** Why each site has failed, as whole sentences. */
  readonly errors: readonly string[];
}

const s = setup({
  types: {
    context: {} as GroupRestartContext,
    events: {} as GroupRestartEvent,
    input: {} as GroupRestartInput,
  },
  actions: {
    /** Answered by `site.returned` or `site.failed`. */
    restartSite: (_, _params: { readonly site: string }) => {},
  },
  guards: {
    isFinished: ({ context }) => context.pending.length + context.restarting.length === 0,
    isProof: ({ event }) => event.type === 'site.returned' && event.isProof,
    isIdle: ({ context }) => context.restarting.length === 0,
    hasRoom: ({ context }) =>
      context.pending.length > 0 && context.restarting.length < SITES_AT_A_TIME,
  },
});

const takeNext = s.assign(({ context: { pending, restarting } }) => ({
  pending: pending.slice(1),
  restarting: [...restarting, ...pending.slice(0, 1)],
}));
const restartTaken = {
  type: 'restartSite',
  params: ({ context }: { readonly context: GroupRestartContext }) => ({
    site: context.restarting.at(-1) ?? '',
  }),
} as const;
const noteOutcome = s.assign(({ context: { restarting, returned, errors }, event }) => ({
  restarting: restarting.filter((site) => site !== event.site),
  returned: event.type === 'site.returned' ? [...returned, event.site] : returned,
  errors: event.type === 'site.failed' ? [...errors, event.error] : errors,
}));

export const groupRestartMachine = s.createMachine({
  id: 'group-restart',
  description: 'Restarts the sites of a group: one first, and then a few at a time.',
  options: { maxIterations: 1000 },
  context: ({ input }) => ({ ...input, restarting: [], returned: [], errors: [] }),
  initial: 'trying',
  states: {
    trying: {
      description: 'Sites restart alone, until one has returned with the new release.',
      always: [
        { guard: 'isFinished', target: 'done' },
        { guard: 'isIdle', actions: [takeNext, restartTaken] },
      ],
      on: {
        'site.returned': [
          { guard: 'isProof', target: 'spreading', actions: noteOutcome },
          { actions: noteOutcome },
        ],
        'site.failed': { target: 'stopped', actions: noteOutcome },
      },
    },
    spreading: {
      description: 'A few sites restart at a time, and each that returns makes room for the next.',
      always: [
        { guard: 'isFinished', target: 'done' },
        { guard: 'hasRoom', actions: [takeNext, restartTaken] },
      ],
      on: {
        'site.returned': { actions: noteOutcome },
        'site.failed': { target: 'stopping', actions: noteOutcome },
      },
    },
    stopping: {
      description: 'A site has failed, and the command waits for those that had begun.',
      tags: 'trouble',
      always: { guard: 'isIdle', target: 'stopped' },
      on: {
        'site.returned': { actions: noteOutcome },
        'site.failed': { actions: noteOutcome },
      },
    },
    done: { type: 'final', description: 'All sites have restarted, and have their ports.' },
    stopped: {
      type: 'final',
      description: 'A site has failed, so those that had not begun were left alone.',
      tags: 'trouble',
    },
  },
});
