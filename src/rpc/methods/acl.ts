/** `ACL.*`: tokens, policies, roles, and what a token may do. */

import type { Authorizer } from '../../acl/authorizer.ts';
import { HIDDEN_SECRET } from '../../acl/builtin.ts';
import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLToken,
} from '../../model/acl/acl.ts';
import * as acl from '../../model/acl/rpc.ts';
import { DCSpecificRequest } from '../../model/blocks.ts';
import { bool, str } from '../../wire/msgpack/schema.ts';
import { idBeginning, ONLY_READS, phrase } from '../effect.ts';
import type { RpcMethod } from '../method.ts';
import { type Needs, NOTHING } from '../needs.ts';

const READS: Needs<unknown, never> = { rights: () => [['acl:read']] };
const WRITES: Needs<unknown, never> = { rights: () => [['acl:write']] };
/** Policies and roles are written in the primary datacenter. */
const TO_PRIMARY = { to: 'primary', access: 'write' } as const;
/** So many IDs fill a line of the audit stream. */
const NAMED_MAX = 128;

/** Only callers that may write tokens see their secrets. */
function redacted<Token extends Pick<ACLToken, 'SecretID'>>(token: Token, may: Authorizer): Token {
  return may.allows('acl:write') ? token : { ...token, SecretID: HIDDEN_SECRET };
}

export const ACL_BOOTSTRAP_TOKENS: RpcMethod<acl.ACLBootstrapRequest, ACLToken> = {
  name: 'ACL.BootstrapTokens',
  request: acl.ACLBootstrapRequest,
  reply: ACLToken,
  effect: { does: 'change', object: (_, token) => phrase('token', token?.AccessorID) },
  needs: NOTHING,
  routing: { to: 'leader', access: 'write', staleness: 'refused' },
};

/** The secret of a token is enough to read that token. */
export const ACL_TOKEN_READ: RpcMethod<acl.ACLTokenGetRequest, acl.ACLTokenResponse> = {
  name: 'ACL.TokenRead',
  request: acl.ACLTokenGetRequest,
  reply: acl.ACLTokenResponse,
  effect: {
    does: 'read secrets',
    object: (_, reply) => phrase('token', reply?.Token?.AccessorID),
    // A caller that names the secret learns none.
    hasSecrets: ({ TokenIDType }, { Token }) => TokenIDType === 'accessor' && hasSecret(Token),
  },
  needs: {
    rights: ({ TokenIDType }) => (TokenIDType === 'accessor' ? [['acl:read']] : null),
    shown: (reply, may) => {
      if (reply.Token === null || may.allows('acl:write')) return reply;
      return { ...reply, Token: redacted(reply.Token, may), Redacted: true };
    },
  },
};

export const ACL_TOKEN_SET: RpcMethod<acl.ACLTokenSetRequest, ACLToken> = {
  name: 'ACL.TokenSet',
  request: acl.ACLTokenSetRequest,
  reply: ACLToken,
  effect: {
    does: 'change',
    object: ({ ACLToken }, token) =>
      phrase('token', token?.AccessorID ?? idBeginning(ACLToken.AccessorID), ACLToken.Description),
  },
  needs: WRITES,
};

export const ACL_TOKEN_CLONE: RpcMethod<acl.ACLTokenSetRequest, ACLToken> = {
  name: 'ACL.TokenClone',
  request: acl.ACLTokenSetRequest,
  reply: ACLToken,
  effect: {
    does: 'change',
    object: ({ ACLToken }, clone) =>
      phrase('token', idBeginning(ACLToken.AccessorID), clone && `as ${clone.AccessorID}`),
  },
  needs: WRITES,
};

/** Returns the accessor ID, or `''` if the token does not exist. */
export const ACL_TOKEN_DELETE: RpcMethod<acl.ACLTokenDeleteRequest, string> = {
  name: 'ACL.TokenDelete',
  request: acl.ACLTokenDeleteRequest,
  reply: str,
  effect: {
    does: 'change',
    object: ({ TokenID }, accessor) => phrase('token', accessor || idBeginning(TokenID)),
  },
  needs: WRITES,
};

