/** The duties and methods with which the servers of `start` keep and replace the secrets. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { timedMethod } from '../../src/rpc/server/times.ts';
import { guardedAll } from '../../src/server/endpoints/index.ts';
import { recoveryEndpoint, secretsEndpoints } from '../../src/server/endpoints/secrets.ts';
import type { SecretsDeps } from '../../src/server/secrets/keeping.ts';
import { rotationDuty } from '../leader/rotation.ts';
import { secretsExchangeDuty, secretsUpkeepDuty } from '../leader/secrets-upkeep.ts';
import type { PortDeps } from './endpoint-deps.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

/** Adds the methods to the server. Returns what gives the duties of the present role. */
export function secretsParts(
  { managed, role, views, tls, log, own, metrics, world }: Foundation,
  { pool, router, server }: ServerRpcParts,
  given: PortDeps & Pick<SecretsDeps, 'barrier'>,
): () => readonly ChildSpec[] {
  const confirmed = new Map<string, string>();
  const deps: SecretsDeps | undefined = managed && {
    ...given,
    node: managed,
    role,
    views,
    pool,
    log: log.child('secrets'),
    router: () => router.view(),
    isServerOf: (peer, datacenter) => tls.isServerOf(peer, datacenter),
    confirmedBy: (node) => confirmed.get(node),
  };
  for (const method of guardedAll(
    given,
    secretsEndpoints(deps, () => views.rotationWaitsFor, confirmed),
  )) {
    server.registry.add(timedMethod(method, metrics, world.clock));
  }
  if (deps === undefined) return () => [];
  server.insecureRegistry.add(recoveryEndpoint(deps));
  const publishWaiting = own('rotationWaitsFor');
  return () => [
    secretsUpkeepDuty(deps),
    secretsExchangeDuty(deps),
    ...(role.isPrimary ? [rotationDuty(deps, publishWaiting)] : []),
  ];
}
