/** The retry-joiners of an agent: LAN always, WAN and the gateways of the primary on servers. */

import type { RetryJoinInput } from '../../machines/federation/retry-join.types.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { remedyText } from '../../src/base/shell/remedy.ts';
import { carriesServers } from '../../src/federation/gateway-addresses.ts';
import { anyServerOf, noDiscovery } from '../../src/federation/join-addresses.ts';
import { federationStates } from '../../src/state/store/read/small-tables.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { createRetryJoinActor, type RetryJoinDeps } from '../federation/retry-join.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';
import type { ServerParts } from './server-parts.ts';

type Server = Pick<ServerParts, 'store' | 'claimName'>;

export function joinParts(base: Foundation, server?: Server): readonly ChildSpec[] {
  const { plan, bus, log } = base;
  const common = { log: log.child('retry-join'), discovery: noDiscovery };
  const { retryLan, primaryGateways } = plan.join;
  const lan = spec(
    'retry-join.lan',
    createRetryJoinActor({ ...common, variant: 'lan', post: bus.postFor('retry-join.lan') }),
    input(base, {
      variant: 'lan',
      addresses: [...plan.join.startLan, ...retryLan.addresses],
      attemptsMax: retryLan.triesMax,
      intervalMs: retryLan.intervalMs,
      startsWith: 'at once',
      watched: 'nothing',
    }),
  );
  if (plan.role === 'client' || plan.ports.serfWan === null) return [lan];
  const wan = wanJoiner(base, server);
  const secondary = plan.datacenter !== plan.primaryDatacenter;
  if (!plan.connect.meshGatewayWanFederation || !secondary) return [lan, wan];
  const gateways = spec(
    'retry-join.primary-gateways',
    createRetryJoinActor({
      ...common,
      variant: 'primary-gateways',
      post: bus.postFor('retry-join.primary-gateways'),
    }),
    input(base, {
      variant: 'primary-gateways',
      addresses: primaryGateways.addresses,
      attemptsMax: 0,
      intervalMs: primaryGateways.intervalMs,
      startsWith: 'at once',
      watched: 'primary',
    }),
  );
  return [lan, gateways, wan, ...(server === undefined ? [] : [secondariesJoiner(base, server)])];
}

/** Apart from the joiner of the primary, whose attempts take many seconds while that is silent. */
function secondariesJoiner(base: Foundation, { store }: Server): ChildSpec {
  return spec(
    'retry-join.secondaries',
    createRetryJoinActor({
      log: base.log.child('retry-join'),
      discovery: noDiscovery,
      variant: 'secondaries',
      post: base.bus.postFor('retry-join.secondaries'),
      failures: 'debug',
      moreAddresses: () => missingSecondaries(base, store),
    }),
    input(base, {
      variant: 'secondaries',
      addresses: [],
      attemptsMax: 0,
      intervalMs: base.plan.join.retryWan.intervalMs,
      startsWith: 'gateways',
      watched: 'others',
    }),
  );
}

/** In a federation through mesh gateways, servers of other datacenters are joined by name. */
function wanJoiner(base: Foundation, server: Server | undefined): ChildSpec {
  const { plan, bus, log } = base;
  const { startWan, retryWan } = plan.join;
  const retries = { attemptsMax: retryWan.triesMax, intervalMs: retryWan.intervalMs };
  const deps = {
    log: log.child('retry-join'),
    discovery: noDiscovery,
    variant: 'wan',
    post: bus.postFor('retry-join.wan'),
    failures: plan.connect.meshGatewayWanFederation ? 'debug' : 'warn',
  } as const;
  const joiner = (
    own: Pick<RetryJoinInput, 'addresses' | 'startsWith' | 'watched'>,
    more?: Pick<RetryJoinDeps, 'moreAddresses' | 'beforeJoin'>,
  ): ChildSpec =>
    spec(
      'retry-join.wan',
      createRetryJoinActor({ ...deps, ...more }),
      input(base, { ...retries, ...own, variant: 'wan' }),
    );
  if (!plan.connect.meshGatewayWanFederation) {
    const addresses = [...startWan, ...retryWan.addresses];
    return joiner({ addresses, startsWith: 'at once', watched: 'nothing' });
  }
  if (plan.datacenter !== plan.primaryDatacenter) {
    const addresses = [anyServerOf(plan.primaryDatacenter)];
    const publishRefusal = base.own('nameRefusal');
    const beforeJoin = async (): Promise<void> => {
      const look = await server?.claimName();
      if (look !== undefined && 'unknown' in look) {
        throw new Error(
          `cannot tell yet whether the name ${plan.datacenter} is free: ${look.unknown}`,
        );
      }
      const refusal = look?.found ?? null;
      const isNew = base.views.nameRefusal === null;
      publishRefusal(refusal);
      if (refusal === null) return;
      const [cause, remedy] = [refusal.cause, remedyText(refusal.remedy)];
      if (isNew) deps.log.error('the federation refuses this datacenter', { cause, remedy });
      throw new Error(cause);
    };
    return joiner({ addresses, startsWith: 'gateways', watched: 'primary' }, { beforeJoin });
  }
  return joiner(
    { addresses: [], startsWith: 'gateways', watched: 'others' },
    server && { moreAddresses: () => missingSecondaries(base, server.store) },
  );
}

/**
 * Any server of each secondary that has a record with gateways, and no server alive in the pool. A
 * restarted primary need not wait until they join it, and a secondary finds them without a primary.
 */
function missingSecondaries({ plan, views }: Foundation, store: StoreSource): readonly string[] {
  const alive = [...(views.wan?.members.values() ?? [])].filter(({ status }) => status === 'alive');
  const present = [plan.datacenter, plan.primaryDatacenter, ...alive.map(({ tags }) => tags['dc'])];
  return federationStates(store.view())
    .result.filter((state) => (state.MeshGateways ?? []).some(carriesServers))
    .map((state) => state.Datacenter.toLowerCase())
    .filter((name) => !present.includes(name))
    .map(anyServerOf);
}

function input(
  { plan }: Foundation,
  own: Omit<RetryJoinInput, 'datacenter' | 'primaryDatacenter'>,
): RetryJoinInput {
  return { ...own, datacenter: plan.datacenter, primaryDatacenter: plan.primaryDatacenter };
}

function spec(id: string, logic: ChildSpec['logic'], input: unknown): ChildSpec {
  return child(id, logic, { input, restart: 'transient' });
}
