/**
 * The limits of a service or a check that is registered with an agent, by a client or in a file. They
 * are those of the catalog, under the names that the fields have in a registration.
 */

import { listOf, longText, orNull, shortText, storedRecord } from '../limits/limits.ts';
import { without } from '../record.ts';
import { CheckDescription } from './check-description.ts';
import { ConnectProxyConfig, instanceFields } from './service.ts';

/** The most checks in one registration. The agent stores and starts all of them in one step. */
const CHECKS_MAX = 256;

export const AgentCheckRegistration = storedRecord('CheckDefinition', {
  ID: shortText,
  CheckID: shortText,
  ServiceID: shortText,
  Token: longText,
  ...CheckDescription.fields,
});

const SERVICE_FIELDS = {
  Name: instanceFields.Service,
  ...without(instanceFields, 'Service', 'Proxy', 'Connect'),
  Token: longText,
  Proxy: orNull(ConnectProxyConfig),
  Check: orNull(AgentCheckRegistration),
  Checks: listOf(AgentCheckRegistration, CHECKS_MAX),
};

const Sidecar = storedRecord('SidecarService', SERVICE_FIELDS);

export const AgentServiceRegistration = storedRecord('ServiceDefinition', {
  ...SERVICE_FIELDS,
  Connect: orNull(storedRecord('ServiceConnect', { SidecarService: orNull(Sidecar) })),
});
