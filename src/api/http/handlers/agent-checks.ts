/** `/v1/agent/check…` and node maintenance. */

import { checkRegistrationInput, ttlUpdateInput } from '../../../agent/local/bodies.ts';
import { checkDefinition, checkViolation } from '../../../agent/local/check-rules.ts';
import { AgentCheckRegistration } from '../../../model/catalog/agent-registration.ts';
import type { HealthCheck } from '../../../model/catalog/health-check.ts';
import { NODE_MAINTENANCE_ID } from '../../../model/catalog/maintenance.ts';
import { HEALTH_CHECK_FIELDS } from '../../../model/filter/fields.ts';
import { FilterError } from '../../../model/filter/parse.ts';
import { map } from '../../../model/json/output.ts';
import { limitViolation } from '../../../model/limits/violation.ts';
import { ONLY_READS, phrase } from '../../../rpc/effect.ts';
import type { HttpContext } from '../context.ts';
import { filterRows } from '../filtered-rows.ts';
import { healthCheckJson } from '../json/objects.ts';
import { unknownId } from '../local-guard.ts';
import { longAnswer } from '../long-list.ts';
import {
  badRequest,
  emptyAnswer,
  type HttpAnswer,
  HttpError,
  type HttpRequest,
} from '../message.ts';
import { type Operation, routesOf } from '../operation.ts';
import { refuseNamespace, requestToken } from '../options.ts';
import { LIST_FILTER, withheld } from '../parameters.ts';
import { changesByBody, changesNamed } from '../request-trace.ts';
import { onNode, SEES_LOCAL, WRITES_LOCAL } from '../rights.ts';
import { decodedBody } from './body.ts';
import { MAINTENANCE, maintenanceCheck, maintenanceOptions } from './maintenance.ts';

const checksJson = map(healthCheckJson, '{}');
const STATUSES: ReadonlySet<string> = new Set(['passing', 'warning', 'critical']);

export const AGENT_CHECK_ROUTES = [
  ...routesOf(
    {
      'GET /v1/agent/checks': {
        says: 'Lists the checks of the agent.',
        effect: ONLY_READS,
        parameters: LIST_FILTER,
        rights: SEES_LOCAL,
        reply: checksJson,
        handler: checks,
      },
      'PUT /v1/agent/check/register': {
        says: 'Adds a check to the agent.',
        effect: changesByBody(checkRegistrationInput, (body) =>
          phrase('check', body?.ID || body?.Name),
        ),
        body: checkRegistrationInput,
        handler: register,
      },
      'PUT /v1/agent/check/deregister/{id}': {
        says: 'Removes a check from the agent.',
        effect: changesNamed('check'),
        handler: deregister,
      },
      'PUT /v1/agent/check/pass/{id}': feed('passing'),
      'PUT /v1/agent/check/warn/{id}': feed('warning'),
      'PUT /v1/agent/check/fail/{id}': feed('critical'),
      'PUT /v1/agent/check/update/{id}': {
        says: 'Sets status and output of a TTL check.',
        effect: changesNamed('check'),
        body: ttlUpdateInput,
        handler: update,
      },
    },
    { check: refuseNamespace, rights: WRITES_LOCAL },
  ),
  ...routesOf({
    'PUT /v1/agent/maintenance': {
      says: 'Begins or ends the maintenance of the node.',
      effect: changesNamed('this node'),
      parameters: MAINTENANCE,
      rights: onNode('node:write'),
      handler: maintenance,
    },
  }),
];

async function checks(http: HttpRequest, { local, clock }: HttpContext): Promise<HttpAnswer> {
  const { checks: all, exposed } = local.view();
  const rows = Array.from(all, ([id, { check }]) => ({
    ...check,
    ExposedPort: exposed.get(id)?.path.ListenerPort ?? 0,
  }));
  const kept = await filterRows<HealthCheck>(http, clock, rows, HEALTH_CHECK_FIELDS).catch(
    throwWithoutPrefix,
  );
  const shown = kept.map((check) => [check.CheckID, check] as const);
  return longAnswer(checksJson, Object.fromEntries(shown), {}, clock);
}

/** Only this route returns the errors of filters without the usual prefix. */
function throwWithoutPrefix(error: unknown): never {
  throw error instanceof FilterError && error.cause instanceof FilterError ? error.cause : error;
}

async function register(http: HttpRequest, { local }: HttpContext): Promise<HttpAnswer> {
  const body = await decodedBody(http, checkRegistrationInput);
  if (body.Name === '') throw badRequest('Missing check name');
  if (body.Status !== '' && !STATUSES.has(body.Status)) throw badRequest('Bad check status');
  const violation = limitViolation(AgentCheckRegistration, body) ?? checkViolation(body);
  if (violation !== null) throw badRequest(`Invalid check: ${violation}`);
  const token = requestToken(http) || body.Token;
  const id = body.ID || body.Name;
  const serviceId = body.ServiceID;
  const check = checkDefinition(body, { id, name: body.Name, serviceId, token, origin: 'client' });
  await local.registerCheck(check).catch((error: unknown) => {
    const isKnown = serviceId === '' || local.view().services.has(serviceId);
    if (isKnown || error instanceof HttpError) throw error;
    throw new HttpError(404, `ServiceID ${JSON.stringify(serviceId)} does not exist`);
  });
  return emptyAnswer();
}

async function deregister(
  _http: HttpRequest,
  { local }: HttpContext,
  id: string,
): Promise<HttpAnswer> {
  if (id === '') throw new Error('CheckID missing');
  await local.deregisterCheck(id);
  return emptyAnswer();
}

function feed(status: string): Operation {
  return {
    says: `Sets a TTL check to ${status}.`,
    effect: changesNamed('check'),
    parameters: { note: withheld('The output of the check.') },
    async handler(http, { local }, id) {
      const note = http.query.get('note');
      if (!local.view().checks.has(id)) throw unknownId('check', id);
      await local.updateTtl(id, status, note);
      return emptyAnswer();
    },
  };
}

async function update(
  http: HttpRequest,
  { local }: HttpContext,
  name: string,
): Promise<HttpAnswer> {
  const body = await decodedBody(http, ttlUpdateInput);
  if (!STATUSES.has(body.Status)) throw badRequest(`Invalid check status: '${body.Status}'`);
  if (!local.view().checks.has(name)) throw unknownId('check', name);
  await local.updateTtl(name, body.Status, body.Output);
  return emptyAnswer();
}

async function maintenance(http: HttpRequest, { local }: HttpContext): Promise<HttpAnswer> {
  const options = maintenanceOptions(http);
  if (options.enable === 'no') await local.deregisterCheck(NODE_MAINTENANCE_ID);
  else if (!local.view().checks.has(NODE_MAINTENANCE_ID)) {
    const check = maintenanceCheck(NODE_MAINTENANCE_ID, '', options.reason, requestToken(http));
    await local.registerCheck(check);
  }
  return emptyAnswer();
}
