/**
 * Finds the faults of a datacenter that are not those of one connection, for `federation explain`:
 * in its settings, gateways, gossip, leader, tokens, and the data that it replicates.
 */

import { advice, receivedRemedy } from '../../base/shell/remedy.ts';
import type {
  ServerName,
  ServerProfile,
  Survey,
} from '../../model/federation/federation-explain.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import { isKubernetesNode } from '../problems/remedies.ts';
import { sentence } from '../problems/words.ts';
import { type Finding, failed, note, ok, skipped } from './findings.ts';
import { troubleFault } from './path-faults.ts';
import { isAnswered } from './path-findings.ts';

/**
 * Replicated data may lag this long without a fault: after a failed round, the next one usually
 * brings it up to date.
 */
const COPY_LAG_MAX_MS = 10_000;

export function settingsFindings(self: ServerProfile, peer: ServerProfile | undefined): Finding[] {
  const isMeant = peer?.ThroughGateways || self.Gateways.some((one) => one.ExposesServers);
  if (!self.ThroughGateways && isMeant) {
    return [failed('settings', fault('settings.gateways-off', { datacenter: self.Datacenter }))];
  }
  const way = self.ThroughGateways ? 'through gateways' : 'without gateways';
  return [ok('settings', `${self.Node} federates ${way}; its primary is ${self.Primary}`)];
}

/** Finds only what keeps the local gateways from being dialed. */
export function ownGatewayFindings(self: ServerProfile): readonly Finding[] {
  const { Gateways, Datacenter: datacenter } = self;
  if (!self.ThroughGateways) return [];
  const exposing = Gateways.filter(({ ExposesServers }) => ExposesServers);
  const troubled = (
    trouble: 'not-exposing' | 'no-servers',
    rank: 'path' | 'gateway' | 'partial',
  ) => {
    const found = troubleFault(trouble, datacenter);
    return found === undefined ? [] : [failed(rank, found)];
  };
  if (Gateways.length === 0) return [failed('gateway', fault('gateway.none', { datacenter }))];
  if (exposing.length === 0) return troubled('not-exposing', 'path');
  if (exposing.some(({ Blocked }) => Blocked)) {
    return troubled('no-servers', exposing.every(({ Blocked }) => Blocked) ? 'gateway' : 'partial');
  }
  if (exposing.some(({ Critical }) => !Critical)) return [];
  const arePods = exposing.every(({ Node }) => isKubernetesNode(Node));
  return [failed('gateway', fault('gateway.critical', { datacenter, arePods }))];
}

export function unknownDatacenterFindings(survey: Survey): readonly Finding[] {
  const { Self, To, Datacenters, Probes } = survey;
  if (Datacenters.includes(To) || Probes.some(isAnswered)) return [];
  const asker = { from: Self.Datacenter, primary: Self.Primary, known: Datacenters };
  return [failed('path', fault('datacenter.unknown', { datacenter: To, ...asker }))];
}

export function gossipFindings(survey: Survey, peer: ServerProfile | undefined): Finding[] {
  const { Self, To: to, Gossip, Members, Probes } = survey;
  const { Datacenter: from, Primary } = Self;
  const secondary = from === Primary ? to : from;
  if (!Probes.some(isAnswered)) return [];
  if (Gossip === 'other-key') {
    const other = secondary === from ? to : from;
    return [failed('gossip-key', fault('gossip.other-key', { datacenter: secondary, other }))];
  }
  if (Gossip === 'closed' && !peer?.ThroughGateways) {
    return [failed('settings', fault('settings.gateways-off', { datacenter: to }))];
  }
  const alive = Members.filter(({ Alive }) => Alive).length;
  if (alive === 0) {
    const fields = { datacenter: secondary, from, to, isKeyTried: true };
    return [failed('membership', fault('gossip.not-joined', fields))];
  }
  if (Gossip !== 'answered' && Self.ThroughGateways) {
    return [note('gossip', `${to} has not answered a ping in time, so the keys were not compared`)];
  }
  const key = Gossip === 'answered' ? `${to} accepts the key; ` : '';
  return [
    ok('gossip', `${key}${alive} of its ${Members.length} servers are alive in the WAN pool`),
  ];
}

export function leaderFindings({ Self, To, Probes }: Survey): readonly Finding[] {
  const missing = (datacenter: string): Finding =>
    failed('leader', fault('leader.none', { datacenter }));
  if (!Self.HasLeader) return [missing(Self.Datacenter)];
  const answered = Probes.filter(isAnswered);
  if (answered.length === 0) return [];
  return [
    answered.some(({ HasLeader }) => HasLeader) ? ok('leader', `${To} has a leader`) : missing(To),
  ];
}

