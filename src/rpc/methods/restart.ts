/** `Restart.…`: an operator orders a node to restart. `model/cluster/restart.ts` has the exchange. */

import { EmptyReply } from '../../model/blocks.ts';
import { RestartRefusal, RestartRequest } from '../../model/cluster/restart.ts';
import { bool } from '../../wire/msgpack/schema.ts';
import type { RpcMethod } from '../method.ts';
import { NOTHING } from '../needs.ts';

export const RESTART_ORDER: RpcMethod<RestartRequest, EmptyReply> = {
  name: 'Restart.Order',
  request: RestartRequest,
  reply: EmptyReply,
  effect: {
    does: 'change',
    object: ({ Node }) => Node,
    // The order to restart one run of a node is repeated until that has happened.
    command: ({ Node, Run }) => ({ Name: 'operator restart', words: [Node], Node, once: Run }),
  },
  needs: { rights: () => [['operator:write']] },
  sinceProtocol: 1,
};

/** The leader keeps it in memory. A node without this right has the cause only in its log. */
export const RESTART_REFUSE: RpcMethod<RestartRefusal, EmptyReply> = {
  name: 'Restart.Refuse',
  request: RestartRefusal,
  reply: EmptyReply,
  effect: { does: 'change', object: ({ Node }) => Node },
  needs: { rights: ({ Node }) => [['node:write', Node]] },
  routing: { to: 'leader', access: 'read' },
  sinceProtocol: 1,
};

/** Asked by the node itself, which may have no token. */
export const RESTART_IS_ORDERED: RpcMethod<RestartRequest, boolean> = {
  name: 'Restart.IsOrdered',
  request: RestartRequest,
  reply: bool,
  effect: { does: 'read', object: ({ Node }) => Node },
  needs: NOTHING,
  routing: { to: 'leader', access: 'read' },
  sinceProtocol: 1,
};
