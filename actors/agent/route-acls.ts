/** Builds the access control for the routes that an agent answers itself, on clients and servers. */

import { ownDiagnosis } from '../../src/acl/diagnosis-rights.ts';
import type { HttpAcls } from '../../src/api/http/acls.ts';
import { HOUR_MS } from '../../src/base/time.ts';
import { latestPosition } from '../../src/model/withdrawals/position.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { RemoteTokens } from '../../src/rpc/tokens/remote-tokens.ts';
import type { Foundation } from '../assembly/foundation.ts';

export type TokenResolver = Pick<HttpAcls, 'resolve' | 'accessorOf' | 'tokenOf' | 'hasOwnTurns'>;

/** Under `start`: how long a client agent that reaches no server trusts the last rights of a token. */
const EXTENSION_MAX_MS = { cached: HOUR_MS, confirmed: 0 } as const;

/** The token resolver for routes that the agent answers itself; none without ACLs. */
export function agentAcls(
  base: Foundation,
  rpc: RpcCaller,
  server: TokenResolver | undefined,
): { readonly acls?: HttpAcls } {
  const { plan, world, tokens, managed, views } = base;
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
      position: () => latestPosition(views.lan, plan.datacenter),
      extensionMaxMs:
        managed &&
        ((secret, need) => (isOwnToken(base, secret) ? Infinity : EXTENSION_MAX_MS[need])),
    });
  const diagnoses = (secret: string) => ownDiagnosis(secret, managed?.record.agentToken);
  const ofThisAgent = (secret: string) => tokens.recovery(secret) ?? diagnoses(secret);
  const resolve: HttpAcls['resolve'] = (secret, need) =>
    ofThisAgent(secret) ?? decides.resolve(secret, need);
  const accessorOf: HttpAcls['accessorOf'] = (secret) =>
    ofThisAgent(secret) ? '' : (decides.accessorOf?.(secret) ?? '');
  const tokenOf = (secret: string) => decides.tokenOf?.(secret) ?? null;
  // A client agent passes most tokens on unchecked. An invented one only gets a short refusal.
  const hasOwnTurns = server?.hasOwnTurns ?? (() => true);
  return { acls: { resolve, accessorOf, tokenOf, hasOwnTurns, tokens, defaultPolicy } };
}

/** The agent and its services go on while it is alone. */
function isOwnToken({ tokens, views }: Foundation, secret: string): boolean {
  const isOfService = [...views.local.services.values()].some(({ token }) => token === secret);
  return isOfService || secret === tokens.secret('agent');
}
