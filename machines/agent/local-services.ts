/**
 * The agent's own services and checks, and their anti-entropy into the catalog. A change is written
 * at once; at intervals everything is compared with the catalog. The agent is authoritative: what
 * differs is overwritten, and what it has not registered is deleted. A failed write is retried with
 * the next change or the next full comparison.
 *
 * A registration is answered when the catalog accepts or refuses it. Only if no server answers in
 * time does the agent acknowledge a registration by itself.
 */

import { fromCallback, setup } from 'xstate';
import type { LocalCheck, LocalView } from '../../src/agent/local/definitions.ts';
import { withSurvivors } from '../../src/agent/local/letter-case.ts';
import { isDirty, type LocalState, localView } from '../../src/agent/local/state.ts';
import { pendingWrites, type SyncWrite } from '../../src/agent/local/sync.ts';
import { awaitedOf, type Settled } from '../../src/agent/local/waiters.ts';
import type { MembersView } from '../../src/model/cluster/member.ts';
import type { Reply } from '../messages.ts';
import {
  afterWrites,
  definitionRefusal,
  hasOpenDefinitions,
  type LocalServicesContext,
  type LocalServicesEvent,
  type LocalServicesInput,
  nextState,
  type Planned,
  type Registering,
  registrationRefusal,
  reloadedMeta,
  start,
  withoutWaiters,
  withWaiter,
} from './local-services.steps.ts';

/** Time between full comparisons; up to the same time is added at random. */
export const FULL_SYNC_MS = 60_000;
/** The same after a failed comparison. */
const FULL_SYNC_RETRY_MS = 15_000;
/** How long a registration waits for the catalog. It is below the timeouts of common clients. */
const VERDICT_MS = 3_000;
/**
 * After a server joins or becomes leader, each agent compares within this time for each node of the
 * pool, at random. The servers then get forty comparisons a second, and a small pool is compared at
 * once. From `SPREAD_NODES_MAX` nodes on the time is Consul's 3 s, multiplied by `syncScale`.
 */
export const SERVER_UP_SPREAD_PER_NODE_MS = 25;
const SPREAD_NODES_MAX = 120;
/** Up to this pool size the intervals of full comparisons are not scaled. */
const PLAIN_PACE_NODES_MAX = 128;

/** Factor for the intervals: 1 up to 128 nodes, then one more for each doubling. */
export function syncScale(nodes: number): number {
  return nodes <= PLAIN_PACE_NODES_MAX ? 1 : Math.ceil(Math.log2(nodes) - 7) + 1;
}

function serverJoined(view: MembersView, datacenter: string): boolean {
  return view.changes.some(
    ({ kind, member }) =>
      kind === 'join' && member.tags['role'] === 'consul' && member.tags['dc'] === datacenter,
  );
}

function isRegistering(event: LocalServicesEvent): event is Registering {
  return event.type === 'local-service.register' || event.type === 'local-check.register';
}

