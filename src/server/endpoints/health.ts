/** `Health.*` on a server. */

import {
  type CheckServiceNode,
  HEALTH_FILTER,
  type ServiceSpecificRequest,
} from '../../model/catalog/catalog.ts';
import {
  HEALTH_CRITICAL,
  HEALTH_PASSING,
  type HealthCheck,
} from '../../model/catalog/health-check.ts';
import { CHECK_SERVICE_NODE_FIELDS, HEALTH_CHECK_FIELDS } from '../../model/filter/fields.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import * as method from '../../rpc/methods/health.ts';
import { seesInstance, seesOnNode } from '../../rpc/visible.ts';
import {
  checksInState,
  ingressInstances,
  nodeChecks,
  type StoreReader,
  serviceChecks,
  serviceInstances,
} from '../../state/store/index.ts';
import { instancesQuestion, wantedTags } from './catalog.ts';
import type { ReadDeps } from './deps.ts';
import { answerList } from './list.ts';
import { inInstance, withMergedSettings } from './merged-settings.ts';
import { questionOf } from './read.ts';
import type { Filterable } from './read-filter.ts';

export function healthEndpoints(deps: ReadDeps): readonly ServedMethod[] {
  const seesCheck: Filterable<HealthCheck>['sees'] = seesOnNode;
  const checks = { as: 'HealthChecks', fields: HEALTH_CHECK_FIELDS, sees: seesCheck } as const;
  const nodeOf = (check: HealthCheck): string => check.Node;
  return [
    serve(method.HEALTH_CHECKS_IN_STATE, (request, origin) => {
      const { State, NodeMetaFilters: nodeMeta } = request;
      const rows = (reader: StoreReader) => checksInState(reader, State, { nodeMeta });
      const question = questionOf('checks in state', State, nodeMeta);
      return answerList(deps, request, origin, { nodeOf, question, rows, ...checks });
    }),

    serve(method.HEALTH_NODE_CHECKS, (request, origin) => {
      const rows = (reader: StoreReader) => nodeChecks(reader, request.Node);
      const question = questionOf('checks on', request.Node);
      return answerList(deps, request, origin, { question, rows, ...checks });
    }),

    serve(method.HEALTH_SERVICE_CHECKS, (request, origin) => {
      const { ServiceName, NodeMetaFilters: nodeMeta } = request;
      const rows = (reader: StoreReader) => serviceChecks(reader, ServiceName, { nodeMeta });
      const question = questionOf('checks of', ServiceName, nodeMeta);
      return answerList(deps, request, origin, { nodeOf, question, rows, ...checks });
    }),

    serve(method.HEALTH_SERVICE_NODES, (request, origin) => {
      if (request.ServiceName === '') throw new RpcError('Must provide service name');
      const isHealthy = healthFilter(request.HealthFilterType);
      return answerList(deps, request, origin, {
        as: 'Nodes',
        fields: CHECK_SERVICE_NODE_FIELDS,
        sees: seesInstance,
        nodeOf: (entry) => entry.Node?.Node ?? '',
        question: instancesQuestion('instances', request),
        rows: (reader) => {
          const { index, result } = instancesFor(reader, request);
          const found = { index, result: isHealthy === null ? result : result.filter(isHealthy) };
          return request.MergeCentralConfig ? withMergedSettings(reader, found, inInstance) : found;
        },
      });
    }),
  ];
}

/** `null` lets all instances pass. */
function healthFilter(type: number): ((instance: CheckServiceNode) => boolean) | null {
  switch (type) {
    case HEALTH_FILTER.all:
      return null;
    case HEALTH_FILTER.notCritical:
      return ({ Checks }) => (Checks ?? []).every(({ Status }) => Status !== HEALTH_CRITICAL);
    case HEALTH_FILTER.onlyPassing:
      return ({ Checks }) => (Checks ?? []).every(({ Status }) => Status === HEALTH_PASSING);
    default:
      throw new RpcError(`unknown HealthFilterType ${type}: this server knows 0, 1 and 2`);
  }
}

/** Selects the instances. `Connect` takes precedence over tags, and tags over `Ingress`. */
function instancesFor(reader: StoreReader, request: ServiceSpecificRequest) {
  const { ServiceName: service, NodeMetaFilters: nodeMeta, Connect: connect } = request;
  if (request.Ingress && !connect && !request.TagFilter) {
    return ingressInstances(reader, service, nodeMeta);
  }
  return serviceInstances(reader, { service, tags: wantedTags(request), connect, nodeMeta });
}
