/** The actors and methods that change the charter of the federation, and follow it. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { SECOND_MS } from '../../src/base/time.ts';
import { charterIn } from '../../src/federation/charter/charter.ts';
import { foreignDatacenters } from '../../src/federation/replication/announcement.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import { federationChangeEndpoints } from '../../src/server/endpoints/federation-change.ts';
import type { StepDeps } from '../../src/server/primary/change-steps.ts';
import { catchUp, standingEndpoint } from '../../src/server/primary/standing.ts';
import type { ShareChanges } from '../../src/server/shares/owner.ts';
import { exchangeLedger } from '../../src/server/withdrawals/exchange.ts';
import { federationStates } from '../../src/state/store/read/small-tables.ts';
import { within } from '../../src/world/within.ts';
import { createCharterWatchActor } from '../federation/charter-watch.ts';
import { federationChangeDuty } from '../leader/federation-change.ts';
import { type CallerOf, changeRequester } from '../server/record-owner.ts';
import { child } from './child.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

const LEDGER_MS = 5 * SECOND_MS;

export interface CharterParts {
  readonly methods: readonly ServedMethod[];
  readonly duties: readonly ChildSpec[];
  readonly watch: ChildSpec;
}

export function charterParts(
  base: Foundation,
  { router }: ServerRpcParts,
  given: Pick<
    StepDeps,
    'role' | 'store' | 'rpc' | 'raftApply' | 'barrier' | 'clock' | 'random' | 'log' | 'copies'
  >,
): CharterParts {
  const { plan, role, views, bus, log } = base;
  const known = (): readonly string[] => {
    const view = given.store.view();
    const names = [
      role.datacenter,
      role.primaryDatacenter,
      ...router.view().datacenters.map(({ name }) => name),
      ...federationStates(view).result.map(({ Datacenter }) => Datacenter.toLowerCase()),
    ];
    return [...new Set(names)].filter((name) => !charterIn(view).Removed.includes(name)).sort();
  };
  // A secondary that is about to take over carries out what concerns its copies only when it rises.
  const merging = {
    ...given,
    datacenter: role.datacenter,
    connect: { enabled: plan.connect.enabled, primary: false },
    token: () => replicationToken(base),
    endShare: (share: Parameters<ShareChanges['end']>[0]) =>
      changeRequester(bus, 'federation-change', 'share-record')('end', share),
  };
  const depsOf = (caller: CallerOf<'charter-record'> & CallerOf<'ca-record'>): StepDeps => ({
    ...given,
    changeCharter: changeRequester(bus, caller, 'charter-record'),
    changeCa: changeRequester(bus, caller, 'ca-record'),
    known,
    foreign: () => foreignDatacenters(views.wan),
    isReachable: (name) => views.links.get(name)?.state === 'up',
    throughGateways: plan.connect.meshGatewayWanFederation,
    mesh: plan.connect.enabled,
    acls: plan.acls.enabled,
    token: () => replicationToken(base),
    exchangeLedger: (name) => within(given.clock, LEDGER_MS, () => exchangeLedger(merging, name)),
  });
  const [deps, watching] = [depsOf('rpc-endpoints'), depsOf('charter-watch')];
  const watch = createCharterWatchActor({
    post: bus.postFor('charter-watch'),
    log: log.child('charter-watch'),
    store: deps.store,
    role,
    clock: deps.clock,
    wan: () => views.wan,
    fetch: (from, signal) => catchUp(watching, from, signal),
  });
  const input = { primary: role.configured, generation: 0, revision: 0 };
  const changeSecrets = changeRequester(base.bus, 'rpc-endpoints', 'secrets-record');
  return {
    methods: [
      standingEndpoint(deps),
      ...federationChangeEndpoints({ changeSecrets, ...deps }, () => views.changeWaitsFor),
    ],
    duties: [federationChangeDuty(depsOf('federation-change'), base.own('changeWaitsFor'))],
    watch: child('charter-watch', watch, { input }),
  };
}
