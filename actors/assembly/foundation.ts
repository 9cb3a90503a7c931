/**
 * The common dependencies of all parts of an agent: its plan, world, node ID, message bus and TLS
 * settings.
 */

import type { AgentTokens } from '../../src/acl/agent-tokens.ts';
import type { AuditStream } from '../../src/agent/audit/stream.ts';
import type { AddressMove } from '../../src/agent/host-address.ts';
import type { Recordings } from '../../src/agent/recording/flight-recorder.ts';
import type { Own } from '../../src/base/views.ts';
import type { AgentPlan } from '../../src/config/plan.ts';
import type { Role } from '../../src/federation/charter/role.ts';
import type { ManagedNode } from '../../src/federation/joining/node-folder.ts';
import type { LineCounts } from '../../src/federation/lines/counts.ts';
import type { OwnHost } from '../../src/federation/paths/own-host.ts';
import type { Warnings } from '../../src/federation/status/warnings.ts';
import type { FetchLimit } from '../../src/rpc/fetch-limit.ts';
import type { ServerHistory } from '../../src/server/history/history.ts';
import type { RaftView } from '../../src/state/consensus.ts';
import type { Fsm } from '../../src/state/fsm/fsm.ts';
import type { AmendedStore } from '../../src/state/store/amended-store.ts';
import type { TlsConfigurator } from '../../src/wire/tls/configurator.ts';
import { addressTest, filteredNetwork } from '../../src/world/filtered-network.ts';
import type { LoadMeter } from '../../src/world/load/meter.ts';
import type { Log } from '../../src/world/log/log.ts';
import type { ProcessMemory } from '../../src/world/memory.ts';
import type { Metrics } from '../../src/world/metrics/metrics.ts';
import type { World } from '../../src/world/world.ts';
import type { ReadWith } from '../agent/auto-config.ts';
import type { Bus } from '../bus.ts';
import type { PeerCheck } from './peer-checks.ts';
import type { AgentViews } from './views.ts';

/** How long an actor waits for `node-directory` or `tls-material`. A slow disk takes seconds. */
export const STORE_LIMIT = { timeoutMs: 60_000 } as const;

export interface Foundation {
  readonly plan: AgentPlan;
  /** The present primary. `plan` has the configured one, which a move replaces. */
  readonly role: Role;
  readonly world: World;
  /** Dials members and servers from the address that this node binds to. */
  readonly clusterWorld: World;
  readonly log: Log;
  /** Set for `auto_config.enabled`. */
  readonly readWith?: ReadWith;
  /** Set on a node that `start` has set up. It shows what `node-directory` has written last. */
  readonly managed?: ManagedNode | undefined;
  /** Of a server of `start`: what tells its host from a copy. */
  readonly host?: OwnHost | undefined;
  /** Empty while no inspector runs. */
  readonly inspectorUrl?: () => string;
  /** Absent if the flight recorder is turned off. */
  readonly recordings?: Recordings | undefined;
  readonly bus: Bus;
  readonly nodeId: string;
  /** Tells this process from the node's earlier ones; empty unless `world.isSupervised`. */
  readonly run: string;
  /** Set if the node has just followed its host to a new address. */
  readonly move?: AddressMove | undefined;
  readonly tls: TlsConfigurator;
  /** Refuses expelled nodes. `clusterWorld` and the server port apply it. */
  readonly refusalOfPeer: PeerCheck;
  readonly views: AgentViews;
  readonly own: Own<AgentViews>;
  /** The state machine with the store; client agents have none. */
  readonly fsm: Fsm | undefined;
  /**
   * On servers: the store as decisions on rights read it. `ofGroup` adds the withdrawals that only other
   * servers of this datacenter have stored, `ofPeers` those of peers and of a hub, and `all` those of the primary too.
   */
  readonly rights?: Readonly<Record<'ofGroup' | 'ofPeers' | 'all', AmendedStore>> | undefined;
  /** Each is absent if it is turned off. Client agents have no history. */
  readonly history?: ServerHistory | undefined;
  readonly audit?: AuditStream | undefined;
  readonly metrics: Metrics;
  /** Counts the requests of callers for `mobius top`; only on servers. */
  readonly load?: LoadMeter | undefined;
  /** Known only in the real world. */
  readonly memory?: ProcessMemory | undefined;
  /** A server shows them in the status of its federation. */
  readonly warnings: Warnings;
  /** What a server has exchanged with sites and spokes. Like a metric, any actor may add to it. */
  readonly lines: LineCounts;
  /** The agent's own tokens. */
  readonly tokens: AgentTokens;
  /** Applies to each answer that the agent keeps for `?cached`, DNS or proxies. */
  readonly fetches: FetchLimit;
}

/** For the parts that are built after those of a server. */
export interface AgentBase extends Foundation {
  /** The current raft node; `undefined` on client agents. Cheap. */
  readonly raft: () => RaftView | undefined;
}

/** The world with a network that accepts only peers in `cidrs`; all peers if the list is empty. */
export function worldAccepting(world: World, cidrs: readonly string[], log: Log): World {
  if (cidrs.length === 0) return world;
  const refused = (from: { readonly address: string }, kind: string): void =>
    log.warn('refused by the list of allowed networks', { from: from.address, kind });
  return { ...world, network: filteredNetwork(world.network, addressTest(cidrs), refused) };
}

/** The secret with which this server copies its primary; `''` if it has none. */
export function replicationToken({ role, tokens }: Pick<Foundation, 'role' | 'tokens'>): string {
  return tokens.secret('replication') || role.grantedToken;
}
