/** How each event changes the agent's services and checks: the pure part of their machine. */

import {
  hasUnwrittenDefinitions,
  refusedDefinitions,
  withoutEnded,
  withoutFound,
  withUnanswered,
  withVerdicts,
} from '../../src/agent/local/absences.ts';
import {
  type AliasVerdict,
  type CentralSettings,
  type CheckSettings,
  type FileDefinitions,
  type LocalView,
  outputLimit,
  type PortRange,
} from '../../src/agent/local/definitions.ts';
import {
  DefinitionError,
  fileDefinitions,
  instancesOf,
  withFileDefinitions,
} from '../../src/agent/local/file-definitions.ts';
import { spellingRefusal } from '../../src/agent/local/letter-case.ts';
import { proxyResult, withProxyCheck } from '../../src/agent/local/proxy-check.ts';
import { shareRefusal } from '../../src/agent/local/share.ts';
import {
  type CheckResult,
  emptyLocalState,
  type LocalState,
  localView,
  portForSidecar,
  restoredState,
  startsBlind,
  withAliasVerdict,
  withCentral,
  withCheck,
  withDueOutputs,
  withExposedChecks,
  withoutCheck,
  withoutService,
  withRegistration,
  withResults,
  withRetry,
  withService,
} from '../../src/agent/local/state.ts';
import {
  type CatalogIdentity,
  catalogMeta,
  type RemoteCopy,
  type TriedWrite,
  withNodeMeta,
  withRemote,
  withWritten,
} from '../../src/agent/local/sync.ts';
import {
  checkChanges,
  type Settled,
  serviceChanges,
  settled,
  type Waiter,
} from '../../src/agent/local/waiters.ts';
import type { Message, Reply } from '../messages.ts';

export interface LocalServicesInput {
  readonly facts: CatalogIdentity;
  /** What clients registered before the last restart. */
  readonly restored: LocalView;
  /** The last results that clients sent for TTL checks before the restart. */
  readonly fed: readonly CheckResult[];
  /** Definitions from the configuration files. */
  readonly defined: FileDefinitions;
  /** `null`: a sidecar must name its port. */
  readonly sidecarPorts: PortRange | null;
  /** Ports on which proxies expose the checks of their services; `null`: none are exposed. */
  readonly exposedPorts: PortRange | null;
  readonly checks: CheckSettings;
  /** The room for registrations of clients, in bytes; absent: no limit is known. */
  readonly bytesMax?: number | undefined;
  /** The last context of a machine that failed; its replacement continues from it. */
  readonly last?: LocalServicesContext | undefined;
}

/** A plan with the definitions of the configuration files. */
export type Planned = Message<'configuration.proposed' | 'configuration.reloaded'>;

export type LocalServicesEvent =
  | Message<'local-service.register'>
  | Message<'local-service.deregister'>
  | Planned
  | Message<'definitions.confirm'>
  | Message<'local-check.register'>
  | Message<'local-check.deregister'>
  | Message<'local-check.feed'>
  | Message<'local-proxy.judged'>
  | Message<'lan-members.changed'>
  | Message<'leader.reported'>
  | Message<'tokens.changed'>
  | Message<'checks.resulted'>
  | Message<'service.doomed'>
  /** The settings that the servers add to a proxy have changed. */
  | { readonly type: 'central.changed'; readonly id: string; readonly settings: CentralSettings }
  /** An alias's rights were looked up. `isUnconfirmed`: no server has confirmed its token. */
  | {
      readonly type: 'alias.judged';
      readonly id: string;
      readonly verdict: AliasVerdict;
      readonly isUnconfirmed?: boolean;
    }
  | { readonly type: 'full-sync.due' }
  | { readonly type: 'early-sync.due' }
  | { readonly type: 'outputs.due' }
  /** The callers have waited long enough for the catalog. */
  | { readonly type: 'verdict.overdue' }
  | { readonly type: 'remote.read'; readonly copy: RemoteCopy }
  | { readonly type: 'remote.failed'; readonly error: Error }
  | {
      readonly type: 'writes.done';
      readonly written: readonly TriedWrite[];
      readonly error: Error | null;
    };

export interface LocalServicesContext {
  readonly facts: CatalogIdentity;
  readonly sidecarPorts: PortRange | null;
  readonly exposedPorts: PortRange | null;
  readonly checks: CheckSettings;
  readonly state: LocalState;
  /** Grows with every change that may have to be written to the catalog. */
  readonly revision: number;
  /** The revision of the last attempt to write. */
  readonly tried: number;
  readonly fullSync: 'wanted' | 'running' | 'none';
  /** Size of the LAN pool. The larger it is, the rarer full comparisons are. */
  readonly nodes: number;
  readonly bytesMax: number | undefined;
  readonly waiters: readonly Waiter<Reply<null>>[];
  /** Whether the call to the servers that is under way has outlasted the patience of a waiter. */
  readonly isOverdue: boolean;
  /** The answers that are due, and a view to publish. Set only within one step. */
  readonly verdicts: Pick<Settled<Reply<null>>, 'accepted' | 'refused'> | null;
}

