/**
 * Two datacenters with ACLs in one simulated world: a primary that answers, and a secondary whose
 * leader replicates. Consensus is a node that commits at once; the link between them can be cut.
 */

import { createActor } from 'xstate';
import { type Bus, createBus } from '../../../actors/bus.ts';
import { aclReplicators } from '../../../actors/leader/acl-replicators.ts';
import { createConfigReplicatorActor } from '../../../actors/leader/config-replicator.ts';
import { dutiesPlan } from '../../../actors/leader/leader-duties.ts';
import { createPrimaryJoinActor } from '../../../actors/leader/primary-join.ts';
import { replicationCheckDuty } from '../../../actors/leader/replication-check.ts';
import { REPLICATION_PAUSES } from '../../../actors/leader/replicator.ts';
import { copyReporter } from '../../../actors/server/copies.ts';
import { createSupervisorActor } from '../../../actors/supervisor.ts';
import { receiversOf } from '../../../machines/routes.ts';
import { writeInitialAcls } from '../../../src/acl/initial.ts';
import { StoreTokens } from '../../../src/acl/store-tokens.ts';
import type { DownPolicy } from '../../../src/acl/token-cache.ts';
import { aclReplicationStatus } from '../../../src/federation/replication/acl-status.ts';
import { CheckedCalls } from '../../../src/federation/replication/checked-calls.ts';
import type { Member } from '../../../src/model/cluster/member.ts';
import {
  OwnCall,
  type RpcCaller,
  RpcError,
  type RpcMethod,
  routeOf,
} from '../../../src/rpc/method.ts';
import { RpcRegistry } from '../../../src/rpc/server/registry.ts';
import { SecondaryTokens } from '../../../src/rpc/tokens/secondary-tokens.ts';
import { serverEndpoints } from '../../../src/server/endpoints/index.ts';
import { Fsm } from '../../../src/state/fsm/fsm.ts';
import { NOT_COMPARED } from '../../../src/state/fsm/primary-join.ts';
import { createRaftApply } from '../../../src/state/fsm/raft-apply.ts';
import { createMemoryLog, silentLog } from '../../../src/world/log/log.ts';
import { pause } from '../../../src/world/pause.ts';
import type { Simulation } from '../../../src/world/simulated/simulation.ts';
import type { World } from '../../../src/world/world.ts';
import { startCopies } from '../federation/copies.ts';
import { simulatedServer } from '../store/simulated-server.ts';

const PRIMARY = 'dc1';
const SECONDARY = 'dc2';
/** Has all rights in the primary datacenter. */
export const ROOT = 'root';
export const TOKEN_TTL_MS = 30_000;
const DELAY_MS = 20;

/** Of the secondary. */
export interface AclSettings {
  /** `acl.enable_token_replication` */
  readonly replicatesTokens: boolean;
  readonly downPolicy: DownPolicy;
}

type Names = typeof PRIMARY | typeof SECONDARY;

export class AclDatacenter {
  readonly name: Names;
  /** Name of the leader's node. */
  node: string;
  readonly world: World;
  readonly fsm = new Fsm({ log: silentLog });
  readonly log = createMemoryLog();
  readonly raftApply: ReturnType<typeof createRaftApply>;
  #losses = NOT_COMPARED;
  readonly #bus: Bus;
  /** Calls this datacenter and the other one. */
  readonly rpc: RpcCaller;
  /** Set to make calls from here to the other datacenter fail. */
  cut = false;
  cutError = new RpcError('Remote DC has no server currently reachable');
  /** Set to make writes of this datacenter fail. */
  refuses = false;
  lanMembers: readonly Member[] = [];
  #replicationToken = ROOT;
  readonly copies: ReturnType<typeof startCopies>;
  readonly #settings: AclSettings;
  readonly #checked: CheckedCalls;
  readonly #registry = new RpcRegistry();
  readonly #others: ReadonlyMap<string, AclDatacenter>;
  /** The first entries of a log are not commands. */
  #index = 2;
  #duties: { stop(): unknown } | undefined;

