/**
 * Reads of this server's store without a token. Only for code of the server that applies the
 * `needs` of each method itself, before anything is passed on.
 */

import { type MethodName, OwnCall, type RpcCaller } from '../../rpc/method.ts';
import { catalogEndpoints } from './catalog.ts';
import { configEntryEndpoints } from './config-entry.ts';
import { discoveryChainEndpoints } from './discovery-chain.ts';
import { federationStateEndpoints } from './federation-state.ts';
import { healthEndpoints } from './health.ts';
import type { EndpointDeps } from './index.ts';
import { intentionEndpoints } from './intention.ts';
import { internalEndpoints } from './internal.ts';
import { meshServiceEndpoints } from './mesh-services.ts';
import { peeringEndpoints } from './peering.ts';

export interface WholeReads extends RpcCaller {
  serves(method: MethodName): boolean;
}

const GROUPS = [
  catalogEndpoints,
  configEntryEndpoints,
  discoveryChainEndpoints,
  federationStateEndpoints,
  healthEndpoints,
  intentionEndpoints,
  internalEndpoints,
  meshServiceEndpoints,
  peeringEndpoints,
] as const;

export function wholeReads(deps: EndpointDeps): WholeReads {
  const served = GROUPS.flatMap((group) => group(deps));
  const handlers = new Map(served.map(({ method, handle }) => [method.name, handle]));
  return {
    serves: ({ name }) => handlers.has(name),
    async call({ name }, request, by) {
      const handle = handlers.get(name);
      const isRead = (request as { readonly AllowStale?: boolean }).AllowStale === true;
      if (handle === undefined || !isRead) throw new Error(`${name} is no read of this store`);
      return (await handle(request, new OwnCall(by))) as never;
    },
  };
}
