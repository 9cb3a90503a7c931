/** Gives the explanation of a federation what it reads from the parts of a server. */

import { type Remedy, sentRemedy } from '../../src/base/shell/remedy.ts';
import {
  gatewayObservation,
  ownCertificate,
  serverNames,
} from '../../src/federation/diagnosis/profile.ts';
import { GATEWAY_KIND } from '../../src/federation/gateway-addresses.ts';
import { withoutFullStop } from '../../src/federation/problems/words.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import type { ServedMethod } from '../../src/rpc/method.ts';
import { federationExplainEndpoints } from '../../src/server/endpoints/federation-explain.ts';
import { recordingEndpoints } from '../../src/server/endpoints/recording.ts';
import { serviceDumpByKind } from '../../src/state/store/read/health.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import { type Foundation, replicationToken } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export function explainMethods(
  { plan, role, clusterWorld: world, tls, views, tokens }: Foundation,
  { store, consensus }: ConsensusParts,
  { dialer, pool, router }: ServerRpcParts,
  status: Pick<StatusSources, 'copies' | 'conflicts' | 'server' | 'mayShowLost'>,
): readonly ServedMethod[] {
  const { copies, conflicts, server, mayShowLost } = status;
  const ownServers = () => {
    const own = serverNames(views.lan, plan.datacenter);
    const lost = (mayShowLost() ? serverNames(views.wan, plan.datacenter) : [])
      .filter(({ ID }) => !own.some((one) => one.ID === ID))
      .map((one) => ({ ...one, Alive: false }));
    return [...own, ...lost];
  };
  return federationExplainEndpoints({
    world,
    tls,
    store,
    dialer,
    pool,
    rpc: router.forwarder,
    router: () => router.view(),
    get primaryGateways() {
      const hasMoved = role.primaryDatacenter !== role.configured;
      return hasMoved ? [] : plan.join.primaryGateways.addresses;
    },
    profile: () => ({
      Datacenter: plan.datacenter,
      ...server(),
      Primary: role.primaryDatacenter,
      Domain: plan.domain,
      ThroughGateways: plan.connect.meshGatewayWanFederation,
      Acls: plan.acls.enabled,
      HasLeader: consensus.view().leader !== undefined,
      NowMs: world.clock.now(),
      Certificate: ownCertificate(tls.configured().identity?.certPem),
      Servers: ownServers(),
      Gateways: serviceDumpByKind(store.view(), GATEWAY_KIND).result.map(gatewayObservation),
    }),
    wan: () => views.wan,
    gossip: () => ({ ...plan.gossip, keys: views.wanKeys }),
    token: () => ({
      ...plan.acls,
      tokenReplication: role.replicatesTokens,
      secret: replicationToken({ role, tokens }),
    }),
    refusal: () => views.nameRefusal,
    paths: () => views.paths,
    downSinceMs: (datacenter) => {
      const link = views.links.get(datacenter);
      return link?.state === 'down' ? link.sinceMs : 0;
    },
    copying: () => ({
      Copies: copies().map(({ kind, state, lagMs, lastError }) => ({
        Kind: kind,
        State: state,
        LagMs: lagMs,
        Error: lastError,
      })),
      Conflicts: conflicts().map(({ id, cause, remedy }) => ({
        ID: id.slice('primary.'.length),
        Cause: withoutFullStop(cause),
        ...sentRemedy(unended(remedy)),
      })),
    }),
    isServerOf: (facts, datacenter) => tls.isServerOf(facts, datacenter),
  });
}

/** The server that asks ends the sentence itself. */
function unended(remedy: Remedy): Remedy {
  const last = remedy.at(-1);
  return typeof last === 'string' ? [...remedy.slice(0, -1), withoutFullStop(last)] : remedy;
}

/** The methods by which `mobius debug` collects the flight recordings of servers. */
export function recordingMethods(
  { plan, world, recordings }: Foundation,
  status: StatusSources,
): readonly ServedMethod[] {
  const own = { node: plan.node.name, datacenter: plan.datacenter, clock: world.clock, recordings };
  return recordingEndpoints(own, status);
}