export const ACL_TOKEN_LIST: RpcMethod<acl.ACLTokenListRequest, acl.ACLTokenListResponse> = {
  name: 'ACL.TokenList',
  request: acl.ACLTokenListRequest,
  reply: acl.ACLTokenListResponse,
  effect: {
    does: 'read secrets',
    object: () => 'all tokens',
    hasSecrets: (_, { Tokens }) => (Tokens ?? []).some(hasSecret),
  },
  needs: {
    rights: () => [['acl:read']],
    shown: (reply, may) =>
      may.allows('acl:write')
        ? reply
        : { ...reply, Tokens: (reply.Tokens ?? []).map((token) => redacted(token, may)) },
  },
};

export const ACL_TOKEN_BATCH_READ: RpcMethod<
  acl.ACLTokenBatchGetRequest,
  acl.ACLTokenBatchResponse
> = {
  name: 'ACL.TokenBatchRead',
  request: acl.ACLTokenBatchGetRequest,
  reply: acl.ACLTokenBatchResponse,
  effect: {
    does: 'read secrets',
    object: ({ AccessorIDs }) =>
      phrase('tokens', (AccessorIDs ?? []).slice(0, NAMED_MAX).map(idBeginning)),
    hasSecrets: (_, { Tokens }) => (Tokens ?? []).some(hasSecret),
  },
  needs: {
    shown: (reply, may) => {
      const tokens = reply.Tokens ?? [];
      if (may.allows('acl:write')) return reply;
      if (!may.allows('acl:read')) return { ...reply, Tokens: [], Removed: tokens.length > 0 };
      const Tokens = tokens.map((token) => redacted(token, may));
      return { ...reply, Tokens, Redacted: tokens.length > 0 };
    },
  },
};

