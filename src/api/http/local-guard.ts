/** The services and checks of this agent for one caller. Writes need the rights of the catalog. */

import type { Authorizer, Right } from '../../acl/authorizer.ts';
import { refusalText } from '../../acl/refusal.ts';
import { localTarget } from '../../agent/local/alias.ts';
import type {
  CheckDefinition,
  LocalService,
  LocalView,
  Registration,
} from '../../agent/local/definitions.ts';
import { listSpellings } from '../../agent/local/letter-case.ts';
import { SERF_HEALTH_CHECK_ID } from '../../model/catalog/health-check.ts';
import { NODE_MAINTENANCE_ID, serviceMaintenanceId } from '../../model/catalog/maintenance.ts';
import type { Demand } from '../../rpc/needs.ts';
import { lacksGatewayRight } from '../../rpc/permits/gateway.ts';
import { nameKey } from '../../state/store/table.ts';
import type { LocalServices } from './local-services.ts';
import { HttpError } from './message.ts';

const SERVICE_MAINTENANCE = serviceMaintenanceId('');
const OF_THE_NODE = new Set([SERF_HEALTH_CHECK_ID, NODE_MAINTENANCE_ID].map(nameKey));

/** A refused write. The route adds the token to the text, since that may need a server. */
export class LocalRefusal extends HttpError {
  readonly lacked: Demand;

  constructor(right: Right, name: string) {
    super(403, refusalText('', right, name));
    this.lacked = [right, name];
  }
}

/** Status and text of Consul 1.16. */
export function unknownId(kind: 'service' | 'check', id: string): HttpError {
  const advice = `Ensure that the ${kind} ID is passed, not the ${kind} name.`;
  return new HttpError(404, `Unknown ${kind} ID ${JSON.stringify(id)}. ${advice}`);
}

export function guardedLocal(
  local: LocalServices,
  may: Authorizer,
  { node, isStarted }: { readonly node: string; readonly isStarted: boolean },
): LocalServices {
  const require = (right: Right, name: string, shown = name): void => {
    if (!may.allows(right, name)) throw new LocalRefusal(right, shown);
  };
  const requireService = ({ service }: LocalService): void => {
    require('service:write', service.Service);
    const replaced = local.view().services.get(service.ID);
    // The refusal does not reveal the name of the service that is registered now.
    for (const one of withIds(local.view().services, [service.ID])) {
      require('service:write', one.service.Service, service.Service);
    }
    if (isStarted && lacksGatewayRight(service, replaced?.service, may)) require('mesh:write', '');
    if (service.Kind === 'connect-proxy') {
      const { DestinationServiceName, DestinationServiceID } = service.Proxy;
      require('service:write', DestinationServiceName);
      for (const one of withIds(local.view().services, [DestinationServiceID])) {
        require('service:write', one.service.Service, DestinationServiceID);
      }
    }
  };
  const requireCheck = (serviceId: string): void => {
    const service = local.view().services.get(serviceId)?.service;
    if (service === undefined) require('node:write', node);
    else require('service:write', service.Service);
  };
  /** The ID of a check may be in use, or be reserved for the node or for another service. */
  const requireCheckIds = (definitions: readonly CheckDefinition[]): void => {
    const { services, checks } = local.view();
    const ids = definitions.map(({ id }) => nameKey(id));
    for (const { check } of withIds(checks, ids)) requireCheck(check.ServiceID);
    for (const id of ids) {
      if (OF_THE_NODE.has(id)) require('node:write', node);
      if (!id.startsWith(SERVICE_MAINTENANCE)) continue;
      const paused = withIds(services, [id.slice(SERVICE_MAINTENANCE.length)]);
      if (paused.length === 0) require('node:write', node);
      for (const { service } of paused) require('service:write', service.Service);
    }
  };
  /** An alias shows the health of the service that it follows. Servers check those of other nodes. */
  const requireAliased = (definition: CheckDefinition): void => {
    const id = localTarget(definition, node) ?? '';
    const aliased = local.view().services.get(id)?.service;
    if (aliased !== undefined) require('service:read', aliased.Service, id);
  };
  const requireKnownCheck = (id: string): void => {
    const known = local.view().checks.get(id);
    if (known === undefined) throw unknownId('check', id);
    requireCheck(known.check.ServiceID);
  };
  return {
    view: () => local.view(),
    onChange: (changed) => local.onChange(changed),
    async registerService(registration: Registration, others) {
      for (const one of [registration, registration.sidecar]) {
        if (one === null) continue;
        requireService(one.service);
        requireCheckIds(one.checks ?? []);
        for (const check of one.checks ?? []) requireAliased(check);
      }
      return local.registerService(registration, others);
    },
    async deregisterService(id) {
      const known = local.view().services.get(id);
      if (known === undefined) throw unknownId('service', id);
      require('service:write', known.service.Service);
      return local.deregisterService(id);
    },
    async registerCheck(definition: CheckDefinition) {
      requireCheck(definition.serviceId);
      requireCheckIds([definition]);
      requireAliased(definition);
      return local.registerCheck(definition);
    },
    async deregisterCheck(id) {
      requireKnownCheck(id);
      return local.deregisterCheck(id);
    },
    proxyListens: (id) => local.proxyListens(id),
    proxyJudged: (id, problem) => local.proxyJudged(id, problem),
    async updateTtl(id, status, output) {
      requireKnownCheck(id);
      return local.updateTtl(id, status, output);
    },
  };
}

/** The entries that have one of these IDs in the catalog, which ignores their letter case. */
function withIds<Entry>(entries: ReadonlyMap<string, Entry>, ids: readonly string[]): Entry[] {
  const spellings = [...new Set(ids.map(nameKey))].flatMap((id) => listSpellings(entries, id));
  return spellings.map((id) => entries.get(id)).filter((entry) => entry !== undefined);
}

/** Only the services and checks that a token may read. */
export function visibleLocal(local: LocalServices, may: Authorizer, node: string): LocalServices {
  const sees = (service: string): boolean =>
    service === '' ? may.allows('node:read', node) : may.allows('service:read', service);
  const shown = ({ services, checks, exposed, absent }: LocalView): LocalView => ({
    exposed,
    absent: new Map([...absent].filter(([, { service }]) => sees(service))),
    services: new Map(
      [...services].filter(([, { service }]) => may.allows('service:read', service.Service)),
    ),
    checks: new Map(
      [...checks].filter(([, { check }]) =>
        check.ServiceID === ''
          ? may.allows('node:read', node)
          : may.allows('service:read', check.ServiceName),
      ),
    ),
  });
  return { ...bound(local), view: () => shown(local.view()) };
}

function bound(local: LocalServices): LocalServices {
  return {
    view: () => local.view(),
    onChange: (changed) => local.onChange(changed),
    registerService: (registration, others) => local.registerService(registration, others),
    deregisterService: (id) => local.deregisterService(id),
    registerCheck: (definition) => local.registerCheck(definition),
    deregisterCheck: (id) => local.deregisterCheck(id),
    proxyListens: (id) => local.proxyListens(id),
    proxyJudged: (id, problem) => local.proxyJudged(id, problem),
    updateTtl: (id, status, output) => local.updateTtl(id, status, output),
  };
}
