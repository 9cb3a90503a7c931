/**
 * Finds the faults of a datacenter that are not those of one connection, for `federation explain`:
 * in its settings, gateways, gossip, leader, tokens, and the data that it replicates.
 */

import { apart, blank, mobius, runAt } from '../../base/shell/command.ts';
import { advice, type Remedy, receivedRemedy } from '../../base/shell/remedy.ts';
import type {
  ServerName,
  ServerProfile,
  Survey,
} from '../../model/federation/federation-explain.ts';
import type { Fault } from './fault.types.ts';
import { type Finding, failed, note, ok, skipped } from './findings.ts';
import {
  gatewayPodRemedy,
  isKubernetesNode,
  LOST_MAJORITY,
  startGatewayRemedy,
  troubleFault,
} from './path-faults.ts';
import { isAnswered } from './path-findings.ts';
import { REPLICATION_RULES } from './token-probe.ts';

/**
 * Replicated data may lag this long without a fault: after a failed round, the next one usually
 * brings it up to date.
 */
const COPY_LAG_MAX_MS = 10_000;

const GATEWAY_SETTING = 'connect.enable_mesh_gateway_wan_federation';

function federationOffFault(datacenter: string): Fault {
  return {
    id: 'settings.gateways-off',
    hop: 'settings',
    datacenter,
    cause: `${datacenter} lacks ${GATEWAY_SETTING}, so it takes no gossip through gateways.`,
    remedy: advice`Set ${GATEWAY_SETTING} = true on the servers of ${datacenter}, and restart them.`,
  };
}

export function settingsFindings(self: ServerProfile, peer: ServerProfile | undefined): Finding[] {
  const isMeant = peer?.ThroughGateways || self.Gateways.some((one) => one.ExposesServers);
  if (!self.ThroughGateways && isMeant) {
    return [failed('settings', federationOffFault(self.Datacenter))];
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
    const fault = troubleFault(trouble, datacenter);
    return fault === undefined ? [] : [failed(rank, fault)];
  };
  const fault = (id: string, cause: string, remedy: Remedy): readonly Finding[] => [
    failed('gateway', { id, hop: 'gateway', datacenter, cause, remedy }),
  ];
  if (Gateways.length === 0) {
    const remedy = advice`${startGatewayRemedy(datacenter)} If one runs, its log says what it waits for.`;
    return fault('gateway.none', `${datacenter} has no gateway.`, remedy);
  }
  if (exposing.length === 0) return troubled('not-exposing', 'path');
  if (exposing.some(({ Blocked }) => Blocked)) {
    return troubled('no-servers', exposing.every(({ Blocked }) => Blocked) ? 'gateway' : 'partial');
  }
  if (exposing.some(({ Critical }) => !Critical)) return [];
  return fault(
    'gateway.critical',
    `Every gateway of ${datacenter} has a critical check, so its servers use none.`,
    exposing.every(({ Node }) => isKubernetesNode(Node))
      ? gatewayPodRemedy(datacenter)
      : advice`Read the checks at /v1/health/state/critical in ${datacenter}, and end a maintenance with ${runAt({ datacenter }, mobius('maint', { disable: true }))} on that node; add -service=ID for that of a service.`,
  );
}

export function unknownDatacenterFindings(survey: Survey): readonly Finding[] {
  const { Self, To, Datacenters, Probes } = survey;
  if (Datacenters.includes(To) || Probes.some(isAnswered)) return [];
  return [
    failed('path', {
      id: 'datacenter.unknown',
      hop: 'address',
      datacenter: To,
      cause: `${Self.Datacenter} has never heard of a datacenter ${To}. It knows ${Datacenters.join(', ')}.`,
      remedy: advice`If the name is right, it has not joined: run ${runAt({ datacenter: To }, mobius('federation explain', {}, To, Self.Primary))} on one of its servers.`,
    }),
  ];
}

