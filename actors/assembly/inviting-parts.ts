/** The parts with which a server of `start` founds its datacenter, and admits invited hosts. */

import { keepSetup } from '../../src/server/backups/setup.ts';
import type { InvitingSetup } from '../../src/server/endpoints/deps.ts';
import { joinServer } from '../../src/server/joining/conversation.ts';
import { writeFounding } from '../../src/server/joining/founding.ts';
import type { JoinDeps } from '../../src/server/joining/host.ts';
import type { ByteStream } from '../../src/world/world.ts';
import { leaderBarrier } from '../leader/initial-acls.ts';
import type { Foundation } from './foundation.ts';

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
