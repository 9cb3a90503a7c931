/** `/v1/session/…` */

import { jsonString } from '../../../base/text/json-escape.ts';
import { SERF_HEALTH_CHECK_ID } from '../../../model/health-check.ts';
import { sequence } from '../../../model/json/output.ts';
import { Session } from '../../../model/session.ts';
import * as method from '../../../rpc/methods/session.ts';
import { isEmpty } from '../../../wire/msgpack/sequence.ts';
import type { HttpContext } from '../context.ts';
import { type SessionCreate, sessionCreateInput } from '../json/bodies.ts';
import { sessionJson } from '../json/objects.ts';
import {
  badRequest,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { readOptions, refuseNamespace, requestToken } from '../options.ts';
import { answerRead, shown, withDefaultToken } from '../read.ts';
import type { Route } from '../router.ts';
import { decodedText } from './body.ts';
import { rest } from './path.ts';

const sessionsJson = sequence(sessionJson);
const SESSION_READ = { failedMeta: 'none', consistency: 'none', cached: 'none' } as const;

export const SESSION_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/session/create', methods: ['PUT'], handler: create },
  { path: '/v1/session/destroy/', methods: ['PUT'], handler: destroy },
  { path: '/v1/session/renew/', methods: ['PUT'], handler: renew },
  { path: '/v1/session/info/', methods: ['GET'], handler: info },
  { path: '/v1/session/node/', methods: ['GET'], handler: ofNode },
  { path: '/v1/session/list', methods: ['GET'], handler: all },
];

async function create(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const text = (await http.body()).toString('utf8');
  const body = text === '' ? sessionCreateInput.zero() : decodedText(text, sessionCreateInput);
  const id = await context.rpc.call(
    method.SESSION_APPLY,
    {
      Datacenter: http.query.get('dc') || body.Datacenter || context.agent.own.datacenter,
      Op: 'create',
      Session: sessionOf(body, context.agent.own.node),
      Token: requestToken(http) || context.agent.defaultToken(),
    },
    http.signal,
  );
  return jsonAnswer(`{"ID":${jsonString(id)}}`);
}

function sessionOf({ Datacenter: _, ...body }: SessionCreate, ownNode: string): Session {
  return Session.of({
    ...body,
    ...{ ID: '', CreateIndex: 0, ModifyIndex: 0 },
    Node: body.Node ?? ownNode,
    Behavior: body.Behavior || 'release',
    ...boundTo(body),
  });
}

/**
 * `Checks` is the older name of `NodeChecks`, and a session is bound to the checks of both. Each
 * defaults to the node's own health check. If a client sends one of them empty, both are empty.
 */
function boundTo({
  NodeChecks,
  Checks,
}: Omit<SessionCreate, 'Datacenter'>): Pick<Session, 'NodeChecks' | 'Checks'> {
  const own = [SERF_HEALTH_CHECK_ID];
  const newer = NodeChecks === undefined ? own : NodeChecks;
  const older = (Checks === undefined ? own : Checks) ?? [];
  if (older.length === 0) return { NodeChecks: [], Checks: null };
  const same = older.length === 1 && older[0] === SERF_HEALTH_CHECK_ID;
  return { NodeChecks: newer, Checks: same || (newer ?? []).length === 0 ? null : older };
}

async function destroy(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const id = sessionId(http, '/v1/session/destroy/');
  await context.rpc.call(
    method.SESSION_APPLY,
    {
      Datacenter: http.query.get('dc') || context.agent.own.datacenter,
      Op: 'destroy',
      Session: Session.of({ ID: id }),
      Token: requestToken(http) || context.agent.defaultToken(),
    },
    http.signal,
  );
  return jsonAnswer('true');
}

async function renew(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const id = sessionId(http, '/v1/session/renew/');
  const { datacenter, options } = withDefaultToken(readOptions(http, context.agent.own), context);
  const { Sessions } = await context.rpc.call(
    method.SESSION_RENEW,
    { ...options, Datacenter: datacenter, SessionID: id, Session: '' },
    http.signal,
  );
  if (Sessions === null || isEmpty(Sessions)) {
    throw new HttpError(404, `Session id '${id}' not found`);
  }
  return jsonAnswer(sessionsJson.text(Sessions));
}

async function info(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  return answerRead(http, context, {
    ...SESSION_READ,
    failedMeta: 'sent',
    method: method.SESSION_GET,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      SessionID: sessionId(http, '/v1/session/info/'),
      Session: '',
    }),
    answer: shown(sessionsJson, (reply) => reply.Sessions),
  });
}

async function ofNode(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  const node = rest(http.path, '/v1/session/node/');
  return answerRead(http, context, {
    ...SESSION_READ,
    method: method.SESSION_NODE_SESSIONS,
    request: ({ datacenter, options }) => {
      if (node === '') throw badRequest('Missing node name');
      return { ...options, Datacenter: datacenter, Node: node };
    },
    answer: shown(sessionsJson, (reply) => reply.Sessions),
  });
}

async function all(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  refuseNamespace(http);
  return answerRead(http, context, {
    ...SESSION_READ,
    method: method.SESSION_LIST,
    request: ({ datacenter, options }) => ({
      ...options,
      Datacenter: datacenter,
      SessionID: '',
      Session: '',
    }),
    answer: shown(sessionsJson, (reply) => reply.Sessions),
  });
}

function sessionId(http: HttpRequest, prefix: string): string {
  const id = rest(http.path, prefix);
  if (id === '') throw badRequest('Missing session');
  return id;
}
