/**
 * Starts an agent: determines its node ID, opens the listeners, builds the supervisor tree as data
 * and starts it. Every error of configuration or binding rejects here, before other nodes can see
 * this one.
 */

import type { AgentEnding } from '../../machines/agent/agent.ts';
import type { GatewayState } from '../../machines/gateway/own-gateway.ts';
import type { AddressMove, MoveCheck, ReturnCheck } from '../../src/agent/host-address.ts';
import { nodeIdOf } from '../../src/agent/identity.ts';
import { tryInstalledProgram } from '../../src/agent/installed-program.ts';
import type { Capture } from '../../src/agent/recording/capture.ts';
import type { Recordings } from '../../src/agent/recording/flight-recorder.ts';
import type { HttpContext } from '../../src/api/http/context.ts';
import { createViews } from '../../src/base/views.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { ReadAgain } from '../../src/config/reload.ts';
import { Role } from '../../src/federation/charter/role.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { LineCounts } from '../../src/federation/lines/counts.ts';
import { Warnings } from '../../src/federation/status/warnings.ts';
import { RUN_BYTES } from '../../src/model/cluster/release.ts';
import { isLoopback } from '../../src/model/ip.ts';
import { FetchLimit } from '../../src/rpc/fetch-limit.ts';
import type { TlsMaterial } from '../../src/wire/tls/configurator.ts';
import { boundNetwork } from '../../src/world/bound-network.ts';
import { clusterNetwork } from '../../src/world/cluster-network.ts';
import { LoadMeter } from '../../src/world/load/meter.ts';
import type { Log } from '../../src/world/log/log.ts';
import { tapLog } from '../../src/world/log/tap.ts';
import type { Endpoint, World } from '../../src/world/world.ts';
import { createAgentMetrics } from '../agent/agent-metrics.ts';
import {
  materialIn,
  type ReadWith,
  type SentConfiguration,
  sentConfiguration,
} from '../agent/auto-config.ts';
import { awaitFirstCertificate } from '../agent/auto-encrypt.ts';
import { shortageReport } from '../agent/descriptor-shortage.ts';
import { ownTokens } from '../agent/own-tokens.ts';
import { type Bus, createBus } from '../bus.ts';
import type { OwnGatewayDeps } from '../gateway/own-gateway.ts';
import { proxyLoginBy } from '../gateway/proxy-login.ts';
import type { Inspector } from '../inspector.ts';
import { childProcessSpec } from '../processes/child-process.ts';
import { programsInChild } from '../processes/programs.ts';
import { createSupervisorActor, type Root, startRoot } from '../supervisor.ts';
import { agentParts, fetchRules } from './agent-parts.ts';
import { createAgentTls } from './agent-tls.ts';
import type { Foundation } from './foundation.ts';
import { latestNode, verdictStore } from './managed-parts.ts';
import { checkedNetwork, peerCheck } from './peer-checks.ts';
import { auditStream } from './record-parts.ts';
import { serverCode } from './server-code.lazy.ts';
import { agentTree, namesIn } from './tree.ts';
import { INITIAL_VIEWS } from './views.ts';

export interface StartRequest {
  readonly plan: AgentPlan;
  readonly material: TlsMaterial;
  readonly world: World;
  readonly log: Log;
  /** Reads the configuration again; absent: a reload changes nothing. */
  readonly readAgain?: () => Promise<ReadAgain>;
  /** Called when a reload has accepted a plan, for settings of the process such as the log level. */
  readonly planAccepted?: ((plan: AgentPlan) => void) | undefined;
  /** Needed for `auto_config.enabled`. */
  readonly readWith?: ReadWith;
  /** The directory of a node that `start` has set up: it renews its certificate, and may invite. */
  readonly managed?: ManagedNode | undefined;
  /** For a server of `start` with a gateway: the client with which that calls this agent's API. */
  readonly gatewayClient?: OwnGatewayDeps['client'] | undefined;
  /** Absent: the caller cannot start the agent again at a new address of its host. */
  readonly checkMove?: MoveCheck | undefined;
  /** Given for a site that has retreated to loopback. */
  readonly checkReturn?: ReturnCheck | undefined;
  /** The move that has led to this start. */
  readonly move?: AddressMove | undefined;
  /** Loopback address of the inspector; absent: it is not started. */
  readonly inspectAt?: Endpoint;
  /** What an inspector has recorded before the agent's start. */
  readonly recorder?: Inspector['recorder'] | undefined;
  /** The flight recorder's two ends. The caller owns it, and passes it the lines of `log`. */
  readonly capture?: Capture | undefined;
  readonly recordings?: Recordings | undefined;
}

