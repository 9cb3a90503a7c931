/**
 * The supervisor tree of an agent as data: which actors live together, what happens to the others
 * when one of them fails, and how often they may fail.
 *
 *     mobius                    ends with the first group that gives up
 *     ├ supervisor.agent        child processes, signals, leave, reload, own files; on clients the router
 *     ├ supervisor.state        servers: fsm, then raft; both restart together
 *     ├ supervisor.server       servers: port, routing, bootstrap, leadership, gateways
 *     ├ supervisor.pools        gossip, after its transports
 *     ├ supervisor.local        services, checks, reports and coordinates, sent to the servers
 *     ├ supervisor.listeners        listeners: HTTP, DNS, gRPC; watches and metrics
 *     └ supervisor.joiners      joins the pools, and joins again after a loss
 *
 * Groups start in this order and stop in reverse: the listeners stop before the pools, and raft
 * stops after everything that writes.
 */

import type { ChildSpec, SupervisorInput } from '../../machines/supervisor.types.ts';
import { createSupervisorActor, type SupervisorDeps } from '../supervisor.ts';
import { child } from './child.ts';

/** The parts of an agent; a group without children is left out of the tree. */
export interface TreeParts {
  readonly agent: readonly ChildSpec[];
  readonly state: readonly ChildSpec[];
  readonly server: readonly ChildSpec[];
  readonly pools: readonly ChildSpec[];
  readonly local: readonly ChildSpec[];
  readonly listeners: readonly ChildSpec[];
  readonly joiners: readonly ChildSpec[];
}

type Policy = Omit<SupervisorInput, 'children'>;

/**
 * Sockets and listeners are opened before the tree, so that errors are reported at the start. A
 * group that stops has closed them and cannot be restarted: that is up to the process manager.
 */
const ROOT: Policy = {
  strategy: 'one-for-one',
  intensity: 0,
  periodMs: 10_000,
  backoffMs: [0, 0],
};

/**
 * An actor that fails because of a message should not affect the state of its neighbours. Five
 * failures within seconds mean that the error recurs at once; an unreachable peer causes none.
 */
const APART: Policy = {
  strategy: 'one-for-one',
  intensity: 5,
  periodMs: 10_000,
  backoffMs: [100, 2_000],
};

/**
 * Both restart together: a restarted state machine needs all entries again, and a restarted raft
 * node sends all entries again, which must not be applied twice. Each restart reads the whole log,
 * so restarts are rare and leave a disk time to recover.
 */
const STATE: Policy = {
  strategy: 'one-for-all',
  intensity: 3,
  periodMs: 60_000,
  backoffMs: [100, 10_000],
};

const POLICIES: Readonly<Record<keyof TreeParts, Policy>> = {
  agent: APART,
  state: STATE,
  server: APART,
  pools: APART,
  local: APART,
  listeners: APART,
  joiners: APART,
};

/** Order of start. */
const GROUPS = [
  'agent',
  'state',
  'server',
  'pools',
  'local',
  'listeners',
  'joiners',
] as const satisfies readonly (keyof TreeParts)[];

/** Added to the limits of the children, so that a group is never stopped by force before them. */
const SHUTDOWN_SLACK_MS = 500;

/** The input of the root supervisor. */
export function agentTree(parts: TreeParts, deps: Required<SupervisorDeps>): SupervisorInput {
  const groups = GROUPS.filter((name) => parts[name].length > 0);
  return { ...ROOT, children: groups.map((name) => group(name, parts[name], deps)) };
}

/** Names of the children and of all supervised actors below them. */
export function namesIn(children: readonly ChildSpec[]): readonly string[] {
  return children.flatMap(({ id, input }) => {
    const below = (input as Partial<SupervisorInput> | undefined)?.children ?? [];
    return [id, ...namesIn(below)];
  });
}

function group(
  name: keyof TreeParts,
  children: readonly ChildSpec[],
  { log, bus }: Required<SupervisorDeps>,
): ChildSpec {
  const id = `supervisor.${name}`;
  const input: SupervisorInput = { ...POLICIES[name], children };
  return child(id, createSupervisorActor({ log: log.child(id), bus }), {
    input,
    shutdownMs: children.reduce((sum, child) => sum + child.shutdownMs, SHUTDOWN_SLACK_MS),
  });
}
