/**
 * Builds the access control of a server from its settings: how tokens are resolved and which rights
 * they have.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { Authorizer } from '../../src/acl/authorizer.ts';
import { ANONYMOUS_SECRET } from '../../src/acl/builtin.ts';
import { DiagnosisTokens } from '../../src/acl/diagnosis-rights.ts';
import { writeInitialAcls } from '../../src/acl/initial.ts';
import { accessorIn, StoreTokens } from '../../src/acl/store-tokens.ts';
import { GATEWAY_KIND } from '../../src/federation/gateway-addresses.ts';
import { sharedSecretsIn } from '../../src/federation/secrets/shared-secrets.ts';
import { latestPosition } from '../../src/model/withdrawals/position.ts';
import type { Guard } from '../../src/rpc/guard.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { withNewTokens } from '../../src/rpc/tokens/new-tokens.ts';
import { SecondaryTokens } from '../../src/rpc/tokens/secondary-tokens.ts';
import type { ClockCheck } from '../../src/server/autopilot/clock-check.ts';
import type { BootstrapReset, ReadDeps, ServerAcls } from '../../src/server/endpoints/deps.ts';
import { readable } from '../../src/server/endpoints/read.ts';
import { requireCurrentRights } from '../../src/server/endpoints/rights-read.ts';
import { hasJoined } from '../../src/state/fsm/primary-join.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { sharedWait } from '../../src/world/shared-wait.ts';
import type { ConsensusParts } from '../assembly/consensus-parts.ts';
import { type Foundation, replicationToken } from '../assembly/foundation.ts';
import { tokenExpiryDuty } from '../leader/expiry.ts';
import { type LeaderBarrier, leaderBarrier } from '../leader/initial-acls.ts';
import { loginRecheckDuty } from '../leader/login-recheck.ts';
import { caughtUpSinceStart } from '../server/caught-up.ts';
import { timedResolve } from '../server/server-metrics.ts';
import type { TokenResolver } from './route-acls.ts';

/** After this wait, a request gets the rights that the store has by then. */
const CATCH_UP_MS = 7_000;
/** The gateway of `start` waits for this, and the start for the gateway. */
const CATCH_UP_LOOK_MS = 4;

/** What a server knows of tokens without asking another one; `null` without ACLs. */
export function storedAcls(base: Foundation, store: StoreSource) {
  const { plan, role, world, log, managed, rights } = base;
  const { enabled, defaultPolicy, keyListPolicy } = plan.acls;
  if (!enabled) return null;
  const common = {
    store: rights?.all ?? store,
    clock: world.clock,
    datacenter: plan.datacenter,
    defaultPolicy,
  };
  const own = new StoreTokens({ ...common, log: log.child('acl') });
  return {
    own,
    diagnosis: new DiagnosisTokens(store, world.clock, () => managed?.record.agentToken),
    usesStoredTokens: () => role.isPrimary || role.replicatesTokens,
    isStored: (secret: string) => own.has(secret),
    hasOwnTurns: (secret: string) => secret !== ANONYMOUS_SECRET && own.has(secret),
    settings: { keyListPolicy },
    defaultPolicy,
  };
}

export type StoredAcls = NonNullable<ReturnType<typeof storedAcls>>;

/** The token resolver and the ACL settings of a server. */
export function serverAcls(
  base: Foundation,
  raft: ConsensusParts,
  { own, diagnosis, ...stored }: StoredAcls,
  forwarder: RpcCaller,
): ServerAcls {
  const { plan, role, world } = base;
  const { defaultPolicy, downPolicy } = plan.acls;
  const { datacenter } = plan;
  const common = { store: raft.store, clock: world.clock, datacenter, defaultPolicy };
  const tokens = role.perEpoch(({ primaryDatacenter }) =>
    datacenter === primaryDatacenter
      ? own
      : new SecondaryTokens({
          ...common,
          own,
          rpc: forwarder,
          primaryDatacenter,
          downPolicy,
          tokenTtlMs: plan.acls.tokenTtlMs,
          replicatesTokens: role.replicatesTokens,
          position: () => latestPosition(base.views.wan, primaryDatacenter),
        }),
  );
  const fresh = { ...common, rpc: forwarder, ahead: () => datacentersAhead(base, raft) };
  const ofStore = withNewTokens(fresh, (secret) => tokens().resolve(secret));
  const caughtUp = onceCaughtUp(
    base,
    raft,
    (secret) => diagnosis.resolve(secret) ?? ofStore(secret),
  );
  // A server is diagnosed most when it cannot catch up, so a token that it knows does not wait.
  const resolveAnyway: Guard['resolve'] = (secret) => diagnosis.resolve(secret) ?? caughtUp(secret);
  const rights = base.rights?.all;
  const keepsRights = (secret: string): boolean =>
    diagnosis.resolve(secret) !== undefined || isNeededToCatchUp(base, own, secret);
  const resolve: Guard['resolve'] = (secret) => {
    if (rights?.lack() !== undefined && !keepsRights(secret)) requireCurrentRights(rights);
    return resolveAnyway(secret);
  };
  return {
    resolveAnyway,
    resolve: timedResolve(resolve, base.metrics, world.clock),
    tokenOf: (secret) => tokens().tokenOf(secret),
    ...stored,
    downPolicy,
    node: plan.node.name,
    bootstrapReset: bootstrapReset(base),
  };
}

