/** Keys for the two gossip pools and for joining them. */

import { atStart, bool, DROPPED, duration, int, type KeyTable, list, text } from './description.ts';

const POOLS = 'actors/assembly/pools.ts';
const TIMING = 'actors/assembly/pool-configs.ts';
const JOIN = 'actors/assembly/join-parts.ts';

export const GOSSIP_KEYS: KeyTable = {
  encrypt: text(
    '',
    atStart(POOLS, 'gossip key in base64; used only until there is a keyring file'),
  ),
  encrypt_verify_incoming: bool('true', atStart(TIMING, 'refuses gossip that is not encrypted')),
  encrypt_verify_outgoing: bool(
    'true',
    atStart(TIMING, 'encrypts the gossip that the agent sends'),
  ),
  disable_keyring_file: bool('false', atStart(POOLS, 'keeps gossip keys in memory only')),
  serf_lan_allowed_cidrs: list(
    '',
    atStart(POOLS, 'networks that may gossip in the datacenter; all if empty'),
  ),
  serf_wan_allowed_cidrs: list(
    '',
    atStart(POOLS, 'networks that may gossip between datacenters; all if empty'),
  ),
  rejoin_after_leave: bool(
    'false',
    atStart(TIMING, 'an agent that has left joins its old cluster at the next start'),
  ),
  reconnect_timeout: duration(
    '72h',
    atStart(TIMING, 'time after which a failed member of the datacenter is removed'),
  ),
  reconnect_timeout_wan: duration(
    '72h',
    atStart(TIMING, 'time after which a failed member of the WAN pool is removed'),
  ),
  advertise_reconnect_timeout: duration(
    '0s',
    atStart(TIMING, 'time after which other members remove this client agent if it fails'),
  ),
  retry_join: list('', atStart(JOIN, 'agents to join; tried until it works')),
  retry_join_wan: list(
    '',
    atStart(JOIN, 'servers of other datacenters to join; tried until it works'),
  ),
  retry_interval: duration('30s', atStart(JOIN, 'pause between attempts of `retry_join`')),
  retry_interval_wan: duration('30s', atStart(JOIN, 'pause between attempts of `retry_join_wan`')),
  retry_max: int(
    '0',
    atStart(JOIN, 'attempts of `retry_join` before the agent exits; 0: no limit'),
  ),
  retry_max_wan: int(
    '0',
    atStart(JOIN, 'attempts of `retry_join_wan` before the agent exits; 0: no limit'),
  ),
  start_join: list('', atStart(JOIN, 'agents to join once, at the start')),
  start_join_wan: list(
    '',
    atStart(JOIN, 'servers of other datacenters to join once, at the start'),
  ),
  primary_gateways: list('', atStart(JOIN, 'mesh gateways of the primary datacenter')),
  primary_gateways_interval: duration(
    '30s',
    atStart(JOIN, 'pause between attempts to resolve `primary_gateways`'),
  ),
  ...pool('gossip_lan', ['200ms', '1s', '500ms', '4']),
  ...pool('gossip_wan', ['500ms', '5s', '3s', '6']),
  serf_lan_interval: duration('', DROPPED),
};

function pool(
  name: 'gossip_lan' | 'gossip_wan',
  [gossip, probe, wait, suspicion]: readonly [string, string, string, string],
): KeyTable {
  return {
    [`${name}.gossip_interval`]: duration(gossip, atStart(TIMING, 'pause between gossip messages')),
    [`${name}.gossip_nodes`]: int(
      '3',
      atStart(TIMING, 'number of members that get each gossip message'),
    ),
    [`${name}.probe_interval`]: duration(
      probe,
      atStart(TIMING, 'pause between probes of other members'),
    ),
    [`${name}.probe_timeout`]: duration(
      wait,
      atStart(TIMING, 'how long to wait for the answer to a probe'),
    ),
    [`${name}.retransmit_mult`]: int(
      '4',
      atStart(TIMING, 'factor for how often a gossip message is repeated'),
    ),
    [`${name}.suspicion_mult`]: int(
      suspicion,
      atStart(TIMING, 'factor for how long a silent member is suspect before it counts as failed'),
    ),
  };
}