const localSetup = setup({
  types: {
    context: {} as LocalServicesContext,
    events: {} as LocalServicesEvent,
    input: {} as LocalServicesInput,
  },
  /** Runs as long as the machine; its cleanup stops everything that was started for the machine. */
  actors: { upkeep: fromCallback(() => {}) },
  actions: {
    /** Read the catalog's copy of this node. */
    readRemote: () => {},
    /** Write to the catalog, in order. Stops at the first error that is not a refusal. */
    write: (
      _,
      _params: {
        readonly writes: readonly SyncWrite[];
        readonly awaited: ReadonlyMap<string, string>;
      },
    ) => {},
    /** Send `full-sync.due` after `afterMs` and up to `spreadMs` more; replaces a running timer. */
    armFullSync: (_, _params: { readonly afterMs: number; readonly spreadMs: number }) => {},
    /** The same for `early-sync.due`, whose own timer a comparison that ends does not replace. */
    armEarlySync: (_, _params: { readonly afterMs: number; readonly spreadMs: number }) => {},
    /** Send `outputs.due` after `afterMs` and up to `spreadMs` more; keeps a running timer. */
    armOutputs: (_, _params: { readonly afterMs: number; readonly spreadMs: number }) => {},
    /** The same for `verdict.overdue`. */
    armVerdict: (_, _params: { readonly afterMs: number; readonly spreadMs: number }) => {},
    disarmVerdict: () => {},
    /** Store the registrations on disk, then answer or refuse the callers that have waited. */
    conclude: (
      _,
      _params: { readonly view: LocalView } & Pick<Settled<Reply<null>>, 'accepted' | 'refused'>,
    ) => {},
    /** Publish the view, to the API and to the pool of checks. */
    publish: (_, _params: { readonly view: LocalView }) => {},
    /** Store the registrations on disk, then answer. */
    commit: (_, _params: { readonly view: LocalView; readonly reply: Reply<null> }) => {},
    /** Store the registrations on disk; no caller waits for it. */
    keep: (_, _params: { readonly view: LocalView }) => {},
    /** A TTL check received a result: restart its TTL. */
    restartTtl: (_, _params: { readonly id: string }) => {},
    /** Store the result of a TTL check on disk, valid for its TTL, then answer. */
    commitFed: (_, _params: { readonly check: LocalCheck; readonly reply: Reply<null> }) => {},
    answer: (_, _params: { readonly reply: Reply<null> }) => {},
    refuse: (_, _params: { readonly reply: Reply<null>; readonly error: Error }) => {},
    announceFailure: (_, _params: { readonly what: string; readonly error: Error }) => {},
    announceDoom: (_, _params: { readonly id: string }) => {},
    /** Warn of IDs that differ only in letter case, if there are any. */
    announceClashes: (_, _params: { readonly view: LocalView }) => {},
  },
  guards: {
    registrationFits: ({ context, event }) =>
      isRegistering(event) && registrationRefusal(context, event) === null,
    definitionsFit: ({ context, event }) =>
      'plan' in event && definitionRefusal(context, event) === null,
    changesState: ({ context, event }) => nextState(context, event) !== context.state,
    definitionsOpen: ({ context }) => hasOpenDefinitions(context),
    callerWaits: ({ context }) => context.waiters.length > 0,
    waitsInVain: ({ context }) => context.isOverdue && context.waiters.length > 0,
    allDecided: ({ context }) => context.verdicts !== null && context.waiters.length === 0,
    someDecided: ({ context }) => context.verdicts !== null,
    hasTtl: ({ context, event }) =>
      event.type === 'local-check.feed' &&
      context.state.checks.get(event.id)?.local?.definition.run.kind === 'ttl',
    serverJoined: ({ context, event }) =>
      event.type === 'lan-members.changed' && serverJoined(event.view, context.facts.datacenter),
    fullSyncWanted: ({ context }) => context.fullSync === 'wanted',
    newsToWrite: ({ context }) =>
      context.revision !== context.tried && (context.waiters.length > 0 || isDirty(context.state)),
    failed: ({ event }) => event.type === 'writes.done' && event.error !== null,
    fullSyncRunning: ({ context }) => context.fullSync === 'running',
    fullSyncFailed: ({ context, event }) =>
      event.type === 'writes.done' && event.error !== null && context.fullSync === 'running',
  },
});

const take = localSetup.assign(({ context, event }) => {
  const state = nextState(context, event);
  return state === context.state ? {} : { state, revision: context.revision + 1 };
});

const takeMeta = localSetup.assign(({ context: { facts }, event }) =>
  event.type === 'configuration.reloaded' ? { facts: { ...facts, meta: reloadedMeta(event) } } : {},
);

const takeAndWait = localSetup.assign(({ context, event }) =>
  isRegistering(event) || event.type === 'definitions.confirm' ? withWaiter(context, event) : {},
);

const noteOverdue = localSetup.assign({ isOverdue: true });
const noteAnswered = localSetup.assign({ isOverdue: false });
const stopWaiting = localSetup.assign(({ context }) => withoutWaiters(context));
const forgetVerdicts = localSetup.assign({ verdicts: null });

const takeWritten = localSetup.assign(({ context, event }) => ({
  ...(event.type === 'writes.done' && afterWrites(context, event)),
  fullSync: context.fullSync === 'running' ? ('none' as const) : context.fullSync,
}));

const wantFullSync = localSetup.assign({ fullSync: 'wanted' as const });
const beginFullSync = localSetup.assign({ fullSync: 'running' as const });
const endFullSync = localSetup.assign({ fullSync: 'none' as const });
const noteTried = localSetup.assign(({ context }) => ({ tried: context.revision }));

