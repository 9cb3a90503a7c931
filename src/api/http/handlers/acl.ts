/** `/v1/acl/…` and `/v1/agent/token/…`; profiling is not offered. */

import { agentTokenName } from '../../../acl/agent-tokens.ts';
import { isDiagnosisToken } from '../../../acl/diagnosis.ts';
import { ACL_NOT_FOUND, PERMISSION_DENIED } from '../../../acl/errors.ts';
import { isKnownCaller } from '../../../acl/known-caller.ts';
import { withoutEmptyVariables } from '../../../acl/template-copies.ts';
import { textOf } from '../../../base/errors/text.ts';
import { ACLPolicy, ACLRole, ACLToken } from '../../../model/acl/acl.ts';
import {
  ACLBootstrapRequest,
  ACLTokenGetRequest,
  RemoteACLAuthorizationRequest,
} from '../../../model/acl/rpc.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import * as method from '../../../rpc/methods/acl.ts';
import type { HttpContext } from '../context.ts';
import * as json from '../json/acl.ts';
import {
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
  textAnswer,
} from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { datacenterOf, type ReadOptions, requestToken, written } from '../options.ts';
import { DC, flag, READ, text } from '../parameters.ts';
import { call, read, TRUE } from '../plain-operations.ts';
import { answerRead } from '../read.ts';
import { changesNamed } from '../request-trace.ts';
import { everywhere, onNode } from '../rights.ts';
import { ACL_READ, decoded, idOf, requireAcls, undecodable } from './acl-common.ts';

const QUESTIONS_MAX = 64;
const NO_TOKEN_ID = 'Bad request: Missing token ID';
const BY_POLICY = { policy: text('Only those with the policy of this ID.') };
const TOKEN_WRITE = {
  rpc: method.ACL_TOKEN_SET,
  body: json.tokenInput,
  unreadable: undecodable('Token'),
  reply: json.tokenJson,
};

const PROFILE: Operation = {
  says: 'Profiles of Go programs do not exist here.',
  lacking: true,
  effect: ONLY_READS,
  rights: { ...everywhere('operator:read'), silent: true },
  check: requireAcls,
  handler: () => emptyAnswer(404),
};

