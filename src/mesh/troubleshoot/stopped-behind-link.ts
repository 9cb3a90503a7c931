/**
 * Finds a service that has stopped behind the link of a site. What the other end exports as its sidecar
 * is a gateway, which stays healthy, so only the imported instances themselves show it.
 */

import { advice } from '../../base/shell/remedy.ts';
import { parseInstances } from '../../federation/gateway/answers.ts';
import { weightOf } from '../../federation/gateway/instances.ts';
import { api } from '../../wire/http/api.ts';
import type { ProxyAgentClient } from '../proxy/agent-client.ts';

export async function stoppedBehindLink(agent: ProxyAgentClient, service: string, peer: string) {
  const body = await agent.lookUp(api('GET /v1/health/service/{service}', { service, peer }));
  const all = parseInstances(body);
  if (all.length === 0 || all.some((one) => weightOf(one, false) > 0)) return undefined;
  return {
    text: `${service} fails its health check in ${peer}`,
    remedy: advice`Start ${service} on its host in ${peer}.`,
  };
}
