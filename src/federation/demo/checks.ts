/**
 * Defines when a demo federation works, as a list of requests to the agents' HTTP API. Each check
 * is repeated until it passes. It begins when the milestones before its own are reached, so that it
 * asks nothing that has to fail, and causes no errors in the logs.
 */

import {
  type DemoPlan,
  type DemoServer,
  type DemoSidecar,
  demoServiceName,
  firstServers,
} from './plan.ts';

/** In the order in which they depend on each other. */
const MILESTONES = [
  'servers up',
  'leaders elected',
  'gateways registered and passing',
  'datacenters federated',
  'federation states replicated',
  'every datacenter answers for every other',
  'services found from everywhere',
  'services call each other through gateways',
  'services call each other through Envoys',
] as const;

export type Milestone = (typeof MILESTONES)[number];

/** The result of one attempt: the check passes, or the reason why it does not yet. */
export type CheckOutcome =
  | { readonly holds: true; readonly detail: string }
  | { readonly holds: false; readonly why: string };

/** Sends a request to an agent's API; rejects if the response is not 2xx. */
export type AskAgent = (baseUrl: string, path: string) => Promise<unknown>;

export interface Check {
  readonly id: string;
  readonly milestone: Milestone;
  ask(agent: AskAgent): Promise<CheckOutcome>;
}

/** The milestones of the given checks. */
export function milestonesOf(
  checks: readonly { readonly milestone: Milestone }[],
): readonly Milestone[] {
  const present = new Set(checks.map(({ milestone }) => milestone));
  return MILESTONES.filter((milestone) => present.has(milestone));
}

/** All checks of the plan. */
export function demoChecks(plan: DemoPlan): readonly Check[] {
  return [
    ...plan.servers.map(serverUp),
    ...plan.servers.map(leaderKnown),
    ...firstServers(plan).map(gatewayPassing),
    ...plan.servers.map((server) => wanComplete(server, plan)),
    ...plan.servers.map((server) => statesComplete(server, plan)),
    ...plan.servers.flatMap((server) => answersFor(server, plan)),
    ...plan.servers.flatMap((server) => servicesFound(server, plan)),
    ...plan.sidecars.map((sidecar) => serviceCalled(sidecar, plan)),
  ];
}

function serverUp(server: DemoServer): Check {
  return {
    id: `${server.id} up`,
    milestone: 'servers up',
    ask: async (agent) => {
      await agent(server.http, '/v1/agent/self');
      return { holds: true, detail: server.http };
    },
  };
}

function leaderKnown(server: DemoServer): Check {
  return {
    id: `${server.id} knows a leader`,
    milestone: 'leaders elected',
    ask: async (agent) => {
      const leader = await agent(server.http, '/v1/status/leader');
      return typeof leader === 'string' && leader !== ''
        ? { holds: true, detail: leader }
        : { holds: false, why: 'no leader yet' };
    },
  };
}

function gatewayPassing(server: DemoServer): Check {
  return {
    id: `${server.dc} gateway passing`,
    milestone: 'gateways registered and passing',
    ask: async (agent) => {
      const found = await agent(server.http, '/v1/health/service/mesh-gateway?passing');
      return lengthOf(found) > 0
        ? { holds: true, detail: `${lengthOf(found)} passing` }
        : { holds: false, why: 'no passing mesh-gateway in the catalog' };
    },
  };
}

/** Serf's status code for an alive member. */
const ALIVE = 1;

function wanComplete(server: DemoServer, plan: DemoPlan): Check {
  return {
    id: `${server.id} sees all servers`,
    milestone: 'datacenters federated',
    ask: async (agent) => {
      const members = listOf(await agent(server.http, '/v1/agent/members?wan=1'));
      const alive = new Set(
        members
          .filter((member) => field(member, 'Status') === ALIVE)
          .map((member) => String(field(member, 'Name'))),
      );
      const missing = plan.servers
        .map((other) => `${other.node}.${other.dc}`)
        .filter((name) => !alive.has(name));
      return missing.length === 0
        ? { holds: true, detail: `${alive.size} alive` }
        : { holds: false, why: `not alive in the WAN pool: ${missing.join(', ')}` };
    },
  };
}