export const ACL_ROUTES = [
  ...routesOf(
    {
      'PUT /v1/acl/bootstrap': {
        says: 'Creates the first management token.',
        rpc: method.ACL_BOOTSTRAP_TOKENS,
        body: json.bootstrapInput,
        reply: json.bootstrapJson,
        handler: bootstrap,
      },
      'GET /v1/acl/replication': call({
        says: 'Shows the state of ACL replication.',
        rpc: method.ACL_REPLICATION_STATUS,
        fields: ({ http, context }) =>
          DCSpecificRequest.of({ Datacenter: datacenterOf(http, context.agent) }),
        reply: json.replicationJson,
      }),
      'GET /v1/acl/policies': read({
        ...ACL_READ,
        says: 'Lists the policies.',
        rpc: method.ACL_POLICY_LIST,
        fields: () => ({}),
        reply: json.policiesJson,
        shows: ({ Policies }) => Policies,
      }),
      'PUT /v1/acl/policy': setPolicy('Creates a policy.'),
      'GET /v1/acl/policy/{id}': readPolicy('ID', (PolicyID) => ({ PolicyID, PolicyName: '' })),
      'PUT /v1/acl/policy/{id}': setPolicy('Replaces a policy.'),
      'DELETE /v1/acl/policy/{id}': call({
        says: 'Deletes a policy.',
        unnamed: 'Bad request: Missing policy ID',
        rpc: method.ACL_POLICY_DELETE,
        fields: ({ name }) => ({ PolicyID: name }),
        reply: TRUE,
      }),
      // Consul's Go client escapes the name twice. No name contains a `%`.
      'GET /v1/acl/policy/name/{name}': readPolicy('Name', (name) => ({
        PolicyID: '',
        PolicyName: name.replace(/%2f/gi, '/'),
      })),
      'GET /v1/acl/roles': read({
        ...ACL_READ,
        says: 'Lists the roles.',
        parameters: BY_POLICY,
        rpc: method.ACL_ROLE_LIST,
        fields: ({ http }) => ({ Policy: http.query.get('policy') }),
        reply: json.rolesJson,
        // A server cannot tell the stale read of another agent from that of a secondary that copies.
        shows: ({ Roles }) => Roles?.map(withoutEmptyVariables) ?? null,
      }),
      'PUT /v1/acl/role': setRole('Creates a role.'),
      'GET /v1/acl/role/name/{name}': readRole('Name', (RoleName) => ({ RoleID: '', RoleName })),
      'GET /v1/acl/role/{id}': readRole('ID', (RoleID) => ({ RoleID, RoleName: '' })),
      'PUT /v1/acl/role/{id}': setRole('Replaces a role.'),
      'DELETE /v1/acl/role/{id}': call({
        says: 'Deletes a role.',
        unnamed: 'Bad request: Missing role ID',
        rpc: method.ACL_ROLE_DELETE,
        fields: ({ name }) => ({ RoleID: name }),
        reply: TRUE,
      }),
      'GET /v1/acl/tokens': read({
        ...ACL_READ,
        says: 'Lists the tokens.',
        parameters: {
          ...BY_POLICY,
          role: text('Only those with the role of this ID.'),
          authmethod: text('Only those from logins with this auth method.'),
          servicename: text('Only those with the identity of this service.'),
        },
        rpc: method.ACL_TOKEN_LIST,
        fields: ({ http: { query } }) => ({
          IncludeLocal: true,
          IncludeGlobal: true,
          Policy: query.get('policy'),
          Role: query.get('role'),
          AuthMethod: query.get('authmethod'),
          ServiceName: query.get('servicename'),
        }),
        reply: json.tokensJson,
        shows: ({ Tokens }) => Tokens,
      }),
      'PUT /v1/acl/token': call({
        ...TOKEN_WRITE,
        says: 'Creates a token.',
        fields: ({ body }) => ({ ACLToken: ACLToken.of(body), Create: true }),
      }),
      'GET /v1/acl/token/self': {
        says: 'Shows the token of the request.',
        parameters: READ,
        rpc: method.ACL_TOKEN_READ,
        reply: json.tokenJson,
        handler: ownToken,
      },
      'GET /v1/acl/token/{accessor}': {
        says: 'Shows a token.',
        parameters: { ...READ, expanded: flag('Add its policies and roles, and the defaults.') },
        unnamed: NO_TOKEN_ID,
        rpc: method.ACL_TOKEN_READ,
        reply: [json.tokenJson, json.expandedTokenJson],
        handler: tokenByAccessor,
      },
      'PUT /v1/acl/token/{accessor}': call({
        ...TOKEN_WRITE,
        says: 'Replaces a token.',
        fields: ({ body, name }) => {
          if (body.AccessorID !== '' && body.AccessorID !== name) {
            throw prefixedBadRequest('Token Accessor ID in URL and payload do not match');
          }
          return { ACLToken: ACLToken.of({ ...body, AccessorID: name }), Create: false };
        },
      }),
      'PUT /v1/acl/token/{accessor}/clone': call({
        ...TOKEN_WRITE,
        says: 'Creates a token with the rights of another one.',
        rpc: method.ACL_TOKEN_CLONE,
        fields: ({ body, name }) => ({
          ACLToken: ACLToken.of({ ...body, AccessorID: name }),
          Create: true,
        }),
      }),
      'DELETE /v1/acl/token/{accessor}': call({
        says: 'Deletes a token.',
        unnamed: NO_TOKEN_ID,
        rpc: method.ACL_TOKEN_DELETE,
        fields: ({ name }) => ({ TokenID: name }),
        reply: TRUE,
      }),
      'POST /v1/internal/acl/authorize': {
        says: 'Checks up to 64 rights of the token.',
        parameters: DC,
        rpc: method.ACL_AUTHORIZE,
        body: json.questionsInput,
        reply: json.authorizationsJson,
        handler: authorize,
      },
      'PUT /v1/agent/token/{kind}': {
        says: 'Sets a token of the agent.',
        effect: changesNamed('the token of this agent:'),
        rights: onNode('agent:write'),
        body: json.agentTokenInput,
        handler: setAgentToken,
      },
    },
    { check: requireAcls },
  ),
  ...routesOf({ 'GET /debug/pprof/{profile}': PROFILE, 'POST /debug/pprof/{profile}': PROFILE }),
];

async function bootstrap(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const hasBody = (await http.body()).length > 0;
  const given = hasBody ? await decoded(http, json.bootstrapInput, 'Request') : {};
  const { datacenter: Datacenter } = context.agent.own;
  const request = ACLBootstrapRequest.of({ ...given, Datacenter });
  try {
    const token = await context.rpc.call(method.ACL_BOOTSTRAP_TOKENS, request, http.signal);
    return jsonAnswer(json.bootstrapJson.text({ ...token, ID: token.SecretID }));
  } catch (error) {
    const text = textOf(error);
    if (!text.includes('ACL bootstrap no longer allowed')) throw error;
    throw new HttpError(403, `${PERMISSION_DENIED}: ${text}`);
  }
}

