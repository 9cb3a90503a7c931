/**
 * Derives the result of `federation explain`, one cause and one remedy, from the surveys of both
 * datacenters. It only computes, and makes no calls.
 */

import { sentRemedy } from '../../base/shell/remedy.ts';
import {
  Explanation,
  type HopLine,
  type ServerProfile,
  type Survey,
} from '../../model/federation/federation-explain.ts';
import { timeText } from '../links/faults.ts';
import { pathFault } from '../paths/view.ts';
import { withoutConsequences } from '../problems/consequences.ts';
import type { Fault } from '../problems/found.ts';
import { fault } from '../problems/found.ts';
import { ownCertificateFindings } from './certificate-findings.ts';
import {
  agreementFindings,
  copyFindings,
  gossipFindings,
  leaderFindings,
  ownGatewayFindings,
  sameNameFindings,
  settingsFindings,
  tokenFindings,
  unknownDatacenterFindings,
} from './datacenter-findings.ts';
import { type Failure, type Finding, failed, ok, skipped } from './findings.ts';
import { isAnswered, pathFindings } from './path-findings.ts';
import { fitted, type Setup } from './start-remedies.ts';

/** What one datacenter observes toward the other, or why that is not known. */
export type Side =
  | {
      readonly survey: Survey;
      /** A server that reaches the other datacenter, although the surveying one reaches no gateway. */
      readonly connectedServer?: string | undefined;
    }
  | { readonly unasked: 'unreachable' | 'unsupported' | 'failed'; readonly error?: string };

export interface Observations {
  readonly from: string;
  readonly to: string;
  readonly forward: Side;
  readonly backward: Side;
  /** The survey from a third datacenter toward `from`, if the question was asked there. */
  readonly approach?: Survey | undefined;
  /**
   * Why one of the two may not join the federation. If the other one runs Consul, no survey shows
   * that.
   */
  readonly refusal?: Fault | null;
}

interface Direction {
  readonly from: string;
  readonly to: string;
  readonly survey: Survey | undefined;
  readonly findings: readonly Finding[];
}

export function verdictOf(observations: Observations): Explanation {
  const { from, to, forward, backward, approach, refusal } = observations;
  const both = [
    directionOf(from, to, forward, backward),
    directionOf(to, from, backward, forward),
  ].map((direction) =>
    direction.from === refusal?.datacenter
      ? { ...direction, findings: [...direction.findings, failed('refusal', refusal)] }
      : direction,
  );
  const isApart = [forward, backward].some((side) => surveyOf(side)?.Way?.kind === 'apart');
  const apart = isApart ? pathFault('apart', observations, undefined) : undefined;
  if (apart !== undefined) {
    const { Remedy: remedy, RemedyParts: remedyParts } = sentRemedy(apart.remedy);
    const hops = [{ from, to, hop: apart.hop, status: 'note', text: apart.cause }];
    const { id, hop, datacenter, cause } = apart;
    return { from, to, healthy: false, id, hop, datacenter, cause, remedy, remedyParts, hops };
  }
  const isBlind = both.every(({ survey }) => survey === undefined);
  const all = isBlind ? [...both, blindDirection(from, to, approach)] : both;
  const hops = all.flatMap((direction): readonly HopLine[] =>
    direction.findings.map(({ hop, status, text }) => ({
      from: direction.from,
      to: direction.to,
      hop,
      status,
      text,
    })),
  );
  const failures = all.flatMap((direction) =>
    direction.findings.filter(isFailure).map((one) => {
      const { id: kind, datacenter: site, fields } = one.fault;
      return { ...one, direction, kind, site, fields, health: 'critical' };
    }),
  );
  const [first] = withoutConsequences(failures);
  if (first === undefined) return Explanation.of({ from, to, healthy: true, hops });
  const other = both.find((direction) => direction !== first.direction);
  const cause = [first.fault.cause, ...circumstances(first, first.direction, other)].join(' ');
  const { id, hop, datacenter } = first.fault;
  const peer = [first.direction.from, first.direction.to].find((name) => name !== datacenter);
  const fitting = fitted(first.fault, setupIn(all, datacenter), peer).remedy;
  const { Remedy: remedy, RemedyParts: remedyParts } = sentRemedy(fitting);
  return { from, to, healthy: false, id, hop, datacenter, cause, remedy, remedyParts, hops };
}

/**
 * How a datacenter was set up, as one of its servers describes it, or else as its federation state
 * does.
 */
function setupIn(directions: readonly Direction[], datacenter: string): Setup {
  const surveys = directions.flatMap(({ survey }) => survey ?? []);
  const peers = surveys.flatMap(({ Probes }) => Probes.flatMap(({ Peer }) => Peer ?? []));
  const server = [...surveys.map(({ Self }) => Self), ...peers].find(
    ({ Datacenter }) => Datacenter === datacenter,
  );
  const gateways = server?.Gateways ?? surveys.find(({ To }) => To === datacenter)?.Gateways ?? [];
  return { datacenter, primary: surveys[0]?.Self.Primary ?? '', gateways, server };
}

