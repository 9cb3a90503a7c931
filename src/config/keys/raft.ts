/** Keys for raft, its log, autopilot, and the intervals of a server's background tasks. */

import {
  atStart,
  bool,
  duration,
  ENTERPRISE,
  float,
  int,
  type KeyTable,
  lacks,
  opaque,
  since,
  text,
} from './description.ts';

const RAFT = 'actors/assembly/consensus-parts.ts';
const AUTOPILOT = 'actors/assembly/autopilot-parts.ts';
const FIXED = 'the program sets it itself, as in Consul';
const OWN_LOG = 'mobius keeps its raft log in files of its own';

export const RAFT_KEYS: KeyTable = {
  raft_protocol: int('3', lacks('mobius speaks protocol 3', 3)),
  'performance.raft_multiplier': int(
    '5',
    atStart(RAFT, 'factor for election timeouts, 1 to 10; 1 suits fast and reliable hosts'),
  ),
  raft_snapshot_threshold: int(
    '16384',
    atStart(RAFT, 'number of new log entries after which a snapshot is taken'),
  ),
  raft_snapshot_interval: duration(
    '30s',
    atStart(RAFT, 'how often `raft_snapshot_threshold` is checked'),
  ),
  raft_trailing_logs: int(
    '10240',
    atStart(RAFT, 'number of log entries that are kept after a snapshot, for slow followers'),
  ),
  'autopilot.cleanup_dead_servers': bool(
    'true',
    atStart(AUTOPILOT, 'removes dead servers from the raft configuration'),
  ),
  'autopilot.last_contact_threshold': duration(
    '200ms',
    atStart(AUTOPILOT, 'a server without contact to the leader for this time is unhealthy'),
  ),
  'autopilot.max_trailing_logs': int(
    '250',
    atStart(AUTOPILOT, 'a server that lags by more log entries is unhealthy'),
  ),
  'autopilot.min_quorum': int(
    '0',
    atStart(AUTOPILOT, 'dead servers are not removed below this number of voters'),
  ),
  'autopilot.server_stabilization_time': duration(
    '10s',
    atStart(AUTOPILOT, 'how long a new server must be healthy before it becomes a voter'),
  ),
  'autopilot.redundancy_zone_tag': text('', ENTERPRISE),
  'autopilot.upgrade_version_tag': text('', ENTERPRISE),
  'autopilot.disable_upgrade_migration': bool('false', ENTERPRISE),
  ae_interval: duration('1m', lacks(FIXED)),
  sync_coordinate_interval_min: duration('15s', lacks(FIXED)),
  sync_coordinate_rate_target: float('64', lacks(FIXED)),
  'consul.coordinate.update_batch_size': int('128', lacks(FIXED)),
  'consul.coordinate.update_max_batches': int('5', lacks(FIXED)),
  'consul.coordinate.update_period': duration('5s', lacks(FIXED)),
  'consul.raft.election_timeout': duration('1s', lacks(FIXED)),
  'consul.raft.heartbeat_timeout': duration('1s', lacks(FIXED)),
  'consul.raft.leader_lease_timeout': duration('500ms', lacks(FIXED)),
  'consul.server.health_interval': duration('2s', lacks(FIXED)),
  ...since('1.11', { raft_boltdb: opaque('', lacks(OWN_LOG)) }),
  ...since('1.15', {
    'raft_logstore.backend': text('boltdb', lacks(OWN_LOG)),
    'raft_logstore.disable_log_cache': bool('false', lacks(OWN_LOG)),
    'raft_logstore.verification.enabled': bool('false', lacks(OWN_LOG)),
    'raft_logstore.verification.interval': duration('', lacks(OWN_LOG)),
    'raft_logstore.boltdb.no_freelist_sync': bool('false', lacks(OWN_LOG)),
    'raft_logstore.wal.segment_size_mb': int('64', lacks(OWN_LOG)),
  }),
  ...since('after 1.16', {
    raft_prevote_disabled: bool(
      'false',
      atStart(RAFT, 'a server stands for election without asking first whether it could win'),
    ),
    federation_state_anti_entropy_sync_interval: duration(
      '',
      lacks('a leader publishes its gateways whenever they change'),
    ),
  }),
};
