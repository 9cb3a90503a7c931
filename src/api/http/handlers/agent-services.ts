/** `/v1/agent/service…`: services of this agent. */

import { serviceRegistrationInput } from '../../../agent/local/bodies.ts';
import { effectiveService } from '../../../agent/local/central-settings.ts';
import type { CheckDefinition } from '../../../agent/local/definitions.ts';
import { registeredService } from '../../../agent/local/registration.ts';
import { SidecarPortError } from '../../../agent/local/sidecar.ts';
import { joinedErrors } from '../../../base/errors/joined.ts';
import { agentService, type NodeService } from '../../../model/catalog/catalog.ts';
import { serviceMaintenanceId } from '../../../model/catalog/maintenance.ts';
import { NODE_SERVICE_FIELDS } from '../../../model/filter/fields.ts';
import { map } from '../../../model/json/output.ts';
import { ONLY_READS, phrase } from '../../../rpc/effect.ts';
import type { HttpContext } from '../context.ts';
import { filterRows } from '../filtered-rows.ts';
import { agentServiceJson } from '../json/objects.ts';
import { serviceHash } from '../json/service-hash.ts';
import { longAnswer } from '../long-list.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
  jsonAnswer,
  textAnswer,
} from '../message.ts';
import { routesOf } from '../operation.ts';
import { refuseNamespace, requestToken, waitTimeNs } from '../options.ts';
import { BLOCKING, flag, LIST_FILTER, text } from '../parameters.ts';
import { waitMs } from '../read.ts';
import { changesByBody, changesNamed } from '../request-trace.ts';
import { onService, SEES_LOCAL, WRITES_LOCAL } from '../rights.ts';
import { waitUntil } from '../wait.ts';
import { decodedBody } from './body.ts';
import { MAINTENANCE, maintenanceCheck, maintenanceOptions } from './maintenance.ts';

const servicesJson = map(agentServiceJson, '{}');

export const AGENT_SERVICE_ROUTES = routesOf(
  {
    'GET /v1/agent/services': {
      says: 'Lists the services of the agent.',
      effect: ONLY_READS,
      parameters: LIST_FILTER,
      rights: SEES_LOCAL,
      reply: servicesJson,
      handler: services,
    },
    'GET /v1/agent/service/{id}': {
      says: 'Shows a service of the agent.',
      effect: ONLY_READS,
      parameters: {
        hash: text('Wait until `ContentHash` differs from this.'),
        wait: BLOCKING.wait,
      },
      rights: onService('service:read'),
      reply: agentServiceJson,
      handler: service,
    },
    'PUT /v1/agent/service/register': {
      says: 'Adds a service to the agent, or replaces it.',
      effect: changesByBody(serviceRegistrationInput, (body) =>
        phrase('service', body?.ID || body?.Name),
      ),
      parameters: { 'replace-existing-checks': flag('Remove its checks that the body lacks.') },
      rights: WRITES_LOCAL,
      body: serviceRegistrationInput,
      handler: register,
    },
    'PUT /v1/agent/service/deregister/{id}': {
      says: 'Removes a service from the agent.',
      effect: changesNamed('service'),
      rights: WRITES_LOCAL,
      handler: deregister,
    },
    'PUT /v1/agent/service/maintenance/{id}': {
      says: 'Begins or ends the maintenance of a service.',
      effect: changesNamed('service'),
      parameters: MAINTENANCE,
      rights: onService('service:write'),
      unnamed: 'Missing service ID',
      handler: maintenance,
    },
  },
  { check: refuseNamespace },
);

async function services(
  http: HttpRequest,
  { agent, local, clock }: HttpContext,
): Promise<HttpAnswer> {
  const all = [...local.view().services.values()].map(effectiveService);
  const kept = await filterRows<NodeService>(http, clock, all, NODE_SERVICE_FIELDS);
  const shown = kept.map((one) => [one.ID, agentService(one, agent.own.datacenter)]);
  return longAnswer(servicesJson, Object.fromEntries(shown), {}, clock);
}

async function service(http: HttpRequest, context: HttpContext, id: string): Promise<HttpAnswer> {
  const known = http.query.get('hash');
  const find = () => {
    const local = context.local.view().services.get(id);
    return local === undefined ? undefined : effectiveService(local);
  };
  if (known !== '') {
    const timeoutMs = waitMs(waitTimeNs(http), context);
    const listen = (changed: () => void) => context.local.onChange(changed);
    await waitUntil(http, context, timeoutMs, listen, () => hashOf(find()) !== known);
  }
  const found = find();
  if (found === undefined) return textAnswer(404, `unknown service ID: ${id}`);
  const hash = hashOf(found);
  const shown = agentService(found, context.agent.own.datacenter, hash);
  return jsonAnswer(agentServiceJson.text(shown), { 'X-Consul-Contenthash': hash });
}

function hashOf(service: NodeService | undefined): string {
  return service === undefined ? '' : serviceHash(service);
}

async function register(http: HttpRequest, context: HttpContext): Promise<HttpAnswer> {
  const body = await decodedBody(http, serviceRegistrationInput);
  const registered = registeredService(body, requestToken(http));
  if (!registered.ok) {
    const { texts, form } = registered;
    if (form === 'server error') throw new Error(texts[0]);
    throw badRequest(form === 'joined' ? joinedErrors(texts) : (texts[0] ?? ''));
  }
  const replace = http.query.has('replace-existing-checks');
  const value = http.query.get('replace-existing-checks');
  const others = replace && (value === '' || value === 'true') ? 'replace' : 'keep';
  await context.local.registerService(registered, others).catch((error: unknown) => {
    if (!(error instanceof SidecarPortError)) throw error;
    throw badRequest(`Invalid SidecarService: ${error.message}`);
  });
  return emptyAnswer();
}

async function deregister(
  _http: HttpRequest,
  { local }: HttpContext,
  id: string,
): Promise<HttpAnswer> {
  if (id === '') throw new Error('ServiceID missing');
  await local.deregisterService(id);
  return emptyAnswer();
}

async function maintenance(
  http: HttpRequest,
  { local }: HttpContext,
  serviceId: string,
): Promise<HttpAnswer> {
  const options = maintenanceOptions(http);
  if (!local.view().services.has(serviceId)) {
    throw new HttpError(404, `No service registered with ID ${JSON.stringify(serviceId)}`);
  }
  const id = serviceMaintenanceId(serviceId);
  if (options.enable === 'no') await local.deregisterCheck(id);
  else if (!local.view().checks.has(id)) {
    const check: CheckDefinition = maintenanceCheck(
      id,
      serviceId,
      options.reason,
      requestToken(http),
    );
    await local.registerCheck(check);
  }
  return emptyAnswer();
}