const rewriteSurvivors = localSetup.assign(({ context: { state } }) => ({
  state: withSurvivors(state),
}));

const noteMembers = localSetup.assign(({ event }) =>
  event.type === 'lan-members.changed' ? { nodes: event.view.members.size } : {},
);

const publish = {
  type: 'publish',
  params: ({ context }: { context: LocalServicesContext }) => ({ view: localView(context.state) }),
} as const;

const keep = {
  type: 'keep',
  params: ({ context }: { context: LocalServicesContext }) => ({ view: localView(context.state) }),
} as const;

const announceClashes = { ...publish, type: 'announceClashes' } as const;

type WithReply = Extract<LocalServicesEvent, { readonly reply: Reply<null> }>;

const commit = {
  type: 'commit',
  params: ({ context, event }: { context: LocalServicesContext; event: WithReply }) => ({
    view: localView(context.state),
    reply: event.reply,
  }),
} as const;

const answer = {
  type: 'answer',
  params: ({ event }: { event: WithReply }) => ({ reply: event.reply }),
} as const;

const armVerdict = { type: 'armVerdict', params: { afterMs: VERDICT_MS, spreadMs: 0 } } as const;

const conclude = {
  type: 'conclude',
  params: ({ context: { state, verdicts } }: { context: LocalServicesContext }) => ({
    view: localView(state),
    accepted: verdicts?.accepted ?? [],
    refused: verdicts?.refused ?? [],
  }),
} as const;

const refuseRegistration = {
  type: 'refuse',
  params: ({ context, event }: { context: LocalServicesContext; event: Registering }) => ({
    reply: event.reply,
    error: registrationRefusal(context, event) ?? new Error('a registration that does not fit'),
  }),
} as const;

const refusePlan = {
  type: 'refuse',
  params: ({ context, event }: { context: LocalServicesContext; event: Planned }) => ({
    reply: event.reply,
    error: definitionRefusal(context, event) ?? new Error('definitions that do not fit'),
  }),
} as const;

function localCheck(state: LocalState, id: string): LocalCheck {
  const local = state.checks.get(id)?.local ?? null;
  if (local === null) throw new Error(`no check ${id} was fed`);
  return local;
}

function armed(pauseMs: number) {
  return {
    type: 'armFullSync',
    params: ({ context: { nodes } }: { context: LocalServicesContext }) => ({
      afterMs: pauseMs,
      spreadMs: pauseMs * syncScale(nodes),
    }),
  } as const;
}

const armRegular = armed(FULL_SYNC_MS);
const armRetry = armed(FULL_SYNC_RETRY_MS);
const armSoon = {
  type: 'armEarlySync',
  params: ({ context: { nodes } }: { context: LocalServicesContext }) => ({
    afterMs: 0,
    spreadMs: Math.min(nodes, SPREAD_NODES_MAX) * SERVER_UP_SPREAD_PER_NODE_MS * syncScale(nodes),
  }),
} as const;
/** A changed output is written after half of the configured wait, plus a random part of it. */
const armOutputs = {
  type: 'armOutputs',
  params: ({ context: { checks } }: { context: LocalServicesContext }) => ({
    afterMs: checks.outputWaitMs / 2,
    spreadMs: checks.outputWaitMs,
  }),
} as const;

