/** The parts of a client agent: a router with the servers of the local datacenter. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { autoConfigSpecs } from '../agent/auto-config.ts';
import { autoEncryptParts } from '../agent/auto-encrypt.ts';
import { clientRpcParts, type RpcParts } from './caller-parts.ts';
import { child } from './child.ts';
import type { Foundation } from './foundation.ts';

export interface ClientParts {
  readonly rpc: RpcParts;
  readonly lanListeners: readonly [];
  readonly children: readonly ChildSpec[];
}

export function clientParts(base: Foundation): ClientParts {
  const rpc = clientRpcParts(base);
  const { plan, world } = base;
  return {
    rpc,
    lanListeners: [],
    children: [
      ...autoConfigSpecs(base),
      ...autoEncryptParts(base, rpc.router.forwarder),
      child('rpc-router', rpc.router.machine, {
        input: {
          datacenter: plan.datacenter,
          role: 'client',
          node: plan.node.name,
          seed: world.random.uint32(),
        },
      }),
    ],
  };
}
