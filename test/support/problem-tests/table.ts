/**
 * Which test produces each kind of problem, and which one runs its remedy. `check.ts` fails a file that
 * does not do what is listed here, and `house/problems.test.ts` fails if a kind is not listed. Paths are
 * relative to `test`. Many kinds arise in several tests; the cheapest is named.
 */

/** Each value has the names of kinds, with white space between them. */
type KindsBy = Readonly<Record<string, string>>;

export function kindsOf(names = ''): readonly string[] {
  return names.match(/\S+/g) ?? [];
}

/** By file: the kinds that the product makes while it runs, and that it expects. */
export const PRODUCED_IN: KindsBy = {
  'simulation/withdrawals/behind.test.ts': 'server.behind',
  'actors/acl/replication-check.test.ts': 'copy.stopped.token',
  'federation/backups/health.test.ts': `
    backup.failing backup.missing backup.no-copy backup.old backup.retention backup.unmirrored`,
  'federation/diagnosis/findings.test.ts': `
    agreement.primary call.no-way-back copy.failing datacenter.name-taken datacenter.unknown
    gateway.critical server.cut-off`,
  'federation/diagnosis/inquiries.test.ts': `
    agreement.domain gateway.not-exposing server.down tcp.refused tcp.silent`,
  'federation/diagnosis/start-remedies.test.ts': 'spare.gateway spare.server',
  'federation/gateway/proxy-header.test.ts': 'gateway.proxy-header',
  'federation/members/records.test.ts': 'expelled.secrets',
  'federation/overview/hidden-faults.test.ts': `
    release.behind report.partial service.failing service.maintenance`,
  'federation/overview/parts.test.ts': 'calls.limited release.too-old',
  'federation/problems/finders.test.ts': `
    gateway.none gossip.not-joined route.unknown-datacenter
    agreement.removed call.failed calls.unchecked certificate.expiring clock.differs
    datacenter.name-claimed explain.not-asked gateway.agent-away gossip.no-servers
    gossip.servers-lost link.connecting node.unseen peering.absent peering.address-closed
    peering.broken peering.certificate peering.export-failed peering.follower peering.link-down
    peering.not-removed peering.refused peering.silent peering.unreachable peering.unseen
    primary.two-primaries process.failing proxy.closes proxy.silent report.missing report.more
    route.unknown-server server.catching-up server.closes server.disk-failing server.disk-stalled
    server.installing-snapshot server.lost server.silent server.stopped site.link-down
    tcp.unreachable tls.failed tls.name tls.not-a-gateway tls.refused tls.version way.apart
    way.beyond-relay way.detour way.no-relay way.none way.relay-full way.silent`,
  'federation/sites/claims.test.ts': 'site.unhealthy',
  'federation/sites/faults.test.ts': `
    site.certificate site.copy site.hub-unreachable site.not-taken site.offline site.removed
    site.unknown site.unreported`,
  'federation/status/certificates.test.ts': 'certificate.expired certificate.not-yet-valid',
  'federation/status/precautions.test.ts': 'server.cloned token.agent token.gateway',
  'federation/status/servers.test.ts': 'server.clock server.isolated server.tls',
  'machines/federation/link.test.ts': 'link.silent',
  'server/ca/vault-host.test.ts': 'certificate.vault',
  'server/peering/beside-consul.test.ts': 'peering.older-agents peering.server-without-port',
  'server/peering/limits.test.ts': 'peering.import-refused',
  'server/shares/view.test.ts': `
    copy.keys.behind copy.keys.empty-source copy.keys.own-keys copy.keys.refused`,
  'simulation/access/gateway-rights.test.ts': 'gateway.address-refused gateway.stray',
  'simulation/catalog/unsaved.test.ts': 'node.unsaved',
  'simulation/sites/fleet.test.ts': 'node.ports site.hub-too-old site.ports site.too-old',
  'simulation/consensus/data-comparison.test.ts': 'server.data-differs',
  'simulation/consensus/lost-majority.test.ts': 'server.superseded',
  'simulation/consensus/refused-registrations.test.ts': 'service.unregistered',
  'simulation/consensus/store-quota.test.ts': 'store.filling store.full',
  'simulation/diagnosis/explain-table.test.ts': `
    address.no-wan address.wrong-wan agreement.acls agreement.two-primaries gateway.down
    gateway.token-rules gateway.token-unknown gossip.other-key
    name.unresolved packet.lost route.other-datacenter
    settings.gateways-off tls.expired tls.not-yet-valid tls.other-ca token.rules token.unknown
    token.unset`,
  'simulation/diagnosis/explain-without-gateways.test.ts': `
    copy.stopped copy.stopped.consent copy.stopped.identity primary.other-cluster
    primary.rolled-back`,
  'simulation/sites/lineage.test.ts': 'lineage.went-back',
  'simulation/diagnosis/hosts-off.test.ts': 'server.left-out spare.service',
  'simulation/sites/tunnels.test.ts': 'site.no-tunnel',
  'simulation/sites/decisions.test.ts': 'calls.suspended service.unreachable',
  'simulation/diagnosis/running-hosts.test.ts': 'node.expelled node.isolated',
  'simulation/diagnosis/status-table.test.ts': `
    agent.cut-off datacenter.cut-off disk.low disk.unwritable leader.none node.degraded node.failing
    node.maintenance node.offline node.stopped peering.ended peering.service-failing
    calls.denied datacenter.offline service.degraded`,
  'simulation/federation/new-address.test.ts': 'address.lost',
  'simulation/federation/hub-moves.test.ts': 'gateway.former-closed gateway.moved gateway.moving',
  'simulation/mesh/caller-addresses.test.ts': 'service.source-unchosen',
  'simulation/sites/callers.test.ts': 'calls.misnamed',
  'simulation/sites/printed-remedies.test.ts': 'peering.inactive site.link site.not-hub',
  'simulation/sites/quiet-calls.test.ts': `
    calls.no-instance calls.no-way calls.port calls.protocol calls.refused report.dropped`,
  'simulation/sites/site-problems.test.ts': 'calls.failing',
  'simulation/people/lost-grants.test.ts': 'guest.not-allowed',
};

