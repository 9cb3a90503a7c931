/** Binds the agent's services and checks to the clock, the network, the disk and the catalog. */

import { fromCallback } from 'xstate';
import type { LocalServicesContext } from '../../machines/agent/local-services.steps.ts';
import { localServicesMachine } from '../../machines/agent/local-services.ts';
import type { Message, Reply } from '../../machines/messages.ts';
import type { Post } from '../../machines/routes.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { AgentTokens } from '../../src/acl/agent-tokens.ts';
import { scriptViolation } from '../../src/agent/local/check-rules.ts';
import {
  type CheckDefinition,
  type CheckSettings,
  EMPTY_LOCAL_VIEW,
  type LocalService,
  type LocalView,
  type Registration,
} from '../../src/agent/local/definitions.ts';
import { listClashes } from '../../src/agent/local/letter-case.ts';
import type { CatalogIdentity, RemoteCopy } from '../../src/agent/local/sync.ts';
import type { LocalServices } from '../../src/api/http/local-services.ts';
import { toError } from '../../src/base/errors/text.ts';
import { reportedAbsences } from '../../src/federation/overview/unregistered.ts';
import { NodeServiceListRequest } from '../../src/model/catalog/catalog.ts';
import { callerWithToken } from '../../src/rpc/caller-with-token.ts';
import type { FetchLimit } from '../../src/rpc/fetch-limit.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { CATALOG_NODE_SERVICE_LIST } from '../../src/rpc/methods/catalog.ts';
import { HEALTH_NODE_CHECKS } from '../../src/rpc/methods/health.ts';
import { UnconfirmedError } from '../../src/rpc/outcome.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { World } from '../../src/world/world.ts';
import { child } from '../assembly/child.ts';
import type { Bus } from '../bus.ts';
import { AskTimeoutError } from '../bus.ts';
import { answer, refuse } from '../replies.ts';
import { tell } from '../tell.ts';
import { explainUnsaved, saveRequest } from './agent-files.ts';
import type { AliasRightsDeps } from './alias-rights.ts';
import { BlockedCalls } from './blocked-calls.ts';
import { writeAll } from './catalog-writes.ts';
import { LocalUpkeep } from './local-upkeep.ts';

/** For a comparison the catalog's copy must not be older than this. */
const REMOTE_STALE_NS = 2e9;
/** How long a client waits until its registration is stored. */
const COMMAND_TIMEOUT_MS = 30_000;

export interface LocalServicesDeps extends Pick<AliasRightsDeps, 'rightsOf'> {
  readonly world: World;
  readonly log: Log;
  readonly post: Post<'local-services'>;
  readonly rpc: RpcCaller;
  readonly tokens: AgentTokens;
  readonly facts: CatalogIdentity;
  /** Applies to each read of central settings; absent: no limit. */
  readonly fetches?: FetchLimit;
  /** Whether this server itself maintains the check as the leader. Absent on client agents. */
  readonly maintains?: (checkId: string) => boolean;
  /** Receives the context that a replacement of this actor starts with if this one fails. */
  readonly remember: (context: LocalServicesContext) => void;
}

export function createLocalServicesActor(given: LocalServicesDeps) {
  const { log, tokens, post } = given;
  const save = (view: LocalView) =>
    post.ask(...saveRequest({ kind: 'registrations', view })).catch(explainUnsaved);
  const { datacenter } = given.facts;
  const blocked = new BlockedCalls({ rpc: given.rpc, log, datacenter });
  const writing = { rpc: given.rpc, tokens, blocked, log };
  const deps = { ...given, rpc: callerWithToken(given.rpc, () => tokens.own()) };
  const upkeep = new LocalUpkeep({ ...deps, datacenter, node: given.facts.name });
  /** The last value that was sent to the actor `absence-report`. */
  let toldAbsent: LocalView['absent'] | undefined;
  return localServicesMachine.provide({
    actors: {
      upkeep: fromCallback(() => () => upkeep.stop()),
    },
    actions: {
      readRemote: ({ self }) => {
        readRemote(deps).then(
          (copy) => tell(self, { type: 'remote.read', copy }),
          (error) => tell(self, { type: 'remote.failed', error: toError(error) }),
        );
      },
      write: ({ self }, { writes, awaited }) => {
        writeAll(writing, writes, awaited).then(
          (outcome) => tell(self, { type: 'writes.done', ...outcome }),
          (error) => tell(self, { type: 'writes.done', written: [], error: toError(error) }),
        );
      },
      armFullSync: ({ self }, delay) => upkeep.sendLater('full-sync.due', delay, self),
      armEarlySync: ({ self }, delay) => upkeep.sendLater('early-sync.due', delay, self),
      armOutputs: ({ self }, delay) => {
        if (!upkeep.waitsFor('outputs.due')) upkeep.sendLater('outputs.due', delay, self);
      },
      armVerdict: ({ self }, delay) => {
        if (!upkeep.waitsFor('verdict.overdue')) upkeep.sendLater('verdict.overdue', delay, self);
      },
      disarmVerdict: () => upkeep.cancel('verdict.overdue'),
      conclude: (_, { view, accepted, refused }) => {
        if (accepted.length + refused.length === 0) return;
        const saved = save(view);
        for (const reply of accepted) answerAfter(saved, reply);
        // The commit of another caller may have stored what is now taken back.
        for (const { reply, error } of refused) {
          const refuseCaller = () => refuse(reply, error);
          saved.then(refuseCaller, refuseCaller);
        }
      },
      publish: ({ self, context }, { view }) => {
        upkeep.reconcile(view, self);
        if (view.absent !== toldAbsent) {
          toldAbsent = view.absent;
          const items = reportedAbsences(view.absent.values());
          deps.post.send('absence-report', { type: 'absences.changed', items });
        }
        deps.remember(context);
        deps.post.send('local-view', { type: 'local-view.changed', view });
        deps.post.send('checks', { type: 'local-view.changed', view });
        deps.post.send('own-sidecars', { type: 'local-view.changed', view });
      },
      commit: (_, { view, reply }) => answerAfter(save(view), reply),
      keep: (_, { view }) => {
        // The writer reports a failure, and tries again.
        save(view).catch(() => {});
      },
      restartTtl: (_, { id }) => deps.post.send('checks', { type: 'local-check.fed', id }),
      answer: (_, { reply }) => answer(reply, null),
      commitFed: (_, { check, reply }) =>
        answerAfter(post.ask(...saveRequest({ kind: 'TTL result', check })), reply),
      refuse: (_, { reply, error }) => refuse(reply, error),
      announceFailure: (_, { what, error }) => log.error(what, { error: error.message }),
      announceClashes: (_, { view }) => {
        const [first, ...others] = listClashes(view);
        if (first !== undefined) log.warn(first, { otherClashes: others.length });
      },
      announceDoom: (_, { id }) =>
        log.info('deregistered a service whose check stayed critical', { service: id }),
    },
  });
}

