/**
 * `Restart.*` on the leader. It holds one order, in memory: a new leader has none, and the command
 * repeats its order until the node has restarted.
 */

import { runOf } from '../../model/cluster/release.ts';
import {
  REFUSAL_LENGTH_MAX,
  RESTART_EVENT,
  RESTART_REFUSED,
  type RestartRequest,
} from '../../model/cluster/restart.ts';
import { randomUuid } from '../../model/uuid.ts';
import { RpcError, type ServedMethod, serve } from '../../rpc/method.ts';
import { RESTART_IS_ORDERED, RESTART_ORDER, RESTART_REFUSE } from '../../rpc/methods/restart.ts';
import { encodeConsulEvent } from '../../wire/gossip/consul-event.ts';
import type { Needs } from './deps.ts';

const ORDER_LIFE_MS = 30_000;
/** Longer than the pause between two orders of one command, also on a slow line, and too short to mend a file. */
const REFUSAL_LIFE_MS = 10_000;
/** Matches no name, so that Consul neither lists the event nor runs a watch. */
const NO_NODE = '^$';

interface RestartDeps extends Needs<'clock' | 'random' | 'log' | 'lanMembers'> {
  fireEvent(name: string, payload: Uint8Array): Promise<void>;
}

type Process = Pick<RestartRequest, 'Node' | 'Run'>;

export function restartEndpoints(deps: RestartDeps): readonly ServedMethod[] {
  let last: (Process & { readonly untilMs: number }) | undefined;
  let refusal: (Process & { readonly untilMs: number; readonly reason: string }) | undefined;
  const open = () =>
    last !== undefined && deps.clock.monotonic() < last.untilMs ? last : undefined;
  const isMember = ({ Node, Run }: Process): boolean =>
    [...(deps.lanMembers?.() ?? [])].some(({ name, tags }) => name === Node && runOf(tags) === Run);
  return [
    serve(RESTART_ORDER, async ({ Node, Run }) => {
      if (Run === '' || !isMember({ Node, Run })) {
        throw new RpcError('no member that can restart itself has this name and run');
      }
      const refused = refusal;
      refusal = undefined;
      if (refused?.Run === Run && deps.clock.monotonic() < refused.untilMs) {
        throw new RpcError(`${RESTART_REFUSED}${refused.reason}`);
      }
      const earlier = open();
      if (earlier !== undefined && earlier.Node !== Node && isMember(earlier)) {
        throw new RpcError(`${earlier.Node} was ordered to restart, and is not back yet`);
      }
      if (earlier?.Run !== Run) deps.log.info('ordering a node to restart', { node: Node });
      last = { Node, Run, untilMs: deps.clock.monotonic() + ORDER_LIFE_MS };
      const event = { id: randomUuid(deps.random), name: RESTART_EVENT, payload: Buffer.from(Run) };
      const filters = { nodeFilter: NO_NODE, serviceFilter: '', tagFilter: '' };
      await deps.fireEvent(RESTART_EVENT, encodeConsulEvent({ ...event, ...filters }));
      return {};
    }),

    serve(RESTART_REFUSE, ({ Node, Run, Reason }) => {
      if (open()?.Node !== Node || open()?.Run !== Run) return {};
      const untilMs = deps.clock.monotonic() + REFUSAL_LIFE_MS;
      refusal = { Node, Run, untilMs, reason: Reason.slice(0, REFUSAL_LENGTH_MAX) };
      last = undefined;
      return {};
    }),

    serve(RESTART_IS_ORDERED, ({ Node, Run }) => open()?.Node === Node && open()?.Run === Run),
  ];
}
