/** The JSON of `/v1/federation/status`, and what the drawing concludes from it. */

import type { SentPart } from '../../../../../base/shell/remedy.ts';
import type { ReplyOf } from '../../../../../wire/http/api.ts';

/** As in `data/overview.ts`, which needs a browser. */
type Problem = NonNullable<ReplyOf<'GET /v1/overview'>['Problems']>[number];

export type Verdict = 'passing' | 'warning' | 'critical';

export interface Fault {
  readonly ID: string;
  readonly Hop: string;
  readonly Datacenter: string;
  readonly Cause: string;
  readonly Remedy: string;
  readonly RemedyParts?: readonly SentPart[];
}

export interface Finding {
  readonly Health: Verdict;
  readonly Since?: string;
  readonly Fault?: Fault;
}

export interface Link extends Finding {
  readonly To: string;
  readonly State: string;
  readonly Node: string;
  readonly Server?: string;
  readonly Via?: string;
  readonly Way?: string;
  readonly Relays?: readonly string[];
  readonly RoundTripMs: number | null;
  readonly LastSuccess?: string;
}

export interface Gateway extends Finding {
  readonly ID: string;
  readonly Node: string;
  readonly Address: string;
  readonly WANAddress: string;
  readonly DialsOut?: boolean;
}

export interface Copy extends Finding {
  readonly Kind: string;
  readonly State: string;
  readonly LagMs: number;
}

export interface Certificate extends Finding {
  readonly Kind: string;
  readonly Node: string;
  readonly NotAfter: string;
  readonly Renews?: boolean;
}

export interface Datacenter {
  readonly Name: string;
  readonly Report: 'current' | 'old' | 'missing' | 'unsupported' | 'apart';
  readonly ReportedAt?: string;
  readonly Leader: string;
  readonly Servers: readonly { readonly Node: string; readonly Status: string }[];
  readonly Gateways: readonly Gateway[];
  readonly Links: readonly Link[];
  readonly Copies: readonly Copy[];
  readonly Certificates: readonly Certificate[];
  readonly Findings: readonly Finding[];
}

export interface Federation {
  readonly Healthy: boolean;
  readonly Summary: string;
  readonly Datacenter: string;
  readonly Primary: string;
  readonly Findings: readonly Finding[];
  /** Absent if there are none. */
  readonly Warnings?: readonly Finding[];
  readonly Datacenters: readonly Datacenter[];
}

/** The stations of a call from one datacenter to another, in their order. */
export const STATIONS = ['caller', 'exit', 'network', 'entry', 'callee'] as const;
export type Station = (typeof STATIONS)[number];

/** One direction between two datacenters. */
export interface Path {
  readonly from: string;
  readonly to: string;
  /** `unknown`: `from` does not report, or has had no answer yet. */
  readonly health: Verdict | 'unknown';
  /** `0.8 ms`, `down`, … */
  readonly label: string;
  /** Absent unless `from` reports now. */
  readonly link: Link | undefined;
  readonly broken: { readonly at: Station; readonly finding: Finding } | undefined;
}

export function pathOf(from: Datacenter, to: Datacenter): Path {
  const link = from.Report === 'current' ? from.Links.find(({ To }) => To === to.Name) : undefined;
  const ends = { from: from.Name, to: to.Name, link };
  if (link?.State === 'apart')
    return { ...ends, health: 'unknown', label: 'apart', broken: undefined };
  // The leader notices a dead gateway before the link does.
  const exit = lastGatewayDown(from);
  const entry = lastGatewayDown(to);
  if (link !== undefined && (exit ?? entry) !== undefined) {
    const broken = { at: exit ? 'exit' : 'entry', finding: exit ?? entry ?? link } as const;
    return { ...ends, health: 'critical', label: 'down', broken };
  }
  const broken = link?.Fault && { at: stationOf(link.Fault, from.Name), finding: link };
  if (link === undefined) return { ...ends, health: 'unknown', label: 'no report', broken };
  if (link.State === 'down') return { ...ends, health: 'critical', label: 'down', broken };
  if (link.State === 'unknown') return { ...ends, health: 'unknown', label: 'waiting', broken };
  const label = link.State === 'up' ? upLabel(link) : link.State;
  return { ...ends, health: link.Health, label, broken };
}

