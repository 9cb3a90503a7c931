/** By reason: the files that have timers or pauses outside a chart, each with their number. */
export const TIMERS: Readonly<Record<string, string>> = {
  'It belongs to one connection or stream: a heartbeat, a pace, or the limit of a wait. These come in thousands.': `
    src/api/dns/recursors:1 src/api/dns/tcp-connection:2 src/api/http/client-connections:1 src/api/http/half-closed:3
    src/api/http/http1/connection:1 src/api/http/http2:1 src/api/http/server:3 src/federation/gateway/connection:2
    src/federation/gateway/hello-race:1 src/federation/gateway/metrics:1 src/federation/gateway/people:1 src/federation/gateway/proxy:1
    src/federation/gateway/site-calls:4 src/federation/gateway/traffic:1 src/model/calls/recorder:1 src/mesh/proxy/call-times:1 src/federation/joining/channel:1
    src/federation/joining/redeem:1 src/federation/paths/far-dial:2 src/federation/paths/followed-trust:1
    src/federation/paths/relay-limits:1 src/federation/paths/tunnel:3 src/federation/sites/handshake:1
    src/federation/sites/link:1 src/mesh/proxy/dial-queue:1 src/mesh/proxy/listeners:1 src/mesh/proxy/open-calls:1 src/mesh/watch/identity:1 src/mesh/proxy/page-guard:1
    src/mesh/proxy/front/client:1 src/mesh/proxy/front/http-client:1 src/mesh/proxy/udp/flow:2 src/mesh/proxy/udp/flows:1
    src/mesh/proxy/dialer:1 src/mesh/proxy/peek-hello:1 src/mesh/proxy/shared/accepted:1 src/mesh/proxy/shared/call:1
    src/mesh/proxy/shared/dialed:1 src/mesh/proxy/shared/pool:1 src/rpc/client/one-shot:1 src/rpc/client/pool:3
    src/rpc/server/intake:1 src/rpc/server/server:1 src/server/joining/conversation:2 src/server/peering/accept:1
    src/server/peering/closed-routes:1 src/server/peering/dial:2 src/server/peering/exporter:1
    src/server/peering/inflow:1 src/server/peering/link:2 src/server/peering/offers:2 src/server/port/packet-link:1
    src/server/sites/far-streams:1 src/api/http/people-port/port:1 src/server/people/fitness:1 src/federation/laptops/sender-note:1
    src/server/sites/forwarding:1 src/server/sites/hub-end:1 src/wire/calls/session:2 src/wire/grpc/server:2
    src/wire/http/agent-client:1 src/wire/http/client:1 src/wire/http/recent-reads:1 src/wire/s3/exchange:2
    src/wire/s3/failures:1 src/wire/tunnel/resumable-connection:1 src/wire/tunnel/resumable:1 src/wire/tunnel/sender:2
    src/wire/tunnel/session:4 src/wire/tunnel/spread:1 src/wire/tunnel/subflow:1 src/wire/yamux/session:2 actors/federation/packet-links:1
    actors/federation/wanfed-transport:1 actors/gossip/exchanges:2 actors/gossip/socket-transport:2
    actors/port/connections:1 actors/raft/inbound:2 actors/raft/peer-connection:2 actors/raft/peer:1`,
  'It belongs to one request, and ends with it.': `
    src/acl/login/fetch:2 src/api/http/agent-cache:1 src/api/http/handlers/agent-insight:1
    src/api/http/handlers/federation-all:1 src/api/http/handlers/federation-explain:1 src/api/http/handlers/overview:1
    src/api/http/handlers/site-agent:1 src/api/http/merged-history:1 src/api/http/own-api:1 src/api/http/shared-waits:1
    src/api/http/wait:1 src/api/http/watch/follow:3 src/api/http/watch/route:3 src/api/inspector/server:1
    src/federation/changes/log:1 src/federation/diagnosis/explain:1 src/federation/diagnosis/probe:1
    src/federation/diagnosis/survey:1 src/federation/diagnosis/trace:2 src/federation/diagnosis/walk:1
    src/federation/overview/asking:1 src/federation/status/gather:4 src/mesh/dataplane/bootstrap:1
    src/mesh/dataplane/servers:1 src/mesh/own/access:2 src/mesh/troubleshoot/call:2 src/mesh/troubleshoot/probes:1 src/mesh/xds/listen:2
    src/rpc/changed-rights:1 src/rpc/fetch-limit:1 src/rpc/follower-reads:2 src/rpc/forwarder:3 src/rpc/leader-calls:1
    src/rpc/leader-or-stale:1 src/rpc/tokens/new-tokens:2 src/server/backups/proofs:1 src/server/ca/request-limit:2
    src/server/ca/vault/request:1 src/server/endpoints/overview:2 src/server/endpoints/read:3
    src/server/endpoints/restore:1 src/server/endpoints/stale-waits:1 src/server/endpoints/status:1
    src/server/grpc/health-feed:1 src/server/grpc/remote-calls:2 src/server/grpc/subscribe:2 src/server/history/read:2
    src/server/shares/feed:1 src/server/shares/source:2 src/server/sites/log-tails:3 src/state/store/blocking-query:1
    src/state/store/wake-turns:3 src/server/withdrawals/effect:1 src/server/withdrawals/silent-hosts:1
    src/server/calls/questions:2 src/federation/laptops/client:2`,
  'An actor batches its work, limits an effect, or keeps the timers of a pool, whose members have no chart.': `
    actors/agent/alias-rights:1 actors/agent/auto-encrypt:1 actors/agent/buffered-writer:1
    actors/agent/central-settings:1 actors/agent/check:1 actors/agent/hand-over:3 actors/agent/leave:2
    actors/agent/local-upkeep:1 actors/agent/metrics-sender:2 actors/agent/rolling-restart:1
    actors/assembly/leader-parts:1 actors/assembly/start:1 actors/bus:1 actors/demo/checker:1 actors/fsm:2
    actors/gossip/pool:1 actors/gossip/snapshot-file:1 actors/leader/autopilot:2 actors/leader/federation-checks:1
    actors/leader/primary-join:1 actors/leader/replicator:1 actors/mesh/proxies:1 actors/mesh/proxy-watch:1
    actors/mesh/streams:3 actors/processes/child-tree:1 actors/raft/applied-waiters:1 actors/raft/binding:2
    actors/raft/consensus:1 actors/raft/leader-watch:2 actors/raft/log-end:1 actors/raft/state-machine:1
    actors/raft/storage:1 actors/rpc/rpc-router:1 actors/server/store-quota:1`,
  'It paces or limits one step that an actor has started, and ends with that step.': `
    src/agent/audit/pipe:1 src/agent/checks/probes/connect:1 src/agent/checks/probes/http:1
    src/agent/exec/output-pieces:2 src/agent/locks/claim:1 src/agent/locks/lock:1 src/agent/locks/session:2
    src/agent/recording/flight-recorder:3 src/agent/watch/handle:1 src/config/file-watch:1
    src/federation/demo/processes:1 src/federation/links/prober:1 src/federation/name-claim:1
    src/mesh/service-certificate:4 src/mesh/watch/certificate:1 src/mesh/watch/shared-reads:2
    src/server/backups/other-servers:1 src/server/backups/time-limits:1 src/server/comparison/states:2
    src/server/history/history:1 src/server/primary/change-steps:1 src/server/primary/fence:1
    src/server/primary/removal-invitations:1 src/server/primary/standing:1 src/server/restoring/inquiry:1
    src/server/restoring/site:1 src/server/restoring/spokes:1 src/server/secrets/rotation-steps:1
    src/server/secrets/survey:1 src/server/secrets/upkeep:1 src/state/store/session-timers:1`,
};
