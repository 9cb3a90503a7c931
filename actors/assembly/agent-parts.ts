/** Builds the parts of an agent in the order in which they need each other. */

import type { AgentEnding } from '../../machines/agent/agent.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { EventLog } from '../../src/agent/event-log.ts';
import type { MoveCheck, ReturnCheck } from '../../src/agent/host-address.ts';
import type { SeenEvent } from '../../src/api/http/agent-access.ts';
import { AgentCache } from '../../src/api/http/agent-cache.ts';
import type { HttpContext } from '../../src/api/http/context.ts';
import { withLimits } from '../../src/api/http/limited-writes.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import { UnfinishedRemovals } from '../../src/mesh/own/unfinished-removals.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { limitedCaller } from '../../src/rpc/rate-limit.ts';
import type { RequestLimit } from '../../src/rpc/server/request-limit.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import { guardedDisk } from '../../src/world/guarded-disk.ts';
import { addressWatchSpecs } from '../agent/address-watch.ts';
import { type AgentFactsDeps, createAgentAccess } from '../agent/agent-access.ts';
import { countedCaller } from '../agent/agent-metrics.ts';
import { callRecordsSpec } from '../agent/call-records.ts';
import { coordinateParts } from '../agent/coordinate-sender.ts';
import { createAgentActor } from '../agent/coordinator.ts';
import { handOver } from '../agent/hand-over.ts';
import { jobRunner } from '../agent/job-runner.ts';
import { leaderReportSpecs } from '../agent/leader-report.ts';
import { leavePools } from '../agent/leave.ts';
import { type ReloadDeps, reloadSpec } from '../agent/reload.ts';
import { isRestartOrdered, type NextStart } from '../agent/restart-order.ts';
import { agentAcls } from '../agent/route-acls.ts';
import { proxyLoginSpecs } from '../gateway/proxy-login.ts';
import { child } from './child.ts';
import { agentListeners } from './client-listeners.ts';
import { clientParts } from './client-parts.ts';
import type { Foundation } from './foundation.ts';
import { joinParts } from './join-parts.ts';
import { localParts } from './local-parts.ts';
import { managedParts, ownerParts } from './managed-parts.ts';
import { lanParts } from './pools.ts';
import { auditWriterSpec } from './record-parts.ts';
import { serverCode } from './server-code.lazy.ts';
import { namesIn, type TreeParts } from './tree.ts';

/** What the API and signals can do with the whole agent. */
export interface AgentControl
  extends Pick<AgentFactsDeps, 'onLog' | 'leave'>,
    Pick<ReloadDeps, 'readAgain' | 'planAccepted'>,
    Pick<NextStart, 'tryInstalled'> {
  readonly checkMove: MoveCheck | undefined;
  readonly checkReturn?: ReturnCheck | undefined;
  /** Stops all actors. */
  readonly endTree: (why: AgentEnding) => void;
}

export interface AgentParts {
  readonly parts: TreeParts;
  readonly context: HttpContext;
  /** Only a server has it. */
  readonly consensus: Consensus | undefined;
}

/** Actors of every agent that receive the list of the LAN pool's members. */
const LAN_LISTENERS = ['agent', 'rpc-router', 'local-services', 'coordinate-sender'] as const;
/** The same on a node that `start` has set up. */
const MANAGED_LISTENERS = ['directory-upkeep', 'membership', 'secrets-keeper'] as const;

