/** `/v1/health/…` */

import { parseGoBool } from '../../../base/go/bool.ts';
import { memoize, memoized } from '../../../base/memoize.ts';
import type { CheckServiceNode } from '../../../model/catalog.ts';
import { HEALTH_PASSING } from '../../../model/health-check.ts';
import { sequence } from '../../../model/json/output.ts';
import * as method from '../../../rpc/methods/health.ts';
import type { Sequence } from '../../../wire/msgpack/sequence.ts';
import { after } from '../../../world/maybe-promise.ts';
import { atOnceOrInTurns, type Steps } from '../../../world/turns.ts';
import type { Clock } from '../../../world/world.ts';
import type { HttpContext } from '../context.ts';
import { healthCheckJson, serviceEntryJson } from '../json/objects.ts';
import { longAnswer } from '../long-list.ts';
import { badRequest, HttpError, type HttpRequest } from '../message.ts';
import { nodeMetaFilters, querySource, refuseNamespace } from '../options.ts';
import { answerRead, shown } from '../read.ts';
import type { Route } from '../router.ts';
import { reachable, wanInstance } from '../wan-addresses.ts';
import { serviceRequest } from './catalog.ts';
import { rest } from './path.ts';

type Entries = Sequence<CheckServiceNode>;

const REFERENCE_BYTES = 8;

const checksJson = sequence(healthCheckJson);
const entriesJson = sequence(serviceEntryJson);

const CHECKS_READ = { failedMeta: 'sent', consistency: 'sent', cached: 'none' } as const;

export const HEALTH_ROUTES: readonly Route<HttpContext>[] = [
  { path: '/v1/health/node/', methods: ['GET'], handler: nodeChecks },
  { path: '/v1/health/checks/', methods: ['GET'], handler: serviceChecks },
  { path: '/v1/health/state/', methods: ['GET'], handler: checksInState },
  { path: '/v1/health/service/', methods: ['GET'], handler: instances('plain') },
  { path: '/v1/health/connect/', methods: ['GET'], handler: instances('connect') },
  { path: '/v1/health/ingress/', methods: ['GET'], handler: instances('ingress') },
];

function nodeChecks(http: HttpRequest, context: HttpContext) {
  refuseNamespace(http);
  const node = rest(http.path, '/v1/health/node/');
  return answerRead(http, context, {
    ...CHECKS_READ,
    method: method.HEALTH_NODE_CHECKS,
    request: ({ datacenter, options }) => {
      if (node === '') throw badRequest('Missing node name');
      return { ...options, Datacenter: datacenter, Node: node };
    },
    answer: shown(checksJson, (reply) => reply.HealthChecks),
  });
}

function serviceChecks(http: HttpRequest, context: HttpContext) {
  refuseNamespace(http);
  const name = rest(http.path, '/v1/health/checks/');
  return answerRead(http, context, {
    ...CHECKS_READ,
    method: method.HEALTH_SERVICE_CHECKS,
    request: (read) => {
      if (name === '') throw badRequest('Missing service name');
      return serviceRequest(http, context, read, name, 'plain');
    },
    answer: shown(checksJson, (reply) => reply.HealthChecks),
  });
}

function checksInState(http: HttpRequest, context: HttpContext) {
  refuseNamespace(http);
  const state = rest(http.path, '/v1/health/state/');
  return answerRead(http, context, {
    ...CHECKS_READ,
    method: method.HEALTH_CHECKS_IN_STATE,
    request: ({ datacenter, options }) => {
      if (state === '') throw badRequest('Missing check state');
      return {
        ...options,
        Datacenter: datacenter,
        NodeMetaFilters: nodeMetaFilters(http),
        State: state,
        Source: querySource(http, context.agent.own),
      };
    },
    answer: shown(checksJson, (reply) => reply.HealthChecks),
  });
}

function instances(kind: 'plain' | 'connect' | 'ingress') {
  const prefix = `/v1/health/${kind === 'plain' ? 'service' : kind}/`;
  return (http: HttpRequest, context: HttpContext) => {
    refuseNamespace(http);
    const name = rest(http.path, prefix);
    return answerRead(http, context, {
      failedMeta: 'none',
      consistency: 'none',
      cached: 'offered',
      method: method.HEALTH_SERVICE_NODES,
      request: (read) => {
        if (name === '') throw badRequest('Missing service name');
        return serviceRequest(http, context, read, name, kind);
      },
      answer: (reply, headers, clock) => {
        const nodes = reply.Nodes ?? [];
        return after(wantsPassing(http, headers) ? passing(nodes, clock) : nodes, (shown) =>
          longAnswer(entriesJson, reachable(http, context, shown, wanInstance), headers, clock),
        );
      },
    });
  };
}

/** Called after the query has run, so that an error response has its headers. */
function wantsPassing(http: HttpRequest, headers: Readonly<Record<string, string>>): boolean {
  if (!http.query.has('passing')) return false;
  const text = http.query.get('passing');
  const wanted = text === '' ? true : parseGoBool(text);
  if (wanted === null) throw new HttpError(400, 'Invalid value for ?passing', headers);
  return wanted;
}

/** The entries whose checks all pass. For a cached response they are filtered only once. */
function passing(nodes: Entries, clock: Clock): Entries | Promise<Entries> {
  const known = memoized(nodes, passingOnly) as Entries | undefined;
  if (known !== undefined) return known;
  return after(atOnceOrInTurns(passingOnly(nodes), clock), (found) => {
    memoize(nodes, passingOnly, found, found.length * REFERENCE_BYTES);
    return found;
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
