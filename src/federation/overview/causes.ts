/**
 * Makes the problems of the overview from the findings of the federation's status, and from what the
 * datacenters have reported. It says where each has shown, so that `problems/consequences.ts` can drop
 * those that another explains.
 */

import { createHash } from 'node:crypto';
import type {
  DatacenterStatus,
  FederationStatus,
  Finding,
} from '../../model/federation/federation-status.ts';
import type { Problem } from '../../model/federation/overview.ts';
import { CLAIMED } from '../../model/remedy.ts';
import {
  rankOf,
  type Symptom,
  type Weighed,
  withoutConsequences,
} from '../problems/consequences.ts';
import { type Fields, fieldOf } from '../problems/declaration.ts';
import { eachOnce, identifyReport } from '../problems/duplicates.ts';
import { type Found, found, valuesOf } from '../problems/found.ts';
import { hasTrait, PROBLEMS } from '../problems/table.ts';
import { firstFew } from '../problems/words.ts';
import { explainMissingLeader } from '../status/servers.ts';
import { healthOf, keyOf, problemOf } from './problems.ts';

/** What a trial of the link between two datacenters has found. */
export interface Tried {
  readonly problem: Problem;
  readonly ends: readonly string[];
}

export interface Evidence {
  readonly status: FederationStatus;
  /** The datacenters that the asked server does not reach, each with the finding of its link. */
  readonly offline: ReadonlyMap<string, Finding>;
  /** What the datacenters have reported of their nodes, services, calls and peers. */
  readonly reported: readonly Problem[];
  readonly tried?: readonly Tried[];
  isAccepted(problem: Problem): boolean;
}

interface Seen {
  readonly problem: Problem;
  readonly fields: Fields;
  readonly symptom?: Symptom;
}

/** All problems, each cause once. */
export function causesOf(evidence: Evidence): readonly Problem[] {
  const { status, reported, tried = [] } = evidence;
  const current = status.Datacenters.filter(({ Report }) => Report === 'current');
  const nodes = new Map(current.map((one) => [one.Name, nodesOf(one)]));
  const local = [
    ...reported.map((problem) => ({ problem, fields: problem.Fields ?? {} })),
    ...current.flatMap((one) => ofDatacenter(one, evidence)),
  ];
  const all: readonly Seen[] = [
    ...withLostServers(local, current),
    ...outages(evidence),
    ...symptoms(current, evidence),
    ...tried.map(({ problem, ends }) => ({
      problem,
      fields: {},
      symptom: { part: 'trial', ends } as const,
    })),
  ];
  const weighed = all.map((one): Seen & Weighed => {
    const { Kind: kind, Health: health, Site: site } = one.problem;
    const isOfServer =
      'isServer' in one.fields || nodes.get(site)?.includes(fieldOf(one, 'node')) === true;
    const [isAccepted, isClaim] = [evidence.isAccepted(one.problem), CLAIMED in one.fields];
    return { ...one, kind, health, site, isOfServer, isAccepted, isClaim };
  });
  return withDistinctKeys(
    eachSymptomOnce(withoutConsequences(weighed)).map(({ problem }) => problem),
  );
}

function nodesOf({ Servers, Gateways }: DatacenterStatus): readonly string[] {
  return [...Servers, ...Gateways].map(({ Node }) => Node);
}

function seenIn({ Health, Since, Fault }: Finding, Site: string, Subject = ''): Seen[] {
  if (Fault === null) return [];
  const { ID: Kind, Cause, Remedy, RemedyParts, Fields } = Fault;
  const fields = Fields ?? {};
  const health = healthOf(Kind, Health);
  const event = PROBLEMS.get(Kind)?.event?.map((name) =>
    fieldOf({ fields }, name).replaceAll(':', ''),
  );
  const problem = {
    ...{
      Key: keyOf(Kind, Site, event?.filter(Boolean).join(':') ?? Subject),
      Kind,
      Health: health,
      Site,
      Subject,
    },
    ...{ Since, Cause, Remedy, RemedyParts, Fields },
    Acceptable: health !== 'critical',
    AcceptedAt: '',
    Alike: null,
    Digest: '',
  };
  return [{ problem, fields }];
}