  constructor(
    name: Names,
    simulation: Simulation,
    others: Map<string, AclDatacenter>,
    settings: AclSettings,
  ) {
    this.name = name;
    this.node = `${name}-leader`;
    this.#settings = settings;
    this.world = simulation.host({ name, addresses: [`10.0.0.${name.slice(2)}`] }).world;
    this.#others = others;
    others.set(name, this);
    const { clock, random } = this.world;
    this.#bus = createBus({ clock, log: this.log, houses: () => false });
    this.copies = startCopies(this.#bus, clock);
    this.raftApply = createRaftApply({
      consensus: {
        apply: async (data) => {
          if (this.refuses) throw new Error('leadership lost while committing log');
          this.#index += 1;
          const entry = { index: this.#index, term: 1, data, extensions: null };
          return this.fsm.apply([entry], this.#index).responses[0];
        },
      },
      random,
      log: silentLog,
    });
    this.rpc = {
      call: (method, request, by) => this.#call(method, request, new OwnCall(by).signal),
    };
    this.#checked = new CheckedCalls({
      rpc: this.rpc,
      store: this.fsm.store,
      raftApply: this.raftApply,
      clock,
      primaryDatacenter: PRIMARY,
      server: () => PRIMARY,
    });
    for (const served of serverEndpoints(this.#endpointDeps())) this.#registry.add(served);
  }

  set replicationToken(secret: string) {
    this.#replicationToken = secret;
    const post = this.#bus.postFor('agent');
    for (const to of receiversOf('agent', 'tokens.changed'))
      post.send(to, { type: 'tokens.changed' });
  }

  get status() {
    return aclReplicationStatus(this.copies.published(), {
      SourceDatacenter: PRIMARY,
      ReplicationType: 'tokens',
    });
  }

  linkRecovered(): void {
    const post = this.#bus.postFor('links');
    for (const to of receiversOf('links', 'primary.recovered'))
      post.send(to, { type: 'primary.recovered' });
  }

  #endpointDeps() {
    const { clock } = this.world;
    const options = { store: this.fsm.store, clock, datacenter: this.name };
    const own = new StoreTokens({ ...options, defaultPolicy: 'deny' });
    const tokens =
      this.name === PRIMARY
        ? own
        : new SecondaryTokens({
            ...options,
            own,
            rpc: this.rpc,
            primaryDatacenter: PRIMARY,
            defaultPolicy: 'deny',
            tokenTtlMs: TOKEN_TTL_MS,
            ...this.#settings,
          });
    const acls = { status: () => this.status, localTokens: () => this.#settings.replicatesTokens };
    return simulatedServer({
      ...options,
      world: this.world,
      rpc: this.rpc,
      log: this.log,
      raftApply: this.raftApply,
      acls: {
        resolve: (secret: string) => tokens.resolve(secret),
        tokenOf: (secret: string) => tokens.tokenOf(secret),
        downPolicy: this.#settings.downPolicy,
        node: this.node,
      },
      replication: () =>
        this.name === SECONDARY
          ? { primary: PRIMARY, losses: () => this.#losses, acls, checked: this.#checked }
          : undefined,
    });
  }

  /** Writes what the leader of a primary datacenter writes first. */
  async begin(initialManagement: string): Promise<void> {
    const { clock, random } = this.world;
    const { raftApply, fsm } = this;
    await writeInitialAcls({ store: fsm.store, raftApply, clock, random, initialManagement });
  }

  /** Becomes the leader, which starts replication. */
  lead(): void {
    const { clock, random } = this.world;
    const deps = {
      log: this.log,
      clock,
      random,
      store: this.fsm.store,
      isDiskFailing: () => false,
      raftApply: this.raftApply,
      rpc: this.rpc,
      datacenter: this.name,
      node: this.node,
      primaryDatacenter: PRIMARY,
      token: () => this.#replicationToken,
      copies: this.copies.view,
      unchecked: this.rpc,
      acls: { tokens: this.#settings.replicatesTokens },
      publishLosses: (losses: typeof NOT_COMPARED) => {
        this.#losses = losses;
      },
      lanMembers: () => this.lanMembers,
    };
    const as = (name: 'primary-join' | 'config-replicator') => ({
      ...deps,
      reportCopy: copyReporter(this.#bus, clock, name),
    });
    const always = { restart: 'permanent', shutdownMs: 0 } as const;
    const config = {
      logic: createConfigReplicatorActor(as('config-replicator')),
      input: REPLICATION_PAUSES,
    };
    const duties = dutiesPlan([
      { id: 'primary-join', logic: createPrimaryJoinActor(as('primary-join')), ...always },
      { id: 'config-replicator', ...config, ...always },
      ...aclReplicators(this.#bus, deps),
      replicationCheckDuty(deps),
    ]);
    const actor = createActor(createSupervisorActor({ log: this.log }), { input: duties, clock });
    this.#bus.attach(actor.system);
    actor.start();
    this.#duties = actor;
  }

  follow(): void {
    this.#duties?.stop();
    this.#duties = undefined;
  }

  async #call<Request, Reply>(
    method: RpcMethod<Request, Reply>,
    request: Request,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<Reply> {
    const route = routeOf(method, request);
    const to = route.to === 'primary' ? PRIMARY : route.datacenter || this.name;
    const there = this.#others.get(to);
    if (there !== undefined && there !== this) {
      await pause(this.world.clock, DELAY_MS);
      if (this.cut) throw this.cutError;
    }
    if (there === undefined) throw new RpcError('No path to datacenter');
    const found = there.#registry.lookup(method.name);
    if (!found.found) throw new RpcError(found.error);
    return found.served.handle(request, { remote: null, signal }) as Promise<Reply>;
  }
}

/** The primary has its first token; the secondary has nothing yet. */
export async function aclDatacenters(
  simulation: Simulation,
  settings: Partial<AclSettings> = {},
): Promise<readonly [AclDatacenter, AclDatacenter]> {
  const all = new Map<string, AclDatacenter>();
  const chosen = { replicatesTokens: true, downPolicy: 'extend-cache', ...settings } as const;
  const primary = new AclDatacenter(PRIMARY, simulation, all, chosen);
  const secondary = new AclDatacenter(SECONDARY, simulation, all, chosen);
  await primary.begin(ROOT);
  return [primary, secondary];
}
