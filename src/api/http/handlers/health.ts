/** `/v1/health/…` */

import { parseGoBool } from '../../../base/go/bool.ts';
import { itemMemoOf, withItemMemo } from '../../../base/item-memo.ts';
import { memoize, memoized } from '../../../base/memoize.ts';
import type {
  CheckServiceNode,
  IndexedCheckServiceNodes,
  IndexedHealthChecks,
  ServiceSpecificRequest,
} from '../../../model/catalog/catalog.ts';
import { HEALTH_PASSING } from '../../../model/catalog/health-check.ts';
import { sequence } from '../../../model/json/output.ts';
import type { RpcMethod } from '../../../rpc/method.ts';
import * as method from '../../../rpc/methods/health.ts';
import type { Sequence } from '../../../wire/msgpack/sequence.ts';
import { after } from '../../../world/maybe-promise.ts';
import { atOnce, atOnceOrInTurns, type Steps } from '../../../world/turns.ts';
import type { Clock } from '../../../world/world.ts';
import { healthCheckJson, serviceEntryJson } from '../json/objects.ts';
import { longAnswer } from '../long-list.ts';
import { HttpError, type HttpRequest } from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { peerField, refuseNamespace } from '../options.ts';
import { CACHED, flag, NEAR, READ } from '../parameters.ts';
import { given, read } from '../plain-operations.ts';
import { answerRead, type Read } from '../read.ts';
import { describeRelay } from '../relay.ts';
import { isAbroad, reachable, wanInstance } from '../wan-addresses.ts';
import { BY_NODE, INSTANCES, nodeFields, OF_NODE, serviceFields } from './catalog.ts';

type Entries = Sequence<CheckServiceNode>;

const REFERENCE_BYTES = 8;

const checksJson = sequence(healthCheckJson);
const entriesJson = sequence(serviceEntryJson);

/** The part of a description that all lists of checks share. */
function checksOf<Request>(rpc: RpcMethod<Request, IndexedHealthChecks>) {
  const shows = (reply: IndexedHealthChecks) => reply.HealthChecks;
  const relays = [describeRelay({ rpc, form: 'checks', rows: shows, json: checksJson })];
  return {
    failedMeta: 'sent',
    consistency: 'sent',
    rpc,
    reply: checksJson,
    shows,
    relays,
  } as const;
}

const OF_INSTANCES = {
  rpc: method.HEALTH_SERVICE_NODES,
  rows: (reply: IndexedCheckServiceNodes) => reply.Nodes,
  json: entriesJson,
};

const INSTANCE_RELAYS = [
  describeRelay({
    ...OF_INSTANCES,
    form: 'all',
    suits: (http, context) => readPassing(http) === false && !isAbroad(http, context),
  }),
  describeRelay({
    ...OF_INSTANCES,
    form: 'passing',
    select: (rows) => atOnce(passingOnly(rows)),
    suits: (http, context) => readPassing(http) === true && !isAbroad(http, context),
  }),
];

export const HEALTH_ROUTES = routesOf(
  {
    'GET /v1/health/node/{node}': read({
      ...checksOf(method.HEALTH_NODE_CHECKS),
      says: 'Lists the checks of a node.',
      parameters: OF_NODE,
      fields: ({ name, http }) => ({ Node: given(name, 'node name'), ...peerField(http) }),
    }),
    'GET /v1/health/checks/{service}': read({
      ...checksOf(method.HEALTH_SERVICE_CHECKS),
      says: 'Lists the checks of a service.',
      parameters: { ...BY_NODE, ...NEAR },
      fields: ({ http, context, name }) =>
        serviceFields(http, context, given(name, 'service name'), 'plain'),
    }),
    'GET /v1/health/state/{state}': read({
      ...checksOf(method.HEALTH_CHECKS_IN_STATE),
      says: 'Lists the checks that are `passing`, `warning` or `critical`, or `any`.',
      parameters: { ...BY_NODE, ...NEAR },
      fields: (asked) => ({ State: given(asked.name, 'check state'), ...nodeFields(asked) }),
    }),
    'GET /v1/health/service/{service}': instances('plain', 'Lists the instances of a service.'),
    'GET /v1/health/connect/{service}': instances(
      'connect',
      'Lists the instances by which the mesh reaches a service.',
    ),
    'GET /v1/health/ingress/{service}': instances(
      'ingress',
      'Lists the ingress gateways of a service.',
    ),
  },
  { check: refuseNamespace },
);

function instances(kind: 'plain' | 'connect' | 'ingress', says: string): Operation {
  const plan: Read<ServiceSpecificRequest, IndexedCheckServiceNodes> = {
    cached: 'offered',
    method: method.HEALTH_SERVICE_NODES,
    relays: INSTANCE_RELAYS,
    request: ({ datacenter, options }, http, context, name) =>
      Object.assign(
        options,
        { Datacenter: datacenter },
        serviceFields(http, context, given(name, 'service name'), kind),
      ),
    answer: (reply, headers, clock, http, context) => {
      const nodes = reply.Nodes ?? [];
      return after(wantsPassing(http, headers) ? passing(nodes, clock) : nodes, (shown) =>
        longAnswer(entriesJson, reachable(http, context, shown, wanInstance), headers, clock),
      );
    },
  };
  return {
    says: `${says} Each has its node and its checks.`,
    parameters: {
      ...READ,
      ...CACHED,
      ...INSTANCES,
      passing: flag('Only those whose checks all pass.'),
    },
    rpc: plan.method,
    relays: INSTANCE_RELAYS,
    reply: entriesJson,
    handler: (http, context, name) => answerRead(http, context, plan, name),
  };
}

/** `null` for an invalid value. */
function readPassing({ query }: HttpRequest): boolean | null {
  if (!query.has('passing')) return false;
  const text = query.get('passing');
  return text === '' ? true : parseGoBool(text);
}

/** Called after the query has run, so that an error response has its headers. */
function wantsPassing(http: HttpRequest, headers: Readonly<Record<string, string>>): boolean {
  const wanted = readPassing(http);
  if (wanted === null) throw new HttpError(400, 'Invalid value for ?passing', headers);
  return wanted;
}

/** The entries whose checks all pass. For a cached response they are filtered only once. */
function passing(nodes: Entries, clock: Clock): Entries | Promise<Entries> {
  const known = memoized(nodes, passingOnly) as Entries | undefined;
  if (known !== undefined) return known;
  return after(atOnceOrInTurns(passingOnly(nodes), clock), (found) => {
    memoize(nodes, passingOnly, found, found.length * REFERENCE_BYTES);
    return withItemMemo(found, itemMemoOf(nodes));
  });
}

/** Keeps entries whose checks all pass. Like Consul, it fills a gap with the last entry. */
function* passingOnly(entries: Iterable<CheckServiceNode>): Steps<readonly CheckServiceNode[]> {
  const kept: CheckServiceNode[] = [];
  for (const entry of entries) {
    kept.push(entry);
    yield;
  }
  let at = 0;
  while (at < kept.length) {
    yield;
    const checks = kept[at]?.Checks ?? [];
    if (checks.every((check) => check.Status === HEALTH_PASSING)) {
      at += 1;
      continue;
    }
    const last = kept.pop();
    if (at < kept.length && last !== undefined) kept[at] = last;
  }
  return kept;
}