/** The findings of one datacenter about itself. */
function ofDatacenter(one: DatacenterStatus, evidence: Evidence): readonly Seen[] {
  const { Name, Gateways, Certificates, Findings, Warnings } = one;
  const ofFinding = (part: Finding): Seen[] => {
    if (part.Fault === null) return [];
    const fields = part.Fault.Fields ?? {};
    // Each datacenter that a cloned spoke dials reports it.
    const spoke = fieldOf({ fields }, 'spoke');
    if (spoke !== '') return seenIn(part, spoke);
    const named = [fieldOf({ fields }, 'node'), ...valuesOf({ id: part.Fault.ID, fields }, 'node')];
    return seenIn(
      part,
      Name,
      nodesOf(one).find((node) => named.includes(node)),
    );
  };
  // The problems of a peer or a site are in its own row.
  const hasRow = ({ problem: { Kind }, fields }: Seen): boolean =>
    'peer' in fields &&
    evidence.reported.some(({ Key }) => Key === keyOf(Kind, Name, fieldOf({ fields }, 'peer')));
  return [
    ...[...Gateways, ...Certificates].flatMap((part) => seenIn(part, Name, part.Node)),
    ...[...Findings, ...Warnings].flatMap(ofFinding).filter((seen) => !hasRow(seen)),
  ];
}

/** Lets the problem of a datacenter without a leader name its lost servers, which only the asked server knows. */
function withLostServers(all: readonly Seen[], datacenters: readonly DatacenterStatus[]): Seen[] {
  return all.map((one) => {
    const { Kind, Site: datacenter } = one.problem;
    if (Kind !== 'leader.none' || CLAIMED in one.fields) return one;
    const { Servers = [] } = datacenters.find(({ Name }) => Name === datacenter) ?? {};
    const named = explainMissingLeader(datacenter, Servers);
    return { problem: problemOf(named), fields: named.fields };
  });
}

function outages({ status, offline }: Evidence): readonly Seen[] {
  const { Datacenter: here, Primary, Datacenters } = status;
  const withRemedy = (one: Found, { Since: since, Fault }: Finding): Seen => {
    const { Remedy = '', RemedyParts = [] } = Fault ?? {};
    return { problem: { ...problemOf(one, { since }), Remedy, RemedyParts }, fields: one.fields };
  };
  const endsAtRelay = ({ Fault }: Finding): boolean => 'endsAtRelay' in (Fault?.Fields ?? {});
  const each = [...offline].map(([datacenter, link]) => {
    const ofRelay = Datacenters.flatMap(({ Links }) => (endsAtRelay(link) ? Links : [])).find(
      (one) => one.To === datacenter && one.Fault !== null && !endsAtRelay(one),
    );
    const Fault = ofRelay?.Fault ?? link.Fault;
    const why = { blamed: link.Fault?.Datacenter ?? datacenter, account: Fault?.Cause ?? '' };
    return withRemedy(found('datacenter.offline', { datacenter, from: here, ...why }), {
      ...link,
      Fault,
    });
  });
  const others = Datacenters.filter(({ Name, Report }) => Name !== here && Report !== 'apart');
  const [link] = [offline.get(Primary) ?? [], ...offline.values()].flat();
  const isCutOff = offline.size === others.length && (here !== Primary || offline.size > 1);
  if (link === undefined || !isCutOff) return each;
  const lost = { others: firstFew([...offline.keys()]), total: offline.size };
  const account = link.Fault?.Cause ?? '';
  return [
    withRemedy(found('datacenter.cut-off', { datacenter: here, ...lost, account }), link),
    ...each,
  ];
}

