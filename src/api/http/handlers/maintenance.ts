/** Maintenance mode: a check that is critical for as long as it exists. */

import type { CheckDefinition } from '../../../agent/local/definitions.ts';
import { parseGoBool } from '../../../base/go/bool.ts';
import { AgentCheckRegistration } from '../../../model/catalog/agent-registration.ts';
import { limitViolation } from '../../../model/limits/violation.ts';
import { badRequest, type HttpRequest } from '../message.ts';
import { text, withheld } from '../parameters.ts';

export const MAINTENANCE = {
  enable: text('`true` begins it, `false` ends it.'),
  reason: withheld('Shown in the notes of its check.'),
};

export interface MaintenanceOptions {
  readonly enable: 'yes' | 'no';
  readonly reason: string;
}

/** Reads `?enable=&reason=`; throws an HttpError (400). */
export function maintenanceOptions({ query }: HttpRequest): MaintenanceOptions {
  if (!query.has('enable')) throw badRequest('Missing value for enable');
  const enable = parseGoBool(query.get('enable'));
  if (enable === null) {
    throw badRequest(`Invalid value for enable: ${JSON.stringify(query.get('enable'))}`);
  }
  const reason = query.get('reason');
  const violation = limitViolation(AgentCheckRegistration.fields.Notes, reason, 'reason');
  if (violation !== null) throw badRequest(violation);
  return { enable: enable ? 'yes' : 'no', reason };
}

export function maintenanceCheck(
  id: string,
  serviceId: string,
  reason: string,
  token: string,
): CheckDefinition {
  const what = serviceId === '' ? 'node' : 'service';
  return {
    origin: 'client',
    id,
    name: serviceId === '' ? 'Node Maintenance Mode' : 'Service Maintenance Mode',
    notes:
      reason ||
      `Maintenance mode is enabled for this ${what}, but no reason was provided. This is a default message.`,
    serviceId,
    token,
    status: 'critical',
    run: { kind: 'maintenance' },
    successBeforePassing: 0,
    failuresBeforeWarning: 0,
    failuresBeforeCritical: 0,
    deregisterServiceAfterMs: 0,
    outputBytesMax: 0,
  };
}
