/** The gateway's client for the HTTP API of its local agent. */

import { type HttpClient, UnexpectedStatusError } from '../../wire/http/client.ts';
import { watchResource } from '../../wire/http/watch.ts';
import type { Log } from '../../world/log/log.ts';
import type { Clock } from '../../world/world.ts';
import { AgentOutages } from './agent-outages.ts';
import {
  type AgentFacts,
  type AgentService,
  parseAgentService,
  parseAgentServices,
  parseInstances,
  parseInstancesByDatacenter,
  parseSelf,
} from './answers.ts';
import type { ServiceInstance } from './instances.ts';
import type { Registration } from './registration.ts';
import type { InstancesByDatacenter } from './snapshot.ts';

const REQUEST_TIMEOUT_MS = 10_000;

/** Calls `changed` immediately and after every change, until the returned function is called. */
type Watch<Content> = (changed: (content: Content) => void) => () => void;

export interface AgentClient {
  readonly watchAgent: Watch<AgentFacts>;
  readonly watchServers: Watch<readonly ServiceInstance[]>;
  readonly watchGateways: Watch<InstancesByDatacenter>;
  register(registration: Registration): Promise<void>;
  /** Whether the agent has this service. Rejects if the agent cannot be reached. */
  knows(id: string): Promise<boolean>;
  deregister(id: string): Promise<void>;
  service(id: string): Promise<AgentService>;
  /** The mesh gateways registered with this agent. */
  gateways(): Promise<readonly AgentService[]>;
}

export interface AgentClientOptions {
  readonly client: Pick<HttpClient, 'expectOk' | 'request'>;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * Rejects an empty list. Every datacenter has servers, so an empty list means that they do not know
 * the gateway's token yet, and a blocking query would wait for a change that never comes.
 */
function parseServers(body: unknown): readonly ServiceInstance[] {
  const servers = parseInstances(body);
  if (servers.length === 0) throw new Error('the catalog shows no servers yet');
  return servers;
}

export function createAgentClient(options: AgentClientOptions): AgentClient {
  const { client, clock } = options;
  const outages = new AgentOutages(options.log);
  const watch =
    <Content>(path: string, parse: (body: unknown) => Content): Watch<Content> =>
    (changed) =>
      watchResource({ client, clock, outages, path, changed: (body) => changed(parse(body)) });
  const get = async (path: string): Promise<unknown> => {
    const request = { method: 'GET', path, timeoutMs: REQUEST_TIMEOUT_MS } as const;
    return JSON.parse((await client.expectOk(request)).body.toString('utf8')) as unknown;
  };
  const put = async (path: string, body?: string): Promise<void> => {
    const request = { method: 'PUT', path, timeoutMs: REQUEST_TIMEOUT_MS } as const;
    await client.expectOk(body === undefined ? request : { ...request, body });
  };
  return {
    watchAgent: watch('/v1/agent/self', parseSelf),
    // Any server may respond, since the gateway must work without a leader.
    watchServers: watch('/v1/health/service/consul?stale', parseServers),
    watchGateways: watch(
      '/v1/internal/federation-states/mesh-gateways?stale',
      parseInstancesByDatacenter,
    ),
    register: (registration) => put('/v1/agent/service/register', JSON.stringify(registration)),
    async knows(id) {
      const path = `/v1/agent/service/${encodeURIComponent(id)}`;
      const { status, body } = await client.request({
        method: 'GET',
        path,
        timeoutMs: REQUEST_TIMEOUT_MS,
      });
      if (status === 404) return false;
      if (status === 200) return true;
      throw new UnexpectedStatusError(status, body.toString('utf8'));
    },
    deregister: (id) => put(`/v1/agent/service/deregister/${encodeURIComponent(id)}`),
    service: async (id) =>
      parseAgentService(await get(`/v1/agent/service/${encodeURIComponent(id)}`)),
    gateways: async () =>
      parseAgentServices(await get('/v1/agent/services')).filter(
        (service) => service.Kind === 'mesh-gateway',
      ),
  };
}
