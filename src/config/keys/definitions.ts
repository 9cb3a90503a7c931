/** Services, checks and watches that files define, and how checks are run. */

import { ruleIssue } from '../issues.ts';
import { atStart, bool, duration, int, lacks, live, opaque } from './description.ts';

const LOCAL = 'actors/assembly/local-parts.ts';
const PORTS = 'actors/mesh/declared-ports.ts';
const CHECKS = 'actors/agent/check-settings.ts';
const FIXED = 'the program sets it itself, as in Consul';
const USE_DISCARD = 'to discard check output use the discard_check_output flag';

export const DEFINITION_KEYS = {
  service: opaque(live(LOCAL, 'a service that runs on this node')),
  services: opaque(live(LOCAL, 'list of services that run on this node')),
  check: opaque(live(LOCAL, 'a check of this node, or of a service')),
  checks: opaque(live(LOCAL, 'list of checks of this node or its services')),
  expose: opaque(
    live(PORTS, 'blocks that each offer a port as a service, as `mobius expose` does'),
  ),
  reach: opaque(live(PORTS, 'blocks that each open a port to a service, as `mobius reach` does')),
  follow: opaque(live(PORTS, "blocks that each open the ports of a group in the fleet's file")),
  watches: opaque(
    live('actors/assembly/client-listeners.ts', 'calls programs or servers when data change'),
  ),
  check_update_interval: duration(
    '5m',
    atStart(CHECKS, 'how long a new output of an unchanged status may wait for the catalog'),
    { plan: 'checks.updateIntervalMs', debug: 'CheckUpdateInterval' },
  ),
  check_output_max_size: int(
    4096,
    atStart(CHECKS, 'bytes that are kept of the output of a check'),
    {
      plan: 'checks.outputMaxSize',
      debug: 'CheckOutputMaxSize',
      rule: (size, key) =>
        size < 1 && ruleIssue(key, `${key} must be positive, ${USE_DISCARD}`, key),
    },
  ),
  discard_check_output: bool(false, atStart(CHECKS, 'the output of checks is not stored'), {
    plan: 'checks.discardOutput',
    debug: 'DiscardCheckOutput',
  }),
  enable_script_checks: bool(
    false,
    atStart(CHECKS, 'allows checks that run programs, also from any client of the API'),
    { plan: 'checks.remoteScripts', debug: 'EnableRemoteScriptChecks' },
  ),
  enable_local_script_checks: bool(
    false,
    atStart(CHECKS, 'allows checks that run programs, in configuration files only'),
  ),
  enable_agent_tls_for_checks: bool(
    false,
    atStart(CHECKS, "checks show the agent's certificate, and trust its CAs only"),
    { plan: 'checks.agentTls', debug: 'EnableAgentTLSForChecks' },
  ),
  check_deregister_interval_min: duration('1m', lacks(FIXED), {
    debug: 'CheckDeregisterIntervalMin',
  }),
  check_reap_interval: duration('30s', lacks(FIXED), { debug: 'CheckReapInterval' }),
  disable_coordinates: bool(
    false,
    atStart('actors/agent/coordinate-sender.ts', 'does not measure distances between nodes'),
    { plan: 'disableCoordinates', debug: 'DisableCoordinates' },
  ),
};
