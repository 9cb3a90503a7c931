/** Builds the access control for the routes that an agent answers itself, on clients and servers. */

import { ownDiagnosis } from '../../src/acl/diagnosis-rights.ts';
import type { HttpAcls } from '../../src/api/http/acls.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { RemoteTokens } from '../../src/rpc/tokens/remote-tokens.ts';
import type { Foundation } from '../assembly/foundation.ts';

export type TokenResolver = Pick<HttpAcls, 'resolve' | 'accessorOf' | 'tokenOf' | 'hasOwnTurns'>;

/** The token resolver for routes that the agent answers itself; none without ACLs. */
export function agentAcls(
  { plan, world, tokens, managed }: Foundation,
  rpc: RpcCaller,
  server: TokenResolver | undefined,
): { readonly acls?: HttpAcls } {
  const { enabled, defaultPolicy, downPolicy, tokenTtlMs, policyTtlMs, roleTtlMs } = plan.acls;
  if (!enabled) return {};
  const decides =
    server ??
    new RemoteTokens({
      rpc,
      clock: world.clock,
      datacenter: plan.datacenter,
      defaultPolicy,
      downPolicy,
      tokenTtlMs,
      policyTtlMs,
      roleTtlMs,
    });
  const diagnoses = (secret: string) => ownDiagnosis(secret, managed?.record.agentToken);
  const ofThisAgent = (secret: string) => tokens.recovery(secret) ?? diagnoses(secret);
  const resolve: HttpAcls['resolve'] = (secret) => ofThisAgent(secret) ?? decides.resolve(secret);
  const accessorOf: HttpAcls['accessorOf'] = (secret) =>
    ofThisAgent(secret) ? '' : (decides.accessorOf?.(secret) ?? '');
  const tokenOf = (secret: string) => decides.tokenOf?.(secret) ?? null;
  // A client agent passes most tokens on unchecked. An invented one only gets a short refusal.
  const hasOwnTurns = server?.hasOwnTurns ?? (() => true);
  return { acls: { resolve, accessorOf, tokenOf, hasOwnTurns, tokens, defaultPolicy } };
}