/** The initial state. Throws a DefinitionError when a file contains an invalid definition. */
export function startingState({
  facts,
  restored,
  fed,
  defined,
  sidecarPorts,
  exposedPorts,
}: LocalServicesInput): LocalState {
  let state = { ...emptyLocalState(facts.name), absent: restored.absent };
  for (const service of restored.services.values()) state = withService(state, service, [], 'keep');
  for (const { definition, check, verdict } of restored.checks.values()) {
    state = withResults(withCheck(state, definition), [
      {
        id: definition.id,
        status: check.Status,
        output: check.Output,
        isBlind: startsBlind(definition),
      },
    ]);
    if (verdict !== undefined) state = withAliasVerdict(state, definition.id, verdict);
  }
  const complete = withFileDefinitions(state, defined, sidecarPorts);
  if (complete instanceof Error) throw complete;
  return restoredState(withExposedChecks(withResults(withoutEnded(complete), fed), exposedPorts));
}

const NOBODY_WAITS = { waiters: [], isOverdue: false, verdicts: null } as const;

export function start(input: LocalServicesInput): LocalServicesContext {
  const { facts, sidecarPorts, exposedPorts, checks, bytesMax, last } = input;
  const unwritten = { revision: 1, tried: 0, fullSync: 'wanted', ...NOBODY_WAITS } as const;
  if (last !== undefined) return { ...last, ...unwritten, state: restoredState(last.state) };
  const settings = { facts, sidecarPorts, exposedPorts, checks, bytesMax };
  return { ...settings, nodes: 1, ...unwritten, state: startingState(input) };
}

/** Cuts a long output; its beginning is kept. */
function fedOutput(
  { state, checks }: LocalServicesContext,
  { id, output }: { readonly id: string; readonly output: string },
): string {
  const definition = state.checks.get(id)?.local?.definition;
  const max = definition === undefined ? 0 : outputLimit(definition, checks);
  const bytes = Buffer.from(output);
  if (bytes.length <= max) return output;
  const kept = bytes.subarray(0, max).toString('utf8');
  return `${kept} ... (captured ${max} of ${bytes.length} bytes)`;
}

/** Removes the outputs when the settings discard them. */
function shown(
  { checks }: LocalServicesContext,
  results: readonly CheckResult[],
): readonly CheckResult[] {
  return checks.outputs === 'keep' ? results : results.map((one) => ({ ...one, output: '' }));
}

/** Frequent events that neither add nor remove checks. */
const RESULTS: ReadonlySet<LocalServicesEvent['type']> = new Set([
  'local-check.feed',
  'checks.resulted',
  'alias.judged',
  'outputs.due',
  'remote.read',
  'writes.done',
]);

/** The state after an event; the same object when nothing changes. */
export function nextState(context: LocalServicesContext, event: LocalServicesEvent): LocalState {
  const next = changedState(context, event);
  return RESULTS.has(event.type)
    ? next
    : withExposedChecks(withoutEnded(next), context.exposedPorts);
}

function changedState(context: LocalServicesContext, event: LocalServicesEvent): LocalState {
  const { state, facts, sidecarPorts } = context;
  switch (event.type) {
    case 'local-service.register':
      return withRegistration(state, event.registration, event.others, sidecarPorts);
    case 'local-service.deregister':
    case 'service.doomed':
      return withoutService(state, event.id);
    case 'configuration.reloaded': {
      const next = withReloaded(context, event);
      return next instanceof Error ? state : withNodeMeta(next, facts, reloadedMeta(event));
    }
    case 'local-check.register':
      return withCheck(state, event.definition);
    case 'local-check.deregister':
      return withoutCheck(state, event.id, { isDeregistered: true });
    case 'local-check.feed':
      return withResults(state, shown(context, [{ ...event, output: fedOutput(context, event) }]));
    case 'local-proxy.judged': {
      const result = proxyResult(event.id, event.problem);
      const next = withProxyCheck(state, event.id, result);
      const output = fedOutput({ ...context, state: next }, result);
      return withResults(next, shown(context, [{ ...result, output }]));
    }
    case 'checks.resulted':
      return withResults(state, shown(context, event.results));
    case 'central.changed':
      return withCentral(state, event.id, event.settings);
    case 'alias.judged': {
      const known = state.checks.get(event.id)?.local?.verdict;
      if (event.isUnconfirmed && known?.service === event.verdict.service) return state;
      return withAliasVerdict(state, event.id, event.verdict);
    }
    case 'outputs.due':
      return withDueOutputs(state);
    case 'remote.read':
      return withoutFound(withRemote(state, facts, event.copy));
    case 'writes.done':
      return withVerdicts(withWritten(state, facts, event.written), event.written);
    case 'definitions.confirm':
      return withRetry(state, refusedDefinitions(state));
    default:
      return state;
  }
}

