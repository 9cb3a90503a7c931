/**
 * A server in this process for the replays: the real HTTP handlers, endpoints, state machine and
 * store; consensus is a node that commits at once. What other parts write into the catalog
 * (members, federation states) is written here directly.
 */

import { type AnyActorRef, createActor } from 'xstate';
import { createAgentFilesActor } from '../../actors/agent/agent-files.ts';
import { withFirstSettings } from '../../actors/agent/central-settings.ts';
import { createChecksActor } from '../../actors/agent/checks.ts';
import {
  createLocalServicesActor,
  createLocalServicesFacade,
} from '../../actors/agent/local-services.ts';
import { forgetfulStore } from '../../actors/agent/local-store.ts';
import { createBus } from '../../actors/bus.ts';
import { AgentTokens } from '../../src/acl/agent-tokens.ts';
import { writeInitialAcls } from '../../src/acl/initial.ts';
import { StoreTokens } from '../../src/acl/store-tokens.ts';
import {
  type CheckSettings,
  EMPTY_LOCAL_VIEW,
  NO_FILE_DEFINITIONS,
} from '../../src/agent/local/definitions.ts';
import type { HttpAcls } from '../../src/api/http/acls.ts';
import type { AgentAccess } from '../../src/api/http/agent-access.ts';
import { AgentCache } from '../../src/api/http/agent-cache.ts';
import { KV_VALUE_BYTES_DEFAULT_MAX, TXN_BYTES_DEFAULT_MAX } from '../../src/api/http/context.ts';
import { withLimits } from '../../src/api/http/limited-writes.ts';
import { type HttpListener, listenHttp } from '../../src/api/http/listen.ts';
import { HTTP_ROUTE_TABLE } from '../../src/api/http/routes.ts';
import { NodeService, RegisterRequest } from '../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../src/model/catalog/health-check.ts';
import type { Member } from '../../src/model/cluster/member.ts';
import {
  AutopilotConfig,
  AutopilotSetConfigRequest,
  type AutopilotState,
} from '../../src/model/cluster/operator.ts';
import {
  FederationState,
  FederationStateRequest,
} from '../../src/model/federation/federation-state.ts';
import { callerBy, OwnCall, type RpcCaller, RpcError, routeOf } from '../../src/rpc/method.ts';
import { RpcRegistry } from '../../src/rpc/server/registry.ts';
import { nextState } from '../../src/server/autopilot/state.ts';
import type { RaftApply } from '../../src/server/endpoints/deps.ts';
import { serverEndpoints } from '../../src/server/endpoints/index.ts';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import type { Fsm } from '../../src/state/fsm/fsm.ts';
import { serviceDumpByKind } from '../../src/state/store/index.ts';
import { goTimeFromUnixMs } from '../../src/wire/msgpack/time.ts';
import { silentLog } from '../../src/world/log/log.ts';
import { Metrics } from '../../src/world/metrics/metrics.ts';
import { createNodeWorld } from '../../src/world/node/node-world.ts';
import type { World } from '../../src/world/world.ts';
import { committingTo, simulatedServer } from '../support/store/simulated-server.ts';
import { StoreHarness } from '../support/store/store-harness.ts';
import type { Target } from './replay.ts';

const DATACENTER = 'dc1';
const NODE = 'golden1';
const NODE_ID = '11111111-2222-4333-8444-555555555555';
const ADDRESS = '127.0.0.1';
const RPC_PORT = 8300;
const RAFT_ADDRESS = `${ADDRESS}:${RPC_PORT}`;

export interface BoxedServer {
  readonly target: Target;
  readonly rpc: RpcCaller;
  close(): Promise<void>;
}

/** The token with all rights, as in the recordings. */
const ROOT_TOKEN = 'root-token';