/** The faults of links and replicas, and why datacenters that are not offline have no report. */
function symptoms(current: readonly DatacenterStatus[], { status, offline }: Evidence): Seen[] {
  const seen = (part: Finding, site: string, symptom: Symptom): Seen[] =>
    seenIn(part, site).map((one) => ({
      ...one,
      symptom,
    }));
  const links = current.flatMap(({ Name, Links }) =>
    Links.filter(({ Fault }) => Fault !== null).flatMap((link) => {
      const blamed = link.Fault?.Datacenter || Name;
      return seen(link, blamed, { part: 'link', ends: [Name, link.To, blamed] });
    }),
  );
  // While the link to the primary is down, a replica repeats the fault of that link.
  const copies = current.flatMap(({ Name, Copies }) =>
    Copies.filter(({ Fault }) => Fault?.Hop === 'copy').flatMap((copy) =>
      seen(copy, Name, { part: 'copy', ends: [Name, status.Primary] }),
    ),
  );
  const silent = status.Datacenters.filter(
    ({ Name, Report }) => Report !== 'current' && !offline.has(Name),
  ).flatMap(({ Name, Findings }) =>
    Findings.flatMap((one) => seen(one, Name, { part: 'report', ends: [Name] })),
  );
  return [...links, ...copies, ...silent];
}

/** Keeps the worst link of each pair of datacenters, and the worst symptom of each kind in a place. */
function eachSymptomOnce(all: readonly Seen[]): readonly Seen[] {
  const marked = new Set<string>();
  const repeated = all
    .filter(({ symptom }) => symptom !== undefined && symptom.part !== 'report')
    .sort((a, b) => rankOf(a.problem.Health) - rankOf(b.problem.Health))
    .filter(({ problem: { Key }, symptom }) => {
      const pair = symptom?.part === 'link' ? [symptom.ends.slice(0, 2).sort().join()] : [];
      const marks = [`${symptom?.part} ${Key}`, ...pair];
      const isRepeated = marks.some((mark) => marked.has(mark));
      for (const mark of marks) marked.add(mark);
      return isRepeated;
    });
  const dropped = new Set(repeated);
  return all.filter((one) => !dropped.has(one));
}

/**
 * Drops what several servers or datacenters have reported alike. Different problems that still share
 * a key get one each, so that accepting one does not silence the other.
 */
function withDistinctKeys(problems: readonly Problem[]): readonly Problem[] {
  // These have their whole identity in the key: calls, clones, the claims of sites, and what the token may not read.
  const isKeyed = ({ Kind, Key, Fields }: Problem): boolean =>
    Key.includes(':hidden-') ||
    CLAIMED in (Fields ?? {}) ||
    Kind === 'server.cloned' ||
    (hasTrait(Kind, 'of-workloads') && PROBLEMS.get(Kind)?.subject === 'service');
  const timedFirst = problems.toSorted((a, b) => Number(a.Since === '') - Number(b.Since === ''));
  const kept = new Set(
    eachOnce(timedFirst, (one) => (isKeyed(one) ? one.Key : identifyReport(one))),
  );
  const distinct = problems.filter((one) => kept.has(one));
  const named = (one: Problem) => ({ id: one.Kind, fields: one.Fields ?? {} });
  const byNames = (one: Problem): string => valuesOf(named(one), 'name', 'node', 'service').join();
  const twice = withSuffixes(distinct, byNames);
  return withSuffixes(twice, identifyReport);
}

function withSuffixes(problems: readonly Problem[], mark: (one: Problem) => string): Problem[] {
  const uses = new Map<string, number>();
  for (const { Key } of problems) uses.set(Key, (uses.get(Key) ?? 0) + 1);
  return problems.map((one) => {
    if (uses.get(one.Key) === 1) return one;
    const digest = createHash('sha256').update(mark(one)).digest('hex').slice(0, 6);
    return { ...one, Key: `${one.Key}:${digest}` };
  });
}
