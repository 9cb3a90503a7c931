/**
 * Joins the calls of all datacenters to one graph. An arrow stands for all calls from one service to
 * another, wherever the two run: intentions name no datacenter, and fifty shops have one arrow.
 */

import { callerText } from '../../../../../model/intention/caller.ts';
import { type Calls, peerOf, placedElsewhere } from '../../data/calls.ts';
import { healthOfSummary, type RANK, type ServiceSummary } from '../../data/catalog.ts';
import { byText } from '../../data/words.ts';
import { type Action, covering, type Intention, sourceText } from '../intentions/rules.ts';

type Health = keyof typeof RANK;

export interface End {
  readonly id: string;
  readonly name: string;
  /** Empty for a service of this federation. */
  readonly peer: string;
}

/**
 * `failing`: the destination has a failing instance, or none. `partly`: it depends on the request.
 * `unknown`: the intentions or the destination could not be read, or a peer decides.
 */
export type Verdict = 'denied' | 'failing' | 'unknown' | 'partly' | 'allowed';
const VERDICTS: readonly Verdict[] = ['denied', 'failing', 'unknown', 'partly', 'allowed'];

export interface Arrow {
  readonly id: string;
  readonly from: End;
  readonly to: End;
  readonly verdict: Verdict;
  /** The verdict in a few words, with its cause. */
  readonly text: string;
  /** One for each pair of datacenters. */
  readonly rows: readonly Calls[];
  /** `undefined` if no proxy counts these calls. */
  readonly connections: number | undefined;
  readonly refused: number;
}

export interface Known {
  /** `undefined` if they cannot be read. */
  readonly intentions: readonly Intention[] | undefined;
  readonly fallback: Action;
  /** The services of each datacenter by name; `undefined` for a datacenter that does not answer. */
  readonly services: ReadonlyMap<string, ReadonlyMap<string, ServiceSummary> | undefined>;
}

function endOf(name: string, place: string, { services }: Known): End {
  // Sidecars of earlier releases name a peer's service by its datacenter.
  const peer = peerOf(place) || (place === '' || services.has(place) ? '' : place);
  return { id: callerText({ Name: name, Peer: peer }), name, peer };
}

/** For the place '', which is the nearest datacenter that has the service, the best one counts. */
function healthIn(
  name: string,
  place: string,
  { services }: Pick<Known, 'services'>,
): Health | 'absent' {
  if (place === '') {
    const all = [...services.keys()].map((dc) => healthIn(name, dc, { services }));
    return (
      (['passing', 'warning', 'unknown', 'critical'] as const).find((one) => all.includes(one)) ??
      'absent'
    );
  }
  const listed = services.get(place);
  if (listed === undefined) return 'unknown';
  const summary = listed.get(name);
  return summary?.InstanceCount ? healthOfSummary(summary) : 'absent';
}

function decide(from: End, to: End, known: Known): Pick<Arrow, 'verdict' | 'text'> {
  if (to.peer !== '') return { verdict: 'unknown', text: `${to.peer} decides` };
  if (known.intentions === undefined) return { verdict: 'unknown', text: 'intention not known' };
  const [found] = covering(known.intentions, { Name: from.name, Peer: from.peer }, to.name);
  const by = found ? `by ${sourceText(found)} → ${found.DestinationName}` : 'by default';
  const action = found ? found.Action : known.fallback;
  if (!action) return { verdict: 'partly', text: `some requests, ${by}` };
  return action === 'allow'
    ? { verdict: 'allowed', text: `allowed ${by}` }
    : { verdict: 'denied', text: `denied ${by}` };
}

function judge(
  from: End,
  to: End,
  rows: readonly Calls[],
  known: Known,
): Pick<Arrow, 'verdict' | 'text'> {
  const decision = decide(from, to, known);
  if (decision.verdict === 'denied' || to.peer !== '') return decision;
  const places = [...new Set(rows.map((row) => row.DestinationDatacenter))];
  const where = (health: Health | 'absent') =>
    places.filter((place) => healthIn(to.name, place, known) === health);
  const texts = { critical: 'fails', absent: 'has no instance', unknown: 'is not known' } as const;
  for (const health of ['critical', 'absent', 'unknown'] as const) {
    const found = where(health);
    if (found.length === 0) continue;
    const named = found.filter(Boolean);
    const text = `${to.name} ${texts[health]}${named.length > 0 ? ` in ${named.join(', ')}` : ''}`;
    return { verdict: health === 'unknown' ? 'unknown' : 'failing', text };
  }
  return decision;
}

/** The worst first. */
export function arrowsOf(calls: readonly Calls[], known: Known): readonly Arrow[] {
  const groups = new Map<string, { from: End; to: End; rows: Calls[] }>();
  for (const row of calls) {
    if (row.Source === '' || row.Destination === '') continue;
    const from = endOf(row.Source, row.SourceDatacenter, known);
    const to = endOf(row.Destination, row.DestinationDatacenter, known);
    const id = JSON.stringify([from.id, to.id]);
    const group = groups.get(id) ?? { from, to, rows: [] };
    group.rows.push(row);
    groups.set(id, group);
  }
  const rank = ({ verdict }: Arrow): number => VERDICTS.indexOf(verdict);
  return Array.from(groups, ([id, { from, to, rows }]): Arrow => {
    const counted = rows.filter(({ SeenBy }) => SeenBy !== 'catalog');
    const sum = (field: 'Connections' | 'Refused') =>
      counted.reduce((total, row) => total + row[field], 0);
    const isPlaced = placedElsewhere(rows);
    return {
      ...{ id, from, to, rows },
      ...judge(
        from,
        to,
        rows.filter((row) => !isPlaced(row)),
        known,
      ),
      connections: counted.length > 0 ? sum('Connections') : undefined,
      refused: sum('Refused'),
    };
  }).sort((a, b) => rank(a) - rank(b) || byText(a.id, b.id));
}

export interface Service extends End {
  readonly health: Health;
  /** The datacenters in which it calls or is called. */
  readonly places: readonly string[];
}

export function servicesOf(arrows: readonly Arrow[], known: Known): readonly Service[] {
  const found = new Map<string, { end: End; places: Set<string> }>();
  const add = (end: End, place: string): void => {
    const one = found.get(end.id) ?? { end, places: new Set() };
    if (place !== '') one.places.add(place);
    found.set(end.id, one);
  };
  for (const { from, to, rows } of arrows) {
    for (const row of rows) {
      add(from, row.SourceDatacenter);
      add(to, row.DestinationDatacenter);
    }
  }
  return Array.from(found.values(), ({ end, places }) => {
    const all =
      end.peer === ''
        ? [...(places.size > 0 ? places : [''])].map((place) => healthIn(end.name, place, known))
        : [];
    const health = (['critical', 'warning', 'unknown', 'passing'] as const).find((one) =>
      all.includes(one),
    );
    return { ...end, health: health ?? 'unknown', places: [...places].sort() };
  }).sort((a, b) => byText(a.id, b.id));
}