export async function startBoxedServer(
  access: 'open' | 'by tokens' = 'open',
  facts: Partial<AgentAccess> = {},
): Promise<BoxedServer> {
  const world = createNodeWorld();
  const state = new StoreHarness();
  const { fsm } = state;
  const lockDelays = new Map<string, number>();
  const commit = committingTo(state);
  const raftApply: RaftApply = (type, codec, request) => {
    const response = commit(type, codec, request);
    for (const { key, delayMs } of state.effects.lockDelays) {
      lockDelays.set(key, world.clock.monotonic() + delayMs);
    }
    return response;
  };
  const storeTokens = new StoreTokens({
    store: fsm.store,
    clock: world.clock,
    datacenter: DATACENTER,
    defaultPolicy: 'deny',
  });
  const serverAcls = {
    resolve: (secret: string) => storeTokens.resolve(secret),
    isStored: (secret: string) => storeTokens.has(secret),
    tokenOf: (secret: string) => storeTokens.tokenOf(secret),
    node: NODE,
  };
  const tokens = new AgentTokens(NODE, 'deny');
  const acls: HttpAcls = {
    resolve: (secret) => tokens.recovery(secret) ?? storeTokens.resolve(secret),
    tokens,
    defaultPolicy: 'deny',
  };
  const registry = new RpcRegistry();
  const caller = callerBy((method, request, by) => {
    const route = routeOf(method, request);
    if (route.to !== 'here' && route.to !== 'primary' && route.datacenter !== DATACENTER) {
      throw new RpcError('No path to datacenter');
    }
    const found = registry.lookup(method.name);
    if (!found.found) throw new RpcError(found.error);
    return found.served.handle(request, new OwnCall(by)) as never;
  });
  const rpc = { ...caller, isServedHere: () => true };
  const deps = simulatedServer({
    world,
    state,
    raftApply,
    rpc,
    acls: access === 'open' ? null : serverAcls,
    view: () => ({
      leaderAddress: RAFT_ADDRESS,
      peers: [{ id: NODE_ID, address: RAFT_ADDRESS, voter: true }],
      lastLogIndex: state.index,
      appliedIndex: state.index,
    }),
    autopilot: () => autopilotState(state.index),
    lockDelayMs: (key) => Math.max((lockDelays.get(key) ?? 0) - world.clock.monotonic(), 0),
    serverName: () => NODE,
    fireEvent: async () => {},
    connect: { enabled: true, primary: true },
  });
  for (const served of serverEndpoints(deps)) registry.add(served);
  if (access === 'by tokens') {
    const { clock, random } = world;
    const initialManagement = ROOT_TOKEN;
    await writeInitialAcls({ store: fsm.store, raftApply, clock, random, initialManagement });
  }
  await registerOwnNode(raftApply);
  await raftApply(COMMAND_TYPES.Autopilot, AutopilotSetConfigRequest, {
    ...AutopilotSetConfigRequest.of({ Datacenter: DATACENTER }),
    Config: AUTOPILOT_CONFIG,
  });
  const stopFederation = keepFederationState(fsm, raftApply, () => world.clock.now());
  const local = startLocalServices(world, rpc, tokens);
  const cache = new AgentCache(world.clock);
  const listener: HttpListener = await listenHttp({
    world: createNodeWorld(),
    at: { address: ADDRESS, port: 0 },
    table: HTTP_ROUTE_TABLE,
    aclDefaultPolicy: access === 'open' ? 'allow' : 'deny',
    context: {
      rpc: withLimits(rpc),
      snapshots: { exchange: () => Promise.reject(new Error('this server has no log')) },
      agent: { ...boxedAgent(), defaultToken: () => tokens.secret('default'), ...facts },
      ...(access === 'by tokens' && { acls }),
      local: local.facade,
      cache,
      clock: world.clock,
      random: world.random,
      metrics: new Metrics(world.clock, 'consul'),
      prometheus: false,
      coordinates: 'enabled',
      kvValueBytesMax: KV_VALUE_BYTES_DEFAULT_MAX,
      txnBytesMax: TXN_BYTES_DEFAULT_MAX,
    },
  });
  return {
    rpc,
    target: {
      baseUrl: `http://${ADDRESS}:${listener.endpoint.port}`,
      variables: {
        dc: DATACENTER,
        node: NODE,
        node_id: NODE_ID,
        dollar: '$',
        rpc_port: String(RPC_PORT),
        http_port: String(listener.endpoint.port),
      },
    },
    async close() {
      cache.close();
      stopFederation();
      local.stop();
      await listener.close();
    },
  };
}

const AUTOPILOT_CONFIG = AutopilotConfig.of({
  CleanupDeadServers: true,
  LastContactThreshold: 200e6,
  MaxTrailingLogs: 250,
  ServerStabilizationTime: 10e9,
});

/** Autopilot's state for a single healthy server. */
function autopilotState(lastIndex: number): AutopilotState {
  const known = {
    id: NODE_ID,
    name: NODE,
    address: RAFT_ADDRESS,
    status: 'alive',
    version: '1.9.1',
    raftVersion: 3,
    meta: { 'consul-network-segment': '' },
    readReplica: false,
  } as const;
  const input = {
    config: AUTOPILOT_CONFIG,
    peers: [{ id: NODE_ID, address: RAFT_ADDRESS, voter: true }],
    leaderId: NODE_ID,
    lastTerm: 1,
    lastIndex,
    known: new Map([[NODE_ID, known]]),
    stats: new Map([[NODE_ID, { LastContact: 0, LastTerm: 1, LastIndex: lastIndex }]]),
    nowMs: 0,
  };
  return nextState(input, null);
}

/** Registers what the leader and the agent's first full sync would. */
async function registerOwnNode(raftApply: RaftApply): Promise<void> {
  const node = {
    Datacenter: DATACENTER,
    ID: NODE_ID,
    Node: NODE,
    Address: ADDRESS,
    TaggedAddresses: { lan: ADDRESS, lan_ipv4: ADDRESS, wan: ADDRESS, wan_ipv4: ADDRESS },
    NodeMeta: { 'consul-network-segment': '' },
  };
  const consul = NodeService.of({
    ID: 'consul',
    Service: 'consul',
    Port: RPC_PORT,
    Weights: { Passing: 1, Warning: 1 },
    Meta: {
      non_voter: 'false',
      raft_version: '3',
      read_replica: 'false',
      serf_protocol_current: '2',
      serf_protocol_max: '5',
      serf_protocol_min: '1',
      version: '1.9.1',
    },
  });
  const serfHealth = HealthCheck.of({
    Node: NODE,
    CheckID: 'serfHealth',
    Name: 'Serf Health Status',
    Status: 'passing',
    Output: 'Agent alive and reachable',
  });
  await raftApply(
    COMMAND_TYPES.Register,
    RegisterRequest,
    RegisterRequest.of({ ...node, Service: consul, Checks: [serfHealth] }),
  );
}

