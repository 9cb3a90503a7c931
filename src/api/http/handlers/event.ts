/** `/v1/event/…` */

import { textOf } from '../../../base/errors/text.ts';
import { NS_PER_MS } from '../../../base/time.ts';
import { list } from '../../../model/json/output.ts';
import { compileQuickPattern } from '../../../model/pattern.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import { atOnceOrInTurns, type Steps } from '../../../world/turns.ts';
import type { SeenEvent } from '../agent-access.ts';
import type { HttpContext } from '../context.ts';
import { eventJson } from '../json/agent-objects.ts';
import { type HttpAnswer, type HttpRequest, jsonAnswer } from '../message.ts';
import { routesOf } from '../operation.ts';
import { datacenterOf, queryIndex, tokenOf, waitTimeNs } from '../options.ts';
import { BLOCKING, DC, text } from '../parameters.ts';
import { changesNamed } from '../request-trace.ts';
import type { Rights } from '../rights.ts';
import { waitUntil } from '../wait.ts';

const eventsJson = list(eventJson);
const EVENT_VERSION = 1;
/** Longest time that an event list waits for a change, and the default. */
const WAIT_MAX_MS = 600_000;

const SEES_EVENTS: Rights = {
  says: 'event:read on each event',
  seen: ({ agent }, may) => ({
    agent: {
      ...agent,
      events: () => agent.events().filter(({ name }) => may.allows('event:read', name)),
    },
  }),
};

export const EVENT_ROUTES = routesOf({
  'PUT /v1/event/fire/{name}': {
    says: 'Sends an event to the agents of a datacenter.',
    effect: changesNamed('event'),
    parameters: {
      ...DC,
      node: text('Only nodes whose names match this pattern.'),
      service: text('Only nodes with a service that matches this pattern.'),
      tag: text('The service needs a tag that matches this pattern.'),
    },
    unnamed: 'Missing name',
    body: 'application/octet-stream',
    reply: eventJson,
    handler: fire,
  },
  'GET /v1/event/list': {
    says: 'Lists the last events that the agent has seen.',
    effect: ONLY_READS,
    parameters: { name: text('Only events of this name.'), ...BLOCKING },
    rights: SEES_EVENTS,
    reply: eventsJson,
    handler: seen,
  },
});

async function fire(
  http: HttpRequest,
  { agent, clock }: HttpContext,
  name: string,
): Promise<HttpAnswer> {
  const { query } = http;
  const filters = {
    nodeFilter: query.get('node'),
    serviceFilter: query.get('service'),
    tagFilter: query.get('tag'),
  };
  await atOnceOrInTurns(refuseFilters(filters), clock, http.signal);
  const body = await http.body();
  const payload = body.length > 0 ? body : null;
  const datacenter = datacenterOf(http, agent);
  const event = { name, payload, ...filters };
  const id = await agent.fireEvent(datacenter, event, tokenOf(http, agent));
  return jsonAnswer(eventJson.text({ ...event, id, version: EVENT_VERSION, ltime: 0n }));
}

interface EventFilters {
  readonly nodeFilter: string;
  readonly serviceFilter: string;
  readonly tagFilter: string;
}

/** Only a server checks the caller's rights, so these expressions may be anybody's. */
function* refuseFilters({ nodeFilter, serviceFilter, tagFilter }: EventFilters): Steps<void> {
  if (tagFilter !== '' && serviceFilter === '') {
    throw new Error('Cannot provide tag filter without service filter');
  }
  for (const [name, source] of [
    ['node', nodeFilter],
    ['service', serviceFilter],
    ['tag', tagFilter],
  ] as const) {
    try {
      compileQuickPattern(source);
    } catch (error) {
      const cause = textOf(error);
      throw new Error(`Invalid ${name} filter: ${cause}`, { cause: error });
    }
    if (source !== '') yield;
  }
}

async function seen(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const name = http.query.get('name');
  const find = (): readonly SeenEvent[] =>
    context.agent.events().filter((event) => name === '' || event.name === name);
  const known = queryIndex(http);
  const text = http.query.get('index');
  if (known > 0) {
    const listen = (changed: () => void) => context.agent.onEvent(changed);
    await waitUntil(http, context, timeoutMs(http), listen, () => indexOf(find()) !== BigInt(text));
  }
  const events = find();
  return jsonAnswer(eventsJson.text(events), { 'X-Consul-Index': String(indexOf(events)) });
}

/** The two halves of the last event's UUID, XORed. These indexes have no order. */
function indexOf(events: readonly SeenEvent[]): bigint {
  const last = events.at(-1);
  if (last === undefined) return 1n;
  const bytes = Buffer.from(last.id.replaceAll('-', ''), 'hex');
  return bytes.length === 16 ? bytes.readBigUInt64BE(0) ^ bytes.readBigUInt64BE(8) : 1n;
}

function timeoutMs(http: HttpRequest): number {
  const desired = waitTimeNs(http) / NS_PER_MS;
  return desired > 0 ? Math.min(desired, WAIT_MAX_MS) : WAIT_MAX_MS;
}
