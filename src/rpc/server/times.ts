/** Measures the duration of RPC methods, under Consul's metric names. */

import { caught } from '../../world/maybe-promise.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import type { Clock } from '../../world/world.ts';
import type { ServedMethod } from '../method.ts';

/** RPC method → metric. */
const NAMES: ReadonlyMap<string, string> = new Map([
  ['KVS.Apply', 'kvs.apply'],
  ['Txn.Apply', 'txn.apply'],
  ['Txn.Read', 'txn.read'],
  ['Session.Apply', 'session.apply'],
  ['Session.Renew', 'session.renew'],
  ['Catalog.Register', 'catalog.register'],
  ['Catalog.Deregister', 'catalog.deregister'],
  ['PreparedQuery.Apply', 'prepared-query.apply'],
  ['PreparedQuery.Explain', 'prepared-query.explain'],
  ['PreparedQuery.Execute', 'prepared-query.execute'],
  ['PreparedQuery.ExecuteRemote', 'prepared-query.execute_remote'],
  ['Intention.Apply', 'intention.apply'],
  ['ConfigEntry.Apply', 'config_entry.apply'],
  ['ConfigEntry.Get', 'config_entry.get'],
  ['ConfigEntry.List', 'config_entry.list'],
  ['ConfigEntry.ListAll', 'config_entry.listAll'],
  ['ConfigEntry.Delete', 'config_entry.delete'],
  ['ConfigEntry.ResolveServiceConfig', 'config_entry.resolve_service_config'],
  ['FederationState.Apply', 'federation_state.apply'],
  ['FederationState.Get', 'federation_state.get'],
  ['FederationState.List', 'federation_state.list'],
  ['FederationState.ListMeshGateways', 'federation_state.list_mesh_gateways'],
  ['DiscoveryChain.Get', 'discovery_chain.get'],
]);

/** Wraps a method so that its calls are timed and counted. */
export function timedMethod(served: ServedMethod, metrics: Metrics, clock: Clock): ServedMethod {
  const { method } = served;
  const name = NAMES.get(method.name);
  const failed = (error: unknown): never => {
    metrics.count('rpc.request_error');
    throw error;
  };
  const counted: ServedMethod['handle'] = (request, origin) => {
    if (origin.remote === null) return served.handle(request, origin);
    metrics.count('rpc.request');
    return caught(() => served.handle(request, origin), failed);
  };
  if (name === undefined) return { method, handle: counted };
  return {
    method,
    async handle(request, origin) {
      const beganAt = clock.monotonic();
      try {
        return await counted(request, origin);
      } finally {
        metrics.sample(name, clock.monotonic() - beganAt);
      }
    },
  };
}