/** For a file that plays a table: the file that has the rows with their expectations. */
export const ROWS_OF: Readonly<Record<string, string>> = {
  'simulation/withdrawals/behind.test.ts': 'simulation/withdrawals/situations.ts',
  'simulation/diagnosis/explain-table.test.ts': 'support/faults/table.ts',
  'simulation/diagnosis/status-table.test.ts': 'support/faults/status-table.ts',
};

/** By reason: the kinds that no test both produces and expects. */
export const NOT_PRODUCED: KindsBy = {
  'The full disk of `status-table.test.ts` causes it, and that test expects only `disk.unwritable`, which explains it.':
    'history.failing',
  'It is set by the same function as `history.failing`, and no simulated agent of these tests has an audit stream.':
    'audit.failing',
};

/** By file: the kinds whose remedy it runs as printed, with `cure` of `simulation/sites/remedies.ts`. */
export const CURED_IN: KindsBy = {
  'simulation/diagnosis/hosts-off.test.ts': 'server.left-out',
  'simulation/sites/lineage.test.ts': 'lineage.went-back',
  'simulation/mesh/caller-addresses.test.ts': 'service.source-unchosen',
  'simulation/sites/callers.test.ts': 'calls.misnamed',
  'simulation/people/lost-grants.test.ts': 'guest.not-allowed',
  'simulation/sites/printed-remedies.test.ts': `
    backup.no-copy expelled.secrets gateway.down node.maintenance node.offline node.stopped
    peering.ended service.maintenance site.offline spare.server`,
  'simulation/sites/quiet-calls.test.ts': `
    calls.denied calls.failing calls.no-instance calls.no-way calls.protocol`,
};

/** By reason: the kinds whose remedy has a command that changes something, and that `cure` does not run. */
export const NOT_CURED: KindsBy = {
  "The remedy edits the fleet's file and applies it, as `simulation/sites/decisions.test.ts` does to end a suspension.":
    'calls.suspended peering.export-failed site.ports',
  'The remedy is `services deregister`, as that of `gateway.down`, for a registration that the operator does not know.':
    'gateway.address-refused gateway.stray',
  '`interop/federation/fault-table.test.ts` runs the printed command with real processes, and waits until the federation is healthy.': `
    gateway.critical gossip.other-key tls.expired tls.not-yet-valid tls.other-ca token.rules
    token.unknown token.unset`,
  '`interop/drills/remedies-under-start.drill.ts` follows the printed remedy with real processes.':
    'address.wrong-wan gateway.token-rules',
  '`simulation/federation/hub-moves.test.ts` runs the printed commands on hosts that can be restarted with other flags.':
    'gateway.former-closed gateway.moved',
  'The command starts or restarts a process, which a simulated operator cannot do from a command line.': `
    address.lost address.no-wan gateway.agent-away gateway.none gateway.proxy-header gateway.token-unknown
    proxy.closes proxy.silent release.behind release.too-old route.other-datacenter server.cloned
    site.hub-too-old site.too-old spare.gateway tls.not-a-gateway token.gateway`,
  'The remedy is to start what has stopped, or to open a port. Its command is only for a part that is gone for good or has moved.': `
    gossip.servers-lost leader.none route.unknown-server server.lost
    site.hub-unreachable tcp.refused tcp.silent tcp.unreachable way.detour`,
  'The remedy edits files or stops a host by hand. Its command only applies that, or names another course.': `
    agreement.primary agreement.two-primaries backup.unmirrored copy.failing datacenter.name-taken
    peering.address-closed site.copy`,
  'The remedy is to stop the server by hand. `simulation/consensus/lost-majority.test.ts` saves its snapshot.':
    'node.expelled server.superseded',
  'The remedy is carried out in Vault, which no simulation has. Its command only sets up a lost engine again.':
    'certificate.vault',
  'The remedy makes a certificate with `tls cert create` and reloads it, as that of `tls.expired` does.': `
    certificate.expired certificate.expiring certificate.not-yet-valid tls.name tls.refused`,
  "The remedy is `backup now`. The leader's next backup would end the problem too, so that would prove nothing.":
    'backup.failing backup.missing backup.old',
  'The remedy is a new invitation for a host with an empty data directory, which then is another member.': `
    agreement.removed site.certificate site.not-taken site.removed site.unknown`,
  "The remedy begins with a command of the peer's operators, or ends the peering as that of `peering.ended` does.": `
    peering.absent peering.certificate peering.refused peering.unreachable`,
  'The tests that produce these have agents that are set up by hand, and no command line.': `
    copy.stopped copy.stopped.consent copy.stopped.token`,
  'The remedy restores a snapshot or gives up data. The test that produces these puts the disks of the primary back instead.': `
    copy.stopped.identity primary.other-cluster primary.rolled-back`,
  'The command is only for agents that are set up by hand, and `cure` works on those of `start`.':
    'gossip.no-servers token.agent',
  'Only `federation explain` and the links show it, and `cure` reads the status.':
    'way.apart way.relay-full',
};
