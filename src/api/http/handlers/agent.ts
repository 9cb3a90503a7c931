/** `/v1/agent/…`: the agent itself and its gossip pools. */

import { CONSUL_VERSION } from '../../../base/version.ts';
import type { ObjectShape } from '../../../model/filter/fields.ts';
import { anyObject, list, str } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import type { HttpContext } from '../context.ts';
import { filterRows } from '../filtered-rows.ts';
import {
  memberFields,
  memberJson,
  type ShownMember,
  selfJson,
  selfText,
} from '../json/agent-objects.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  type HttpRequest,
  jsonAnswer,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { flag, LIST_FILTER, text } from '../parameters.ts';
import { changesNamed } from '../request-trace.ts';
import { everywhere, NO_RIGHTS, onNode, type Rights } from '../rights.ts';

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

const WAN = text('With any value: the WAN pool.');

const SEES_MEMBERS: Rights = {
  says: 'node:read on each member',
  seen: ({ agent }, may) => ({
    agent: {
      ...agent,
      members: (pool) => agent.members(pool).filter(({ name }) => may.allows('node:read', name)),
    },
  }),
};

export const AGENT_ROUTES = routesOf(
  {
    'GET /v1/agent/self': {
      says: 'Shows the settings and the state of the agent.',
      effect: ONLY_READS,
      rights: onNode('agent:read'),
      reply: selfJson,
      handler: self,
    },
    'GET /v1/agent/version': {
      says: 'Shows the version of Consul that the agent reports.',
      effect: ONLY_READS,
      rights: NO_RIGHTS,
      reply: anyObject,
      handler: version,
    },
    'GET /v1/agent/members': {
      says: 'Lists the members of a gossip pool.',
      effect: ONLY_READS,
      parameters: { wan: WAN, segment: text('Only `_all` is accepted.'), ...LIST_FILTER },
      rights: SEES_MEMBERS,
      reply: membersJson,
      handler: members,
    },
    'PUT /v1/agent/join/{address}': {
      says: 'Joins the gossip pool of the agent at this address.',
      effect: changesNamed('the pool at'),
      parameters: { wan: WAN },
      handler: join,
    },
    'PUT /v1/agent/leave': {
      says: 'Leaves the cluster, and stops the agent.',
      effect: changesNamed('this agent'),
      handler: leave,
    },
    'PUT /v1/agent/force-leave/{node}': {
      says: 'Marks a failed member as having left.',
      effect: changesNamed('node'),
      parameters: { prune: flag('Remove it from the list.'), wan: flag('Only in the WAN pool.') },
      rights: everywhere('operator:write'),
      handler: forceLeave,
    },
    'PUT /v1/agent/reload': {
      says: 'Reads the configuration files again.',
      effect: changesNamed('the configuration'),
      handler: reload,
    },
  },
  { rights: onNode('agent:write') },
);

async function self(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  return jsonAnswer(selfText(await agent.self(), agent.own, CONSUL_VERSION));
}

async function version(): Promise<HttpAnswer> {
  return jsonAnswer(
    `{"SHA":"","BuildDate":"1970-01-01T00:00:01Z","HumanVersion":${str.text(CONSUL_VERSION)},"FIPS":""}`,
  );
}

async function members(http: HttpRequest, { agent, clock }: HttpContext): Promise<HttpAnswer> {
  const { query } = http;
  const wan = query.get('wan') !== '';
  const segment = query.get('segment');
  if (wan && segment !== '' && segment !== '_all') {
    throw badRequest('Cannot provide a segment with wan=true');
  }
  if (segment !== '' && segment !== '_all') {
    throw new Error('Network segments are not supported in this version of Consul');
  }
  const shown = agent.members(wan ? 'wan' : 'lan').map(memberFields);
  // As in Consul 1.16.
  const kept = await filterRows<ShownMember>(http, clock, shown, MEMBER_FIELDS);
  return jsonAnswer(membersJson.text(kept));
}

async function join(
  http: HttpRequest,
  { agent }: HttpContext,
  address: string,
): Promise<HttpAnswer> {
  await agent.join(http.query.get('wan') === '' ? 'lan' : 'wan', [address]);
  return emptyAnswer();
}

async function leave(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  await agent.leave();
  return emptyAnswer();
}

async function forceLeave(
  http: HttpRequest,
  { agent }: HttpContext,
  node: string,
): Promise<HttpAnswer> {
  const pools = http.query.has('wan') ? 'wan' : 'both';
  await agent.forceLeave(node, http.query.has('prune') ? 'prune' : 'leave', pools);
  return emptyAnswer();
}

async function reload(_http: HttpRequest, { agent }: HttpContext): Promise<HttpAnswer> {
  await agent.reload();
  return emptyAnswer();
}
