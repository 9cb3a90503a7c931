/** What handlers can use. */

import type { LostAddress } from '../../agent/host-address.ts';
import type { PortRange } from '../../agent/local/definitions.ts';
import type { Recordings } from '../../agent/recording/flight-recorder.ts';
import type { SidecarState } from '../../mesh/own/registrations.ts';
import type { UnfinishedRemovals } from '../../mesh/own/unfinished-removals.ts';
import type { CallReport } from '../../model/calls/records.ts';
import type { IntentionPolicy } from '../../model/intention/default.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import type { SnapshotCaller } from '../../rpc/snapshots.ts';
import type { QueryTimes } from '../../state/store/blocking-query.ts';
import type { Metrics } from '../../world/metrics/metrics.ts';
import type { Clock, Random, World } from '../../world/world.ts';
import type { HttpAcls } from './acls.ts';
import type { AgentAccess } from './agent-access.ts';
import type { AgentCache } from './agent-cache.ts';
import type { LocalServices } from './local-services.ts';

/** Settings of reads. */
export interface ReadSettings {
  readonly queryTimes: QueryTimes;
  /** `discovery_max_stale`: largest staleness of catalog and health reads; 0 = none allowed. */
  readonly discoveryMaxStaleMs: number;
  /** `http_config.use_cache`: whether `?cached` is used or ignored. */
  readonly cache: 'used' | 'unused';
  /** `translate_wan_addrs`: whether nodes of remote datacenters are shown with WAN addresses. */
  readonly remoteAddresses: 'wan' | 'lan';
}

/** About the sidecars that the agent runs itself. */
export interface OwnSidecars {
  readonly world: Pick<World, 'network' | 'clock' | 'random'>;
  readonly bindAddress: string;
  readonly ports: PortRange | null;
  readonly unfinished: UnfinishedRemovals;
  states(): ReadonlyMap<string, SidecarState>;
  /** Keeps the records of a sidecar or gateway that runs in another process. */
  takeReport(report: CallReport): void;
}

export interface HttpContext {
  readonly rpc: RpcCaller;
  readonly snapshots: SnapshotCaller;
  readonly agent: AgentAccess;
  readonly local: LocalServices;
  /** Absent while a request is only simulated. */
  readonly sidecars?: OwnSidecars | undefined;
  /** Absent: ACLs are disabled, and every request is allowed. */
  readonly acls?: HttpAcls;
  /** Set on a client agent, whose servers make the bodies of short responses (`relay.ts`). */
  readonly relaysReads?: boolean;
  /** Whether `start` has set the node up for a federation. */
  readonly isStarted?: boolean;
  /** The node's address, if its host no longer has it. */
  readonly lostAddress?: () => LostAddress | null;
  /** Whether a server has said that this node was expelled. */
  readonly isExpelled?: () => boolean;
  /** `default_intention_policy`, if it is set. */
  readonly intentionPolicy?: IntentionPolicy | undefined;
  /** Absent if the flight recorder is turned off. */
  readonly recordings?: Recordings | undefined;
  readonly cache: AgentCache;
  readonly clock: Clock;
  readonly random: Random;
  readonly metrics: Metrics;
  /** Whether metrics are also served for Prometheus (`telemetry.prometheus_retention_time`). */
  readonly prometheus: boolean;
  /** `disabled` by `disable_coordinates`: the coordinate routes then answer with 401. */
  readonly coordinates: 'enabled' | 'disabled';
  /** Absent: Consul's defaults. */
  readonly reads?: ReadSettings;
  /** `any` by `disable_kv_key_validation`. */
  readonly keyNames?: 'checked' | 'any';
  /** `limits.kv_max_value_size`, bytes. */
  readonly kvValueBytesMax: number;
  /** Largest body of a transaction, bytes: the larger of that and `limits.txn_max_req_len`. */
  readonly txnBytesMax: number;
}

/** Consul's default of `limits.kv_max_value_size`. */
export const KV_VALUE_BYTES_DEFAULT_MAX = 512 * 1024;
/** Consul's default of `limits.txn_max_req_len`. */
export const TXN_BYTES_DEFAULT_MAX = 512 * 1024;