export interface RunningAgent {
  /** With the settings that servers have sent. */
  readonly plan: AgentPlan;
  readonly nodeId: string;
  readonly bus: Bus;
  readonly root: Root;
  readonly inspector: Inspector | undefined;
  readonly capture: Capture | undefined;
  /** The context of the HTTP API; it exists without a listener too. */
  readonly context: HttpContext;
  /** Whether the gateway of `start` listens. */
  readonly gateway: () => GatewayState;
  /**
   * Resolves with the reason when the tree has ended; rejects with a failure that the supervisors
   * could not contain.
   */
  readonly ended: Promise<AgentEnding>;
}

type Beginning = StartRequest & Pick<Foundation, 'bus'> & Partial<SentConfiguration>;

/** Time in which the response to a leave request can reach the client. */
const LAST_ANSWER_MS = 200;
/** Far above the sum of the limits that the steps of a leave have. */
const LEAVE_TIMEOUT_MS = 3_600_000;

/** Rejects when an address or port cannot be bound, or a file or the node ID cannot be read. */
export async function startAgent(given: StartRequest): Promise<RunningAgent> {
  // The thread for raft's files gets ready while the rest is built.
  if (given.plan.role === 'server' && given.plan.dataDir !== undefined) given.world.raftDisk?.();
  const { log, listen } = tapLog(given.log);
  const housed = new Set<string>();
  const houses = (name: string): boolean => housed.has(name);
  const bus = createBus({ clock: given.world.clock, log: log.child('bus'), houses });
  const begin = { ...given, log, bus };
  // The wait for the settings of the servers may be long, and can be watched too.
  const early = given.plan.autoConfig.enabled ? await openInspector(begin) : undefined;
  const request = { ...begin, ...(await sentConfiguration(begin, early?.inspect)) };
  const { plan, world } = request;
  let inspector = early;
  const programs = programsInChild(bus.postFor('programs'));
  const login = proxyLoginBy(bus.postFor('proxy-dial'));
  const proxies = world.proxies && { proxies: { ...world.proxies, login } };
  const foundation = await layFoundation({ ...request, world: { ...world, programs, ...proxies } });
  const { capture, recordings } = given;
  // The web page needs no token, so it must not learn the secret.
  const inspectorUrl = () => (inspector === undefined ? '' : new URL(inspector.url).origin);
  const base = { ...foundation, recordings, inspectorUrl };
  if (plan.autoEncrypt.tls && plan.role === 'client') {
    base.tls.give(await awaitFirstCertificate(base));
  }
  let ending: AgentEnding = { kind: 'stopped' };
  const { parts, context, consensus } = await agentParts(base, {
    onLog: listen,
    leave: () => askToLeave(bus),
    readAgain: request.readAgain,
    // Not through the process for programs, which may have to be started from the installed files.
    tryInstalled: () => tryInstalledProgram(world),
    planAccepted: request.planAccepted,
    checkMove: request.checkMove,
    checkReturn: request.checkReturn,
    endTree: (why) => {
      ending = why;
      const lastAnswerMs = why.kind === 'left' ? LAST_ANSWER_MS : 0;
      world.clock.setTimeout(() => {
        // From now on, messages to actors that have already ended are expected, and not logged.
        housed.clear();
        void root.shutdown();
      }, lastAnswerMs);
    },
  });
  const memory = world.children && (await world.memory?.());
  const budget = { memoryLimits: memory?.limits, memoryUse: memory?.use };
  const around = { ...base, world, capture, ...budget, inspect: () => inspector?.inspect };
  // The process for programs outlasts all that need it; the sidecars end before their agent's API.
  const agent = [childProcessSpec('programs', around), ...parts.agent];
  const listeners = [...parts.listeners, childProcessSpec('sidecars', around)];
  const [{ host, fsm }, client] = [base, given.gatewayClient];
  if (client && host && fsm && consensus) {
    // The gateway is told to stop first, and its process ends last, so it drains meanwhile.
    agent.unshift(childProcessSpec('gateway', around));
    listeners.push(
      serverCode().ownGatewaySpec(base, {
        host,
        client,
        consensus,
        store: base.rights?.all ?? fsm.store,
      }),
    );
  }
  const tree = agentTree({ ...parts, agent, listeners }, base);
  for (const id of namesIn(tree.children)) housed.add(id);
  inspector ??= await openInspector(request);
  const root = startRoot({
    logic: createSupervisorActor({ log }),
    input: tree,
    name: 'mobius',
    clock: world.clock,
    bus: base.bus,
    capture,
    ...(inspector === undefined ? {} : { inspect: inspector.inspect }),
  });
  const ended = root.ended.finally(() => inspector?.close()).then(() => ending);
  return {
    plan,
    nodeId: base.nodeId,
    bus: base.bus,
    root,
    inspector,
    capture,
    context,
    ended,
    gateway: () => base.views.gateway,
  };
}

