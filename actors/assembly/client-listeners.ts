/**
 * The listeners of an agent: HTTP API, DNS, gRPC for proxies. Also what the agent sends by itself:
 * watches and metrics.
 */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { HttpContext } from '../../src/api/http/context.ts';
import { askOwnApi } from '../../src/api/http/own-api.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import { dnsListener } from '../agent/dns-listener.ts';
import { openHttpListener } from '../agent/http-listener.ts';
import { listenersSpec } from '../agent/listeners.ts';
import { metricsSenderSpecs } from '../agent/metrics-sender.ts';
import { watchesSpec } from '../agent/watches.ts';
import type { Foundation } from './foundation.ts';

/** Rejects when an address or port cannot be bound. `store` is given on servers only. */
export async function agentListeners(
  base: Foundation,
  context: HttpContext,
  store: StoreSource | undefined,
): Promise<readonly ChildSpec[]> {
  const { plan, world, log, metrics } = base;
  const watches = watchesSpec(
    {
      world,
      ask: (target, token, signal) => askOwnApi(context, target, token, signal),
      log: log.child('watch'),
    },
    plan.definitions.watches,
  );
  metrics.only(plan.telemetry.filter);
  return [
    await httpListener(base, context),
    ...(await dnsListener(base, context, store)),
    ...(await proxyListener(base, context)),
    watches,
    ...metricsSenderSpecs({
      targets: plan.telemetry.targets,
      metrics,
      world,
      log: log.child('metrics'),
    }),
  ];
}

async function httpListener(base: Foundation, context: HttpContext): Promise<ChildSpec> {
  const { plan, tls, world, log } = base;
  const publishMeta = base.own('reloadedMeta');
  let { limits } = plan;
  const reconfigure = (read: AgentPlan): void => {
    limits = read.limits;
    publishMeta(read.node.meta);
  };
  const listeners = await openHttpListener({
    plan,
    limits: () => limits,
    primary: () => base.role.primaryDatacenter,
    inspectorUrl: () => base.inspectorUrl?.() ?? '',
    tls,
    world,
    context,
    log: log.child('http'),
  });
  return listenersSpec('http-listener', listeners, () => context.cache.close(), reconfigure);
}

/** The gRPC listener from which Envoys get their configuration. */
async function proxyListener(
  { plan, tls, tokens, world, log, fetches }: Foundation,
  { acls, rpc, local }: HttpContext,
): Promise<readonly ChildSpec[]> {
  const { grpc, grpcTls } = plan.ports;
  if (grpc === null && grpcTls === null) return [];
  const clientCertificate = plan.tls.verifyIncomingGrpc ? 'require' : 'none';
  // Agents without this port do not need these modules.
  const { proxyStreamsSpec } = await import('../mesh/proxy-streams.ts');
  const spec = await proxyStreamsSpec({
    addresses: plan.addresses.grpc,
    port: grpc,
    secure:
      grpcTls === null
        ? null
        : { addresses: plan.addresses.grpcTls, port: grpcTls, tls, clientCertificate },
    datacenter: plan.datacenter,
    domain: plan.domain.replace(/\.$/, ''),
    altDomain: plan.altDomain,
    agentAddress: plan.addresses.advertiseLan,
    rpc,
    services: local,
    acls,
    intentionPolicy: plan.connect.intentionPolicy,
    tokens,
    clock: world.clock,
    network: world.network,
    random: world.random,
    log: log.child('proxies'),
    fetches,
  });
  return [spec];
}
