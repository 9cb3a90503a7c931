/** Says why a service has no healthy instance with a sidecar, and what to do about it. */

import * as z from 'zod/mini';
import { mobius, runAt } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { isMaintenance, serviceMaintenanceId } from '../../model/catalog/maintenance.ts';
import { api } from '../../wire/http/api.ts';
import type { ProxyAgentClient } from '../proxy/agent-client.ts';
import { FailedHop } from './failed-hop.ts';

const checkedInstances = z.array(
  z.object({
    Node: z.object({ Node: z.string() }),
    Service: z.object({
      Proxy: z.nullish(
        z.object({
          DestinationServiceID: z.optional(z.string()),
          LocalServiceAddress: z.optional(z.string()),
          LocalServicePort: z.optional(z.number()),
          LocalServiceSocketPath: z.optional(z.string()),
        }),
      ),
    }),
    Checks: z.array(
      z.object({
        ...{ CheckID: z.string(), Name: z.string(), Status: z.string(), Output: z.string() },
        ...{ ServiceID: z.string(), Type: z.optional(z.string()) },
      }),
    ),
  }),
);

/**
 * Says why no instance is healthy, taking the first as the example. If its node has failed, that
 * explains its other checks.
 */
export async function explainUnhealthy(
  agent: ProxyAgentClient,
  service: string,
  datacenter: string,
  body: unknown,
): Promise<FailedHop> {
  const [one] = checkedInstances.parse(body);
  const failing = one?.Checks.filter(({ Status }) => Status !== 'passing') ?? [];
  const check = failing.find(({ ServiceID }) => ServiceID === '') ?? failing[0];
  const node = one?.Node.Node ?? '';
  const text = `${service} on ${node} in ${datacenter} fails "${check?.Name}": ${check?.Output.trim()}`;
  const inMaintenance = (hop: 'sidecar' | 'service', id: string): FailedHop => {
    const subject = id === '' ? `${node}, where ${service} runs,` : `${id} on ${node}`;
    const end = runAt(
      { datacenter, node },
      mobius('maint', { disable: true, service: id || undefined }),
    );
    const remedy = advice`When the work is done, run ${end} on ${node}.`;
    return new FailedHop(hop, `in ${datacenter}, ${subject} is in maintenance`, remedy);
  };
  if (check && isMaintenance(check.CheckID)) return inMaintenance('sidecar', check.ServiceID);
  if (check?.ServiceID === '') {
    return new FailedHop('sidecar', text, advice`Start the agent of ${node}, or mend that check.`);
  }
  if (check?.Type !== 'alias') {
    return new FailedHop(
      'sidecar',
      text,
      advice`Start the sidecar; the log of ${node} says why it is not listening.`,
    );
  }
  const id = one?.Service.Proxy?.DestinationServiceID ?? '';
  const own = await agent.lookUp(
    api('GET /v1/health/service/{service}', { service, dc: datacenter }),
  );
  const ownChecks = checkedInstances
    .parse(own)
    .flatMap(({ Node, Checks }) => (Node.Node === node ? Checks : []));
  if (ownChecks.some(({ CheckID }) => CheckID === serviceMaintenanceId(id)))
    return inMaintenance('service', id);
  const port = `${one?.Service.Proxy?.LocalServicePort ?? 0}`;
  const host = one?.Service.Proxy?.LocalServiceAddress || '127.0.0.1';
  // The sidecar's alias says only that a check of its service fails.
  const failed = `${service} on ${node} in ${datacenter} fails its health check: ${check.Output.trim()}`;
  const place = one?.Service.Proxy?.LocalServiceSocketPath || `port ${port} of ${host}`;
  return new FailedHop('service', failed, startService(service, node, place));
}

export function startService(service: string, node: string, place: string): Remedy {
  return advice`Start ${service} on ${node}. It must accept connections at ${place}.`;
}