async function openInspector({
  inspectAt,
  recorder,
  plan,
  world,
  log,
  bus,
}: Beginning): Promise<Inspector | undefined> {
  if (inspectAt === undefined) return undefined;
  // It loads the charts of all machines: only agents with an inspector need them.
  const { startInspector } = await import('../inspector.ts');
  return startInspector({
    world,
    log: log.child('inspector'),
    bus,
    name: `${plan.node.name}.${plan.datacenter}`,
    pid: process.pid,
    at: inspectAt,
    recorder,
  });
}

async function layFoundation({
  plan,
  material,
  world,
  log,
  readWith,
  managed: opened,
  sent,
  move,
  bus,
}: Beginning): Promise<Foundation> {
  const server = plan.role === 'server' ? serverCode() : undefined;
  // Before anything in the directory is changed, so that Consul can go on with it.
  if (server && plan.dataDir !== undefined) {
    await server.refuseLogOfConsul(world.disk, `${plan.dataDir}/raft`);
  }
  const nodeId = await nodeIdOf(
    {
      ...(plan.node.id === undefined ? {} : { configured: plan.node.id }),
      ...(plan.dataDir === undefined ? {} : { dataDir: plan.dataDir }),
    },
    world.disk,
    world.random,
  );
  const memory = world.memory ? await world.memory() : undefined;
  const { fsm, history, rights } = server?.serverState({ plan, world, log, memory }) ?? {};
  const tls = createAgentTls(plan, material, fsm?.store);
  if (sent !== undefined) tls.give(materialIn(sent));
  const { views, own } = createViews(INITIAL_VIEWS);
  const managed = opened && latestNode(opened, views);
  const tokens = await ownTokens(plan, world.disk, log, bus.postFor('agent'));
  const refusalOfPeer = peerCheck(plan, tls, managed, fsm?.store);
  const { bind } = plan.addresses;
  // A spoke may listen on loopback alone, as in a pod. No packet from that address leaves the host.
  const dialsFromBind = managed !== undefined && isLoopback(bind) ? isLoopback : undefined;
  const bound = boundNetwork(clusterNetwork(world.network), bind, dialsFromBind);
  const network = checkedNetwork(bound, refusalOfPeer);
  const metrics = createAgentMetrics(world.clock, plan.telemetry, views, tls);
  // The start need not wait until the limit has been read.
  void world.keepDescriptors?.(shortageReport(log, metrics, world.clock));
  const fetches = new FetchLimit(world.clock, fetchRules(plan));
  const role = new Role(plan, fsm?.store);
  const host =
    managed &&
    fsm &&
    server?.ownHost({
      world,
      node: managed,
      storeVerdict: verdictStore(bus),
      address: plan.addresses.advertiseLan,
      store: fsm.store,
      role,
    });
  return {
    plan,
    role,
    host,
    world,
    clusterWorld: { ...world, network },
    log,
    ...(readWith && { readWith }),
    managed,
    bus,
    nodeId,
    run: world.isSupervised ? Buffer.from(world.random.bytes(RUN_BYTES)).toString('hex') : '',
    move,
    tls,
    refusalOfPeer,
    views,
    own,
    fsm,
    rights,
    history,
    audit: await auditStream(plan, world, log),
    memory,
    metrics,
    load: fsm && new LoadMeter(world.clock),
    warnings: new Warnings(),
    lines: new LineCounts(world.clock, 'server'),
    tokens,
    fetches,
  };
}

/** Requests a leave; resolves when the pools have been left. */
async function askToLeave(bus: Bus): Promise<void> {
  await bus
    .postFor('http')
    .ask('agent', { type: 'leave.requested' }, { timeoutMs: LEAVE_TIMEOUT_MS });
}