/** The tokens of this server and of its gateway, and an anonymous token that has no rights to lose. */
function isNeededToCatchUp(base: Foundation, own: StoreTokens, secret: string): boolean {
  if (secret === '' || secret === ANONYMOUS_SECRET) {
    const { Policies, Roles } = own.tokenOf(secret) ?? {};
    return !Policies?.length && !Roles?.length;
  }
  const isOfGateway = [...base.views.local.services.values()].some(
    ({ service, token }) => service.Kind === GATEWAY_KIND && token === secret,
  );
  return isOfGateway || secret === base.tokens.secret('agent') || secret === replicationToken(base);
}

/** Where a token may exist before this server has it. */
function datacentersAhead(
  { role }: Foundation,
  { consensus, store }: ConsensusParts,
): readonly string[] {
  const { datacenter, primaryDatacenter: primary } = role;
  const raft = consensus.view();
  const follows = raft.leader !== undefined && raft.role !== 'leader';
  const copies =
    datacenter !== primary && role.replicatesTokens && hasJoined(store.view(), primary);
  return [...(follows ? [datacenter] : []), ...(copies ? [primary] : [])];
}

/**
 * Requests wait until the server has its newest tokens: it would reject them as unknown, which
 * clients take as final.
 */
function onceCaughtUp(
  { views, world: { clock } }: Foundation,
  { consensus }: ConsensusParts,
  resolve: Guard['resolve'],
): Guard['resolve'] {
  const isCaughtUp = caughtUpSinceStart(consensus, views, clock);
  const caughtUp = sharedWait(clock, isCaughtUp, CATCH_UP_MS, CATCH_UP_LOOK_MS);
  const later = (secret: string): Promise<Authorizer> => caughtUp().then(() => resolve(secret));
  return (secret) => (isCaughtUp() ? resolve(secret) : later(secret));
}

/**
 * The same for the routes of this agent: requests wait until the tokens have been read from its
 * disk.
 */
export function restoredGuard(deps: ReadDeps, acls: ServerAcls): TokenResolver {
  const { resolve, tokenOf } = acls;
  return {
    hasOwnTurns: (secret) => acls.hasOwnTurns?.(secret) ?? false,
    accessorOf: (secret) => accessorIn(deps.store.view(), secret),
    tokenOf,
    async resolve(secret) {
      await readable(deps, { AllowStale: true, RequireConsistent: false });
      return resolve(secret);
    },
  };
}

/** Duties of the leader for tokens. In secondaries replication removes the global ones. */
export function tokenDuties(
  { plan, role, world, log }: Foundation,
  { store, raftApply, consensus }: ConsensusParts,
  clockCheck: ClockCheck,
): readonly ChildSpec[] {
  if (!plan.acls.enabled) return [];
  return [
    tokenExpiryDuty({
      log: log.child('leader-duties').child('token-expiry'),
      clock: world.clock,
      clockCheck,
      store,
      raftApply,
      scopes: role.isPrimary ? ['local', 'global'] : ['local'],
    }),
    loginRecheckDuty({
      log: log.child('leader-duties').child('login-recheck'),
      clock: world.clock,
      clockCheck,
      world,
      store,
      raftApply,
      consensus,
      ownsGlobalTokens: role.isPrimary,
    }),
  ];
}

/** The reset index is read from the leader's disk: access to that disk implies full access. */
function bootstrapReset({ plan: { dataDir }, world: { disk } }: Foundation): BootstrapReset {
  const path = `${dataDir}/acl-bootstrap-reset`;
  return {
    async read() {
      if (dataDir === undefined || !(await disk.exists(path))) return 0;
      const text = Buffer.from(await disk.readFile(path)).toString('utf8');
      return /^\s*\d+\s*$/.test(text) ? Number(text) : 0;
    },
    async remove() {
      if (dataDir !== undefined) await disk.remove(path);
    },
  };
}

/** The barrier for a new leader. In the primary datacenter it also writes the first ACL objects. */
export function barrierOf(
  { plan, role, world, managed }: Foundation,
  {
    consensus,
    store,
    raftApply,
  }: Pick<ConsensusParts, 'store' | 'raftApply'> & { readonly consensus: LeaderBarrier },
): LeaderBarrier {
  if (!plan.acls.enabled) return consensus;
  // In the file of a secondary the setting had no effect, and a promotion must not give it one.
  const configured = role.configured === plan.datacenter ? plan.acls.initialManagement : '';
  const { clock, random } = world;
  return leaderBarrier(consensus, async () => {
    // The settings of `start` last as long as its process, also when a rotation has ended the token.
    const isReplaced =
      managed !== undefined && sharedSecretsIn(store.view()).management !== undefined;
    const initialManagement = isReplaced ? '' : configured;
    if (role.isPrimary)
      await writeInitialAcls({ store, raftApply, clock, random, initialManagement });
  });
}
