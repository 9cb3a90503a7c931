/** Keys for the agent itself: its names, its data folder, bootstrapping and leaving. */

import {
  atStart,
  bool,
  duration,
  ENTERPRISE,
  int,
  lacks,
  list,
  live,
  map,
  NONE,
  opaque,
  refused,
  since,
  text,
} from './description.ts';
import { nodeMeta } from './rules.ts';

const PARTS = 'actors/assembly/agent-parts.ts';
const START = 'actors/assembly/start.ts';
const SERVER = 'actors/assembly/server-parts.ts';
const BOOTSTRAP = 'actors/assembly/writer-specs.ts';
const LOCAL = 'actors/assembly/local-parts.ts';
const NO_SEGMENTS = refused('Network segments are not supported by mobius');
const FIXED = 'the program sets it itself, as in Consul';

export const NODE_KEYS = {
  server: bool(false, atStart(START, '`true` runs a server, `false` a client agent')),
  bootstrap: bool(
    false,
    atStart(BOOTSTRAP, 'the server elects itself without waiting for others; for a single server'),
  ),
  bootstrap_expect: int(
    0,
    atStart(BOOTSTRAP, 'number of servers to wait for before the first election'),
  ),
  datacenter: text('dc1', atStart(SERVER, 'datacenter of the agent'), { defaultIf: 'empty' }),
  primary_datacenter: text(
    '',
    atStart(
      'actors/assembly/caller-parts.ts',
      'datacenter whose ACLs, config entries and mesh CA the others replicate; by default the local one',
    ),
  ),
  node_name: text('', atStart(LOCAL, 'name of the agent; the host name if absent')),
  node_id: text('', atStart(START, 'UUID of the agent; kept in `data_dir` if absent')),
  node_meta: map(live(LOCAL, 'metadata of the node in the catalog'), {
    plan: 'node.meta',
    debug: 'NodeMeta',
    rule: nodeMeta,
  }),
  data_dir: text('', atStart(START, 'directory for state; needed except with `-dev`')),
  leave_on_terminate: bool(
    NONE,
    atStart(PARTS, 'SIGTERM makes the agent leave the cluster; on by default on client agents'),
  ),
  skip_leave_on_interrupt: bool(
    NONE,
    atStart(PARTS, 'Ctrl-C stops the agent without leaving the cluster; on by default on servers'),
  ),
  'performance.leave_drain_time': duration(
    '5s',
    atStart('actors/agent/leave.ts', 'pause between leaving and stopping, for requests under way'),
    { plan: 'leave.drainMs', debug: 'LeaveDrainTime' },
  ),
  disable_host_node_id: bool(true, lacks('node IDs are always random', true), {
    debug: 'DisableHostNodeID',
  }),
  disable_update_check: bool(false, lacks('mobius never asks for updates', true)),
  disable_anonymous_signature: bool(false, lacks('mobius never asks for updates', true)),
  disable_remote_exec: bool(
    true,
    atStart('actors/agent/job-runner.ts', 'with `false`, `exec` runs programs on this host'),
  ),
  pid_file: text(
    NONE,
    atStart('src/cli/agent-process.ts', 'file that the process ID is written to'),
    { plan: 'pidFile', debug: 'PidFile', defaultIf: 'empty' },
  ),
  enable_debug: bool(
    false,
    atStart('src/api/http/debug-config.ts', 'reported by `/v1/agent/self`; there are no profiles'),
    { plan: 'http.debugEndpoints' },
  ),
  protocol: int(2, lacks('mobius speaks protocol 2', 2)),
  snapshot_agent: opaque(ENTERPRISE),
  read_replica: bool(false, ENTERPRISE, { debug: 'ReadReplica' }),
  non_voting_server: bool(false, ENTERPRISE),
  segment: text('', NO_SEGMENTS, { debug: 'SegmentName' }),
  segments: opaque(NO_SEGMENTS),
  segment_limit: int(64, lacks(FIXED), { debug: 'SegmentLimit' }),
  segment_name_limit: int(64, lacks(FIXED), { debug: 'SegmentNameLimit' }),
  version: text('', lacks(FIXED)),
  version_prerelease: text('', lacks(FIXED), { debug: 'VersionPrerelease' }),
  revision: text('', lacks(FIXED), { debug: 'Revision' }),
  ...since('1.10', {
    license_path: text('', ENTERPRISE),
    license_poll_base_time: duration(NONE, ENTERPRISE),
    license_poll_max_time: duration(NONE, ENTERPRISE),
    license_update_base_time: duration(NONE, ENTERPRISE),
    license_update_max_time: duration(NONE, ENTERPRISE),
  }),
  ...since('1.11', { partition: text('', ENTERPRISE) }),
  ...since('1.12', {
    auto_reload_config: bool(
      false,
      atStart('src/cli/commands/agent.ts', 'reads the files again as soon as they change'),
      { plan: 'autoReload' },
    ),
  }),
  ...since('1.14', {
    build_date: text('', lacks(FIXED)),
    version_metadata: text('', lacks(FIXED)),
    ...Object.fromEntries(
      ['auth_url', 'client_id', 'client_secret', 'hostname', 'resource_id', 'scada_address'].map(
        (name) => [`cloud.${name}`, text('', lacks('mobius has no link to HashiCorp Cloud'))],
      ),
    ),
  }),
  ...since('1.16', {
    experiments: list(lacks('mobius has no experiments')),
    'locality.region': text(
      '',
      atStart('actors/assembly/local-parts.ts', 'the region of this node in the catalog'),
    ),
    'locality.zone': text(
      '',
      atStart('actors/assembly/local-parts.ts', 'the zone of this node in the catalog'),
    ),
    'reporting.license.enabled': bool(NONE, ENTERPRISE),
    server_rejoin_age_max: duration('168h', lacks('a server may come back after any time')),
  }),
  ...since('after 1.16', { 'reporting.snapshot_retention_time': duration(NONE, ENTERPRISE) }),
  ...since('2.1', { feature_gates: opaque(lacks('mobius has no feature gates')) }),
};
