/** `/v1/acl/…` and `/v1/agent/token/…`; profiling is not offered. */

import { agentTokenName } from '../../../acl/agent-tokens.ts';
import { ACL_DISABLED, ACL_NOT_FOUND, PERMISSION_DENIED } from '../../../acl/errors.ts';
import { RulesError } from '../../../acl/parse.ts';
import { withoutEmptyVariables } from '../../../acl/template-copies.ts';
import { translateRules } from '../../../acl/translate.ts';
import { textOf } from '../../../base/errors/text.ts';
import { ACLPolicy, ACLRole, ACLToken } from '../../../model/acl.ts';
import {
  ACLBootstrapRequest,
  ACLTokenGetRequest,
  type ACLTokenResponse,
  RemoteACLAuthorizationRequest,
} from '../../../model/acl-rpc.ts';
import { DCSpecificRequest } from '../../../model/blocks.ts';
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
import type { ReadOptions } from '../options.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import {
  ACL_READ,
  type AclRoute,
  aclRoute,
  decoded,
  idOf,
  named,
  oneOrNone,
  written,
} from './acl-common.ts';
import { rest } from './path.ts';

const QUESTIONS_MAX = 64;
const CLONE = '/clone';

const ROUTES: readonly AclRoute[] = [
  ['/v1/acl/bootstrap', { PUT: bootstrap }],
  ['/v1/acl/replication', { GET: replication }],
  ['/v1/acl/policies', { GET: policies }],
  ['/v1/acl/policy', { PUT: setPolicy }],
  ['/v1/acl/policy/', { GET: policyById, PUT: setPolicy, DELETE: deletePolicy }],
  ['/v1/acl/policy/name/', { GET: policyByName }],
  ['/v1/acl/roles', { GET: roles }],
  ['/v1/acl/role', { PUT: setRole }],
  ['/v1/acl/role/name/', { GET: roleByName }],
  ['/v1/acl/role/', { GET: roleById, PUT: setRole, DELETE: deleteRole }],
  ['/v1/acl/tokens', { GET: tokens }],
  ['/v1/acl/token', { PUT: setToken }],
  ['/v1/acl/token/self', { GET: ownToken }],
  ['/v1/acl/token/', { GET: tokenByAccessor, PUT: setToken, DELETE: deleteToken }],
  ['/v1/acl/rules/translate', { POST: translate }],
  ['/v1/acl/rules/translate/', { GET: translateToken }],
  ['/v1/internal/acl/authorize', { POST: authorize }],
  ['/v1/agent/token/', { PUT: setAgentToken }],
];

/** Profiles of Go programs do not exist here: returns 401 when ACLs are disabled, else 404. */
const PROFILES: Route<HttpContext> = {
  path: '/debug/pprof/',
  methods: ['GET', 'POST'],
  handler: missing,
};

export const ACL_ROUTES: readonly Route<HttpContext>[] = [...ROUTES.map(aclRoute), PROFILES];

async function missing(_: HttpRequest, { acls }: HttpContext): Promise<HttpAnswer> {
  throw acls === undefined ? new HttpError(401, ACL_DISABLED) : new HttpError(404, '');
}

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

async function replication(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const Datacenter = http.query.get('dc') || context.agent.own.datacenter;
  const request = DCSpecificRequest.of({ Datacenter });
  const status = await context.rpc.call(method.ACL_REPLICATION_STATUS, request, http.signal);
  return jsonAnswer(json.replicationJson.text(status));
}

async function policies(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_POLICY_LIST,
    request: ({ datacenter, options }) => ({ ...options, Datacenter: datacenter }),
    answer: shown(json.policiesJson, ({ Policies }) => Policies),
  });
}

async function policyById(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return readPolicy(http, context, named(http, '/v1/acl/policy/', 'policy ID'), '');
}

async function policyByName(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  // Consul's Go client escapes the name twice. No name contains a `%`.
  const name = named(http, '/v1/acl/policy/name/', 'policy Name').replace(/%2f/gi, '/');
  return readPolicy(http, context, '', name);
}

async function readPolicy(
  http: HttpRequest,
  context: HttpContext,
  PolicyID: string,
  PolicyName: string,
): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_POLICY_READ,
    request: ({ datacenter: Datacenter, options }) => ({
      ...options,
      Datacenter,
      PolicyID,
      PolicyName,
    }),
    answer: oneOrNone(json.policyJson, ({ Policy }) => Policy, 'no policy'),
  });
}

async function setPolicy(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const given = await decoded(http, json.policyInput, 'Policy');
  const ID = idOf(http, '/v1/acl/policy/', given.ID, 'Policy');
  const Policy = ACLPolicy.of({ ...given, ID });
  const request = { ...written(http, context), Policy };
  const policy = await context.rpc.call(method.ACL_POLICY_SET, request, http.signal);
  return jsonAnswer(json.policyJson.text(policy));
}

async function deletePolicy(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const PolicyID = named(http, '/v1/acl/policy/', 'policy ID');
  const request = { ...written(http, context), PolicyID };
  await context.rpc.call(method.ACL_POLICY_DELETE, request, http.signal);
  return jsonAnswer('true');
}

async function roles(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_ROLE_LIST,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      Policy: http.query.get('policy'),
    }),
    // A server cannot tell the stale read of another agent from that of a secondary that copies.
    answer: shown(json.rolesJson, ({ Roles }) => Roles?.map(withoutEmptyVariables) ?? null),
  });
}

