/**
 * The subjects of the project. Each file has one, and a change of a file runs the tests of its subject.
 *
 * Lists are separated by blanks. An entry is the beginning of a path without `src/`, `actors/`,
 * `machines/` and `test/`, so `server/sites/` covers both `src/server/sites` and `test/server/sites`.
 * Where several entries fit a file, the longest decides.
 */

export interface Subject {
  /** Its sources, tests and other files. */
  readonly paths: string;
  /** Beginnings of the names of its files in `SHARED_DIRECTORIES`. */
  readonly names?: string;
  /** Tests of other subjects that also notice its faults. */
  readonly also?: string;
  /** The test that stands for it when a foundation changes. */
  readonly sample?: string;
  /** A foundation is used by all other subjects, so its change also runs the sample of each. */
  readonly isFoundation?: true;
  /** Whether its tests include seeds of `npm run sim`, the groups of raft servers under faults. */
  readonly playsRaft?: true;
}

/** The directories that hold one file for each of many subjects. */
export const SHARED_DIRECTORIES = `
  api/http/handlers/ assembly/ cli/ cli/commands/ config/keys/ leader/ model/federation/ routes/
  rpc/methods/ server/endpoints/ interop/drills/ interop/faults/ interop/federation/`;

const TABLE = {
  base: {
    paths: `base/ model/ wire/ fuzz/ vectors/ simulation/limits/`,
    isFoundation: true,
  },
  world: {
    paths: `world/ compliance/ interop/running/hosts interop/running/unix-host`,
    names: `descriptors hung- silent-resolver shared-fate`,
    isFoundation: true,
  },
  supervision: {
    paths: `
      assembly/ routes processes/ all. bus. captured-actors child-process ended-parent envelope
      every-beat fast-path handle invoked latest-reports messages process-signals reply. replies.
      state-reports supervis tell main.ts package.json package-lock.json
      simulation/events/ simulation/processes/ simulation/everything/ interop/faults/
      interop/drills/ interop/running/signals`,
    also: `federation/joining/makers federation/members/members simulation/moves/primary`,
    isFoundation: true,
  },
  rpc: {
    paths: `
      rpc/ rpc-router port/ server/ wire/rpc/ wire/yamux/ vectors/rpc interop/consul/rpc
      interop/consul/fields interop/protocols/go-rpc interop/largest/`,
    names: `hostile-bytes largest- refused-agents`,
    also: `federation/members/members simulation/federation/whole-federation simulation/catalog/relay`,
    isFoundation: true,
    playsRaft: true,
  },
  store: {
    paths: `
      migrations/ state/ fsm interop/store/ interop/consul/store interop/consul/snapshots server/comparison/`,
    names: `snapshot comparison data-comparison`,
    also: `simulation/catalog/check-states simulation/everything/rights.test.ts`,
    isFoundation: true,
    playsRaft: true,
  },
  gossip: {
    paths: `gossip/ wire/gossip/ vectors/gossip interop/consul/gossip interop/protocols/`,
    names: `gossip keyring coordinate`,
    also: `
      federation/members/members simulation/federation/wan-gossip
      simulation/federation/whole-federation simulation/moves/moves`,
    sample: 'simulation/federation/wan-gossip',
  },
  consensus: {
    paths: `
      raft/ wire/raft/ leader/ server/autopilot/ server/bootstrap server/reconcile/raft vectors/raft
      simulation/cluster/ simulation/consensus/ simulation/linearizability/ interop/crashes/
      interop/consul/raft interop/protocols/go-raft`,
    names: `raft autopilot consensus operator restart rolling-restart crashes full-disks`,
    sample: 'simulation/consensus/partitions',
    playsRaft: true,
  },
  keys: {
    paths: `model/kv/ agent/locks/ interop/consul/commands`,
    names: `kv session txn lock key-names`,
    also: `simulation/rotation/lifetimes simulation/rotation/renewals`,
    playsRaft: true,
  },
  quota: {
    paths: `server/quota/ server/store-quota simulation/consensus/store-`,
    names: `quota store-quota memory-limits`,
  },
  catalog: {
    paths: `
      agent/ model/catalog/ model/prepared-query/ server/grpc/ server/reconcile/ vectors/streaming/
      simulation/catalog/ interop/client-agent/ interop/consul/`,
    names: `catalog health services agent-checks agent-services prepared-query member-reconciler`,
    also: `
      acl/refusals/aliases acl/refusals/remote-aliases simulation/access/callers
      simulation/consensus/refused-registrations simulation/federation/whole-federation
      simulation/rotation/lifetimes`,
    sample: 'simulation/catalog/followers',
  },
  dns: {
    paths: `api/dns/ wire/dns/ agent/dns- interop/dns/ interop/consul/dns`,
    also: `simulation/access/callers simulation/catalog/cached-answers`,
  },
  http: {
    paths: `
      api/ agent/http-listener replay/ security/ vectors/http/ interop/clients/ interop/programs/
      interop/consul/own-routes interop/running/secrets
      interop/nomad/ interop/patroni/ interop/terraform/`,
    also: `simulation/access/callers simulation/catalog/cached-answers simulation/catalog/relay`,
    sample: 'replay/agent.',
  },
  page: {
    paths: `api/page/ interop/page/ interop/consul/page`,
    names: `page-tasks page-firefox ui.`,
  },
  inspector: {
    paths: `
      api/inspector/ agent/recording/ cli/debug/ inspector. flight-recorder. recorded.
      simulation/recorder/ interop/page/inspector`,
    names: `recording flight-recorder inspect debug`,
    sample: 'simulation/recorder/ring',
  },
  settings: {
    paths: `
      config/ agent/reload interop/setups/ interop/consul/setups interop/consul/validate`,
    names: `validate reload bad-input`,
    also: `simulation/catalog/definitions`,
  },
  commands: {
    paths: `cli/ vectors/cli/ replay/commands simulation/commands/`,
    also: `simulation/processes/start interop/federation/three-lines`,
  },
  rights: {
    paths: `
      acl/ model/acl/ model/foreign-pages rpc/permits/ rpc/tokens/ rpc/changed-rights rpc/guard rpc/needs rpc/visible
      api/http/cache-rights api/http/lasting-rights api/http/local-guard api/http/rights agent/acls
      agent/own-tokens model/rights simulation/access/ simulation/withdrawals/
      model/withdrawals/ federation/withdrawals/ server/withdrawals/ model/people/ server/people/
      simulation/people/ server/stuck-store server/logins/ cli/login/
      federation/laptops/ mesh/laptop/ laptop/ cli/laptop/ simulation/laptops/ api/http/people-port/
      federation/gateway/people interop/mesh/laptop
      interop/consul/acl- interop/clients/acl- interop/mesh/many-withdrawn interop/mesh/held-calls`,
    names: `acl guest-access laptops people-line holder-review initial-acls ledger-exchange login-recheck oidc expiry people tokens-by-hand`,
    also: `simulation/rotation/lifetimes simulation/everything/rights.test.ts`,
    sample: 'simulation/access/acl-tokens',
  },
  membership: {
    paths: `
      federation/joining/ federation/members/ server/joining/ server/members/ agent/membership
      agent/own-expulsion agent/data/ cli/federated/ gossip/exclusion simulation/access/expulsions
      simulation/access/votes agent/expelled-pruner agent/restore-watch
      simulation/access/after-expulsions simulation/access/machines simulation/federation/joining
      simulation/federation/invited- interop/consul/invited`,
    names: `
      invitation members expulsion member-upkeep federation-invite federation-members join-parts
      start three-lines damaged-files`,
    also: `simulation/moves/invited-moves simulation/rotation/rotation
      simulation/withdrawals/withdrawals.test.ts`,
    sample: 'simulation/federation/joining',
  },
  secrets: {
    paths: `
      federation/secrets/ server/secrets/ agent/secrets-keeper simulation/rotation/
      simulation/access/recovery simulation/access/token-purposes`,
    names: `secrets rotation federation-rotate`,
    also: 'simulation/everything/rotations.test.ts',
    sample: 'simulation/rotation/secrets-upkeep',
  },
  certificates: {
    paths: `
      server/ca/ model/ca/ wire/tls/ agent/auto-encrypt agent/certificate agent/tls-material
      server/server-certificate simulation/rotation/certificate- simulation/rotation/renewals
      simulation/rotation/root-rotation simulation/mesh/wrong-clocks interop/consul/auto-encrypt
      interop/consul/root-rotation interop/mesh/vault-ca`,
    names: `connect-ca connect-leaf auto-encrypt tls vault-token`,
    sample: 'simulation/rotation/root-rotation',
  },
  mesh: {
    paths: `
      mesh/ model/api-gateway/ model/config-entry/ model/discovery-chain/ model/envoy/
      agent/call cli/calls/ model/calls/ server/calls/ model/intention/ wire/calls/ vectors/xds/ simulation/mesh/ interop/mesh/ interop/consul/connect-proxy
      interop/consul/discovery-chains interop/consul/mesh interop/entries/`,
    names: `
      config-entry connect- discovery-chain intention envoy expose permit sidecar own-sidecar
      troubleshoot api-gateway dataplanes callers calls. call-collector whois`,
    also: `simulation/access/callers simulation/rotation/renewals
      simulation/everything/rotations.test.ts simulation/withdrawals/behind.test.ts
      simulation/everything/rights.test.ts`,
    sample: 'simulation/mesh/mesh-followers',
  },
  peering: {
    paths: `
      peering server/peering/ model/peering/ simulation/federation/peering interop/running/peering
      interop/consul/imports`,
    names: `peering hostile-peer`,
    also: `simulation/withdrawals/behind.test.ts`,
    sample: 'simulation/federation/peering',
  },
  federation: {
    paths: `
      federation/ model/federation/ demo/ wire/wanfed/ simulation/federation/ interop/federation/
      interop/consul/federation`,
    names: `federation- replicat config-replicator kills`,
    also: `simulation/moves/primary`,
    sample: 'simulation/federation/federation.',
  },
  primary: {
    paths: `
      server/primary/ federation/charter/ federation/charter- federation/replication/
      server/lineage/ federation/lineage/ simulation/moves/ interop/consul/primary`,
    names: `federation-change primary charter moves lineage`,
    also: `simulation/federation/config-sets simulation/access/acl-replication
      simulation/everything/images.test.ts`,
    sample: 'simulation/moves/primary',
  },
  tunnels: {
    paths: `gateway/ federation/gateway/ federation/paths/ wire/tunnel/ simulation/tunnels/`,
    names: `gateway- path tunnel dial-out spokes`,
    sample: 'simulation/tunnels/paths',
    also: `simulation/sites/site-tunnel-guards`,
  },
  status: {
    paths: `
      federation/diagnosis/ federation/links/ federation/metrics/ federation/overview/
      federation/problems/ federation/status/ server/precautions deploy/monitoring/
      interop/programs/alert-rules simulation/diagnosis/
      simulation/federation/links simulation/federation/monitoring`,
    names: `
      overview monitoring status-text status-parts status.drill federation-status federation-explain
      federation-checks explain warning day-two fault-table remedies`,
    also: `federation/members/members`,
    sample: 'simulation/diagnosis/status.',
  },
  backups: {
    paths: `
      federation/backups/ server/backups/ server/restoring/ server/backup- server/restore wire/s3/
      simulation/backups/`,
    names: `backup restore genuine-backups hub-restore stolen-server`,
    sample: 'simulation/backups/backup-stores',
    also: 'simulation/withdrawals/behind.test.ts',
  },
  sites: {
    paths: `sites/ federation/sites/ server/sites/ simulation/sites/ simulation/idle/ cli/fleet/ config/fleet/ model/fleet/ cli/commands/apply`,
    names: `site federation-sites untrusted-sites lying-site fleet shops`,
    sample: 'simulation/sites/sites.',
    also: 'simulation/everything/pairs.test.ts simulation/withdrawals/behind.test.ts',
  },
  shares: {
    paths: `server/shares/ model/kv/key-share simulation/shares/`,
    names: `key-shar key-replicator kv-share share-parts replica-writes small-replica`,
    sample: 'simulation/shares/sharing',
  },
  history: {
    paths: `
      server/history model/history/ agent/audit/ api/http/audit api/http/history- api/http/request-trace
      simulation/history/ interop/programs/rsyslog`,
    names: `history`,
    sample: 'simulation/history/history',
  },
  packages: {
    paths: `
      build.mjs deploy/ interop/kubernetes/ interop/running/install interop/running/node-warnings`,
    names: `package manifest kubernetes service. service- service/ unit.`,
  },
  manual: {
    paths: `README.md docs/ interop/running/`,
  },
  project: {
    paths: `
      .ci/ .github .gitignore CHANGELOG.md CONTRIBUTING.md LICENSE biome.json tsconfig.json vitest.config.ts
      docs/internals/ docs/reference/ docs/concepts/ bench/ house/ mutation/ runs/ support/
      long-files. places. subjects. simulation/mutants interop/peers/`,
  },
} satisfies Readonly<Record<string, Subject>>;

export type SubjectName = keyof typeof TABLE;

export const SUBJECTS: Readonly<Record<SubjectName, Subject>> = TABLE;
