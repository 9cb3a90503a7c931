/** Requests and responses of `ACL.*`. */

import {
  bool,
  bytes,
  durationText,
  list,
  pointer,
  slice,
  str,
  struct,
  type TypeOf,
  u32,
} from '../../wire/msgpack/schema.ts';
import { time } from '../../wire/msgpack/time.ts';
import { QueryMeta, QueryOptions, raftIndex, WriteRequest } from '../blocks.ts';
import { metadata } from '../limits/limits.ts';
import { field, optional, record, without } from '../record.ts';
import { ACLAuthMethod, ACLBindingRule, ACLPolicy, ACLRole, ACLToken } from './acl.ts';

export const ACLBootstrapRequest = struct(
  {
    /** Since Consul 1.15: the secret of the new token. */
    BootstrapSecret: str,
    Datacenter: str,
    ...QueryOptions.fields,
  },
  { omitEmpty: ['BootstrapSecret'] },
);
export type ACLBootstrapRequest = TypeOf<typeof ACLBootstrapRequest>;

export const ACLTokenSetRequest = struct({
  ACLToken,
  /** Whether the accessor ID is for a new token. */
  Create: bool,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLTokenSetRequest = TypeOf<typeof ACLTokenSetRequest>;

export const ACLTokenGetRequest = struct(
  {
    TokenID: str,
    /** `secret` or `accessor`. */
    TokenIDType: str,
    /** Since Consul 1.12: whether the response contains everything that the token links to. */
    Expanded: bool,
    Datacenter: str,
    ...QueryOptions.fields,
  },
  { omitEmpty: ['Expanded'] },
);
export type ACLTokenGetRequest = TypeOf<typeof ACLTokenGetRequest>;

/** Everything that decides about a token's rights, on the server that answers. */
const ExpandedTokenInfo = struct({
  /** Policies of the token and of its roles. Each identity is included as a policy. */
  ExpandedPolicies: slice(ACLPolicy),
  ExpandedRoles: slice(ACLRole),
  AgentACLDefaultPolicy: str,
  AgentACLDownPolicy: str,
  ResolvedByAgent: str,
});
export type ExpandedTokenInfo = TypeOf<typeof ExpandedTokenInfo>;

export const ACLTokenResponse = struct(
  {
    Token: pointer(ACLToken),
    Redacted: bool,
    SourceDatacenter: str,
    ...ExpandedTokenInfo.fields,
    ...QueryMeta.fields,
  },
  { omitEmpty: Object.keys(ExpandedTokenInfo.fields) as (keyof ExpandedTokenInfo)[] },
);
export type ACLTokenResponse = TypeOf<typeof ACLTokenResponse>;

export const ACLTokenDeleteRequest = struct({
  TokenID: str,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLTokenDeleteRequest = TypeOf<typeof ACLTokenDeleteRequest>;

export const ACLTokenListRequest = struct(
  {
    IncludeLocal: bool,
    IncludeGlobal: bool,
    Policy: str,
    Role: str,
    AuthMethod: str,
    /** Since Consul 1.17: only tokens with the rights of this service. */
    ServiceName: str,
    Datacenter: str,
    ...QueryOptions.fields,
  },
  { omitEmpty: ['ServiceName'] },
);
export type ACLTokenListRequest = TypeOf<typeof ACLTokenListRequest>;

/** Lists contain no rules. */
export const ACLTokenListStub = record('ACLTokenListStub', {
  ...without(ACLToken.fields, 'Type', 'Rules', 'ExpirationTTL'),
  SecretID: field(str, { since: '1.10' }),
  Legacy: optional(bool),
});
export type ACLTokenListStub = TypeOf<typeof ACLTokenListStub>;

export const ACLTokenListResponse = struct({
  Tokens: slice(ACLTokenListStub),
  ...QueryMeta.fields,
});
export type ACLTokenListResponse = TypeOf<typeof ACLTokenListResponse>;

export const ACLTokenBatchGetRequest = struct({
  AccessorIDs: slice(str),
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLTokenBatchGetRequest = TypeOf<typeof ACLTokenBatchGetRequest>;

export const ACLTokenBatchResponse = struct({
  Tokens: slice(ACLToken),
  Redacted: bool,
  Removed: bool,
  ...QueryMeta.fields,
});
export type ACLTokenBatchResponse = TypeOf<typeof ACLTokenBatchResponse>;

export const ACLPolicySetRequest = struct({
  Policy: ACLPolicy,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLPolicySetRequest = TypeOf<typeof ACLPolicySetRequest>;

export const ACLPolicyDeleteRequest = struct({
  PolicyID: str,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLPolicyDeleteRequest = TypeOf<typeof ACLPolicyDeleteRequest>;

/** By ID, or else by name. */
export const ACLPolicyGetRequest = struct({
  PolicyID: str,
  PolicyName: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLPolicyGetRequest = TypeOf<typeof ACLPolicyGetRequest>;

export const ACLPolicyResponse = struct({ Policy: pointer(ACLPolicy), ...QueryMeta.fields });
export type ACLPolicyResponse = TypeOf<typeof ACLPolicyResponse>;

export const ACLPolicyListRequest = struct({ Datacenter: str, ...QueryOptions.fields });
export type ACLPolicyListRequest = TypeOf<typeof ACLPolicyListRequest>;

export const ACLPolicyListStub = record('ACLPolicyListStub', {
  ...without(ACLPolicy.fields, 'Rules', 'Syntax'),
  Datacenters: slice(str),
});
export type ACLPolicyListStub = TypeOf<typeof ACLPolicyListStub>;

export const ACLPolicyListResponse = struct({
  Policies: slice(ACLPolicyListStub),
  ...QueryMeta.fields,
});
export type ACLPolicyListResponse = TypeOf<typeof ACLPolicyListResponse>;

export const ACLPolicyBatchGetRequest = struct({
  PolicyIDs: slice(str),
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLPolicyBatchGetRequest = TypeOf<typeof ACLPolicyBatchGetRequest>;

export const ACLPolicyBatchResponse = struct({ Policies: slice(ACLPolicy), ...QueryMeta.fields });
export type ACLPolicyBatchResponse = TypeOf<typeof ACLPolicyBatchResponse>;

export const ACLRoleSetRequest = struct({
  Role: ACLRole,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLRoleSetRequest = TypeOf<typeof ACLRoleSetRequest>;

export const ACLRoleDeleteRequest = struct({
  RoleID: str,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLRoleDeleteRequest = TypeOf<typeof ACLRoleDeleteRequest>;

/** By ID, or else by name. */
export const ACLRoleGetRequest = struct({
  RoleID: str,
  RoleName: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLRoleGetRequest = TypeOf<typeof ACLRoleGetRequest>;

export const ACLRoleResponse = struct({ Role: pointer(ACLRole), ...QueryMeta.fields });
export type ACLRoleResponse = TypeOf<typeof ACLRoleResponse>;

export const ACLRoleListRequest = struct({
  Policy: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLRoleListRequest = TypeOf<typeof ACLRoleListRequest>;

export const ACLRoleListResponse = struct({ Roles: slice(ACLRole), ...QueryMeta.fields });
export type ACLRoleListResponse = TypeOf<typeof ACLRoleListResponse>;

export const ACLRoleBatchGetRequest = struct({
  RoleIDs: slice(str),
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLRoleBatchGetRequest = TypeOf<typeof ACLRoleBatchGetRequest>;

export const ACLBindingRuleResponse = struct({
  BindingRule: pointer(ACLBindingRule),
  ...QueryMeta.fields,
});
export type ACLBindingRuleResponse = TypeOf<typeof ACLBindingRuleResponse>;

export const ACLBindingRuleGetRequest = struct({
  BindingRuleID: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLBindingRuleGetRequest = TypeOf<typeof ACLBindingRuleGetRequest>;

export const ACLBindingRuleListRequest = struct({
  AuthMethod: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLBindingRuleListRequest = TypeOf<typeof ACLBindingRuleListRequest>;

export const ACLBindingRuleListResponse = struct({
  BindingRules: slice(ACLBindingRule),
  ...QueryMeta.fields,
});
export type ACLBindingRuleListResponse = TypeOf<typeof ACLBindingRuleListResponse>;

export const ACLBindingRuleDeleteRequest = struct({
  BindingRuleID: str,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLBindingRuleDeleteRequest = TypeOf<typeof ACLBindingRuleDeleteRequest>;

export const ACLAuthMethodGetRequest = struct({
  AuthMethodName: str,
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLAuthMethodGetRequest = TypeOf<typeof ACLAuthMethodGetRequest>;

export const ACLAuthMethodResponse = struct({
  AuthMethod: pointer(ACLAuthMethod),
  ...QueryMeta.fields,
});
export type ACLAuthMethodResponse = TypeOf<typeof ACLAuthMethodResponse>;

export const ACLAuthMethodListRequest = struct({ Datacenter: str, ...QueryOptions.fields });
export type ACLAuthMethodListRequest = TypeOf<typeof ACLAuthMethodListRequest>;

export const ACLAuthMethodListStub = record('ACLAuthMethodListStub', {
  ...without(ACLAuthMethod.fields, 'Config'),
  MaxTokenTTL: field(durationText, { since: '1.10', jsonBefore: 'Name' }),
  TokenLocality: field(str, { since: '1.10' }),
});
export type ACLAuthMethodListStub = TypeOf<typeof ACLAuthMethodListStub>;

export const ACLAuthMethodListResponse = struct({
  AuthMethods: slice(ACLAuthMethodListStub),
  ...QueryMeta.fields,
});
export type ACLAuthMethodListResponse = TypeOf<typeof ACLAuthMethodListResponse>;

export const ACLAuthMethodDeleteRequest = struct({
  AuthMethodName: str,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLAuthMethodDeleteRequest = TypeOf<typeof ACLAuthMethodDeleteRequest>;

export const ACLBindingRuleSetRequest = struct({
  BindingRule: ACLBindingRule,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLBindingRuleSetRequest = TypeOf<typeof ACLBindingRuleSetRequest>;

export const ACLAuthMethodSetRequest = struct({
  AuthMethod: ACLAuthMethod,
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLAuthMethodSetRequest = TypeOf<typeof ACLAuthMethodSetRequest>;

export const ACLLoginParams = struct({ AuthMethod: str, BearerToken: str, Meta: metadata });
export type ACLLoginParams = TypeOf<typeof ACLLoginParams>;

export const ACLLoginRequest = struct({
  Auth: pointer(ACLLoginParams),
  Datacenter: str,
  ...WriteRequest.fields,
});
export type ACLLoginRequest = TypeOf<typeof ACLLoginRequest>;

export const ACLLogoutRequest = struct({ Datacenter: str, ...WriteRequest.fields });
export type ACLLogoutRequest = TypeOf<typeof ACLLogoutRequest>;

const ACL_QUESTION = { Resource: str, Segment: optional(str), Access: str };

/** One permission to check with `ACL.Authorize`. */
export const ACLAuthorizationRequest = record('ACLAuthorizationRequest', ACL_QUESTION, {
  unknownKeys: 'refuse values',
});
export type ACLAuthorizationRequest = TypeOf<typeof ACLAuthorizationRequest>;

export const ACLAuthorizationResponse = record('ACLAuthorizationResponse', {
  ...ACL_QUESTION,
  Allow: bool,
});
export type ACLAuthorizationResponse = TypeOf<typeof ACLAuthorizationResponse>;
export const ACLAuthorizationResponses = list(ACLAuthorizationResponse);

export const RemoteACLAuthorizationRequest = struct({
  Datacenter: str,
  Requests: slice(ACLAuthorizationRequest),
  ...QueryOptions.fields,
});
export type RemoteACLAuthorizationRequest = TypeOf<typeof RemoteACLAuthorizationRequest>;

/** An access right, with a name if the resource has names. */
const ACLQuestion = struct({ Right: str, Name: str });

/** Asks why a token is or is not allowed to do something. Not part of Consul. */
export const ACLExplainRequest = struct({
  /** Accessor ID of the token; `''`: the token of the request itself. */
  AccessorID: str,
  /** The RPC method to explain; `''`: only `Questions` are checked. */
  Method: str,
  /** The request body for the method; nil: a request about `Name`. */
  Body: bytes,
  Name: str,
  Questions: slice(ACLQuestion),
  Datacenter: str,
  ...QueryOptions.fields,
});
export type ACLExplainRequest = TypeOf<typeof ACLExplainRequest>;

export const ACLReason = struct({
  Right: str,
  Name: str,
  Allowed: bool,
  /** Where the deciding rule comes from. */
  Source: str,
  Rule: str,
  /** A rule that would allow what was refused. */
  Remedy: str,
});
export type ACLReason = TypeOf<typeof ACLReason>;

export const ACLExplanation = struct({
  AccessorID: str,
  Description: str,
  Refused: bool,
  Reasons: slice(ACLReason),
  /** Number of further refusals: on names that the caller may not see, or too many to list. */
  Unnamed: u32,
  ...QueryMeta.fields,
});
export type ACLExplanation = TypeOf<typeof ACLExplanation>;

export const ACLReplicationStatus = record('ACLReplicationStatus', {
  Enabled: bool,
  Running: bool,
  SourceDatacenter: str,
  ReplicationType: str,
  ReplicatedIndex: raftIndex,
  ReplicatedRoleIndex: raftIndex,
  ReplicatedTokenIndex: raftIndex,
  LastSuccess: time,
  LastError: time,
  /** Since Consul 1.11, whose agents always send it. */
  LastErrorMessage: optional(str),
});
export type ACLReplicationStatus = TypeOf<typeof ACLReplicationStatus>;