async function roleById(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return readRole(http, context, named(http, '/v1/acl/role/', 'role ID'), '');
}

async function roleByName(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return readRole(http, context, '', named(http, '/v1/acl/role/name/', 'role Name'));
}

async function readRole(
  http: HttpRequest,
  context: HttpContext,
  RoleID: string,
  RoleName: string,
): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_ROLE_READ,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      RoleID,
      RoleName,
    }),
    answer: oneOrNone(json.roleJson, ({ Role }) => Role, 'not found'),
  });
}

async function setRole(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const given = await decoded(http, json.roleInput, 'Role');
  const Role = ACLRole.of({ ...given, ID: idOf(http, '/v1/acl/role/', given.ID, 'Role') });
  const request = { ...written(http, context), Role };
  const role = await context.rpc.call(method.ACL_ROLE_SET, request, http.signal);
  return jsonAnswer(json.roleJson.text(role));
}

async function deleteRole(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const RoleID = named(http, '/v1/acl/role/', 'role ID');
  const request = { ...written(http, context), RoleID };
  await context.rpc.call(method.ACL_ROLE_DELETE, request, http.signal);
  return jsonAnswer('true');
}

async function tokens(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_TOKEN_LIST,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      IncludeLocal: true,
      IncludeGlobal: true,
      Policy: http.query.get('policy'),
      Role: http.query.get('role'),
      AuthMethod: http.query.get('authmethod'),
      ServiceName: http.query.get('servicename'),
    }),
    answer: shown(json.tokensJson, ({ Tokens }) => Tokens),
  });
}

async function ownToken(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return readToken(http, context, ({ options }) => ({
    TokenID: options.Token,
    TokenIDType: 'secret',
  }));
}

/** `?expanded` (since Consul 1.12) adds the policies, roles and defaults that decide on rights. */
async function tokenByAccessor(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const TokenID = named(http, '/v1/acl/token/', 'token ID');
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
    answer: (reply, headers) => {
      // Servers of Consul before 1.12 return only the token.
      const output = reply.ResolvedByAgent === '' ? PLAIN_TOKEN : EXPANDED_TOKEN;
      return output(reply, headers);
    },
  });
}

const PLAIN_TOKEN = oneOrNone(json.tokenJson, ({ Token }: ACLTokenResponse) => Token, 'forbidden');
const EXPANDED_TOKEN = oneOrNone(
  json.expandedTokenJson,
  ({ Token, ...more }: ACLTokenResponse) => Token && { ...more, ...Token },
  'forbidden',
);

/** Creates a token when the path has no accessor ID. */
async function setToken(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const path = '/v1/acl/token/';
  const isNew = !http.path.startsWith(path);
  const clones = http.path.endsWith(CLONE);
  const given = await decoded(http, json.tokenInput, 'Token');
  const inPath = isNew ? '' : rest(http.path, path);
  const accessor = clones ? inPath.slice(0, -CLONE.length) : inPath;
  if (!isNew && !clones && given.AccessorID !== '' && given.AccessorID !== accessor) {
    throw prefixedBadRequest('Token Accessor ID in URL and payload do not match');
  }
  const token = ACLToken.of({ ...given, ...(!isNew && { AccessorID: accessor }) });
  const request = { ...written(http, context), ACLToken: token, Create: isNew || clones };
  const to = clones ? method.ACL_TOKEN_CLONE : method.ACL_TOKEN_SET;
  return jsonAnswer(json.tokenJson.text(await context.rpc.call(to, request, http.signal)));
}

async function deleteToken(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const TokenID = named(http, '/v1/acl/token/', 'token ID');
  const request = { ...written(http, context), TokenID };
  await context.rpc.call(method.ACL_TOKEN_DELETE, request, http.signal);
  return jsonAnswer('true');
}

async function translate(http: HttpRequest): Promise<HttpAnswer> {
  const rules = (await http.body()).toString('utf8');
  try {
    return textAnswer(200, translateRules(rules));
  } catch (error) {
    throw error instanceof RulesError ? prefixedBadRequest(error.message) : error;
  }
}

/** Translates the rules of a token from before Consul 1.4. */
async function translateToken(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const TokenID = named(http, '/v1/acl/rules/translate/', 'token ID');
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_TOKEN_READ,
    request: ({ datacenter: Datacenter, options }) =>
      ACLTokenGetRequest.of({
        ...options,
        MinQueryIndex: 0,
        Datacenter,
        TokenID,
        TokenIDType: 'accessor',
      }),
    answer: ({ Token }, headers) => {
      if (Token === null) throw new HttpError(403, ACL_NOT_FOUND);
      if (Token.Rules !== '') return textAnswer(200, translateRules(Token.Rules), headers);
      throw new HttpError(500, 'The specified token does not have any rules set');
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

async function setAgentToken(http: HttpRequest, { acls }: HttpContext): Promise<HttpAnswer> {
  const { Token } = await decoded(http, json.agentTokenInput, 'Request');
  const given = rest(http.path, '/v1/agent/token/');
  const name = agentTokenName(given);
  if (name === undefined) throw new HttpError(404, `Token ${JSON.stringify(given)} is unknown`);
  await acls?.tokens.change(name, Token);
  return emptyAnswer(200);
}
