/** ACL objects in bodies and answers. */

import {
  ACLAuthMethod,
  ACLBindingRule,
  ACLPolicy,
  ACLRole,
  ACLTemplateVariables,
  ACLToken,
} from '../../../model/acl/acl.ts';
import {
  ACLAuthMethodListStub,
  ACLAuthorizationRequest,
  ACLAuthorizationResponse,
  ACLPolicyListStub,
  ACLReplicationStatus,
  ACLTokenListStub,
  type ExpandedTokenInfo,
} from '../../../model/acl/rpc.ts';
import * as input from '../../../model/json/input.ts';
import * as output from '../../../model/json/output.ts';
import { inputOf } from '../../../model/json/record-input.ts';
import { jsonFields, jsonOf } from '../../../model/json/record-output.ts';
import type { MsgpackAny } from '../../../wire/msgpack/reader.ts';

export const tokenJson = jsonOf(ACLToken);
/** Clients of the older API read the secret from `ID`. */
export const bootstrapJson = output.object<ACLToken & { readonly ID: string }>({
  ID: output.str,
  ...jsonFields(ACLToken),
});
export const tokensJson = output.sequence(jsonOf(ACLTokenListStub));
export const policyJson = jsonOf(ACLPolicy);
export const policiesJson = output.list(jsonOf(ACLPolicyListStub));
export const roleJson = jsonOf(ACLRole);
export const rolesJson = output.list(roleJson);
export const bindingRuleJson = jsonOf(ACLBindingRule);
export const bindingRulesJson = output.list(bindingRuleJson);
export const authMethodsJson = output.list(jsonOf(ACLAuthMethodListStub));
export const authorizationsJson = output.list(jsonOf(ACLAuthorizationResponse));
export const replicationJson = jsonOf(ACLReplicationStatus);

/** Fields of Consul Enterprise, which are always `null` in the open source edition. */
const NO_NAMESPACE = { NamespaceDefaultPolicyIDs: null, NamespaceDefaultRoleIDs: null } as const;
type Expanded = ACLToken & ExpandedTokenInfo & typeof NO_NAMESPACE;

/** A token with everything that decides about its rights. */
export const expandedTokenJson: output.JsonOutput<ACLToken & ExpandedTokenInfo> = output.via(
  (token: ACLToken & ExpandedTokenInfo): Expanded => ({ ...token, ...NO_NAMESPACE }),
  output.object<Expanded>({
    ...jsonFields(ACLToken),
    ExpandedPolicies: output.list(policyJson, 'null'),
    ExpandedRoles: output.list(roleJson, 'null'),
    NamespaceDefaultPolicyIDs: output.nullable(output.str),
    NamespaceDefaultRoleIDs: output.nullable(output.str),
    AgentACLDefaultPolicy: output.str,
    AgentACLDownPolicy: output.str,
    ResolvedByAgent: output.str,
  }),
);

export const authMethodJson = output.object<ACLAuthMethod>({
  ...jsonFields(ACLAuthMethod),
  Config: output.via((config: ACLAuthMethod['Config']) => texts(config), output.any),
});

/** Consul's servers send the texts in this value as bytes. */
function texts(value: MsgpackAny): MsgpackAny {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('utf8');
  if (Array.isArray(value)) return (value as readonly MsgpackAny[]).map(texts);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, texts(one)]));
}

export const tokenInput = inputOf(ACLToken);
export const policyInput = inputOf(ACLPolicy);
export const roleInput = inputOf(ACLRole);
export const authMethodInput = inputOf(ACLAuthMethod);
export const templateVariablesInput = inputOf(ACLTemplateVariables);
export const bindingRuleInput = inputOf(ACLBindingRule);

export const bootstrapInput = input.object(
  { BootstrapSecret: input.str },
  { name: 'BootstrapRequest', unknown: 'refuse values' },
);

export const loginInput = input.object(
  { AuthMethod: input.str, BearerToken: input.str, Meta: input.map(input.str) },
  { name: 'ACLLoginParams', unknown: 'refuse' },
);

export const questionsInput = input.list(inputOf(ACLAuthorizationRequest));

export const agentTokenInput = input.object(
  { Token: input.str },
  { name: 'AgentToken', unknown: 'refuse values' },
);
