/** `/v1/agent/…`: the agent itself and its gossip pools. */

import { CONSUL_VERSION } from '../../../base/version.ts';
import type { ObjectShape } from '../../../model/filter/fields.ts';
import { compileFilter } from '../../../model/filter/filter.ts';
import { list, str } from '../../../model/json/output.ts';
import type { HttpContext } from '../context.ts';
import { memberFields, memberJson, type ShownMember, selfText } from '../json/agent-objects.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import type { Route } from '../router.ts';
import { rest } from './path.ts';

const membersJson = list(memberJson);

const NUMBER = { kind: 'number' } as const;
const TEXT = { kind: 'string' } as const;
const MEMBER_FIELDS: ObjectShape = {
  kind: 'object',
  fields: {
    Name: TEXT,
    Addr: TEXT,
    Port: NUMBER,
    Tags: { kind: 'map', value: TEXT },
    Status: NUMBER,
    ProtocolMin: NUMBER,
    ProtocolMax: NUMBER,
    ProtocolCur: NUMBER,
    DelegateMin: NUMBER,
    DelegateMax: NUMBER,
    DelegateCur: NUMBER,
  },
};

export const AGENT_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/agent/self', methods: ['GET'], handler: self },
  { path: '/v1/agent/version', methods: ['GET'], handler: version },
  { path: '/v1/agent/members', methods: ['GET'], handler: members },
  { path: '/v1/agent/join/', methods: ['PUT'], handler: join },
  { path: '/v1/agent/leave', methods: ['PUT'], handler: leave },
  { path: '/v1/agent/force-leave/', methods: ['PUT'], handler: forceLeave },
  { path: '/v1/agent/reload', methods: ['PUT'], handler: reload },
];

async function self(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  return jsonAnswer(selfText(await agent.self(), agent.own, CONSUL_VERSION));
}

/** Since Consul 1.12. Returns the Consul version that this program reports everywhere. */
async function version(): Promise<HttpAnswer> {
  return jsonAnswer(
    `{"SHA":"","BuildDate":"1970-01-01T00:00:01Z","HumanVersion":${str.text(CONSUL_VERSION)},"FIPS":""}`,
  );
}

async function members({ query }: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  const wan = query.get('wan') !== '';
  const segment = query.get('segment');
  if (wan && segment !== '' && segment !== '_all') {
    throw badRequest('Cannot provide a segment with wan=true');
  }
  if (segment !== '' && segment !== '_all') {
    throw new Error('Network segments are not supported in this version of Consul');
  }
  // As in Consul 1.16.
  const passes = compileFilter<ShownMember>(query.get('filter'), MEMBER_FIELDS);
  const shown = agent.members(wan ? 'wan' : 'lan').map(memberFields);
  return jsonAnswer(membersJson.text(shown.filter(passes)));
}

async function join(http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  const address = rest(http.path, '/v1/agent/join/');
  await agent.join(http.query.get('wan') === '' ? 'lan' : 'wan', [address]);
  return emptyAnswer();
}

async function leave(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  await agent.leave();
  return emptyAnswer();
}

async function forceLeave(http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  const node = rest(http.path, '/v1/agent/force-leave/');
  const pools = http.query.has('wan') ? 'wan' : 'both';
  await agent.forceLeave(node, http.query.has('prune') ? 'prune' : 'leave', pools);
  return emptyAnswer();
}

async function reload(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  await agent.reload();
  return emptyAnswer();
}