export function gossipFindings(survey: Survey, peer: ServerProfile | undefined): Finding[] {
  const { Self, To: to, Gossip, Members, Probes } = survey;
  const { Datacenter: from, Primary } = Self;
  const secondary = from === Primary ? to : from;
  const fault = (id: string, cause: string, remedy: Remedy): Fault => ({
    id,
    hop: 'gossip',
    datacenter: secondary,
    cause,
    remedy,
  });
  if (!Probes.some(isAnswered)) return [];
  if (Gossip === 'other-key') {
    const model = secondary === from ? to : from;
    const remedy = advice`On each agent of ${secondary}, set encrypt to the key that ${runAt({ datacenter: model }, mobius('keyring', { list: true, 'local-only': true }))} shows in ${model}, delete serf/*.keyring in its data directory, and restart it.`;
    const cause = `The gossip key of ${secondary} is not that of ${model}.`;
    return [failed('gossip-key', fault('gossip.other-key', cause, remedy))];
  }
  if (Gossip === 'closed' && !peer?.ThroughGateways) {
    return [failed('settings', federationOffFault(to))];
  }
  const alive = Members.filter(({ Alive }) => Alive).length;
  if (alive === 0) {
    const cause = `${from} reaches ${to}, but no server of ${to} is alive in its WAN pool yet.`;
    const remedy = advice`Servers join again by themselves: wait a minute, then repeat this command.`;
    return [failed('membership', fault('gossip.not-joined', cause, remedy))];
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
    failed('leader', {
      id: 'leader.none',
      hop: 'leader',
      datacenter,
      cause: `${datacenter} has no leader.`,
      remedy: advice`Start a majority of its servers. ${runAt({ datacenter }, mobius('operator raft list-peers', { stale: true }))} in ${datacenter} lists them. ${LOST_MAJORITY}`,
    });
  if (!Self.HasLeader) return [missing(Self.Datacenter)];
  const answered = Probes.filter(isAnswered);
  if (answered.length === 0) return [];
  return [
    answered.some(({ HasLeader }) => HasLeader) ? ok('leader', `${To} has a leader`) : missing(To),
  ];
}

function agreementFault(id: string, datacenter: string, cause: string, remedy: Remedy): Fault {
  return { id, hop: 'agreement', datacenter, cause, remedy };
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
  const names = (servers: readonly ServerName[]): string =>
    [...new Set(servers.map(({ Node }) => Node))].join(', ');
  const cause = `Two groups of servers call themselves ${survey.To}: ${names(peer.Servers)} and ${names(others)}.`;
  const remedy = advice`Stop the new group, and start it with another "datacenter" and empty data directories. If its servers belong to ${survey.To}, join them to it with retry_join.`;
  return [failed('same-name', agreementFault('datacenter.name-taken', survey.To, cause, remedy))];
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
    const remedy =
      off === self.Primary
        ? advice`Set acl.enabled = true in ${off} first, or false in ${on}, and restart those servers.`
        : advice`In ${off}, set acl.enabled = true and acl.tokens.replication, and restart its servers.`;
    const cause = `${on} has ACLs on, ${off} has not.`;
    return [failed('agreement', agreementFault('agreement.acls', off, cause, remedy))];
  }
  if (!survey.Probes.some(isAnswered)) return [];
  const domain = `both have the domain ${self.Domain}`;
  if (peer === undefined) return [note('agreement', `${domain}; ${to} does not tell its primary`)];
  return [ok('agreement', `${domain} and the primary ${self.Primary}`)];
}

