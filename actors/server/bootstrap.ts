/** Binds the bootstrap of a raft cluster to RPC and consensus. */

import {
  bootstrapMachine,
  type Candidate,
  type ExistingPeers,
} from '../../machines/server/bootstrap.ts';
import { textOf } from '../../src/base/errors/text.ts';
import type { Consensus } from '../../src/state/consensus.ts';
import type { Log } from '../../src/world/log/log.ts';
import { tell } from '../tell.ts';

export interface BootstrapDeps {
  readonly log: Log;
  readonly consensus: Pick<Consensus, 'bootstrap'>;
  /** Raft peers of one server (`Status.Peers`), queried from exactly that server. */
  readonly peersOf: (candidate: Candidate) => Promise<readonly string[]>;
  /** ID of this server, which is not queried over the network. */
  readonly selfId: string;
}

export function createBootstrapActor(deps: BootstrapDeps) {
  const { log } = deps;
  return bootstrapMachine.provide({
    actions: {
      bootstrapCluster: (_, { servers }) => {
        const peers = servers.map((server) => server.address);
        log.info('Found expected number of peers, attempting bootstrap', { peers });
        bootstrap(deps, servers).catch((error) => {
          // Another server was faster: the cluster exists, and raft will report it.
          log.warn('Failed to bootstrap cluster', { error });
        });
      },
      askCandidates: ({ self }, { candidates }) => {
        existingPeers(deps, candidates).then(
          (existing) => tell(self, { type: 'candidates.answered', existing }),
          (error) => tell(self, { type: 'candidates.unreachable', text: textOf(error) }),
        );
      },
      announceConflict: (_, { text, member }) => log.error(text, { member }),
      announceState: () => log.info('Raft data found, disabling bootstrap mode'),
      announceExisting: (_, { existing }) =>
        log.info('Existing Raft peers reported by server, disabling bootstrap mode', { existing }),
      announceUnreachable: (_, { text }) =>
        log.error('Failed to confirm peer status for server (will retry).', { error: text }),
    },
  });
}

function bootstrap(deps: BootstrapDeps, servers: readonly Candidate[]): Promise<void> {
  return deps.consensus.bootstrap({
    servers: servers.map(({ id, address, voter }) => ({
      id,
      address,
      suffrage: voter ? 'voter' : 'nonvoter',
    })),
  });
}

/** Rejects when a candidate does not answer. */
async function existingPeers(
  deps: BootstrapDeps,
  candidates: readonly Candidate[],
): Promise<readonly ExistingPeers[]> {
  const others = candidates.filter((candidate) => candidate.id !== deps.selfId);
  const answers = await Promise.all(
    others.map(async (candidate) => ({
      node: candidate.node,
      peers: await deps.peersOf(candidate),
    })),
  );
  return answers.filter(({ peers }) => peers.length > 0);
}