export const ACL_POLICY_READ: RpcMethod<acl.ACLPolicyGetRequest, acl.ACLPolicyResponse> = {
  name: 'ACL.PolicyRead',
  request: acl.ACLPolicyGetRequest,
  reply: acl.ACLPolicyResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_POLICY_LIST: RpcMethod<acl.ACLPolicyListRequest, acl.ACLPolicyListResponse> = {
  name: 'ACL.PolicyList',
  request: acl.ACLPolicyListRequest,
  reply: acl.ACLPolicyListResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_POLICY_BATCH_READ: RpcMethod<
  acl.ACLPolicyBatchGetRequest,
  acl.ACLPolicyBatchResponse
> = {
  name: 'ACL.PolicyBatchRead',
  request: acl.ACLPolicyBatchGetRequest,
  reply: acl.ACLPolicyBatchResponse,
  effect: ONLY_READS,
  needs: {
    shown: (reply, may) => (may.allows('acl:read') ? reply : { ...reply, Policies: [] }),
  },
};

/** For agents that enforce ACLs themselves: returns policies of the request's token. */
export const ACL_POLICY_RESOLVE: RpcMethod<
  acl.ACLPolicyBatchGetRequest,
  acl.ACLPolicyBatchResponse
> = {
  name: 'ACL.PolicyResolve',
  request: acl.ACLPolicyBatchGetRequest,
  reply: acl.ACLPolicyBatchResponse,
  effect: ONLY_READS,
  needs: NOTHING,
};

export const ACL_POLICY_SET: RpcMethod<acl.ACLPolicySetRequest, ACLPolicy> = {
  name: 'ACL.PolicySet',
  request: acl.ACLPolicySetRequest,
  reply: ACLPolicy,
  effect: { does: 'change', object: ({ Policy }) => phrase('policy', Policy.Name) },
  needs: WRITES,
  routing: TO_PRIMARY,
};

/** Returns the name, or `''` if the policy does not exist. */
export const ACL_POLICY_DELETE: RpcMethod<acl.ACLPolicyDeleteRequest, string> = {
  name: 'ACL.PolicyDelete',
  request: acl.ACLPolicyDeleteRequest,
  reply: str,
  effect: { does: 'change', object: ({ PolicyID }, name) => phrase('policy', name || PolicyID) },
  needs: WRITES,
  routing: TO_PRIMARY,
};

export const ACL_ROLE_READ: RpcMethod<acl.ACLRoleGetRequest, acl.ACLRoleResponse> = {
  name: 'ACL.RoleRead',
  request: acl.ACLRoleGetRequest,
  reply: acl.ACLRoleResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_ROLE_LIST: RpcMethod<acl.ACLRoleListRequest, acl.ACLRoleListResponse> = {
  name: 'ACL.RoleList',
  request: acl.ACLRoleListRequest,
  reply: acl.ACLRoleListResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_ROLE_BATCH_READ: RpcMethod<acl.ACLRoleBatchGetRequest, acl.ACLRoleListResponse> = {
  name: 'ACL.RoleBatchRead',
  request: acl.ACLRoleBatchGetRequest,
  reply: acl.ACLRoleListResponse,
  effect: ONLY_READS,
  needs: { shown: (reply, may) => (may.allows('acl:read') ? reply : { ...reply, Roles: [] }) },
};

/** For agents that enforce ACLs themselves: returns roles of the request's token. */
export const ACL_ROLE_RESOLVE: RpcMethod<acl.ACLRoleBatchGetRequest, acl.ACLRoleListResponse> = {
  name: 'ACL.RoleResolve',
  request: acl.ACLRoleBatchGetRequest,
  reply: acl.ACLRoleListResponse,
  effect: ONLY_READS,
  needs: NOTHING,
};

export const ACL_ROLE_SET: RpcMethod<acl.ACLRoleSetRequest, ACLRole> = {
  name: 'ACL.RoleSet',
  request: acl.ACLRoleSetRequest,
  reply: ACLRole,
  effect: { does: 'change', object: ({ Role }) => phrase('role', Role.Name) },
  needs: WRITES,
  routing: TO_PRIMARY,
};

/** Returns the name, or `''` if the role does not exist. */
export const ACL_ROLE_DELETE: RpcMethod<acl.ACLRoleDeleteRequest, string> = {
  name: 'ACL.RoleDelete',
  request: acl.ACLRoleDeleteRequest,
  reply: str,
  effect: { does: 'change', object: ({ RoleID }, name) => phrase('role', name || RoleID) },
  needs: WRITES,
  routing: TO_PRIMARY,
};

export const ACL_BINDING_RULE_READ: RpcMethod<
  acl.ACLBindingRuleGetRequest,
  acl.ACLBindingRuleResponse
> = {
  name: 'ACL.BindingRuleRead',
  request: acl.ACLBindingRuleGetRequest,
  reply: acl.ACLBindingRuleResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_BINDING_RULE_LIST: RpcMethod<
  acl.ACLBindingRuleListRequest,
  acl.ACLBindingRuleListResponse
> = {
  name: 'ACL.BindingRuleList',
  request: acl.ACLBindingRuleListRequest,
  reply: acl.ACLBindingRuleListResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_BINDING_RULE_SET: RpcMethod<acl.ACLBindingRuleSetRequest, ACLBindingRule> = {
  name: 'ACL.BindingRuleSet',
  request: acl.ACLBindingRuleSetRequest,
  reply: ACLBindingRule,
  effect: {
    does: 'change',
    object: ({ BindingRule }, rule) =>
      phrase('binding rule', (rule ?? BindingRule).ID, 'of', BindingRule.AuthMethod),
  },
  needs: WRITES,
};

export const ACL_BINDING_RULE_DELETE: RpcMethod<acl.ACLBindingRuleDeleteRequest, boolean> = {
  name: 'ACL.BindingRuleDelete',
  request: acl.ACLBindingRuleDeleteRequest,
  reply: bool,
  effect: { does: 'change', object: ({ BindingRuleID }) => phrase('binding rule', BindingRuleID) },
  needs: WRITES,
};

export const ACL_AUTH_METHOD_READ: RpcMethod<
  acl.ACLAuthMethodGetRequest,
  acl.ACLAuthMethodResponse
> = {
  name: 'ACL.AuthMethodRead',
  request: acl.ACLAuthMethodGetRequest,
  reply: acl.ACLAuthMethodResponse,
  effect: {
    does: 'read secrets',
    object: ({ AuthMethodName }) => phrase('auth method', AuthMethodName),
    // Its settings may have the credentials with which the servers call the provider.
    hasSecrets: (_, { AuthMethod }) => AuthMethod !== null,
  },
  needs: READS,
};

export const ACL_AUTH_METHOD_LIST: RpcMethod<
  acl.ACLAuthMethodListRequest,
  acl.ACLAuthMethodListResponse
> = {
  name: 'ACL.AuthMethodList',
  request: acl.ACLAuthMethodListRequest,
  reply: acl.ACLAuthMethodListResponse,
  effect: ONLY_READS,
  needs: READS,
};

export const ACL_AUTH_METHOD_SET: RpcMethod<acl.ACLAuthMethodSetRequest, ACLAuthMethod> = {
  name: 'ACL.AuthMethodSet',
  request: acl.ACLAuthMethodSetRequest,
  reply: ACLAuthMethod,
  effect: { does: 'change', object: ({ AuthMethod }) => phrase('auth method', AuthMethod.Name) },
  needs: WRITES,
};

export const ACL_AUTH_METHOD_DELETE: RpcMethod<acl.ACLAuthMethodDeleteRequest, boolean> = {
  name: 'ACL.AuthMethodDelete',
  request: acl.ACLAuthMethodDeleteRequest,
  reply: bool,
  effect: { does: 'change', object: ({ AuthMethodName }) => phrase('auth method', AuthMethodName) },
  needs: WRITES,
};

/** Only the bearer token in the request is checked. */
export const ACL_LOGIN: RpcMethod<acl.ACLLoginRequest, ACLToken> = {
  name: 'ACL.Login',
  request: acl.ACLLoginRequest,
  reply: ACLToken,
  effect: {
    does: 'change',
    object: ({ Auth }) => Auth?.AuthMethod ?? '',
    loggedInAs: (token) => token,
  },
  needs: NOTHING,
};

/** Deletes the request's token. */
export const ACL_LOGOUT: RpcMethod<acl.ACLLogoutRequest, boolean> = {
  name: 'ACL.Logout',
  request: acl.ACLLogoutRequest,
  reply: bool,
  effect: { does: 'change', object: () => 'the token of the request' },
  needs: NOTHING,
};

/** Returns what the request's token may do. */
export const ACL_AUTHORIZE: RpcMethod<
  acl.RemoteACLAuthorizationRequest,
  readonly acl.ACLAuthorizationResponse[]
> = {
  name: 'ACL.Authorize',
  request: acl.RemoteACLAuthorizationRequest,
  reply: acl.ACLAuthorizationResponses,
  effect: ONLY_READS,
  needs: NOTHING,
};

/** Needs the right to read ACLs, unless the request is about the caller's own token. */
export const ACL_EXPLAIN: RpcMethod<acl.ACLExplainRequest, acl.ACLExplanation> = {
  name: 'ACL.Explain',
  request: acl.ACLExplainRequest,
  reply: acl.ACLExplanation,
  effect: ONLY_READS,
  needs: { rights: ({ AccessorID }) => (AccessorID === '' ? [] : [['acl:read']]) },
};

export const ACL_REPLICATION_STATUS: RpcMethod<DCSpecificRequest, acl.ACLReplicationStatus> = {
  name: 'ACL.ReplicationStatus',
  request: DCSpecificRequest,
  reply: acl.ACLReplicationStatus,
  effect: ONLY_READS,
  needs: NOTHING,
  // Replication runs on the leader, so only the leader has its status.
  routing: { to: 'leader', staleness: 'refused' },
};

function hasSecret(token: Pick<ACLToken, 'SecretID'> | null): boolean {
  return token !== null && token.SecretID !== HIDDEN_SECRET && token.SecretID !== '';
}