function readPolicy(by: string, which: (name: string) => { PolicyID: string; PolicyName: string }) {
  return read({
    ...ACL_READ,
    says: `Shows a policy by its ${by === 'ID' ? by : 'name'}.`,
    unnamed: `Bad request: Missing policy ${by}`,
    rpc: method.ACL_POLICY_READ,
    fields: ({ name }) => which(name),
    reply: json.policyJson,
    shows: ({ Policy }) => Policy ?? undefined,
    none: (_, headers) =>
      textAnswer(404, `Requested policy does not exist: ${ACL_NOT_FOUND}`, headers),
  });
}

function setPolicy(says: string) {
  return call({
    says,
    rpc: method.ACL_POLICY_SET,
    body: json.policyInput,
    unreadable: undecodable('Policy'),
    fields: ({ body, name }) => ({
      Policy: ACLPolicy.of({ ...body, ID: idOf(name, body.ID, 'Policy') }),
    }),
    reply: json.policyJson,
  });
}

function readRole(by: string, which: (name: string) => { RoleID: string; RoleName: string }) {
  return read({
    ...ACL_READ,
    says: `Shows a role by its ${by === 'ID' ? by : 'name'}.`,
    unnamed: `Bad request: Missing role ${by}`,
    rpc: method.ACL_ROLE_READ,
    fields: ({ name }) => which(name),
    reply: json.roleJson,
    shows: ({ Role }) => Role ?? undefined,
  });
}

function setRole(says: string) {
  return call({
    says,
    rpc: method.ACL_ROLE_SET,
    body: json.roleInput,
    unreadable: undecodable('Role'),
    fields: ({ body, name }) => ({
      Role: ACLRole.of({ ...body, ID: idOf(name, body.ID, 'Role') }),
    }),
    reply: json.roleJson,
  });
}

async function ownToken(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const SecretID = requestToken(http);
  if (context.acls !== undefined && isDiagnosisToken(SecretID)) {
    // It is stored nowhere, and the page must log in with it also while no server answers.
    if (!isKnownCaller(SecretID, await context.acls.resolve(SecretID))) {
      throw new HttpError(403, ACL_NOT_FOUND);
    }
    const token = ACLToken.of({
      SecretID,
      Description: 'Diagnosis: reads no keys, changes nothing',
    });
    return jsonAnswer(json.tokenJson.text(token));
  }
  return readToken(http, context, ({ options }) => ({
    TokenID: options.Token,
    TokenIDType: 'secret',
  }));
}

async function tokenByAccessor(
  http: HttpRequest,
  context: HttpContext,
  TokenID: string,
): Promise<HttpAnswer> {
  const Expanded = http.query.has('expanded');
  return readToken(http, context, () => ({ TokenID, TokenIDType: 'accessor', Expanded }));
}

type TokenQuestion = Pick<ACLTokenGetRequest, 'TokenID' | 'TokenIDType' | 'Expanded'>;

async function readToken(
  http: HttpRequest,
  context: HttpContext,
  which: (read: ReadOptions) => Partial<TokenQuestion>,
): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_TOKEN_READ,
    request: (read) =>
      ACLTokenGetRequest.of({ ...read.options, Datacenter: read.datacenter, ...which(read) }),
    answer: ({ Token, ...more }, headers) => {
      if (Token === null) return textAnswer(403, ACL_NOT_FOUND, headers);
      // Servers of Consul before 1.12 return only the token.
      if (more.ResolvedByAgent === '') return jsonAnswer(json.tokenJson.text(Token), headers);
      return jsonAnswer(json.expandedTokenJson.text({ ...more, ...Token }), headers);
    },
  });
}

async function authorize(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const Requests = (await decoded(http, json.questionsInput, 'Request')) ?? [];
  if (Requests.length > QUESTIONS_MAX) {
    throw prefixedBadRequest(
      `Refusing to process more than ${QUESTIONS_MAX} authorizations at once`,
    );
  }
  const { Datacenter, Token } = written(http, context);
  const request = RemoteACLAuthorizationRequest.of({ Datacenter, Token, Requests });
  try {
    const answers = await context.rpc.call(method.ACL_AUTHORIZE, request, http.signal);
    return jsonAnswer(json.authorizationsJson.text(answers));
  } catch (error) {
    const text = textOf(error);
    if (/^Invalid (ACL resource|access level)/.test(text)) throw prefixedBadRequest(text);
    throw error;
  }
}

async function setAgentToken(
  http: HttpRequest,
  { acls }: HttpContext,
  given: string,
): Promise<HttpAnswer> {
  const { Token } = await decoded(http, json.agentTokenInput, 'Request');
  const name = agentTokenName(given);
  if (name === undefined) throw new HttpError(404, `Token ${JSON.stringify(given)} is unknown`);
  await acls?.tokens.change(name, Token);
  return emptyAnswer(200);
}
