/**
 * Turns the federation's status into health checks for its links, replication, gateways and
 * certificates. The leader keeps them on the service `consul`. Service discovery ignores them (see
 * `FEDERATION_CHECK`).
 */

import {
  type CatalogChange,
  CONSUL_SERVICE,
  DeregisterRequest,
  RegisterRequest,
} from '../../model/catalog/catalog.ts';
import {
  FEDERATION_CHECK,
  HEALTH_CRITICAL,
  HEALTH_WARNING,
  HealthCheck,
} from '../../model/catalog/health-check.ts';
import { OF_THE_LEADER } from '../../model/cluster/leader-checks.ts';
import type {
  CertificateStatus,
  Finding,
  ServerReport,
} from '../../model/federation/federation-status.ts';
import type { RaftRole } from '../../state/consensus.ts';
import { nodeByName } from '../../state/store/read/catalog.ts';
import { serviceChecks } from '../../state/store/read/health.ts';
import { serviceOn } from '../../state/store/read/on-node.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { hasTrait } from '../problems/table.ts';
import { PASSING, worstFirst } from './findings.ts';
import { byKind } from './warnings.ts';

/** The certificates of the other servers: `unknown` until one has answered. */
export type PeerCertificates = ReadonlyMap<
  string,
  readonly CertificateStatus[] | 'unknown' | 'unsupported'
>;

type Wanted = Pick<HealthCheck, 'Node' | 'CheckID' | 'Name' | 'Status' | 'Output'>;

const CERTIFICATE = 'certificate:';
const OF_EACH_SERVER = /^certificate:(server|ca)$/;

/**
 * Whether the leader keeps this check on the node of an agent with that role in raft. The agent
 * removes all other checks that it does not know, which cleans up if the next leader is Consul.
 */
export function isKeptCheck(id: string, role: RaftRole | undefined): boolean {
  return OF_EACH_SERVER.test(id) ? role !== undefined : role === 'leader' && OF_THE_LEADER.test(id);
}

/**
 * Builds one check. Its output has no measurements, because each change of the output is a write to
 * raft.
 */
function checkOf(Node: string, CheckID: string, Name: string, part: Finding, well: string): Wanted {
  const { Health: Status, Since, Fault } = part;
  const since = Since === '' ? '' : ` Since ${Since}.`;
  const Output = Fault === null ? well : `${Fault.Cause}${since} ${Fault.Remedy}`;
  return { Node, CheckID, Name, Status, Output };
}

function certificateCheck(one: CertificateStatus): Wanted {
  const well = `${one.Subject} is valid until ${one.NotAfter}.`;
  return checkOf(one.Node, `${CERTIFICATE}${one.Kind}`, `Certificate: ${one.Kind}`, one, well);
}

/** A datacenter that is not federated has checks only for the certificates in its files. */
function leaderChecks(report: ServerReport): readonly Wanted[] {
  const { Node, Links, Copies, Gateways, Certificates, Findings } = report;
  if (Links.length === 0) {
    return Certificates.filter(({ Kind }) => !Kind.startsWith('mesh')).map(certificateCheck);
  }
  const check = (id: string, name: string, part: Finding, well: string): Wanted =>
    checkOf(Node, `federation:${id}`, name, part, well);
  return [
    ...Links.filter(({ State }) => State !== 'apart').map((one) =>
      check(`link:${one.To}`, `Link to ${one.To}`, one, `${one.To} answers.`),
    ),
    ...Copies.map((one) =>
      check(
        `copy:${copyName(one.Kind)}`,
        `Replication of ${one.Kind}`,
        one,
        'The replica is current.',
      ),
    ),
    ...Gateways.map((one) =>
      check(`gateway:${one.Node}:${one.ID}`, `Gateway ${one.ID}`, one, 'It accepts connections.'),
    ),
    check(
      'agreement',
      'Names in the federation',
      worstFirst(Findings).find(({ Fault }) => Fault?.Hop === 'agreement') ?? PASSING,
      'No conflict is known.',
    ),
    ...Certificates.map(certificateCheck),
  ];
}

/**
 * The checks for warnings. Many datacenters have no spare server or no second copy on purpose, and
 * their checks must be able to pass.
 */
function warningChecks({ Node, Warnings }: ServerReport): readonly Wanted[] {
  return [...byKind(Warnings)]
    .filter(([kind]) => !hasTrait(kind, 'standing'))
    .map(([kind, [first = PASSING]]) =>
      checkOf(Node, `federation:warning:${kind}`, `Warning: ${kind}`, first, ''),
    );
}

/** `CA roots` becomes `ca-roots`. */
export function copyName(kind: string): string {
  return kind.toLowerCase().replaceAll(' ', '-');
}

/** The writes that bring the catalog in line with the leader's report. */
export function checkChanges(
  reader: StoreReader,
  Datacenter: string,
  report: ServerReport,
  peers: PeerCertificates,
): readonly CatalogChange[] {
  const theirs = [...peers.values()].flatMap((known) => (typeof known === 'string' ? [] : known));
  // Other programs and releases would take this server out of DNS for a critical check.
  const mixed = [...peers.values()].includes('unsupported');
  const wanted = [
    ...leaderChecks(report),
    ...warningChecks(report),
    ...theirs.map(certificateCheck),
  ].map((check) =>
    mixed && check.Status === HEALTH_CRITICAL ? { ...check, Status: HEALTH_WARNING } : check,
  );
  const keyOf = ({ Node, CheckID }: Wanted): string => `${Node}/${CheckID}`;
  const stored = new Map<string, HealthCheck>();
  for (const check of serviceChecks(reader, CONSUL_SERVICE).result) {
    if (check.Type === FEDERATION_CHECK) stored.set(keyOf(check), check);
  }
  const changed = wanted.filter((check) => {
    const known = stored.get(keyOf(check));
    stored.delete(keyOf(check));
    return known?.Status !== check.Status || known.Output !== check.Output;
  });
  const isOpen = ({ Node, CheckID }: Wanted): boolean =>
    peers.get(Node) === 'unknown' && OF_EACH_SERVER.test(CheckID);
  const gone = [...stored.values()].filter((check) => !isOpen(check));
  return [
    ...changed.flatMap((check) => registration(reader, Datacenter, check)),
    ...gone.map(({ Node, CheckID }): CatalogChange => {
      return { kind: 'deregister', request: DeregisterRequest.of({ Datacenter, Node, CheckID }) };
    }),
  ];
}

/**
 * The write that registers the checks. There is none while the server is not in the catalog yet.
 */
function registration(reader: StoreReader, Datacenter: string, check: Wanted): CatalogChange[] {
  const node = nodeByName(reader, check.Node);
  if (node === undefined || !serviceOn(reader, check.Node, CONSUL_SERVICE)) return [];
  const service = { ServiceID: CONSUL_SERVICE, ServiceName: CONSUL_SERVICE };
  const Check = HealthCheck.of({ ...check, ...service, Type: FEDERATION_CHECK });
  const { ID, Node, Address } = node;
  const request = RegisterRequest.of({
    Datacenter,
    ID,
    Node,
    Address,
    SkipNodeUpdate: true,
    Check,
  });
  return [{ kind: 'register', request }];
}
