/** The actors that bootstrap the raft cluster and write coordinates in batches. */

import type { BootstrapInput } from '../../machines/server/bootstrap.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { joinHostPort, splitHostPort } from '../../src/base/text/host-port.ts';
import { DCSpecificRequest } from '../../src/model/blocks.ts';
import { STATUS_PEERS } from '../../src/rpc/methods/status.ts';
import { createBootstrapActor } from '../server/bootstrap.ts';
import { createCoordinateBatcherActor } from '../server/coordinate-batcher.ts';
import { child } from './child.ts';
import type { ConsensusParts } from './consensus-parts.ts';
import type { Foundation } from './foundation.ts';
import type { ServerRpcParts } from './rpc-parts.ts';

export function writerSpecs(
  base: Foundation,
  raft: ConsensusParts,
  { pool }: ServerRpcParts,
): readonly ChildSpec[] {
  const { plan, log, nodeId } = base;
  const bootstrap = createBootstrapActor({
    log: log.child('raft-bootstrap'),
    consensus: raft.consensus,
    selfId: nodeId,
    peersOf: async ({ node, address }) => {
      const { host, port } = splitHostPort(address);
      return pool.call(
        {
          node,
          datacenter: plan.datacenter,
          address: { address: host, port },
        },
        STATUS_PEERS,
        DCSpecificRequest.of({ Datacenter: plan.datacenter }),
      );
    },
  });
  const batcher = createCoordinateBatcherActor({
    log: log.child('coordinate-batcher'),
    raftApply: raft.raftApply,
  });
  return [
    child('raft-bootstrap', bootstrap, { input: bootstrapInput(base) }),
    child('coordinate-batcher', batcher),
  ];
}

/** The input of the raft bootstrap. */
function bootstrapInput(base: Foundation): BootstrapInput {
  const { plan, nodeId } = base;
  const expect = plan.bootstrap.kind === 'expect' ? plan.bootstrap.servers : 0;
  return {
    alone: plan.bootstrap.kind === 'single',
    expect,
    datacenter: plan.datacenter,
    self: {
      id: nodeId,
      node: plan.node.name,
      address: joinHostPort(plan.addresses.advertiseLan, plan.ports.server),
      expect,
      bootstrap: plan.bootstrap.kind === 'single',
      voter: true,
    },
  };
}
