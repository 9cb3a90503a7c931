/**
 * Judges the servers of the local datacenter by separate facts: whether gossip sees each one, whether it
 * answers and completes TLS, whether it has a vote, and how far its clock is off. The first fact that
 * fails chooses the problem, so that a server that runs is never taken for one that is off.
 */

import { joinHostPort } from '../../base/text/host-port.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import { type Finding, ServerStatus } from '../../model/federation/federation-status.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { CLOCK_SLACK_MS } from '../joining/authority.ts';
import { type Fault, fault } from '../problems/found.ts';
import { heedFinding, readDecisions } from './decisions.ts';
import { finding } from './findings.ts';
import type { Contact, ProbedServer } from './server-probe.ts';
import type { StatusSources } from './server-report.ts';

/** The servers that have answered, by node name. */
export type Contacts = ReadonlyMap<string, Contact>;

export interface LocalServer extends ProbedServer {
  /** Its status in the LAN pool; `unseen` if only raft knows it. */
  readonly status: string;
  readonly vote: 'voter' | 'none' | '';
}

/** The servers in gossip that have not left, and the voters that gossip lacks, by name. */
export function listLocalServers(sources: StatusSources): readonly LocalServer[] {
  const voters = sources.voters?.() ?? [];
  // A server that has never been in the raft group has no list of the voters.
  const withoutVote = voters.length === 0 ? '' : 'none';
  const seen = sources.servers('lan').map(
    ({ shortName, id, address, port, status }): LocalServer => ({
      node: shortName,
      id,
      address: joinHostPort(address, port),
      status,
      vote: voters.some((voter) => voter.id === id) ? 'voter' : withoutVote,
    }),
  );
  const unseen = voters
    .filter(({ id }) => !seen.some((server) => server.id === id))
    .map(({ node, id, address }): LocalServer => {
      const isNameTaken = seen.some((server) => server.node === node);
      return { node: isNameTaken ? address : node, id, address, status: 'unseen', vote: 'voter' };
    });
  return [...seen, ...unseen].sort((a, b) => (a.node < b.node ? -1 : 1));
}

export function describeServer(
  { node, status, vote }: LocalServer,
  contacts: Contacts,
): ServerStatus {
  const contact = contacts.get(node);
  const offsetMs = contact?.clockOffsetMs ?? null;
  return ServerStatus.of({
    Node: node,
    Status: status,
    Vote: vote,
    Connection: contact === undefined ? '' : contact.isVerified ? 'works' : 'tls-fails',
    ClockOffsetSeconds: offsetMs === null ? null : Math.trunc(offsetMs / SECOND_MS) || 0,
  });
}

/** `error` says why the server has not reported; it is absent if it has, or was not asked. */
export function judgeServer(
  sources: StatusSources,
  server: ServerStatus,
  error: string | undefined,
): readonly Finding[] {
  // One that is superseded right after its start knows no token, so it cannot report that itself.
  if (error !== undefined && sources.isSuperseded?.(server.Node)) {
    const { datacenter, renews: isManaged } = sources;
    const fields = { datacenter, node: server.Node, isManaged };
    return [finding('critical', fault('server.superseded', fields))];
  }
  const found = findServerFault(sources, server, error);
  return found === undefined
    ? []
    : [heedFinding(finding('warning', found), readDecisions(sources))];
}

function findServerFault(
  { datacenter, node: asker, renews: isManaged }: StatusSources,
  { Node: node, Status, Connection, ClockOffsetSeconds }: ServerStatus,
  error: string | undefined,
): Fault | undefined {
  const seconds = ClockOffsetSeconds ?? 0;
  const failsTls = Connection === 'tls-fails';
  // Certificates with a short life, or from another CA, are dated back by less than the slack.
  if (Math.abs(seconds) * SECOND_MS > (failsTls ? MINUTE_MS : CLOCK_SLACK_MS)) {
    return fault('server.clock', { datacenter, node, asker, seconds, failsTls });
  }
  const isInGossip = Status !== 'failed' && Status !== 'unseen';
  if (failsTls)
    return fault('server.tls', { datacenter, node, asker, error: isInGossip ? error : '' });
  if (Connection === 'works' && !isInGossip)
    return fault('server.isolated', { datacenter, node, asker });
  if (Status === 'failed') return fault('server.lost', { datacenter, node, isManaged });
  // `node.unseen` and `spare.server` report a voter that has not come back after a restart.
  if (!isInGossip || error === undefined || isUnknownMethod(error)) return undefined;
  return fault('server.lost', {
    datacenter,
    node,
    error,
    isReached: Connection === 'works',
    isManaged,
  });
}

/** Says whose return would give a datacenter a leader again. */
export function explainMissingLeader(datacenter: string, servers: readonly ServerStatus[]): Fault {
  const names = (some: readonly ServerStatus[]) => some.map(({ Node }) => Node);
  const isAway = ({ Status, Connection }: ServerStatus): boolean =>
    Connection === '' && (Status === 'failed' || Status === 'unseen');
  const away = servers.filter(isAway);
  const voters = servers.filter(({ Vote }) => Vote === 'voter');
  const awaited = voters.filter(isAway);
  const running = voters.length - awaited.length;
  return fault('leader.none', {
    datacenter,
    offline: names(away.filter(({ Status }) => Status === 'failed')),
    unseen: names(away.filter(({ Status }) => Status === 'unseen')),
    voteless: names(servers.filter((server) => server.Vote === 'none' && !isAway(server))),
    awaited: names(awaited),
    lacking: voters.length === 0 ? 0 : Math.max(0, Math.floor(voters.length / 2) + 1 - running),
    hasMajority: 2 * running > voters.length,
  });
}