function statesComplete(server: DemoServer, plan: DemoPlan): Check {
  return {
    id: `${server.id} has all federation states`,
    milestone: 'federation states replicated',
    ask: async (agent) => {
      const states = listOf(await agent(server.http, '/v1/internal/federation-states?stale'));
      const complete = new Set(
        states
          .filter((state) => lengthOf(field(state, 'MeshGateways')) > 0)
          .map((state) => String(field(state, 'Datacenter'))),
      );
      const missing = plan.datacenters.filter((dc) => !complete.has(dc));
      return missing.length === 0
        ? { holds: true, detail: `${states.length} states` }
        : { holds: false, why: `no gateways known of ${missing.join(', ')}` };
    },
  };
}

function answersFor(server: DemoServer, plan: DemoPlan): readonly Check[] {
  return otherDatacenters(server, plan).map((dc) => ({
    id: `${server.id} answers for ${dc}`,
    milestone: 'every datacenter answers for every other',
    ask: async (agent): Promise<CheckOutcome> => {
      // Unlike a plain read, this one reports a datacenter that is not reached yet in its answer.
      const all = listOf(await agent(server.http, '/v1/federation/all/catalog/nodes'));
      const answer = all.find((one) => field(one, 'Datacenter') === dc);
      const failure = field(field(answer, 'Error'), 'Message');
      if (failure !== undefined) return { holds: false, why: String(failure) };
      const nodes = field(answer, 'Value');
      return lengthOf(nodes) >= plan.settings.servers
        ? { holds: true, detail: `${lengthOf(nodes)} nodes` }
        : { holds: false, why: `${lengthOf(nodes)} of ${plan.settings.servers} nodes` };
    },
  }));
}

function servicesFound(server: DemoServer, plan: DemoPlan): readonly Check[] {
  return otherDatacenters(server, plan).map((dc) => ({
    id: `${server.id} finds ${demoServiceName(dc)}`,
    milestone: 'services found from everywhere',
    ask: async (agent): Promise<CheckOutcome> => {
      const path = `/v1/health/service/${demoServiceName(dc)}?passing&dc=${dc}`;
      const found = lengthOf(await agent(server.http, path));
      return found > 0
        ? { holds: true, detail: `${found} instance` }
        : { holds: false, why: `${demoServiceName(dc)} is not in the catalog of ${dc} yet` };
    },
  }));
}

function serviceCalled({ dc, upstream }: DemoSidecar, plan: DemoPlan): Check {
  const [caller, called] = [demoServiceName(dc), demoServiceName(upstream.dc)];
  const server = firstServers(plan).find((one) => one.dc === dc)?.http ?? '';
  return {
    id: `${caller} calls ${called}`,
    milestone: `services call each other through ${plan.settings.envoy ? 'Envoys' : 'gateways'}`,
    ask: async (agent) => {
      const sidecars = await agent(
        server,
        `/v1/health/connect/${called}?passing&dc=${upstream.dc}`,
      );
      if (lengthOf(sidecars) === 0) return { holds: false, why: `${called} has no sidecar yet` };
      const answering = field(await agent(upstream.url, '/'), 'Datacenter');
      return answering === upstream.dc
        ? { holds: true, detail: `${upstream.url} is answered in ${upstream.dc}` }
        : { holds: false, why: `answered in ${answering}` };
    },
  };
}

function otherDatacenters(server: DemoServer, plan: DemoPlan): readonly string[] {
  return plan.datacenters.filter((dc) => dc !== server.dc);
}

function listOf(json: unknown): readonly unknown[] {
  return Array.isArray(json) ? json : [];
}

function lengthOf(json: unknown): number {
  return listOf(json).length;
}

function field(json: unknown, name: string): unknown {
  return typeof json === 'object' && json !== null
    ? (json as Readonly<Record<string, unknown>>)[name]
    : undefined;
}
