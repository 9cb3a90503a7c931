import { readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { PolicyAuthorizer, type Right } from '../../src/acl/authorizer.ts';
import { parseRules } from '../../src/acl/parse.ts';
import { SnapshotRequest } from '../../src/model/cluster/operator.ts';
import { IndexedKeyList, KeyListRequest } from '../../src/model/kv/kv.ts';
import { guarded } from '../../src/rpc/guard.ts';
import { serve } from '../../src/rpc/method.ts';
import { KVS_LIST_KEYS } from '../../src/rpc/methods/kvs.ts';
import type { Demand } from '../../src/rpc/needs.ts';
import { createSnapshots } from '../../src/rpc/snapshots.ts';
import { policyFor } from '../support/acl/policy-text.ts';
import { type AnyMethod, RPC_METHODS } from '../support/protocols/rpc-methods.ts';
import { StoreHarness } from '../support/store/store-harness.ts';
import { ManualClock } from '../support/world/manual-clock.ts';
import { WorkingClock } from '../support/world/working-clock.ts';

const DIRECTORY = new URL('../../src/rpc/methods/', import.meta.url);
/** Of all files, so that the methods of a new subject cannot be forgotten. */
const modules: readonly Readonly<Record<string, AnyMethod>>[] = await Promise.all(
  readdirSync(DIRECTORY).map((file) => import(`../../src/rpc/methods/${file.slice(0, -3)}.ts`)),
);
const METHODS = [...new Set([...RPC_METHODS, ...modules.flatMap(Object.values)])].filter(
  (method): method is AnyMethod => typeof method === 'object' && 'needs' in method,
);

const ORIGIN = { remote: null, signal: new AbortController().signal };
const UNCHANGING = { watch: () => () => {} };
const SETTINGS = { keyListPolicy: true };

async function call(method: AnyMethod, policy: string): Promise<unknown> {
  const authorizer = new PolicyAuthorizer([parseRules(policy)], 'deny');
  const store = new StoreHarness().store;
  const deps = { store, clock: new ManualClock(), rights: UNCHANGING, untilCurrent: () => null };
  const guard = { resolve: () => authorizer, settings: SETTINGS };
  const handler = serve(method, async () => method.reply.zero());
  return guarded(handler, guard, deps).handle(method.request.zero(), ORIGIN);
}

function demandsOf(method: AnyMethod): readonly Demand[] | null {
  return method.needs.rights?.(method.request.zero(), SETTINGS) ?? null;
}

describe('a method with declared permissions', () => {
  const naming = METHODS.filter((method) => (demandsOf(method) ?? []).length > 0);

  it.each(naming.map((method) => [method.name, method] as const))(
    '%s is rejected without them, and answered with exactly them',
    async (_, method) => {
      const demands = demandsOf(method) ?? [];
      await expect(call(method, '')).rejects.toThrow(/denied/);
      await expect(call(method, policyFor(demands))).resolves.toBeDefined();
      const lower = demands.map(([right, name = '']): Demand => [lowered(right), name]);
      if (lower.every(([right], at) => right === demands[at]?.[0])) return;
      await expect(call(method, policyFor(lower))).rejects.toThrow(/denied/);
    },
  );
});

describe('a list of which the caller may see a part', () => {
  function listed(
    Keys: readonly string[],
    signal: AbortSignal,
    clock: ManualClock = new WorkingClock(),
  ): unknown {
    const rules = parseRules('key_prefix "a" { policy = "read" }');
    const authorizer = new PolicyAuthorizer([rules], 'deny');
    const deps = {
      store: new StoreHarness().store,
      clock,
      rights: UNCHANGING,
      untilCurrent: () => null,
    };
    const guard = { resolve: () => authorizer, settings: { keyListPolicy: false } };
    const list = serve(KVS_LIST_KEYS, () => IndexedKeyList.of({ Keys }));
    return guarded(list, guard, deps).handle(KeyListRequest.zero(), { remote: null, signal });
  }

  it('is filtered without a promise if it is short', () => {
    expect(listed(['a', 'b'], ORIGIN.signal, new ManualClock())).toMatchObject({ Keys: ['a'] });
  });

  it('is filtered only while the client is connected if it is long', async () => {
    const client = new AbortController();
    const reply = listed(
      Array.from({ length: 1_000 }, () => 'a'),
      client.signal,
    );
    client.abort(new Error('client disconnected'));
    await expect(reply).rejects.toThrow('client disconnected');
  });
});

it('every method declares its permissions', () => {
  const silent = METHODS.filter(({ needs }) => Object.keys(needs).length === 0);
  expect(silent.map(({ name }) => name)).toEqual([]);
});

function lowered(right: Right): Right {
  return right.replace(/:write.*$/, ':read') as Right;
}

it('only these methods are answered with any token', () => {
  const open = METHODS.filter(
    (method) => method.needs.rights?.(method.request.zero(), SETTINGS) === null,
  );
  expect([...new Set(open.map(({ name }) => name))].sort()).toEqual([
    'ACL.Authorize',
    'ACL.BootstrapTokens',
    'ACL.Login',
    'ACL.Logout',
    'ACL.OIDCAuthURL',
    'ACL.OIDCCallback',
    'ACL.OIDCDevice',
    'ACL.OIDCDeviceToken',
    'ACL.OIDCMethodList',
    'ACL.PolicyResolve',
    'ACL.ReplicationStatus',
    'ACL.RoleResolve',
    'ACL.TokenRead',
    'AutoConfig.InitialConfiguration',
    'Backup.ByTicket',
    'Backup.Mirror',
    'Backup.Shelf',
    'Catalog.ListDatacenters',
    'ConnectCA.Roots',
    'Coordinate.ListDatacenters',
    'FederationState.Push',
    'History.Copy',
    'Invitation.Redeem',
    'KeyShare.Announce',
    'KeyShare.Pull',
    'KeyShare.SitePull',
    'Lineage.Compare',
    'Membership.Barred',
    'Membership.Enrol',
    'Membership.Read',
    'Membership.Term',
    'Membership.Verdict',
    'Operator.DataHashes',
    'Operator.FederationCopies',
    'Operator.FederationEcho',
    'Operator.FederationExplainOwn',
    'Operator.FederationSurvey',
    'Operator.OwnStatus',
    'Peering.ExchangeSecret',
    'People.Hub',
    'People.Redeem',
    'Restart.IsOrdered',
    'Restore.Ask',
    'Secrets.Exchange',
    'Secrets.Fetch',
    'Secrets.Recover',
    'Site.Keep',
    'Site.Report',
    'Status.Certificates',
    'Status.ClaimName',
    'Status.Clock',
    'Status.Leader',
    'Status.Peers',
    'Status.Ping',
    'Status.RaftStats',
    'Status.ReadPosition',
    'Status.Standing',
    'Status.Survey',
    'Withdrawal.Bars',
    'Withdrawal.Compare',
    'Withdrawal.Devices',
  ]);
});

it('these methods need several rights at once', () => {
  const several = METHODS.flatMap((method) => {
    const rights = new Set((demandsOf(method) ?? []).map(([right]) => right));
    return rights.size > 1 ? `${method.name}: ${[...rights].join(' ')}` : [];
  });
  expect([...new Set(several)].sort()).toEqual([
    'Backup.Order: operator:write acl:write',
    'Backup.SetProofKeys: operator:write acl:write',
    'Calls.Collected: operator:write acl:write',
    'History.SetRule: operator:write mesh:write',
    'Invitation.InviteDatacenter: operator:write acl:write',
    'Invitation.InviteNode: operator:write acl:write',
    'Invitation.InviteSite: operator:write acl:write',
    'KeyShare.Delete: operator:write key:write-prefix',
    'KeyShare.Set: operator:write key:write-prefix',
    'Membership.Exchange: operator:write acl:write',
    'Membership.Expel: operator:write acl:write',
    'Operator.DatacenterMetrics: operator:read service:read-all node:read-all',
    'Operator.FederationAcceptRevert: operator:write acl:write',
    'Operator.FederationAdmit: operator:write acl:write',
    'Operator.FederationMetrics: operator:read service:read-all node:read-all',
    'Operator.FederationPromote: operator:write acl:write',
    'Operator.FederationRemove: operator:write acl:write',
    'Operator.FederationTakeOver: operator:write acl:write',
    'Operator.RepairData: operator:write acl:write',
    'Operator.ServerMetrics: operator:read service:read-all node:read-all',
    'Secrets.Progress: operator:read acl:read',
    'Secrets.Rotate: operator:write acl:write keyring:write',
    'Site.AskAgent: operator:write acl:write',
    'Site.AskOwnAgent: operator:write acl:write',
    'Site.Remove: operator:write acl:write',
    'Traffic.ByProxy: service:read-all node:read-all',
  ]);
});

it('requires acl:write to save or restore a snapshot', async () => {
  const authorizer = new PolicyAuthorizer([parseRules('acl = "read" operator = "write"')], 'deny');
  const router = { datacenter: 'dc1', leading: true, leader: null, datacenters: [] };
  const snapshots = createSnapshots({
    router: () => router,
    local: { acls: { resolve: () => authorizer } },
  } as unknown as Parameters<typeof createSnapshots>[0]);
  const nothing = (async function* () {})();
  for (const Op of [0, 1]) {
    const asked = snapshots.exchange(SnapshotRequest.of({ Op }), nothing);
    await expect(asked).rejects.toThrow('Permission denied');
  }
});