export async function agentParts(given: Foundation, control: AgentControl): Promise<AgentParts> {
  const { plan, world, metrics, fsm } = given;
  const server = fsm && (await serverCode().serverParts(given, fsm));
  const base = { ...given, raft: () => server?.consensus.view() };
  const { rpc, lanListeners, children } = server ?? clientParts(base);
  const lan = await lanParts(base, [
    ...LAN_LISTENERS,
    ...lanListeners,
    ...(base.managed ? MANAGED_LISTENERS : []),
  ]);
  const caller = ownCaller(base, rpc.router.forwarder, server?.rpc.limit);
  const access = agentAcls(base, caller, server?.acls);
  const local = await localParts(base, caller, access.acls);
  const events = new EventLog<SeenEvent>();
  const self = { local: () => local.counts(), known: () => knownOf(rpc.router.view()) };
  const context: HttpContext = {
    rpc: withLimits(countedCaller(caller, metrics)),
    snapshots: rpc.snapshots,
    agent: createAgentAccess({ ...control, base, rpc: caller, events, self }),
    local: local.services,
    sidecars: {
      world,
      bindAddress: plan.addresses.bind,
      ports: plan.ports.sidecar,
      unfinished: new UnfinishedRemovals(
        guardedDisk(world, 'unfinished removals', 'brief'),
        base.log.child('sidecars'),
        plan.dataDir ?? '',
      ),
      states: () => base.views.sidecars,
      takeReport: (report) =>
        base.bus
          .postFor('http')
          .send('call-records', { type: 'calls.reported', report, isOwn: false }),
    },
    cache: new AgentCache(world.clock, base.fetches),
    clock: world.clock,
    random: world.random,
    metrics,
    ...access,
    ...apiSettings(plan),
    relaysReads: server === undefined,
    isStarted: base.managed !== undefined,
    isExpelled: () => base.views.isExpelled || base.views.isExpelledByOthers,
    lostAddress: () => base.views.lostAddress,
    recordings: base.recordings,
  };
  if (server) {
    serverCode().serveAgentCalls(server, context);
    serverCode().serveRelays(server.rpc.server.registry);
  }
  const listeners = await agentListeners(
    base,
    context,
    server?.endpoints,
    server?.peers,
    server?.people,
  );
  const coordinator = createAgentActor({
    base,
    events,
    services: () => [...local.services.view().services.values()].map(({ service }) => service),
    runJob: jobRunner(base, caller),
    isRestartOrdered: () => isRestartOrdered(base, caller, control),
    leave: () => leavePools(base, server?.consensus),
    handOver: () => handOver(base, server?.consensus),
    reconfigure: (read) => {
      base.tokens.configure(read.acls.tokens);
      base.fetches.set(fetchRules(read));
      server?.rpc.limit.set(read.limits.requests);
      caller.limit(callRules(read));
      metrics.only(read.telemetry.filter);
    },
    endTree: control.endTree,
  });
  const parts: TreeParts = {
    agent: [
      agentSpec(plan, coordinator),
      ...ownerParts(base),
      local.writer,
      ...recordWriterSpecs(base),
      callRecordsSpec(base, caller),
      ...proxyLoginSpecs(base.world.proxies),
      ...(server === undefined ? children : []),
    ],
    state: server?.state ?? [],
    server: server?.children ?? [],
    pools: [...(server?.wan ?? []), lan.transport, lan.pool],
    local: [
      ...leaderReportSpecs(base, caller),
      ...local.children,
      ...coordinateParts(base, caller),
      ...managedParts(base, rpc, server?.store),
      ...addressWatchSpecs(base, control.checkMove, control.checkReturn),
    ],
    listeners: [...listeners, ...(server ? serverCode().serverCertificateSpecs(base, server) : [])],
    joiners: joinParts(base, server),
  };
  const actors = namesIn(Object.values(parts).flat());
  const reload = reloadSpec({ ...base, ...control, actors });
  const consensus = server?.consensus;
  return { parts: { ...parts, agent: [...parts.agent, reload] }, context, consensus };
}

/** Settings of the plan for responses of the HTTP API. */
function apiSettings(plan: AgentPlan) {
  const { http, limits } = plan;
  return {
    prometheus: plan.telemetry.prometheus,
    intentionPolicy: plan.connect.intentionPolicy,
    coordinates: plan.disableCoordinates ? 'disabled' : 'enabled',
    reads: {
      queryTimes: { defaultMs: http.defaultQueryTimeMs, maxMs: http.maxQueryTimeMs },
      discoveryMaxStaleMs: http.discoveryMaxStaleMs,
      cache: http.useCache ? 'used' : 'unused',
      remoteAddresses: plan.translateWanAddresses ? 'wan' : 'lan',
    },
    keyNames: http.keyNames,
    kvValueBytesMax: limits.kvMaxValueSize,
    txnBytesMax: Math.max(limits.txnMaxReqLen, limits.kvMaxValueSize),
  } as const;
}

/** Makes calls in the name of this agent, within its rate limit and that of the server it is. */
function ownCaller(
  { plan, world }: Foundation,
  forwarder: RpcCaller,
  limit: RequestLimit | undefined,
): ReturnType<typeof limitedCaller> {
  return limitedCaller(forwarder, callRules(plan), {
    clock: world.clock,
    ...(limit !== undefined && { admit: (method) => limit.admit(method, null) }),
  });
}

function callRules({ limits: { rpcRate: rate, rpcMaxBurst: burst } }: AgentPlan) {
  return rate === null ? null : { rate, burst };
}

export function fetchRules({ limits: { fetchRate: rate, fetchMaxBurst: burst } }: AgentPlan) {
  return rate === null ? null : { rate, burst };
}

function agentSpec({ leave }: AgentPlan, logic: ChildSpec['logic']): ChildSpec {
  return child('agent', logic, {
    input: {
      onTerminate: leave.onTerminate ? 'leave' : 'stop',
      onInterrupt: leave.skipOnInterrupt ? 'stop' : 'leave',
    },
  });
}

function knownOf(view: {
  readonly datacenters: readonly { readonly servers: readonly unknown[] }[];
}) {
  return {
    datacenters: view.datacenters.length,
    servers: view.datacenters.reduce((sum, { servers }) => sum + servers.length, 0),
  };
}

/** These actors start before, and stop after, everything that adds records. */
function recordWriterSpecs(base: Foundation): readonly ChildSpec[] {
  const { history, audit } = base;
  return [
    ...(history ? [serverCode().historyWriterSpec(base, history)] : []),
    ...(audit ? [auditWriterSpec(base, audit)] : []),
  ];
}
