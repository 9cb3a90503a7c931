/** `/v1/agent/health/service/…`: the health of this agent's services, for local load balancers. */

import { effectiveService } from '../../../agent/local/central-settings.ts';
import type { LocalView } from '../../../agent/local/definitions.ts';
import { agentService, type NodeService } from '../../../model/catalog/catalog.ts';
import type { HealthCheck } from '../../../model/catalog/health-check.ts';
import { NODE_MAINTENANCE_ID, serviceMaintenanceId } from '../../../model/catalog/maintenance.ts';
import { type JsonOutput, list } from '../../../model/json/output.ts';
import { ONLY_READS } from '../../../rpc/effect.ts';
import type { HttpContext } from '../context.ts';
import { localHealthJson } from '../json/local-health.ts';
import { longAnswer } from '../long-list.ts';
import type { HttpAnswer, HttpRequest } from '../message.ts';
import { routesOf } from '../operation.ts';
import { refuseNamespace } from '../options.ts';
import { text } from '../parameters.ts';
import { onName, onService } from '../rights.ts';

const JSON_TYPE = 'application/json';
const TEXT_TYPE = 'text/plain';
const NOT_FOUND = 404;

/** HTTP status for each health status; all others get the worst one. */
const CODES: Readonly<Record<string, number>> = { passing: 200, warning: 429 };
const WORST_CODE = 503;

const healthListJson = list(localHealthJson);

export const AGENT_HEALTH_ROUTES = routesOf(
  {
    'GET /v1/agent/health/service/id/{id}': {
      says: 'Reports the health of a service of the agent.',
      effect: ONLY_READS,
      rights: onService('service:read'),
      reply: [localHealthJson, TEXT_TYPE],
      handler: byId,
    },
    'GET /v1/agent/health/service/name/{service}': {
      says: 'Reports the health of the services of the agent that have this name.',
      effect: ONLY_READS,
      rights: onName('service:read'),
      reply: [healthListJson, TEXT_TYPE],
      handler: byName,
    },
  },
  {
    parameters: { format: text('`text`: only the status, as plain text.') },
    statuses: {
      404: 'There is no such service.',
      429: 'A check warns.',
      503: 'A check is critical.',
    },
  },
);

async function byId(http: HttpRequest, context: HttpContext, id: string): Promise<HttpAnswer> {
  if (id === '') throw new Error('Bad request: Missing serviceID');
  refuseNamespace(http);
  const view = context.local.view();
  const local = view.services.get(id);
  if (local === undefined) {
    const reason = `ServiceId ${id} not found`;
    const unknown = { AggregatedStatus: 'critical', Service: null, Checks: null };
    const body = wantsText(http) ? reason : localHealthJson.text(unknown);
    return answer(NOT_FOUND, reason, JSON_TYPE, body);
  }
  const [health] = healthOf(view, [effectiveService(local)]) as [LocalHealth];
  const { status } = health;
  if (wantsText(http)) return answer(codeOf(status), status, TEXT_TYPE, status);
  return healthAnswer(context, codeOf(status), status, localHealthJson, shown(context, health));
}

async function byName(http: HttpRequest, context: HttpContext, name: string): Promise<HttpAnswer> {
  if (name === '') throw new Error('Bad request: Missing service Name');
  refuseNamespace(http);
  const view = context.local.view();
  const all = [...view.services.values()].map(effectiveService);
  const named = all.filter(({ Service }) => Service === name);
  const found = healthOf(view, named);
  const statuses = found.map(({ status }) => status);
  const worst = statuses.reduce<string | null>(
    (so, status) => (so === null || codeOf(status) > codeOf(so) ? status : so),
    null,
  );
  const code = worst === null ? NOT_FOUND : codeOf(worst);
  const reason = worst ?? `ServiceName ${name} Not Found`;
  if (wantsText(http)) return answer(code, reason, TEXT_TYPE, reason);
  const health = found.map((one) => shown(context, one));
  return healthAnswer(context, code, reason, healthListJson, health);
}

function shown({ agent }: HttpContext, { service, status, checks }: LocalHealth) {
  const Service = agentService(service, agent.own.datacenter);
  return { AggregatedStatus: status, Service, Checks: checks };
}

interface LocalHealth {
  readonly service: NodeService;
  readonly status: string;
  /** The checks of the service and of its node. */
  readonly checks: readonly HealthCheck[];
}

/** Goes through the checks only once, however many services are requested. */
function healthOf(view: LocalView, services: readonly NodeService[]): readonly LocalHealth[] {
  const checksOf = new Map(services.map(({ ID }): [string, HealthCheck[]] => [ID, []]));
  for (const { check } of view.checks.values()) {
    if (check.ServiceID !== '') checksOf.get(check.ServiceID)?.push(check);
    else for (const checks of checksOf.values()) checks.push(check);
  }
  return services.map((service) => {
    const checks = checksOf.get(service.ID) ?? [];
    return { service, checks, status: aggregated(checks, service.ID) };
  });
}

/** Maintenance takes precedence; otherwise the worst status counts. */
function aggregated(checks: readonly HealthCheck[], serviceId: string): string {
  const maintenance = [NODE_MAINTENANCE_ID, serviceMaintenanceId(serviceId)];
  if (checks.some(({ CheckID }) => maintenance.includes(CheckID))) return 'maintenance';
  const statuses = new Set(checks.map(({ Status }) => Status));
  return ['critical', 'warning'].find((status) => statuses.has(status)) ?? 'passing';
}

function codeOf(status: string): number {
  return CODES[status] ?? WORST_CODE;
}

function wantsText({ headers, query }: HttpRequest): boolean {
  return (headers.accept ?? '').startsWith(TEXT_TYPE) || query.get('format') === 'text';
}

function healthAnswer<T>(
  { clock }: HttpContext,
  status: number,
  reason: string,
  output: JsonOutput<T>,
  health: T,
): HttpAnswer {
  return { ...longAnswer(output, health, { 'X-Consul-Reason': reason }, clock), status };
}

function answer(status: number, reason: string, type: string, body: string): HttpAnswer {
  return { status, headers: { 'Content-Type': type, 'X-Consul-Reason': reason }, body };
}
