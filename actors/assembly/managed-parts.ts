/** Builds the parts that only a node has which `start` has set up for a federation. */

import type { ChildSpec } from '../../machines/supervisor.types.ts';
import { Concealed } from '../../src/base/concealed.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import { keepSetup } from '../../src/server/backups/setup.ts';
import type { InvitingSetup } from '../../src/server/endpoints/deps.ts';
import { joinServer } from '../../src/server/joining/conversation.ts';
import { writeFounding } from '../../src/server/joining/founding.ts';
import type { JoinDeps } from '../../src/server/joining/host.ts';
import type { StoreSource } from '../../src/state/store/store.ts';
import type { ByteStream } from '../../src/world/world.ts';
import { certificateRenewalSpec } from '../agent/certificate-renewal.ts';
import { directoryUpkeepSpec } from '../agent/directory-upkeep.ts';
import { membershipSpec } from '../agent/membership.ts';
import { nodeDirectorySpec } from '../agent/node-directory.ts';
import { ownExpulsionSpec } from '../agent/own-expulsion.ts';
import { secretsKeeperSpec } from '../agent/secrets-keeper.ts';
import { tlsMaterialSpec } from '../agent/tls-material.ts';
import type { Bus } from '../bus.ts';
import { leaderBarrier } from '../leader/initial-acls.ts';
import { type AgentBase, type Foundation, STORE_LIMIT } from './foundation.ts';
import type { RpcParts } from './rpc-parts.ts';
import type { AgentViews } from './views.ts';

/** The node as `node-directory` has last published it; until its first write, as it was `opened`. */
export function latestNode(opened: ManagedNode, views: AgentViews): ManagedNode {
  const latest = (): ManagedNode => views.storedNode?.value ?? opened;
  return {
    files: opened.files,
    get record() {
      return latest().record;
    },
    get secrets() {
      return latest().secrets;
    },
  };
}

/** Lets the node's gateway store that its host is a second copy of the datacenter. */
export function accuserStore(bus: Bus): (accuser: string | undefined) => Promise<unknown> {
  const post = bus.postFor('own-host');
  return (refusedAsCopyBy) => {
    const changes = new Concealed({ refusedAsCopyBy });
    return post.ask('node-directory', { type: 'record.store', changes }, STORE_LIMIT);
  };
}

/** The owners of the certificates and the directory. They start before the actors that ask them. */
export function ownerParts(base: Foundation): readonly ChildSpec[] {
  const { managed } = base;
  return [tlsMaterialSpec(base), ...(managed ? [nodeDirectorySpec(base, managed)] : [])];
}

export function managedParts(
  base: AgentBase,
  rpc: Pick<RpcParts, 'pool' | 'router'>,
  store: StoreSource | undefined,
): readonly ChildSpec[] {
  const { managed } = base;
  if (managed === undefined) return [];
  return [
    directoryUpkeepSpec(base, managed, store),
    certificateRenewalSpec(base, managed),
    membershipSpec(base, managed, rpc, store),
    ownExpulsionSpec(base, managed),
    secretsKeeperSpec(base, managed, rpc.router.forwarder),
  ];
}

export function invitingSetup({ managed, views, tokens }: Foundation): InvitingSetup | undefined {
  return (
    managed && {
      node: managed,
      gossipKey: () => Buffer.from(views.lanKeys[0] ?? []).toString('base64'),
      replicationToken: () => tokens.secret('replication'),
    }
  );
}

/** The first leader has its tokens before it answers anything, its own registration included. */
export function withFounding(deps: JoinDeps, barrier: () => Promise<void>): () => Promise<void> {
  const { inviting } = deps;
  if (inviting === undefined) return barrier;
  const write = () => writeFounding(deps, inviting.node).then(() => keepSetup(deps, inviting));
  return leaderBarrier({ barrier }, write).barrier;
}

export function joinService(deps: JoinDeps): ((stream: ByteStream) => Promise<void>) | undefined {
  return deps.inviting && joinServer(deps);
}
