/** `Health.*`: checks, and instances with their checks. */

import { NodeSpecificRequest } from '../../model/blocks.ts';
import {
  ChecksInStateRequest,
  IndexedCheckServiceNodes,
  IndexedHealthChecks,
  ServiceSpecificRequest,
} from '../../model/catalog/catalog.ts';
import { ONLY_READS } from '../effect.ts';
import { rowsOf } from '../needs.ts';
import { alsoOfPeers } from '../peer-reads.ts';
import { seesInstance, seesOnNode, seesService } from '../visible.ts';

export const HEALTH_CHECKS_IN_STATE = alsoOfPeers<ChecksInStateRequest, IndexedHealthChecks>({
  name: 'Health.ChecksInState',
  request: ChecksInStateRequest,
  reply: IndexedHealthChecks,
  effect: ONLY_READS,
  needs: { shown: rowsOf('HealthChecks', seesOnNode) },
});

export const HEALTH_NODE_CHECKS = alsoOfPeers<NodeSpecificRequest, IndexedHealthChecks>({
  name: 'Health.NodeChecks',
  request: NodeSpecificRequest,
  reply: IndexedHealthChecks,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: { shown: rowsOf('HealthChecks', seesOnNode) },
});

export const HEALTH_SERVICE_CHECKS = alsoOfPeers<ServiceSpecificRequest, IndexedHealthChecks>({
  name: 'Health.ServiceChecks',
  request: ServiceSpecificRequest,
  reply: IndexedHealthChecks,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: { shown: rowsOf('HealthChecks', seesOnNode) },
});

export const HEALTH_SERVICE_NODES = alsoOfPeers<ServiceSpecificRequest, IndexedCheckServiceNodes>({
  name: 'Health.ServiceNodes',
  request: ServiceSpecificRequest,
  reply: IndexedCheckServiceNodes,
  effect: { does: 'read', object: ({ ServiceName }) => ServiceName },
  needs: {
    shown: rowsOf('Nodes', (may, row, { Connect, Ingress, ServiceName }) => {
      const linked = Connect || Ingress;
      return (!linked || seesService(may, ServiceName)) && seesInstance(may, row);
    }),
  },
});
