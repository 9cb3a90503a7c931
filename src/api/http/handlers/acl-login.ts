/** Auth methods, binding rules, `/v1/acl/login` and `/v1/acl/logout`. */

import { ACLAuthMethod, ACLBindingRule } from '../../../model/acl.ts';
import { ACLLoginRequest } from '../../../model/acl-rpc.ts';
import * as method from '../../../rpc/methods/acl.ts';
import type { HttpContext } from '../context.ts';
import * as json from '../json/acl.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer, prefixedBadRequest } from '../message.ts';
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

const METHOD = '/v1/acl/auth-method/';
const RULE = '/v1/acl/binding-rule/';

const ROUTES: readonly AclRoute[] = [
  ['/v1/acl/auth-methods', { GET: authMethods }],
  ['/v1/acl/auth-method', { PUT: setAuthMethod }],
  [METHOD, { GET: authMethod, PUT: setAuthMethod, DELETE: deleteAuthMethod }],
  ['/v1/acl/binding-rules', { GET: bindingRules }],
  ['/v1/acl/binding-rule', { PUT: setBindingRule }],
  [RULE, { GET: bindingRule, PUT: setBindingRule, DELETE: deleteBindingRule }],
  ['/v1/acl/login', { POST: login }],
  ['/v1/acl/logout', { POST: logout }],
];

export const ACL_LOGIN_ROUTES: readonly Route<HttpContext>[] = ROUTES.map(aclRoute);

async function authMethods(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_AUTH_METHOD_LIST,
    request: ({ datacenter, options }) => ({ ...options, Datacenter: datacenter }),
    answer: shown(json.authMethodsJson, ({ AuthMethods }) => AuthMethods),
  });
}

async function authMethod(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const AuthMethodName = named(http, METHOD, 'auth method name');
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_AUTH_METHOD_READ,
    request: ({ datacenter, options }) => ({ ...options, Datacenter: datacenter, AuthMethodName }),
    answer: oneOrNone(json.authMethodJson, ({ AuthMethod }) => AuthMethod, 'not found'),
  });
}

async function setAuthMethod(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const given = await decoded(http, json.authMethodInput, 'AuthMethod');
  const name = rest(http.path, METHOD);
  if (name !== '' && given.Name !== '' && given.Name !== name) {
    throw prefixedBadRequest('AuthMethod Name in URL and payload do not match');
  }
  const AuthMethod = ACLAuthMethod.of({ ...given, Name: given.Name || name });
  const request = { ...written(http, context), AuthMethod };
  const answer = await context.rpc.call(method.ACL_AUTH_METHOD_SET, request, http.signal);
  return jsonAnswer(json.authMethodJson.text(answer));
}

async function deleteAuthMethod(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const AuthMethodName = named(http, METHOD, 'auth method name');
  const request = { ...written(http, context), AuthMethodName };
  await context.rpc.call(method.ACL_AUTH_METHOD_DELETE, request, http.signal);
  return jsonAnswer('true');
}

async function bindingRules(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_BINDING_RULE_LIST,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      AuthMethod: http.query.get('authmethod'),
    }),
    answer: shown(json.bindingRulesJson, ({ BindingRules }) => BindingRules),
  });
}

async function bindingRule(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const BindingRuleID = named(http, RULE, 'binding rule ID');
  return answerRead(http, context, {
    ...ACL_READ,
    method: method.ACL_BINDING_RULE_READ,
    request: ({ datacenter, options }) => ({ ...options, Datacenter: datacenter, BindingRuleID }),
    answer: oneOrNone(json.bindingRuleJson, ({ BindingRule }) => BindingRule, 'not found'),
  });
}

async function setBindingRule(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const given = await decoded(http, json.bindingRuleInput, 'BindingRule');
  const ID = idOf(http, RULE, given.ID, 'BindingRule');
  const request = { ...written(http, context), BindingRule: ACLBindingRule.of({ ...given, ID }) };
  const answer = await context.rpc.call(method.ACL_BINDING_RULE_SET, request, http.signal);
  return jsonAnswer(json.bindingRuleJson.text(answer));
}

async function deleteBindingRule(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const BindingRuleID = named(http, RULE, 'binding rule ID');
  const request = { ...written(http, context), BindingRuleID };
  await context.rpc.call(method.ACL_BINDING_RULE_DELETE, request, http.signal);
  return jsonAnswer('true');
}

/** Ignores the token of the request: only the bearer token in the body counts. */
async function login(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const Auth = await decoded(http, json.loginInput, 'request body');
  const { Datacenter } = written(http, context);
  const request = ACLLoginRequest.of({ Auth, Datacenter });
  const token = await context.rpc.call(method.ACL_LOGIN, request, http.signal);
  return jsonAnswer(json.tokenJson.text(token));
}

async function logout(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  await context.rpc.call(method.ACL_LOGOUT, written(http, context), http.signal);
  return jsonAnswer('true');
}
