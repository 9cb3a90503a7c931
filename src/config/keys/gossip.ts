/** Keys for the two gossip pools and for joining them. */

import { ruleIssue } from '../issues.ts';
import {
  atStart,
  bool,
  DROPPED,
  type DurationText,
  duration,
  int,
  list,
  NONE,
  text,
  under,
} from './description.ts';
import { networks } from './rules.ts';

const POOLS = 'actors/assembly/pools.ts';
const TIMING = 'actors/assembly/pool-configs.ts';
const JOIN = 'actors/assembly/join-parts.ts';

export const GOSSIP_KEYS = {
  encrypt: text(
    '',
    atStart(POOLS, 'gossip key in base64; used only until there is a keyring file'),
  ),
  encrypt_verify_incoming: bool(true, atStart(TIMING, 'refuses gossip that is not encrypted'), {
    plan: 'gossip.verifyIncoming',
    debug: 'EncryptVerifyIncoming',
  }),
  encrypt_verify_outgoing: bool(true, atStart(TIMING, 'encrypts the gossip that the agent sends'), {
    plan: 'gossip.verifyOutgoing',
    debug: 'EncryptVerifyOutgoing',
  }),
  disable_keyring_file: bool(false, atStart(POOLS, 'keeps gossip keys in memory only')),
  serf_lan_allowed_cidrs: list(
    atStart(POOLS, 'networks that may gossip in the datacenter; all if empty'),
    { plan: 'gossip.allowedLan', debug: 'SerfAllowedCIDRsLAN', rule: networks },
  ),
  serf_wan_allowed_cidrs: list(
    atStart(POOLS, 'networks that may gossip between datacenters; all if empty'),
    { plan: 'gossip.allowedWan', debug: 'SerfAllowedCIDRsWAN', rule: networks },
  ),
  rejoin_after_leave: bool(
    false,
    atStart(TIMING, 'an agent that has left joins its old cluster at the next start'),
    { plan: 'gossip.rejoinAfterLeave', debug: 'RejoinAfterLeave' },
  ),
  reconnect_timeout: duration(
    '72h',
    atStart(TIMING, 'time after which a failed member of the datacenter is removed'),
    { plan: 'gossip.reconnectTimeoutLanMs', debug: 'ReconnectTimeoutLAN' },
  ),
  reconnect_timeout_wan: duration(
    '72h',
    atStart(TIMING, 'time after which a failed member of the WAN pool is removed'),
    { plan: 'gossip.reconnectTimeoutWanMs', debug: 'ReconnectTimeoutWAN' },
  ),
  advertise_reconnect_timeout: duration(
    '0s',
    atStart(TIMING, 'time after which other members remove this client agent if it fails'),
  ),
  retry_join: list(atStart(JOIN, 'agents to join; tried until it works')),
  retry_join_wan: list(atStart(JOIN, 'servers of other datacenters to join; tried until it works')),
  retry_interval: duration('30s', atStart(JOIN, 'pause between attempts of `retry_join`'), {
    plan: 'join.retryLan.intervalMs',
    debug: 'RetryJoinIntervalLAN',
  }),
  retry_interval_wan: duration('30s', atStart(JOIN, 'pause between attempts of `retry_join_wan`'), {
    plan: 'join.retryWan.intervalMs',
    debug: 'RetryJoinIntervalWAN',
  }),
  retry_max: int(0, atStart(JOIN, 'attempts of `retry_join` before the agent exits; 0: no limit'), {
    plan: 'join.retryLan.triesMax',
    debug: 'RetryJoinMaxAttemptsLAN',
    rule: (tries, key) => tries < 0 && ruleIssue(key, `${key} cannot be ${tries}`),
  }),
  retry_max_wan: int(
    0,
    atStart(JOIN, 'attempts of `retry_join_wan` before the agent exits; 0: no limit'),
    { plan: 'join.retryWan.triesMax', debug: 'RetryJoinMaxAttemptsWAN' },
  ),
  start_join: list(atStart(JOIN, 'agents to join once, at the start')),
  start_join_wan: list(atStart(JOIN, 'servers of other datacenters to join once, at the start')),
  primary_gateways: list(atStart(JOIN, 'mesh gateways of the primary datacenter')),
  primary_gateways_interval: duration(
    '30s',
    atStart(JOIN, 'pause between attempts to resolve `primary_gateways`'),
    { plan: 'join.primaryGateways.intervalMs', debug: 'PrimaryGatewaysInterval' },
  ),
  ...under('gossip_lan', pool('lan', { gossip: '200ms', probe: '1s', wait: '500ms', mult: 4 })),
  ...under('gossip_wan', pool('wan', { gossip: '500ms', probe: '5s', wait: '3s', mult: 6 })),
  serf_lan_interval: duration(NONE, DROPPED),
};

function pool<Name extends 'lan' | 'wan'>(
  name: Name,
  defaults: Readonly<Record<'gossip' | 'probe' | 'wait', DurationText> & { mult: number }>,
) {
  const shown = `Gossip${name.toUpperCase()}`;
  return {
    gossip_interval: duration(defaults.gossip, atStart(TIMING, 'pause between gossip messages'), {
      plan: `gossip.${name}.gossipIntervalMs`,
      debug: `${shown}GossipInterval`,
    }),
    gossip_nodes: int(3, atStart(TIMING, 'number of members that get each gossip message'), {
      plan: `gossip.${name}.gossipNodes`,
      debug: `${shown}GossipNodes`,
    }),
    probe_interval: duration(
      defaults.probe,
      atStart(TIMING, 'pause between probes of other members'),
      { plan: `gossip.${name}.probeIntervalMs`, debug: `${shown}ProbeInterval` },
    ),
    probe_timeout: duration(
      defaults.wait,
      atStart(TIMING, 'how long to wait for the answer to a probe'),
      { plan: `gossip.${name}.probeTimeoutMs`, debug: `${shown}ProbeTimeout` },
    ),
    retransmit_mult: int(4, atStart(TIMING, 'factor for how often a gossip message is repeated'), {
      plan: `gossip.${name}.retransmitMult`,
      debug: `${shown}RetransmitMult`,
    }),
    suspicion_mult: int(
      defaults.mult,
      atStart(TIMING, 'factor for how long a silent member is suspect before it counts as failed'),
      { plan: `gossip.${name}.suspicionMult`, debug: `${shown}SuspicionMult` },
    ),
  };
}