export type Registering = Message<'local-service.register' | 'local-check.register'>;

/** Why the agent itself refuses a registration; `null` if it does not. */
export function registrationRefusal(
  context: LocalServicesContext,
  event: Registering,
): Error | null {
  const { state, sidecarPorts, bytesMax } = context;
  if (event.type === 'local-service.register') {
    const port = portForSidecar(state, event.registration, sidecarPorts);
    if (typeof port !== 'number') return port;
  } else {
    const { serviceId } = event.definition;
    if (serviceId !== '' && !state.services.get(serviceId)?.local) {
      return new Error(`ServiceID ${JSON.stringify(serviceId)} does not exist`);
    }
  }
  const next = changedState(context, event);
  const tooLarge = bytesMax === undefined ? null : shareRefusal(state, next, bytesMax);
  return tooLarge ?? spellingRefusal(localView(state), localView(next));
}

/** Whether the catalog has yet to accept a definition of the files, or has refused one. */
export function hasOpenDefinitions({ state }: LocalServicesContext): boolean {
  return hasUnwrittenDefinitions(state) || refusedDefinitions(state).length > 0;
}

/** Applies the event, and makes its caller wait for the write that follows. */
export function withWaiter(
  context: LocalServicesContext,
  event: Registering | Message<'definitions.confirm'>,
): Partial<LocalServicesContext> {
  const state = nextState(context, event);
  const revision = context.revision + 1;
  const waiter = { reply: event.reply, revision, changes: changesOf(context.state, state, event) };
  return { state, revision, waiters: [...context.waiters, waiter] };
}

function changesOf(
  before: LocalState,
  after: LocalState,
  event: Registering | Message<'definitions.confirm'>,
): Waiter<unknown>['changes'] {
  if (event.type === 'definitions.confirm') return null;
  if (event.type === 'local-check.register') {
    return checkChanges(before, after, event.definition.id);
  }
  const ids = instancesOf(event.registration).map(({ service }) => service.ID);
  return serviceChanges(before, after, ids);
}

/** Marks what was written, and decides the waiters whose registrations were part of it. */
export function afterWrites(
  context: LocalServicesContext,
  event: Extract<LocalServicesEvent, { readonly type: 'writes.done' }>,
): Partial<LocalServicesContext> {
  const written = nextState(context, event);
  const noted = event.error === null ? written : withUnanswered(written, event.error.message);
  const round = { revision: context.tried, writes: event.written };
  const { state, waiters, accepted, refused } = settled(noted, context.waiters, round);
  const isNews = waiters.length < context.waiters.length || state.absent !== context.state.absent;
  const isTakenBack = refused.length > 0;
  return {
    state: isTakenBack ? withExposedChecks(state, context.exposedPorts) : state,
    revision: context.revision + Number(isTakenBack),
    waiters,
    isOverdue: false,
    verdicts: isNews ? { accepted, refused } : null,
  };
}

/** Acknowledges all that waits. The agent goes on trying, and reports what the catalog lacks. */
export function withoutWaiters({ state, waiters }: LocalServicesContext) {
  return {
    state: withUnanswered(state, 'no server has answered in time'),
    waiters: [],
    verdicts: { accepted: waiters.map(({ reply }) => reply), refused: [] },
  };
}

export function definitionRefusal(context: LocalServicesContext, event: Planned): Error | null {
  const next = withReloaded(context, event);
  return next instanceof Error ? next : null;
}

export function reloadedMeta({ plan }: Message<'configuration.reloaded'>): CatalogIdentity['meta'] {
  return catalogMeta(plan.value.node.meta);
}

/** The definitions of the files are taken as a whole, or not at all. */
function withReloaded(
  { state, sidecarPorts, checks: settings }: LocalServicesContext,
  { plan }: Planned,
): LocalState | DefinitionError {
  const { services, checks } = plan.value.definitions;
  try {
    return withFileDefinitions(state, fileDefinitions(services, checks, settings), sidecarPorts);
  } catch (error) {
    if (error instanceof DefinitionError) return error;
    throw error;
  }
}
