/** Asks the primary what the replication token of this server may do. Writes nothing. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { ANONYMOUS_SECRET } from '../../acl/builtin.ts';
import { ACL_DISABLED, namesUnknownToken } from '../../acl/errors.ts';
import { TokenError } from '../../acl/store-tokens.ts';
import { textOf } from '../../base/errors/text.ts';
import type { Survey } from '../../model/federation/federation-explain.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { RemoteTokens, readToken } from '../../rpc/tokens/remote-tokens.ts';
import type { Clock } from '../../world/world.ts';
import { REPLICATION_RULES } from '../problems/remedies.ts';
import type { Call } from './walk.ts';

/** A service name for which no policy has a rule of its own, to test the rights on all services. */
const ANY_SERVICE = '\u0000';

export interface TokenSettings {
  readonly enabled: boolean;
  readonly defaultPolicy: 'allow' | 'deny';
  readonly tokenReplication: boolean;
  readonly secret: string;
}

type Observed = Partial<Pick<Survey, 'PrimaryAcls' | 'Token' | 'TokenLacks'>>;

/** Rejects if the primary does not answer. */
export async function probeToken(
  call: Call,
  { primary, clock }: { readonly primary: string; readonly clock: Clock },
  settings: TokenSettings,
): Promise<Observed> {
  let failure: unknown;
  const rpc: RpcCaller = {
    call: (method, request) =>
      call(method, request).catch((error: unknown) => {
        failure = error;
        throw error;
      }),
  };
  const secret = (settings.enabled && settings.secret) || ANONYMOUS_SECRET;
  const token = await readToken(rpc, { secret, from: primary, datacenter: primary }).catch(
    (error: unknown) => {
      if (textOf(error).includes(ACL_DISABLED)) return 'off' as const;
      throw error;
    },
  );
  if (token === 'off') return { PrimaryAcls: 'off' };
  const PrimaryAcls = 'on';
  if (!settings.enabled) return { PrimaryAcls };
  if (settings.secret === '') return { PrimaryAcls, Token: 'unset' };
  // Resolving also refuses a token when a call fails. Only the primary's answer shows that it is unknown.
  const confirmUnknown = (): Observed => {
    if (failure !== undefined && !namesUnknownToken(textOf(failure))) throw failure;
    return { PrimaryAcls, Token: 'unknown' };
  };
  if (token === null) return confirmUnknown();
  const ages = { tokenTtlMs: 0, roleTtlMs: 0, policyTtlMs: 0 };
  const options = { ...settings, ...ages, rpc, clock, datacenter: primary };
  try {
    const may = await new RemoteTokens({ ...options, downPolicy: 'deny' }).resolve(secret);
    // After a failed call, the rights would be those of the ACL down policy, and say nothing about
    // the token.
    if (failure !== undefined) throw failure;
    return { PrimaryAcls, Token: 'known', TokenLacks: lacking(may, settings) };
  } catch (error) {
    if (error instanceof TokenError) return confirmUnknown();
    throw error;
  }
}

function lacking(may: Authorizer, { tokenReplication }: TokenSettings): readonly string[] {
  const services =
    may.allows('service:read', ANY_SERVICE) && may.allows('intention:read', ANY_SERVICE);
  return [
    ...(may.allows(tokenReplication ? 'acl:write' : 'acl:read') ? [] : [REPLICATION_RULES.acl]),
    ...(may.allows('operator:write') ? [] : [REPLICATION_RULES.operator]),
    ...(services ? [] : [REPLICATION_RULES.services]),
  ];
}