export const localServicesMachine = localSetup.createMachine({
  id: 'local-services',
  description:
    'Holds the services and checks that are registered with this agent, and keeps the catalog equal to them.',
  context: ({ input }) => start(input),
  initial: 'idle',
  invoke: { id: 'upkeep', src: 'upkeep' },
  entry: [publish],
  always: [
    { guard: 'waitsInVain', actions: stopWaiting },
    { guard: 'allDecided', actions: [publish, conclude, forgetVerdicts, 'disarmVerdict'] },
    {
      guard: 'someDecided',
      actions: [publish, conclude, forgetVerdicts, 'disarmVerdict', armVerdict],
    },
  ],
  on: {
    'local-service.register': [
      { guard: 'registrationFits', actions: [takeAndWait, publish, armVerdict] },
      { actions: refuseRegistration },
    ],
    'local-service.deregister': { actions: [take, publish, commit] },
    'configuration.proposed': [
      { guard: 'definitionsFit', actions: answer },
      { actions: refusePlan },
    ],
    'configuration.reloaded': [
      { guard: 'definitionsFit', actions: [take, takeMeta, publish, announceClashes, commit] },
      { actions: refusePlan },
    ],
    'definitions.confirm': [
      { guard: 'definitionsOpen', actions: [takeAndWait, armVerdict] },
      { actions: answer },
    ],
    'verdict.overdue': { guard: 'callerWaits', actions: noteOverdue },
    'local-check.register': [
      { guard: 'registrationFits', actions: [takeAndWait, publish, armVerdict] },
      { actions: refuseRegistration },
    ],
    'local-check.deregister': { actions: [take, publish, commit] },
    'local-check.feed': [
      {
        guard: 'hasTtl',
        actions: [
          take,
          { type: 'restartTtl', params: ({ event }) => ({ id: event.id }) },
          publish,
          armOutputs,
          {
            type: 'commitFed',
            params: ({ context, event }) => ({
              check: localCheck(context.state, event.id),
              reply: event.reply,
            }),
          },
        ],
      },
      {
        actions: {
          type: 'refuse',
          params: ({ event }) => ({
            reply: event.reply,
            error: new Error(`CheckID ${JSON.stringify(event.id)} does not have associated TTL`),
          }),
        },
      },
    ],
    'checks.resulted': [
      { guard: 'changesState', actions: [take, publish, armOutputs, answer] },
      { actions: answer },
    ],
    'local-proxy.judged': { guard: 'changesState', actions: [take, publish, armOutputs] },
    'alias.judged': { guard: 'changesState', actions: [take, publish, armOutputs, keep] },
    'central.changed': { guard: 'changesState', actions: [take, publish, keep] },
    'service.doomed': {
      guard: 'changesState',
      actions: [
        take,
        { type: 'announceDoom', params: ({ event }) => ({ id: event.id }) },
        publish,
        keep,
      ],
    },
    'outputs.due': { actions: [take] },
    'full-sync.due': { actions: [wantFullSync] },
    'early-sync.due': { actions: [wantFullSync] },
    'tokens.changed': { actions: [wantFullSync] },
    'lan-members.changed': [
      { guard: 'serverJoined', actions: [noteMembers, armSoon] },
      { actions: [noteMembers] },
    ],
    'leader.reported': { actions: [armSoon] },
  },
  states: {
    idle: {
      description:
        'Nothing is to be written until a registration changes or the next full comparison is due.',
      always: [
        { guard: 'fullSyncWanted', target: 'comparing' },
        { guard: 'newsToWrite', target: 'writing' },
      ],
    },
    comparing: {
      description: 'Reads what the catalog has for this node, to find every difference.',
      entry: [beginFullSync, announceClashes, 'readRemote'],
      on: {
        'remote.read': { target: 'writing', actions: [take, noteAnswered, publish] },
        'remote.failed': {
          target: 'idle',
          actions: [
            endFullSync,
            noteAnswered,
            {
              type: 'announceFailure',
              params: ({ event }) => ({ what: 'failed to sync remote state', error: event.error }),
            },
            armRetry,
          ],
        },
      },
    },
    writing: {
      description: 'Writes to the catalog what differs from the registrations of this agent.',
      entry: [
        noteTried,
        rewriteSurvivors,
        {
          type: 'write',
          params: ({ context }) => ({
            writes: pendingWrites(context.state, context.facts),
            awaited: awaitedOf(context.waiters),
          }),
        },
      ],
      on: {
        'writes.done': [
          {
            guard: 'fullSyncFailed',
            target: 'idle',
            actions: [
              takeWritten,
              { type: 'announceFailure', params: ({ event }) => failure(event) },
              armRetry,
            ],
          },
          {
            guard: 'failed',
            target: 'idle',
            actions: [
              takeWritten,
              { type: 'announceFailure', params: ({ event }) => failure(event) },
            ],
          },
          { guard: 'fullSyncRunning', target: 'idle', actions: [takeWritten, armRegular] },
          { target: 'idle', actions: [takeWritten] },
        ],
      },
    },
  },
  options: { maxIterations: 1000 },
});

function failure(event: Extract<LocalServicesEvent, { readonly type: 'writes.done' }>) {
  return {
    what: 'failed to sync changes',
    error: event.error ?? new Error('unknown error'),
  };
}