function isFailure(finding: Finding): finding is Failure {
  return finding.status === 'failed';
}

function surveyOf(side: Side): Survey | undefined {
  return 'survey' in side ? side.survey : undefined;
}

function directionOf(from: string, to: string, side: Side, opposite: Side): Direction {
  if ('survey' in side) {
    const { survey, connectedServer } = side;
    const cutOff = connectedServer === undefined ? [] : [cutOffFinding(survey, connectedServer)];
    const findings = [...findingsOf(survey, surveyOf(opposite)?.Self), ...cutOff];
    return { from, to, survey, findings };
  }
  const why = {
    unreachable: `${from} cannot be asked from here; run this command there too`,
    unsupported: `${from} runs Consul, and cannot be asked to walk`,
    failed: `${from} has not reported its walk: ${side.error}`,
  }[side.unasked];
  return {
    from,
    to,
    survey: undefined,
    findings: [skipped('call', why), ...heardOf(from, opposite)],
  };
}

function cutOffFinding({ Self, To, Probes }: Survey, connectedServer: string): Finding {
  const { Node, Datacenter } = Self;
  const gateways = Probes.flatMap(({ Source, Via }) => (Source === 'catalog' ? Via : []));
  const fields = {
    datacenter: Datacenter,
    node: Node,
    to: To,
    connected: connectedServer,
    gateways,
  };
  return failed('cut-off', fault('server.cut-off', fields));
}

/**
 * The findings for a datacenter that can make no survey, such as one of Consul. They say whether it has forwarded a call back.
 */
function heardOf(from: string, opposite: Side): readonly Finding[] {
  const survey = surveyOf(opposite);
  if (survey === undefined || survey.CallBack === '') return [];
  const { Datacenter: to, Gateways } = survey.Self;
  if (survey.CallBack === 'answered') {
    return [ok('call', `${from} forwards a call to ${to}, perhaps on a connection that was open`)];
  }
  const addresses = Gateways.filter(({ ExposesServers }) => ExposesServers).map(({ Wan }) => Wan);
  const fields = { datacenter: from, from, to, addresses, error: survey.CallBack };
  return [failed('membership', fault('call.no-way-back', fields))];
}

function findingsOf(survey: Survey, opposite: ServerProfile | undefined): readonly Finding[] {
  const peer = opposite ?? survey.Probes.find(({ Peer }) => Peer !== null)?.Peer ?? undefined;
  const unknown = opposite === undefined ? unknownDatacenterFindings(survey) : [];
  return [
    ...settingsFindings(survey.Self, peer),
    ...ownCertificateFindings(survey.Self),
    ...ownGatewayFindings(survey.Self),
    ...(unknown.length > 0 ? [...unknownPath(survey), ...unknown] : pathFindings(survey)),
    ...gossipFindings(survey, peer),
    ...leaderFindings(survey),
    ...sameNameFindings(survey, peer),
    ...agreementFindings(survey, peer),
    ...tokenFindings(survey),
    ...copyFindings(survey),
  ];
}

/** A secondary that has never joined knows no names, so the path to its primary may be the cause. */
function unknownPath(survey: Survey): readonly Finding[] {
  if (survey.Datacenters.length > 2 || survey.Self.Primary === survey.Self.Datacenter) return [];
  return pathFindings(survey).filter(
    (finding) => !isFailure(finding) || !finding.fault.id.startsWith('route.'),
  );
}

/**
 * The result when the question was asked in a third datacenter, which could reach neither of the
 * two.
 */
function blindDirection(from: string, to: string, approach: Survey | undefined): Direction {
  const findings = approach === undefined ? [] : findingsOf(approach, undefined);
  const unasked = failed('partial', fault('explain.not-asked', { datacenter: from, to }));
  return {
    from: approach?.Self.Datacenter ?? '',
    to: from,
    survey: approach,
    findings: [...findings, unasked],
  };
}

/** Since when the path is broken, and what still works. */
function circumstances({ rank }: Failure, own: Direction, other: Direction | undefined): string[] {
  if (rank === 'partial' && other !== undefined && own.survey?.Probes.some(isAnswered)) {
    return [`${own.from} still reaches ${own.to}.`];
  }
  if (rank !== 'path') return [];
  const sinceMs = own.survey?.DownSinceMs ?? 0;
  const usual = other?.survey?.Probes.filter(({ Source }) => Source === 'catalog') ?? [];
  return [
    ...(sinceMs > 0
      ? [`Calls from ${own.from} to ${own.to} have failed since ${timeText(sinceMs)}.`]
      : []),
    ...(usual.some(isAnswered) ? [`${own.to} reaches ${own.from}.`] : []),
  ];
}
