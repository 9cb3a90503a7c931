/**
 * Where the slow tests run. `.ci/run` takes each file of `test/interop` and `test/simulation`, unless it
 * is listed here. Entries are beginnings of paths from that directory, separated by blanks.
 */

/** What `.ci/run` has no time for, or no program. The longest entry of this list and the next decides. */
export const BEFORE_RELEASE = `
  clients/acl-clients clients/go- clients/spring clients/tools

  consul/acl-client consul/auto-encrypt consul/client-agent consul/connect-proxy
  consul/http-checks consul/imports consul/mesh consul/migrating consul/page consul/primary
  consul/raft-links consul/remote-exec consul/root-rotation consul/setups consul/streaming-

  faults/

  federation/day-two federation/fault-table federation/gateway- federation/genuine-backups
  federation/moves federation/packets- federation/rotation

  mesh/envoy- mesh/gateway-setups mesh/mesh-across-datacenters mesh/pods mesh/transparent
  mesh/like-tcp-lossy mesh/many-names mesh/vault-ca mesh/many-withdrawn

  page/agreement page/changes page/dialogs page/fleet page/inspector page/outages page/page-proxies
  page/sites page/web-page

  programs/alert-rules-scraped programs/nomad programs/patroni programs/terraform- programs/traefik
  programs/vault

  protocols/go- protocols/mixed-pool

  running/devices running/fleet running/hosts running/install running/new-address running/provider`;

/** The exceptions from the list above. */
export const IN_EVERY_RUN = `consul/migrating-servers faults/store-quota mesh/envoy-sidecars`;

/**
 * Real processes mostly wait, so their files run in two queues side by side, which should take about
 * equally long. A file may be in the second one only if it uses no fixed port of 127.0.0.1.
 */
export const SECOND_QUEUE = `
  clients/ consul/ programs/ protocols/
  federation/day-two federation/fault-table federation/federation-status federation/members`;

/**
 * The simulations that `.ci/run` has no time for: they play whole days, large sizes or long tables of cases.
 * `npm run test:changed` still plays them for a change of their subject.
 */
export const SLOW_SIMULATIONS = `
  backups/damaged-files backups/keepers backups/repeated-restore backups/restores catalog/relay
  commands/doubtful-lines consensus/data-comparison consensus/lost-majority
  consensus/refused-registrations consensus/rolling-restarts diagnosis/explain diagnosis/hosts-off
  diagnosis/large-status diagnosis/running-hosts diagnosis/status-table events/replay
  everything/rights federation/hub-moves federation/invited-federation federation/links
  federation/new-address federation/whole-federation idle/bad-days idle/disk idle/full-disk
  idle/new-address idle/site idle/spoke limits/worst-values mesh/call-records mesh/shared/failures
  mesh/shared/instances mesh/shared/round-trips mesh/wrong-clocks people/oidc-sessions
  recorder/federation rotation/renewals sites/absent-hosts sites/decisions sites/devices
  sites/failing-paths sites/fleet. sites/full-line sites/going-back sites/group-restarts
  sites/line-bytes sites/looking-in sites/other-datacenters sites/owned-grants sites/quiet-calls
  sites/tunnels tunnels/dial-out tunnels/lanes tunnels/spoke-copies tunnels/tunnels
  withdrawals/local-token`;
