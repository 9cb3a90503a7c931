/** The services and checks of an agent on the node `n1`, which records the writes that reach it. */

import {
  type CheckDefinition,
  EMPTY_LOCAL_VIEW,
  type LocalCheck,
  type LocalService,
} from '../../../src/agent/local/definitions.ts';
import type { LocalServices } from '../../../src/api/http/local-services.ts';
import { NodeService } from '../../../src/model/catalog/catalog.ts';
import { HealthCheck } from '../../../src/model/catalog/health-check.ts';

export function localService(service: Partial<NodeService>): LocalService {
  return { origin: 'client', token: '', service: NodeService.of(service) };
}

/** The guard reads no other fields. */
export function definition(id: string, serviceId = ''): CheckDefinition {
  return { id, serviceId, run: { kind: 'ttl' } } as CheckDefinition;
}

/** It has the instance `db-1` of `db` with the check `db-up`, and its own check `disk`. */
export function localAgent() {
  const calls: unknown[][] = [];
  const record =
    (name: string) =>
    async (...given: unknown[]) =>
      void calls.push([name, ...given]);
  const check = (id: string, ServiceID = '', ServiceName = ''): [string, LocalCheck] => [
    id,
    { check: HealthCheck.of({ ServiceID, ServiceName }), definition: definition(id, ServiceID) },
  ];
  const view = {
    ...EMPTY_LOCAL_VIEW,
    services: new Map([['db-1', localService({ ID: 'db-1', Service: 'db' })]]),
    checks: new Map([check('db-up', 'db-1', 'db'), check('disk')]),
  };
  const local: LocalServices = {
    view: () => view,
    onChange: (changed) => changed,
    registerService: record('registerService'),
    deregisterService: record('deregisterService'),
    registerCheck: record('registerCheck'),
    deregisterCheck: record('deregisterCheck'),
    proxyListens: record('proxyListens'),
    proxyJudged: record('proxyJudged'),
    updateTtl: record('updateTtl'),
  };
  return { local, calls };
}
