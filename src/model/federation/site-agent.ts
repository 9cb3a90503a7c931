/**
 * How an operator of a hub asks the agent of a server in an untrusted site. Not part of Consul.
 *
 *     command → its agent        PUT /v1/operator/federation/site-agent
 *     agent   → site's leader    Site.AskAgent      through `Site.Call`, without the token
 *     leader  → named server     Site.AskOwnAgent
 *
 * That server makes the request at its own HTTP API, and compresses the answer. Only the requests of
 * the table below are served, and none of them has a body.
 */

import { bytes, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';

export const SITE_AGENT_PATH = '/v1/operator/federation/site-agent';
/** In the HTTP response: the server that has answered, and the `Tail` with which to go on. */
export const SITE_NODE_HEADER = 'X-Mobius-Site-Node';
export const SITE_TAIL_HEADER = 'X-Mobius-Site-Tail';

/** In the error for servers of the hub that run Consul. */
export const CANNOT_PASS_ON = 'cannot pass this command on to a site';

/**
 * What each request does. `looks` shows the inside of a host, so the audit stream always has it. `reads`
 * is what other calls into a site show too, and what a command repeats while it waits. A path that ends
 * with a slash is followed by one name.
 */
const REQUESTS = {
  'GET /v1/agent/members': 'looks',
  'GET /v1/agent/self': 'looks',
  'GET /v1/agent/host': 'looks',
  'GET /v1/agent/metrics': 'looks',
  'GET /v1/agent/monitor': 'looks',
  'GET /v1/agent/troubleshoot/': 'looks',
  'GET /v1/agent/sidecars': 'reads',
  'GET /v1/overview': 'reads',
  'GET /v1/federation/status': 'reads',
  'GET /v1/health/node/': 'reads',
  'GET /v1/operator/raft/compare': 'reads',
  'GET /v1/operator/restart': 'reads',
  'PUT /v1/operator/restart': 'restarts',
  'PUT /v1/agent/reload': 'reloads',
} as const;

type Use = (typeof REQUESTS)[keyof typeof REQUESTS];

export const AgentRequest = struct({
  Datacenter: str,
  /** A server of the site; empty for the one that has the link. */
  Node: str,
  Verb: str,
  /** The path with its query. */
  Target: str,
  /** Continues the log of an earlier answer. */
  Tail: str,
  ...WriteRequest.fields,
});
export type AgentRequest = TypeOf<typeof AgentRequest>;

export const AgentAnswer = struct({
  Node: str,
  Status: u64,
  /** Compressed with gzip. */
  Body: bytes,
  /** Set while a log goes on. */
  Tail: str,
});
export type AgentAnswer = TypeOf<typeof AgentAnswer>;

export function pathOf(target: string): string {
  return target.split('?', 1)[0] ?? '';
}

/** `undefined` for a request that is not served. */
export function useOf(request: Pick<AgentRequest, 'Verb' | 'Target'>): Use | undefined {
  const key = findRequest(request);
  return key && REQUESTS[key];
}

function findRequest({ Verb, Target }: Pick<AgentRequest, 'Verb' | 'Target'>) {
  const asked = `${Verb} ${pathOf(Target)}`;
  const key = Object.hasOwn(REQUESTS, asked) ? asked : asked.slice(0, asked.lastIndexOf('/') + 1);
  return Object.hasOwn(REQUESTS, key) ? (key as keyof typeof REQUESTS) : undefined;
}

/** The requests that show no setting, log or other inside of a host, and change nothing. */
const FOR_READERS: readonly (keyof typeof REQUESTS)[] = [
  'GET /v1/agent/members',
  'GET /v1/agent/troubleshoot/',
  'GET /v1/agent/sidecars',
  'GET /v1/overview',
  'GET /v1/federation/status',
  'GET /v1/health/node/',
];

/** Any other caller would make the site sign a certificate, and store its holder. */
const AS_EXISTING = /^[^?#]*\?(dc=[\w-]*&)?existing&/;

/** Whether a person who may only read the site may ask this. A `Tail` would continue somebody's log. */
export function isForReaders(request: AgentRequest): boolean {
  const key = findRequest(request);
  if (key === 'GET /v1/agent/troubleshoot/' && !AS_EXISTING.test(request.Target)) return false;
  return request.Tail === '' && key !== undefined && FOR_READERS.includes(key);
}