function primaryFault(a: ServerProfile, b: ServerProfile): Fault {
  const primaries = [a, b].filter(({ Datacenter, Primary }) => Datacenter === Primary);
  const [first, second] = [a.Datacenter, b.Datacenter].sort();
  if (primaries.length === 2) {
    return agreementFault(
      'agreement.two-primaries',
      a.Datacenter,
      `${first} and ${second} both call themselves primary, so nothing is replicated.`,
      advice`Choose one. In the other, set primary_datacenter to it and primary_gateways to its gateways, and restart the servers.`,
    );
  }
  const [right, wrong] = primaries[0] === b ? [b, a] : [a, b];
  return agreementFault(
    'agreement.primary',
    wrong.Datacenter,
    `${wrong.Datacenter} has primary_datacenter = "${wrong.Primary}", and ${right.Datacenter} has "${right.Primary}".`,
    advice`If ${right.Primary} is the primary, set primary_datacenter = "${right.Primary}" in ${wrong.Datacenter}, and restart its servers.`,
  );
}

export function tokenFindings({
  Self,
  To: primary,
  Token,
  TokenLacks,
}: Survey): readonly Finding[] {
  const { Datacenter: datacenter } = Self;
  const fault = (id: string, cause: string, remedy: Remedy): readonly Finding[] => [
    failed('token', { id, hop: 'token', datacenter, cause, remedy }),
  ];
  const setToken = mobius(
    'acl set-agent-token',
    { token: apart(blank('RECOVERY_TOKEN')) },
    'replication',
    blank('TOKEN'),
  );
  const create = advice`Create one in ${primary} with these rules: ${Object.values(REPLICATION_RULES).join(' ')}. Then set acl.tokens.replication on each server of ${datacenter} and run ${runAt({ datacenter }, mobius('reload'))}, or run ${runAt({ datacenter }, setToken)} there.`;
  if (Token === 'unset')
    return fault('token.unset', `${datacenter} has no replication token.`, create);
  if (Token === 'unknown') {
    return fault(
      'token.unknown',
      `${primary} does not know the replication token of ${datacenter}.`,
      create,
    );
  }
  if (Token !== 'known') return [];
  if (TokenLacks.length === 0)
    return [ok('token', `${primary} grants the replication token all that it needs`)];
  const effects = TokenLacks.map(
    (rule) => EFFECTS[rule]?.(datacenter, primary) ?? 'replication fails',
  );
  return fault(
    'token.rules',
    `The replication token of ${datacenter} lacks ${TokenLacks.join(' and ')}, so ${effects.join(', and ')}.`,
    advice`In ${primary}, add to its policy with ${runAt({ datacenter: primary }, mobius('acl policy update'))}: ${TokenLacks.join(' ')}`,
  );
}

const EFFECTS: Readonly<Record<string, (secondary: string, primary: string) => string>> = {
  [REPLICATION_RULES.acl]: () => 'tokens are not replicated',
  [REPLICATION_RULES.operator]: (secondary, primary) =>
    `${primary} never learns the gateways of ${secondary}`,
  [REPLICATION_RULES.services]: () => 'config entries are not replicated',
};

export function copyFindings({ Self, To, Copying }: Survey): readonly Finding[] {
  const { Datacenter: datacenter, Primary } = Self;
  const conflicts = (Copying?.Conflicts ?? []).map(({ ID, Cause, Remedy, RemedyParts }) =>
    failed(
      'agreement',
      agreementFault(
        `primary.${ID}`,
        datacenter,
        `${Cause}.`,
        advice`${receivedRemedy(Remedy, RemedyParts)}.`,
      ),
    ),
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
  const isStopped = first.State === 'stopped';
  return [
    failed('copy', {
      id: isStopped ? 'copy.stopped' : 'copy.failing',
      hop: 'copy',
      datacenter,
      cause: `${datacenter} has not replicated ${kinds(late)} from ${Primary} for ${Math.round(first.LagMs / 1000)} s: ${first.Error || 'no answer yet'}`,
      remedy: isStopped
        ? advice`Run ${runAt({ datacenter }, mobius('operator join-primary'))} in ${datacenter}: it shows what is needed to go on.`
        : advice`Run ${runAt({ datacenter }, mobius('reload'))} on the leader of ${datacenter} to try again at once. Its log has each error.`,
    }),
  ];
}