/** Servers that answer or gossip under the name of a datacenter, and are not in its LAN pool. */
export function sameNameFindings(survey: Survey, peer: ServerProfile | undefined): Finding[] {
  if (peer === undefined) return [];
  const isOwn = ({ ID }: ServerName): boolean => peer.Servers.some((server) => server.ID === ID);
  const reached = survey.Probes.map(({ Peer }) => Peer?.Servers ?? []).filter(
    (all) => !all.some(isOwn),
  );
  const others = [...survey.Members.filter(({ Alive }) => Alive), ...reached.flat()].filter(
    (server) => !isOwn(server),
  );
  if (others.length === 0) return [];
  const names = (servers: readonly ServerName[]) => [...new Set(servers.map(({ Node }) => Node))];
  const groups = { first: names(peer.Servers), second: names(others), hasJoined: true };
  return [
    failed('same-name', fault('datacenter.name-taken', { datacenter: survey.To, ...groups })),
  ];
}

export function agreementFindings(survey: Survey, peer: ServerProfile | undefined): Finding[] {
  const { Self: self, To: to, PrimaryAcls } = survey;
  const from = self.Datacenter;
  if (peer !== undefined && peer.Primary !== self.Primary) {
    return [failed('agreement', primaryFault(self, peer))];
  }
  const acls = peer?.Acls ?? (PrimaryAcls === '' ? self.Acls : PrimaryAcls === 'on');
  if (acls !== self.Acls) {
    const [on, off] = acls ? [to, from] : [from, to];
    const fields = { datacenter: off, other: on, isPrimary: off === self.Primary };
    return [failed('agreement', fault('agreement.acls', fields))];
  }
  if (!survey.Probes.some(isAnswered)) return [];
  const domain = `both have the domain ${self.Domain}`;
  if (peer === undefined) return [note('agreement', `${domain}; ${to} does not tell its primary`)];
  return [ok('agreement', `${domain} and the primary ${self.Primary}`)];
}

function primaryFault(a: ServerProfile, b: ServerProfile): Fault {
  const primaries = [a, b].filter(({ Datacenter, Primary }) => Datacenter === Primary);
  if (primaries.length === 2) {
    return fault('agreement.two-primaries', { datacenter: a.Datacenter, other: b.Datacenter });
  }
  const [right, wrong] = primaries[0] === b ? [b, a] : [a, b];
  return fault('agreement.primary', {
    ...{ datacenter: wrong.Datacenter, wrong: wrong.Primary },
    ...{ other: right.Datacenter, right: right.Primary },
  });
}

export function tokenFindings({
  Self,
  To: primary,
  Token,
  TokenLacks: lacks,
}: Survey): readonly Finding[] {
  const fields = { datacenter: Self.Datacenter, primary };
  if (Token === 'unset' || Token === 'unknown')
    return [failed('token', fault(`token.${Token}`, fields))];
  if (Token !== 'known') return [];
  if (lacks.length > 0) return [failed('token', fault('token.rules', { ...fields, lacks }))];
  return [ok('token', `${primary} grants the replication token all that it needs`)];
}

export function copyFindings({ Self, To, Copying }: Survey): readonly Finding[] {
  const { Datacenter: datacenter, Primary } = Self;
  const conflicts = (Copying?.Conflicts ?? []).map(({ ID, Cause, RemedyParts }) =>
    failed('agreement', {
      // The leader has worded it, and may run a later release that knows further kinds of conflicts.
      ...fault('primary.two-primaries', { datacenter, source: Primary }),
      id: `primary.${ID}`,
      cause: sentence(Cause),
      remedy: advice`${receivedRemedy(RemedyParts)}.`,
    }),
  );
  if (To !== Primary) return [];
  if (Copying === null)
    return [skipped('copy', `the leader of ${datacenter} has not reported its replication`)];
  const behind = Copying.Copies.filter(({ State }) => State !== 'current');
  const late = behind.filter(({ State, LagMs }) => State === 'stopped' || LagMs > COPY_LAG_MAX_MS);
  const kinds = (copies: Readonly<typeof behind>): string =>
    copies.map(({ Kind }) => Kind).join(', ');
  const [first] = late;
  if (conflicts.length > 0) return conflicts;
  if (first === undefined) {
    if (behind.length > 0)
      return [note('copy', `replication has not finished yet: ${kinds(behind)}`)];
    return [ok('copy', `up to date: ${kinds(Copying.Copies)}`)];
  }
  const kind = first.State === 'stopped' ? 'copy.stopped' : 'copy.failing';
  const lag = { error: first.Error, seconds: Math.round(first.LagMs / 1000) };
  const fields = { datacenter, source: Primary, kinds: late.map(({ Kind }) => Kind), ...lag };
  return [failed('copy', fault(kind, fields))];
}
