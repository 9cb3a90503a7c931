/** The settings of `-dev`. The values are those of Consul. */

import type { Fragment } from './fragment.ts';
import type { SettingKey } from './keys.ts';

const DEV_GOSSIP = (['gossip_lan', 'gossip_wan'] as const).flatMap(
  (pool): [SettingKey, unknown][] => [
    [`${pool}.gossip_interval`, '100ms'],
    [`${pool}.probe_interval`, '100ms'],
    [`${pool}.probe_timeout`, '100ms'],
    [`${pool}.suspicion_mult`, 3],
  ],
);

/** With `-dev`, merged before all other sources. */
export const DEV_FRAGMENT: Fragment = new Map<SettingKey, unknown>([
  ['server', true],
  ['bind_addr', '127.0.0.1'],
  ['connect.enabled', true],
  ['ports.grpc', 8502],
  ['ui_config.enabled', true],
  ['enable_debug', true],
  ['log_level', 'DEBUG'],
  ['performance.raft_multiplier', 1],
  ['disable_anonymous_signature', true],
  ['disable_keyring_file', true],
  ...DEV_GOSSIP,
]);
