/**
 * Where the tests of real processes run. `.ci/run` takes each file of `test/interop`, unless it is
 * listed here. Entries are beginnings of paths from that directory, separated by blanks.
 */

/** What `.ci/run` has no time for, or no program. The longest entry of this list and the next decides. */
export const BEFORE_RELEASE = `
  clients/acl-clients clients/go- clients/spring clients/tools

  consul/acl-client consul/auto-encrypt consul/client-agent-restarts consul/connect-proxy
  consul/http-checks consul/imports consul/mesh consul/migrating consul/page consul/primary
  consul/raft-links consul/remote-exec consul/root-rotation consul/setups consul/streaming-

  faults/

  federation/fault-table federation/gateway- federation/genuine-backups federation/moves
  federation/packets- federation/rotation

  mesh/envoy- mesh/gateway-setups mesh/mesh-across-datacenters mesh/pods mesh/transparent
  mesh/vault-ca

  page/fleet page/inspector page/page-proxies page/sites

  programs/alert-rules-scraped programs/nomad programs/patroni programs/terraform- programs/traefik
  programs/vault

  protocols/go- protocols/mixed-pool

  running/fleet running/hosts running/install running/new-address`;

/** The exceptions from the list above. */
export const IN_EVERY_RUN = `consul/migrating-servers faults/store-quota mesh/envoy-sidecars`;

/**
 * Real processes mostly wait, so their files run in two queues side by side, which should take about
 * equally long. A file may be in the second one only if it uses no fixed port of 127.0.0.1.
 */
export const SECOND_QUEUE = `
  clients/ consul/ programs/ protocols/
  federation/day-two federation/fault-table federation/federation-status federation/members`;
