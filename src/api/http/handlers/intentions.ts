/** `/v1/connect/intentions…`: which services may connect to each other. */

import { deletePeerIntention, entriesAt } from '../../../federation/sites/peer-callers.ts';
import { intentionsOf } from '../../../model/federation/declared-calls.ts';
import { parseCaller } from '../../../model/intention/caller.ts';
import {
  Intention,
  IntentionQueryRequest,
  IntentionRequest,
} from '../../../model/intention/intention.ts';
import type { InputOf } from '../../../model/json/input.ts';
import { intentionInput, intentionJson } from '../../../model/json/intention.ts';
import { bool, list, longMap, object, sequence, str } from '../../../model/json/output.ts';
import { uuidKeyViolation } from '../../../model/uuid.ts';
import * as method from '../../../rpc/methods/intention.ts';
import type { HttpContext } from '../context.ts';
import {
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  prefixedBadRequest,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { FAILED_META_HEADERS, readOptions, refuseNamespace, written } from '../options.ts';
import { CACHED, DC, LIST_FILTER, READ, text, texts } from '../parameters.ts';
import { read, TRUE } from '../plain-operations.ts';
import { answerRead, shown } from '../read.ts';
import { withErrorHeaders } from '../serve.ts';
import { decodedText, prefixedBody } from './body.ts';
import { CHECK_CALLS, withCutOffCalls } from './cut-off-calls.ts';
import {
  exactAmong,
  isPeerCallAllowed,
  matchOf,
  type PeerCall,
  peerCallerIn,
  writePeerIntention,
} from './peer-intentions.ts';
import { isOnePerson, isPersonAllowed } from './person-intentions.ts';

const NOT_FOUND = 'Intention not found';
const NAMESPACE = 'default';

const listJson = sequence(intentionJson);
const matchesJson = longMap(list(intentionJson, 'null'));
const createdJson = object({ ID: str });
const decisionJson = object({ Allowed: bool });

const WRITE = { parameters: { ...DC, ...CHECK_CALLS }, rpc: method.INTENTION_APPLY, reply: TRUE };
const PAIR = {
  ...DC,
  source: text('The service that connects; `NAME@PEER` for one in an untrusted site or a peer.'),
  destination: text('The service that it connects to.'),
};

export const INTENTION_ROUTES = routesOf(
  {
    'GET /v1/connect/intentions': read({
      says: 'Lists the intentions.',
      parameters: LIST_FILTER,
      failedMeta: 'sent',
      rpc: method.INTENTION_LIST,
      fields: () => ({ Legacy: false }),
      reply: listJson,
      shows: ({ Intentions }) => Intentions,
    }),
    'POST /v1/connect/intentions': {
      ...WRITE,
      says: 'Creates an intention with an ID.',
      body: intentionInput,
      reply: createdJson,
      handler: create,
    },
    'GET /v1/connect/intentions/match': {
      says: 'Lists the intentions that apply to services, by precedence.',
      parameters: {
        ...READ,
        ...CACHED,
        by: text('`source` or `destination`.'),
        name: texts('The name of a service.'),
      },
      rpc: method.INTENTION_MATCH,
      reply: matchesJson,
      handler: match,
    },
    'GET /v1/connect/intentions/check': {
      says: 'Decides whether one service may connect to another.',
      parameters: { ...PAIR, 'source-type': text('`consul` unless given.') },
      rpc: method.INTENTION_CHECK,
      reply: decisionJson,
      handler: check,
    },
    'GET /v1/connect/intentions/exact': {
      says: 'Shows the intention between two services.',
      parameters: { ...READ, ...PAIR },
      rpc: method.INTENTION_GET,
      reply: intentionJson,
      handler: exact,
    },
    'PUT /v1/connect/intentions/exact': {
      ...WRITE,
      says: 'Writes the intention between two services.',
      parameters: { ...PAIR, ...CHECK_CALLS },
      body: intentionInput,
      handler: exact,
    },
    'DELETE /v1/connect/intentions/exact': {
      ...WRITE,
      says: 'Deletes the intention between two services.',
      parameters: { ...PAIR, ...CHECK_CALLS },
      handler: exact,
    },
    'GET /v1/connect/intentions/{id}': {
      says: 'Shows an intention by its ID.',
      parameters: READ,
      rpc: method.INTENTION_GET,
      reply: intentionJson,
      handler: byId,
    },
    'PUT /v1/connect/intentions/{id}': {
      ...WRITE,
      says: 'Replaces an intention by its ID.',
      body: intentionInput,
      reply: createdJson,
      handler: byId,
    },
    'DELETE /v1/connect/intentions/{id}': {
      ...WRITE,
      says: 'Deletes an intention by its ID.',
      handler: byId,
    },
  },
  { check: refuseNamespace },
);

async function create(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const desired = await legacyBody(http, unreadable);
  const ID = await write(http, context, 'create', desired);
  return afterWrite(http, context, desired, createdJson.text({ ID }));
}

/** A request that names only an ID may have changed the calls to any service. */
function afterWrite(
  http: HttpRequest,
  context: HttpContext,
  { DestinationName = '*' }: Partial<Intention>,
  json = 'true',
): Promise<HttpAnswer> {
  return withCutOffCalls(http, context, intentionsOf(DestinationName), jsonAnswer(json));
}

/** Only this operation answers an unreadable body with a server error (500). */
function unreadable(text: string): HttpError {
  return new HttpError(
    500,
    text.replace(/^Request decode failed/, 'Failed to decode request body'),
  );
}

async function legacyBody(
  http: HttpRequest,
  refusal: (text: string) => HttpError,
): Promise<Partial<Intention>> {
  const body = decodedText((await http.body()).toString('utf8'), intentionInput, refusal);
  for (const side of ['SourceNS', 'DestinationNS'] as const) {
    if (body[side] !== '' && body[side] !== NAMESPACE) {
      throw prefixedBadRequest(
        `Invalid ${side}(${body[side]}): Namespaces is a Consul Enterprise feature`,
      );
    }
  }
  return fieldsOf(body);
}

function fieldsOf(body: InputOf<typeof intentionInput>): Partial<Intention> {
  const { ID, Description, SourceName, DestinationName, SourceType, Action } = body;
  const { Permissions, Meta, ExpiresAt } = body;
  const texts = { ID, Description, SourceName, DestinationName, SourceType, Action };
  return { ...texts, Permissions, Meta, ExpiresAt, SourceNS: NAMESPACE, DestinationNS: NAMESPACE };
}

async function byId(http: HttpRequest, context: HttpContext, ID: string): Promise<HttpAnswer> {
  if (http.method === 'PUT') {
    const desired = { ...(await legacyBody(http, prefixedBadRequest)), ID };
    const json = createdJson.text({ ID: await write(http, context, 'update', desired) });
    return afterWrite(http, context, desired, json);
  }
  if (http.method === 'DELETE') {
    await write(http, context, 'delete', { ID });
    return afterWrite(http, context, {});
  }
  const violation = uuidKeyViolation(ID);
  if (violation !== null) {
    throw prefixedBadRequest(`failed config entry lookup: index error: ${violation}`);
  }
  return one(http, context, { IntentionID: ID });
}

async function exact(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  // An invalid parameter of the read gets its 400 before missing names get Consul's 500.
  if (http.method === 'GET') readOptions(http, context.agent.own);
  const { foreign, ...names } = namesOf(http);
  const caller = await peerCallerIn(http, context);
  const call = caller && { caller, destination: names.DestinationName };
  if (http.method === 'GET') {
    refuseForeign(foreign, { source: 'SourceNS', destination: 'DestinationNS' });
    return call ? oneOfPeer(http, context, call) : one(http, context, { Exact: names });
  }
  if (http.method === 'DELETE') {
    const { Datacenter, Token } = written(http, context);
    const entries = entriesAt(context.rpc, Datacenter, Token);
    const isDone = call && (await deletePeerIntention(entries, call.destination, call.caller));
    // Older formats may have `till@shop` as the name of a local service.
    if (!isDone) await write(http, context, 'delete', names);
    return afterWrite(http, context, names);
  }
  const body = fieldsOf(await prefixedBody(http, intentionInput));
  await (call
    ? writePeerIntention(http, context, call, body)
    : write(http, context, 'upsert', { ...body, ...names, ID: '' }));
  return afterWrite(http, context, names);
}

function oneOfPeer(http: HttpRequest, context: HttpContext, call: PeerCall) {
  return answerRead(http, context, {
    method: method.INTENTION_MATCH,
    request: ({ datacenter, options }) =>
      IntentionQueryRequest.of({
        ...options,
        Filter: '',
        Datacenter: datacenter,
        ...matchOf(call),
      }),
    answer: (matches) => {
      const found = exactAmong(matches, call);
      if (found === undefined) throw new HttpError(404, NOT_FOUND);
      return jsonAnswer(intentionJson.text(found));
    },
  });
}

async function one(
  http: HttpRequest,
  context: HttpContext,
  wanted: Partial<IntentionQueryRequest>,
): Promise<HttpAnswer> {
  try {
    return await answerRead(http, context, {
      method: method.INTENTION_GET,
      request: ({ datacenter, options }) =>
        IntentionQueryRequest.of({ ...options, Filter: '', Datacenter: datacenter, ...wanted }),
      answer: ({ Intentions }) => {
        const [found] = Intentions ?? [];
        if (found === undefined) throw new HttpError(404, NOT_FOUND);
        return jsonAnswer(intentionJson.text(found));
      },
    });
  } catch (error) {
    // Clients expect exactly this text, but each RPC hop may have added a prefix.
    if (error instanceof Error && error.message.endsWith(NOT_FOUND)) {
      throw new HttpError(404, NOT_FOUND);
    }
    throw error;
  }
}

async function match(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  // An invalid common parameter (400) comes before the server errors below.
  readOptions(http, context.agent.own);
  if (!http.query.has('by')) throw new Error("required query parameter 'by' not set");
  const by = http.query.get('by');
  if (by !== 'source' && by !== 'destination') {
    throw new Error("'by' parameter must be one of 'source' or 'destination'");
  }
  const names = http.query.all('name');
  if (names.length === 0) throw new Error("required query parameter 'name' not set");
  const Entries = names.map((text) => {
    if (by === 'source' && parseCaller(text).Peer !== '') {
      throw prefixedBadRequest(
        `name ${JSON.stringify(text)}: the intentions of a caller in a site or a peer cannot be matched by source. Match the destination, or list all intentions`,
      );
    }
    const { name, namespace } = nameIn('name', text);
    if (namespace !== NAMESPACE) {
      const violation = enterpriseOnly('match entry namespace', namespace);
      throw withErrorHeaders(violation, FAILED_META_HEADERS);
    }
    return { Namespace: NAMESPACE, Name: name };
  });
  return answerRead(http, context, {
    failedMeta: 'sent',
    consistency: 'sent',
    cached: 'offered',
    method: method.INTENTION_MATCH,
    request: ({ datacenter, options }) =>
      IntentionQueryRequest.of({
        ...options,
        Filter: '',
        Datacenter: datacenter,
        Match: { Type: by, Entries },
      }),
    answer: shown(matchesJson, ({ Matches }) =>
      Object.fromEntries(
        names.map((name, at) => {
          const found = Matches?.[at] ?? [];
          return [name, found.length === 0 ? null : found] as const;
        }),
      ),
    ),
  });
}

async function check(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const { foreign, ...names } = namesOf(http);
  refuseForeign(foreign, { source: 'source namespace', destination: 'destination namespace' });
  const caller = await peerCallerIn(http, context);
  const local = { Name: names.SourceName, Peer: '' };
  const call = { caller: caller ?? local, destination: names.DestinationName };
  const request = IntentionQueryRequest.of({
    ...written(http, context),
    Check: { ...names, SourceType: http.query.get('source-type') || 'consul' },
  });
  // The server decides only on local services, but refuses misplaced names for every caller.
  const decision = await context.rpc.call(method.INTENTION_CHECK, request, http.signal);
  if (caller === undefined && !isOnePerson(local)) return jsonAnswer(decisionJson.text(decision));
  const decide = isOnePerson(call.caller) ? isPersonAllowed : isPeerCallAllowed;
  return jsonAnswer(decisionJson.text({ Allowed: await decide(http, context, call) }));
}

type Side = 'source' | 'destination';

/** Requested namespaces other than `default`. Reads refuse them, writes ignore them. */
type Foreign = Readonly<Partial<Record<Side, string>>>;

function refuseForeign(foreign: Foreign, names: Readonly<Record<Side, string>>): void {
  for (const side of ['source', 'destination'] as const) {
    const namespace = foreign[side];
    if (namespace !== undefined) throw enterpriseOnly(names[side], namespace);
  }
}

function enterpriseOnly(what: string, namespace: string): Error {
  const text = JSON.stringify(namespace);
  return new Error(`Invalid ${what} ${text}: Namespaces is a Consul Enterprise feature`);
}

/** `?source=` and `?destination=`, each a name. */
function namesOf({ query }: HttpRequest) {
  const foreign: Partial<Record<Side, string>> = {};
  const [source, destination] = (['source', 'destination'] as const).map((side) => {
    const values = query.all(side);
    if (values.length !== 1 || values[0] === '') {
      throw new Error(`required query parameter '${side}' not set`);
    }
    if (side === 'source' && parseCaller(query.get(side)).Peer !== '') return query.get(side);
    const { name, namespace } = nameIn(side, query.get(side));
    if (namespace !== NAMESPACE) foreign[side] = namespace;
    return name;
  });
  return {
    foreign,
    SourceNS: NAMESPACE,
    SourceName: source ?? '',
    DestinationNS: NAMESPACE,
    DestinationName: destination ?? '',
  };
}

/** `[[partition/]namespace/]name`, where both may be empty or `default`, the only ones. */
function nameIn(parameter: string, text: string) {
  // Taken for a namespace, it would make a write apply to the local service of that name.
  if (/^peer:.*\//.test(text)) {
    throw prefixedBadRequest(
      `${parameter} ${JSON.stringify(text)}: only the source of one intention can be in a peer`,
    );
  }
  const [first = '', second, ...more] = text.replace(/^(default)?\/(?=.*\/)/i, '').split('/');
  if (more.length > 0) {
    throw new Error(
      `${parameter} ${JSON.stringify(text)} is invalid: input can contain at most one '/'`,
    );
  }
  const namespace = second === undefined ? '' : first;
  return { name: second ?? first, namespace: namespace || NAMESPACE };
}

function write(
  http: HttpRequest,
  context: HttpContext,
  op: string,
  intention: Partial<Intention>,
): Promise<string> {
  const request = IntentionRequest.of({
    ...written(http, context),
    Op: op,
    Intention: Intention.of(intention),
  });
  return context.rpc.call(method.INTENTION_APPLY, request, http.signal);
}