function upLabel({ RoundTripMs: ms, Relays = [] }: Link): string {
  if (Relays.length === 0) return roundTrip(ms);
  return `${ms === null ? '' : `${roundTrip(ms)} `}via ${Relays.join(', ')}`;
}

/** The primary and those that relay, if others need them; else none. */
export function hubsOf({ Datacenters: all, Primary }: Federation): readonly Datacenter[] {
  const relays = new Set(all.flatMap(({ Links }) => Links.flatMap(({ Relays = [] }) => Relays)));
  const hasSpokes = all.some(({ Gateways }) => Gateways.some(({ DialsOut }) => DialsOut));
  if (relays.size === 0 && !hasSpokes) return [];
  return all.filter(({ Name }) => Name === Primary || relays.has(Name));
}

function lastGatewayDown({ Report, Gateways }: Datacenter): Gateway | undefined {
  return Report === 'current' ? Gateways.find(({ Health }) => Health === 'critical') : undefined;
}

export function pathsOf({ Datacenters: all }: Federation): readonly Path[] {
  return all.flatMap((from) => all.filter((to) => to !== from).map((to) => pathOf(from, to)));
}

function stationOf({ ID, Hop, Datacenter }: Fault, from: string): Station {
  const isLocal = Datacenter === from;
  if (ID.startsWith('gateway.') || Hop === 'gateway' || ID === 'tcp.refused') {
    return isLocal ? 'exit' : 'entry';
  }
  if (['resolve', 'tcp', 'large-packet'].includes(Hop) || ID.startsWith('way.')) return 'network';
  if (Hop === 'address') return isLocal ? 'caller' : 'entry';
  return isLocal ? 'caller' : 'callee';
}

export function roundTrip(ms: number | null): string {
  return ms === null ? 'up' : `${ms.toFixed(ms < 10 ? 1 : 0)} ms`;
}

/** Only what is wrong inside the datacenter; its links have their own arrows. */
export function healthOf(one: Datacenter): Verdict | 'unknown' {
  if (one.Report !== 'current') {
    const isCut = one.Findings.some(({ Health }) => Health === 'critical');
    return isCut ? 'critical' : 'unknown';
  }
  return worst([...one.Gateways, ...one.Copies, ...one.Certificates, ...one.Findings]);
}

export function worst(findings: readonly Finding[]): Verdict {
  const has = (health: Verdict): boolean => findings.some(({ Health }) => Health === health);
  return has('critical') ? 'critical' : has('warning') ? 'warning' : 'passing';
}

/** The line between a hub and a spoke. The hub reports also while the spoke cannot. */
export function spokePath(hub: Datacenter, spoke: Datacenter): Path {
  const [out, back] = [pathOf(hub, spoke), pathOf(spoke, hub)];
  const rank = ({ health }: Path) => ['critical', 'warning', 'passing', 'unknown'].indexOf(health);
  return rank(back) < rank(out) ? back : out;
}

/** The direction that `explain` should walk for a problem, if there is one. */
export function pathFor({ Kind, Site, Health }: Problem, paths: readonly Path[]): Path | undefined {
  const broken = paths.filter((path) => path.broken !== undefined);
  const isReported = (fault: Finding['Fault']) => fault?.ID === Kind && fault.Datacenter === Site;
  return (
    broken.find((path) => isReported(path.broken?.finding.Fault)) ??
    broken.find(({ from, to }) => Health === 'critical' && [from, to].includes(Site))
  );
}

/** For servers that have no overview. */
export function problemsOf({ Findings, Warnings = [] }: Federation): readonly Problem[] {
  return [...Findings, ...Warnings].flatMap(({ Health, Since = '', Fault: fault }) => {
    if (!fault) return [];
    const { Cause, Remedy, RemedyParts = [], Datacenter: Site } = fault;
    return {
      Key: Cause,
      Kind: fault.ID,
      Health,
      Site,
      Since,
      Cause,
      Remedy,
      RemedyParts,
      Acceptable: false,
    };
  });
}
