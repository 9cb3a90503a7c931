/**
 * What `operator restart` exchanges with the nodes of a datacenter. Not part of Consul.
 *
 *     command → leader   Restart.Order {Node, Run}     needs operator:write
 *     leader  → all      the event `_restart`, with the run
 *     node    → leader   Restart.IsOrdered {Node, Run}
 *     node    → leader   Restart.Refuse {Node, Run, Reason}    if its next start would fail
 *
 * A client agent has no port on which it could be called, so gossip wakes it. Every member can fire
 * any event, so the node restarts only if the leader confirms the order. The command repeats its order,
 * and gets a refusal as the error of the next repetition.
 */

import { bool, str, struct, type TypeOf } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { record } from '../record.ts';

export const RESTART_EVENT = '_restart';

/** With fewer, the majority is gone while one server restarts. */
export const SERVERS_WITHOUT_PAUSE = 3;

export const RestartRequest = struct({
  Datacenter: str,
  Node: str,
  /** The value of the node's tag `mobius_run`. */
  Run: str,
  ...WriteRequest.fields,
});
export type RestartRequest = TypeOf<typeof RestartRequest>;

export const RestartRefusal = struct({ Reason: str, ...RestartRequest.fields });
export type RestartRefusal = TypeOf<typeof RestartRefusal>;

/** The beginning of the error with which the leader passes a refusal on. */
export const RESTART_REFUSED = 'its next start would fail: ';
export const REFUSAL_LENGTH_MAX = 1_024;

export const RestartNode = record('RestartNode', {
  Node: str,
  ID: str,
  /** `leader`, `server` or `client`. */
  Role: str,
  /** In gossip; `unknown` for a server of the raft group that gossip does not have. */
  Status: str,
  /** Empty for Consul, and for a release that does not announce itself. */
  Release: str,
  /** Empty if the node cannot restart itself. */
  Run: str,
  /** It is alive. A server must also vote, and be healthy for autopilot. */
  Healthy: bool,
});
export type RestartNode = TypeOf<typeof RestartNode>;