/** Like the leader's anti-entropy: the local federation state follows the catalog's gateways. */
function keepFederationState(fsm: Fsm, raftApply: RaftApply, now: () => number): () => void {
  let last = '';
  const update = (): void => {
    const gateways = serviceDumpByKind(fsm.store.view(), 'mesh-gateway').result;
    const text = JSON.stringify(gateways);
    if (text === last) return;
    last = text;
    const state = FederationState.of({
      Datacenter: DATACENTER,
      MeshGateways: gateways.length === 0 ? null : gateways,
      UpdatedAt: goTimeFromUnixMs(now()),
    });
    void raftApply(
      COMMAND_TYPES.FederationState,
      FederationStateRequest,
      FederationStateRequest.of({ Datacenter: DATACENTER, Op: 'upsert', State: state }),
    );
  };
  update();
  const timer = setInterval(update, 50);
  return () => clearInterval(timer);
}

const CHECKS: CheckSettings = {
  scripts: { file: true, client: true },
  outputBytesMax: 4096,
  outputs: 'keep',
  outputWaitMs: 300_000,
};

/** The agent's own services and checks, built by the agent's code. */
function startLocalServices(world: World, rpc: RpcCaller, tokens: AgentTokens) {
  const bus = createBus({ clock: world.clock, log: silentLog });
  const facade = createLocalServicesFacade(bus, CHECKS, (service) =>
    withFirstSettings({ rpc, clock: world.clock, datacenter: DATACENTER }, service),
  );
  const facts = {
    datacenter: DATACENTER,
    id: NODE_ID,
    name: NODE,
    address: ADDRESS,
    taggedAddresses: { lan: ADDRESS, lan_ipv4: ADDRESS, wan: ADDRESS, wan_ipv4: ADDRESS },
    meta: { 'consul-network-segment': '' },
  };
  const logic = createLocalServicesActor({
    world,
    log: silentLog,
    post: bus.postFor('local-services'),
    rpc,
    tokens,
    facts,
    remember: () => {},
  });
  const actor = createActor(logic, {
    systemId: 'local-services',
    clock: world.clock,
    input: {
      facts,
      restored: EMPTY_LOCAL_VIEW,
      fed: [],
      defined: NO_FILE_DEFINITIONS,
      sidecarPorts: { min: 21_000, max: 21_255 },
      exposedPorts: { min: 21_500, max: 21_755 },
      checks: CHECKS,
    },
  });
  const post = bus.postFor('checks');
  const tls = async () => ({ caPem: [] });
  const pool = createChecksActor({
    world,
    tls,
    rpc,
    tokens,
    datacenter: DATACENTER,
    settings: CHECKS,
    post,
  });
  const checks = createActor(pool, { clock: world.clock }).start();
  const viewer = createActor(facade.viewer.logic).start();
  const writer = createAgentFilesActor({
    world,
    log: silentLog,
    post: bus.postFor('agent-files'),
    store: forgetfulStore,
  });
  const actors = new Map<string, AnyActorRef>([
    ['agent-files', createActor(writer, { clock: world.clock }).start()],
    ['checks', checks],
    ['local-view', viewer],
    ['local-services', actor],
  ]);
  bus.attach(actors);
  actor.start();
  return {
    facade,
    stop: () => {
      checks.stop();
      actor.stop();
      viewer.stop();
    },
  };
}

async function noGossip(): Promise<never> {
  throw new Error('this server has no gossip');
}

const BOXED_MEMBER: Member = {
  name: NODE,
  address: ADDRESS,
  port: 8301,
  tags: {},
  status: 'alive',
  versions: {
    protocolMin: 1,
    protocolMax: 5,
    protocolCur: 2,
    delegateMin: 2,
    delegateMax: 5,
    delegateCur: 4,
  },
};

function boxedAgent(): AgentAccess {
  const unavailable = noGossip;
  return {
    domains: ['consul.'],
    own: { datacenter: DATACENTER, node: NODE, segment: '' },
    role: 'server',
    defaultToken: () => '',
    self: async () => ({
      nodeId: NODE_ID,
      server: true,
      debugConfig: {},
      coordinate: null,
      member: BOXED_MEMBER,
      stats: {},
      meta: {},
      xds: null,
    }),
    host: unavailable,
    onLog: () => () => {},
    members: () => [],
    join: unavailable,
    leave: unavailable,
    forceLeave: unavailable,
    reload: unavailable,
    events: () => [],
    onEvent: () => () => {},
    fireEvent: unavailable,
  };
}