/** A change applies at once, and its answer waits for the disk. So a time limit does not undo it. */
function explainDelay(cause: unknown): never {
  if (!(cause instanceof AskTimeoutError)) throw cause;
  throw new UnconfirmedError(
    `The change may be in force, but is not confirmed as saved: ${cause.message}. Check whether the agent's disk hangs, and repeat the change.`,
    'the agent',
    { cause },
  );
}

function answerAfter(stored: Promise<null>, reply: Reply<null>): void {
  stored.then(
    () => answer(reply, null),
    (error) => refuse(reply, toError(error)),
  );
}

/** Reads the catalog's copy of this node; any server may answer unless its data is too old. */
async function readRemote({ rpc, facts, maintains }: LocalServicesDeps): Promise<RemoteCopy> {
  const request = NodeServiceListRequest.of({
    Datacenter: facts.datacenter,
    Node: facts.name,
    AllowStale: true,
    MaxStaleDuration: REMOTE_STALE_NS,
  });
  const fresh = { ...request, AllowStale: false };
  let list = await rpc.call(CATALOG_NODE_SERVICE_LIST, request);
  if (list.LastContact > REMOTE_STALE_NS) list = await rpc.call(CATALOG_NODE_SERVICE_LIST, fresh);
  let checks = await rpc.call(HEALTH_NODE_CHECKS, request);
  if (checks.LastContact > REMOTE_STALE_NS) checks = await rpc.call(HEALTH_NODE_CHECKS, fresh);
  return {
    node: list.NodeServices.Node,
    services: [...(list.NodeServices.Services ?? [])],
    checks: [...(checks.HealthChecks ?? [])].filter(({ CheckID }) => !maintains?.(CheckID)),
  };
}

/**
 * The interface for the HTTP API: sends commands as questions and holds the latest view.
 * `viewer` is the actor that receives the views. `completed` adds the central settings to a proxy.
 */
export function createLocalServicesFacade(
  bus: Bus,
  settings: CheckSettings,
  completed: (service: LocalService) => Promise<LocalService>,
  publish: (view: LocalView) => void = () => {},
): LocalServices & { readonly viewer: ChildSpec } {
  const post = bus.postFor('http');
  const listeners = new Set<() => void>();
  const limit = { timeoutMs: COMMAND_TIMEOUT_MS };
  let view: LocalView = EMPTY_LOCAL_VIEW;
  const refuseScripts = (checks: readonly CheckDefinition[]): void => {
    const violation = scriptViolation(checks, settings);
    if (violation !== null) throw new Error(violation);
  };
  const viewer = fromCallback<Message<'local-view.changed'>>(({ receive }) =>
    receive((message) => {
      view = message.view;
      publish(view);
      const woken = [...listeners];
      listeners.clear();
      for (const changed of woken) changed();
    }),
  );
  return {
    viewer: child('local-view', viewer),
    view: () => view,
    onChange(changed) {
      listeners.add(changed);
      return () => void listeners.delete(changed);
    },
    async registerService(described, others) {
      const { service, checks, sidecar } = described;
      refuseScripts([...checks, ...(sidecar?.checks ?? [])]);
      const registration: Registration = {
        service: await completed(service),
        checks,
        sidecar: sidecar && { ...sidecar, service: await completed(sidecar.service) },
      };
      const question = { type: 'local-service.register', registration, others } as const;
      await post.ask('local-services', question, limit).catch(explainDelay);
    },
    async deregisterService(id) {
      await post
        .ask('local-services', { type: 'local-service.deregister', id }, limit)
        .catch(explainDelay);
    },
    async registerCheck(definition) {
      refuseScripts([definition]);
      await post
        .ask('local-services', { type: 'local-check.register', definition }, limit)
        .catch(explainDelay);
    },
    async deregisterCheck(id) {
      await post
        .ask('local-services', { type: 'local-check.deregister', id }, limit)
        .catch(explainDelay);
    },
    proxyListens(id) {
      post.send('checks', { type: 'local-proxy.listens', id });
    },
    proxyJudged(id, problem) {
      post.send('local-services', { type: 'local-proxy.judged', id, problem });
    },
    async updateTtl(id, status, output) {
      const question = { type: 'local-check.feed', id, status, output } as const;
      await post.ask('local-services', question, limit).catch(explainDelay);
    },
  };
}
