/** Creates the raft actor, and the interface for its callers. */

import type { ActorRefFrom } from 'xstate';
import { withFastPath } from '../../machines/fast-path.ts';
import { raftFastPath } from '../../machines/raft/fast-path.ts';
import type { RaftNode } from '../../machines/raft/node.ts';
import { type RaftEvent, raftMachine } from '../../machines/raft/raft.ts';
import type { Post } from '../../machines/routes.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import { objectOf } from '../handles.ts';
import { tell } from '../tell.ts';
import { type RaftActorDeps, RaftBinding } from './binding.ts';
import { createConsensus } from './consensus.ts';

export interface CreatedRaft {
  /** The logic of the actor with systemId `raft`; may be started again after it has ended. */
  readonly logic: typeof raftMachine;
  readonly consensus: Consensus;
}

/** The parts of an action's scope that the binding needs. */
interface Scope {
  readonly self: unknown;
}

/**
 * The state machine (actor `fsm`) must be running before this actor starts, because it first gets
 * the state of the newest snapshot.
 */
export function createRaft(
  deps: RaftActorDeps & { readonly consensusPost: Post<'consensus'> },
): CreatedRaft {
  const bindings = new WeakMap<object, RaftBinding>();
  let current: ActorRefFrom<typeof raftMachine> | undefined;
  let latest: RaftBinding | undefined;
  const nodeOf = (ref: ActorRefFrom<typeof raftMachine> | undefined): RaftNode | undefined => {
    const snapshot = ref?.getSnapshot();
    return snapshot?.status === 'active' ? snapshot.context.node : undefined;
  };
  const bindingOf = ({ self }: Scope): RaftBinding => {
    const ref = self as ActorRefFrom<typeof raftMachine>;
    const known = bindings.get(ref);
    if (known !== undefined) return known;
    // An earlier actor that failed has not closed its files, which may have only one writer.
    const before = latest?.close().catch(() => {});
    const host = {
      send: (event: RaftEvent) => {
        if (ref.getSnapshot().status === 'active') ref.send(event);
        else void binding.close();
      },
      node: () => nodeOf(ref),
      ended: () => consensus.ended(),
    };
    const binding: RaftBinding = new RaftBinding({ ...deps, ...(before && { before }) }, host);
    bindings.set(ref, binding);
    current = ref;
    latest = binding;
    return binding;
  };
  const provided = raftMachine.provide({
    actions: {
      'storage.open': (scope) => bindingOf(scope).open(),
      'storage.close': (scope) => {
        const closed = (): void => tell(scope.self, { type: 'storage.closed' });
        bindingOf(scope)
          .close()
          .then(closed, (error) => {
            deps.log.error('the raft log could not be closed', { error });
            closed();
          });
      },
      'stream.accept': (scope, { stream }) => bindingOf(scope).accept(objectOf(stream)),
      'stream.refuse': (_, { stream }) => objectOf(stream).destroy(),
      'report.unreadable': (_, { error }) => {
        throw error;
      },
      'report.unspecified': (_, { to, cause = 'none' }) =>
        deps.log.error("raft's chart lacks this change of role; please report this bug", {
          to,
          cause,
        }),
      turnAway: (scope, { replies }) => bindingOf(scope).turnAway(replies),
      carryOut: (scope, { effects }) => {
        bindingOf(scope).carryOut(effects);
        for (const one of effects) if (one.type === 'applied') consensus.applied(one.throughIndex);
      },
    },
  });
  const logic = withFastPath(provided, raftFastPath);
  const consensus = createConsensus({
    post: deps.consensusPost,
    clock: deps.world.clock,
    node: () => nodeOf(current),
  });
  return { logic, consensus };
}
