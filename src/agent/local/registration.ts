/** Validates the description of a service from a client, and converts it to a registration. */

import { AgentServiceRegistration } from '../../model/catalog/agent-registration.ts';
import type { Weights } from '../../model/catalog/catalog.ts';
import { serviceMetaViolation } from '../../model/catalog/metadata.ts';
import { isAnyAddress, serviceViolations } from '../../model/catalog/service-rules.ts';
import { instanceViolation } from '../../model/envoy/instances.ts';
import { limitViolation } from '../../model/limits/violation.ts';
import type { Origin, Registration, SidecarRegistration } from './definitions.ts';
import {
  addressTagViolation,
  checkDefinitions,
  checksViolation,
  describedChecks,
  describedService,
  type ServiceDescription,
  type SidecarDescription,
  withAddressTags,
} from './described-service.ts';
import { sidecarRegistration } from './sidecar.ts';
import { unservedSettings } from './unserved-settings.ts';

export type RegisteredService =
  | ({ readonly ok: true } & Registration)
  | {
      readonly ok: false;
      readonly texts: readonly string[];
      /** Whether the texts are shown separately or joined into one, or the error is the agent's. */
      readonly form: 'plain' | 'joined' | 'server error';
    };

type Refusal = Extract<RegisteredService, { readonly ok: false }>;

const WEIGHT_MAX = 65_535;
/** Replaces the port of a sidecar during validation, since it is assigned later. */
const SOME_PORT = 1;

export function registeredService(body: ServiceDescription, token: string): RegisteredService {
  const plain = limitViolation(AgentServiceRegistration, body) ?? plainViolation(body);
  if (plain !== null) return refusal(plain);
  const violations = proxyViolations(body);
  if (violations.length > 0) return { ok: false, texts: violations, form: 'joined' };
  const badCheck = checksViolation(describedChecks(body), 'Invalid check: ');
  if (badCheck !== null) return refusal(badCheck);
  const registration = registrationOf(body, token || body.Token, 'client');
  const { service, sidecar } = registration;
  const badSidecar =
    sidecar === null ? null : sidecarRefusal(body.Connect?.SidecarService, sidecar);
  if (badSidecar !== null) return badSidecar;
  const badAddress = addressTagViolation(service.service);
  if (badAddress !== null) return { ok: false, texts: [badAddress], form: 'server error' };
  return { ok: true, ...registration };
}

/** Converts a valid description to a registration. */
export function registrationOf(
  body: ServiceDescription,
  token: string,
  origin: Origin,
): Registration {
  const service = { service: withAddressTags(describedService(body)), token, origin };
  const sidecar = body.Connect?.SidecarService ?? null;
  return {
    service,
    checks: checkDefinitions(describedChecks(body), service),
    sidecar: sidecar === null ? null : sidecarRegistration(sidecar, service),
  };
}

function refusal(text: string): Refusal {
  return { ok: false, texts: [text], form: 'plain' };
}

/** The errors in a service's settings as a proxy, a gateway, or the parent of a sidecar. */
export function proxyViolations(body: ServiceDescription): readonly string[] {
  const sidecar = body.Connect?.SidecarService ?? null;
  const row = describedService(body);
  const rows = [row, ...(sidecar === null ? [] : [describedService(sidecar)])];
  const unserved = rows.flatMap(unservedSettings);
  if (unserved.length > 0) return unserved;
  // The rules only check whether there is a sidecar, not its content.
  const Connect = { ...row.Connect, SidecarService: sidecar === null ? null : {} };
  const violations = [...serviceViolations({ ...row, Connect }), ...nestingViolations(sidecar)];
  if (violations.length > 0) return violations;
  // A sidecar with a negative port gets one from the agent.
  const placed = rows.map((one) => (one === row ? one : { ...one, Port: Math.max(one.Port, 0) }));
  return placed.flatMap((one) => instanceViolation(one) ?? []);
}

function nestingViolations(sidecar: SidecarDescription | null): readonly string[] {
  if (sidecar === null) return [];
  const nested = (sidecar.Connect?.SidecarService ?? null) !== null;
  return [
    ...(sidecar.ID === ''
      ? []
      : ['A SidecarService cannot specify an ID as this is managed by the agent']),
    ...(nested ? ['A SidecarService cannot have a nested SidecarService'] : []),
  ];
}

function sidecarRefusal(
  described: SidecarDescription | null | undefined,
  { service: { service } }: SidecarRegistration,
): Refusal | null {
  if (!described) return null;
  const badCheck = checksViolation(
    describedChecks(described),
    'Invalid check in sidecar_service: ',
  );
  if (badCheck !== null) return refusal(badCheck);
  const badMeta = serviceMetaViolation(described.Kind, described.Meta);
  if (badMeta !== null) return refusal(`Invalid SidecarService: ${badMeta}`);
  const violations = serviceViolations({ ...service, Port: service.Port || SOME_PORT });
  if (violations.length > 0) return { ok: false, texts: violations, form: 'joined' };
  const badAddress = addressTagViolation(service);
  return badAddress === null ? null : refusal(badAddress);
}

function plainViolation(body: ServiceDescription): string | null {
  if (body.Name === '') return 'Missing service name';
  if (isAnyAddress(body.Address)) return 'Invalid service address';
  const weights = body.Weights === null ? null : weightsViolation(body.Weights);
  if (weights !== null) return `Invalid Weights: ${weights}`;
  const meta = serviceMetaViolation(body.Kind, body.Meta);
  return meta === null ? null : `Invalid Service Meta: ${meta}`;
}

/** The error text for invalid weights; `null` if they are valid. */
export function weightsViolation({ Passing, Warning }: Weights): string | null {
  if (Passing < 1) return 'Passing must be greater than 0';
  if (Warning < 0) return 'Warning must be greater or equal than 0';
  return Passing > WEIGHT_MAX || Warning > WEIGHT_MAX
    ? `DNS Weight must be between 0 and ${WEIGHT_MAX}`
    : null;
}
