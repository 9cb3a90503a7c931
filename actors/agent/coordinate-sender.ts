/** Sends the coordinate of this agent to the servers. */

import { coordinateSenderMachine } from '../../machines/agent/coordinate-sender.ts';
import type { ChildSpec } from '../../machines/supervisor.types.ts';
import type { AgentTokens } from '../../src/acl/agent-tokens.ts';
import { CoordinateUpdateRequest } from '../../src/model/catalog/coordinate.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { COORDINATE_UPDATE } from '../../src/rpc/methods/coordinate.ts';
import type { Log } from '../../src/world/log/log.ts';
import { child } from '../assembly/child.ts';
import type { Foundation } from '../assembly/foundation.ts';
import { tell } from '../tell.ts';
import { BlockedCalls, isBlocked } from './blocked-calls.ts';

/** Consul's name for it in the log. */
const UPDATE = 'Coordinate update';

export interface CoordinateSenderDeps {
  readonly rpc: RpcCaller;
  readonly log: Log;
  readonly tokens: AgentTokens;
  readonly datacenter: string;
  readonly node: string;
}

function createCoordinateSenderActor(deps: CoordinateSenderDeps) {
  const { rpc, log, tokens, datacenter, node } = deps;
  const blocked = new BlockedCalls({ rpc, log, datacenter });
  return coordinateSenderMachine.provide({
    actions: {
      sendUpdate: ({ self }, { coordinate }) => {
        const Token = tokens.own();
        const request = CoordinateUpdateRequest.of({
          Datacenter: datacenter,
          Node: node,
          Coord: coordinate,
          Token,
        });
        rpc.call(COORDINATE_UPDATE, request).then(
          () => {
            blocked.allowed(UPDATE, {});
            tell(self, { type: 'update.sent' });
          },
          (error) => {
            if (!isBlocked(error)) return tell(self, { type: 'update.failed', error });
            void blocked.blocked(UPDATE, {}, Token);
            return tell(self, { type: 'update.blocked' });
          },
        );
      },
      announceFailure: (_, { error }) => log.error('Coordinate update error', { error }),
    },
  });
}

/** The sender as a child of the tree; none when coordinates are disabled. */
export function coordinateParts(base: Foundation, rpc: RpcCaller): readonly ChildSpec[] {
  const { plan, log, world, tokens } = base;
  if (plan.disableCoordinates) return [];
  const logic = createCoordinateSenderActor({
    rpc,
    log: log.child('coordinate-sender'),
    tokens,
    datacenter: plan.datacenter,
    node: plan.node.name,
  });
  const input = { seed: world.random.uint32() };
  return [child('coordinate-sender', logic, { input })];
}
