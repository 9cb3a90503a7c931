/** Makes the rows of the overview for the peers and untrusted sites of this datacenter, and finds their problems. */

import { mobius, runAt } from '../../base/shell/command.ts';
import { advice, type Remedy } from '../../base/shell/remedy.ts';
import { printable } from '../../base/text/printable.ts';
import { HEALTH_CRITICAL } from '../../model/catalog/health-check.ts';
import { type NamedProblem, Site, type Tally } from '../../model/federation/overview.ts';
import { isLive, PEERING_STATE, type Peering } from '../../model/peering/peering.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { serviceDump } from '../../state/store/read/health.ts';
import { peerings } from '../../state/store/read/peering.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Steps } from '../../world/turns.ts';
import { offlineFault } from '../sites/faults.ts';
import { isLinked, siteNamed } from '../sites/records.ts';
import { optionalTime } from '../status/findings.ts';
import type { Warning } from '../status/warnings.ts';
import { type Found, firstFew, keyOf, listed, namedProblem } from './problems.ts';

interface StreamFault {
  readonly id: string;
  readonly cause: string;
  readonly remedy: Remedy;
}

/** What the leader knows of the stream with a peer. Times are Unix milliseconds. */
export interface PeerStream {
  readonly isConnected: boolean;
  readonly sinceMs: number;
  readonly fault: StreamFault | null;
  readonly facts: { readonly lastReceiveMs: number | null; readonly problem: StreamFault | null };
}

export interface PeerSources {
  readonly datacenter: string;
  readonly reader: StoreReader;
  /** By the ID of the peering; empty on a follower. */
  readonly streams: ReadonlyMap<string, PeerStream>;
  /** Those of the leader, among them what is wrong with each site; empty on a follower. */
  readonly warnings: readonly Warning[];
}

export interface PeerRow {
  readonly row: Site;
  readonly problems: readonly NamedProblem[];
}

export function* peerRows(sources: PeerSources): Steps<readonly PeerRow[]> {
  const rows: PeerRow[] = [];
  for (const peering of peerings(sources.reader).result) {
    // A peering that the peer has ended stays until an operator deletes it.
    if (isLive(peering) || peering.State === PEERING_STATE.TERMINATED) {
      rows.push(yield* peerRow(sources, peering));
    }
  }
  return rows;
}

function* peerRow(sources: PeerSources, peering: Peering): Steps<PeerRow> {
  const { datacenter, reader, streams, warnings } = sources;
  const { Name } = peering;
  const stream = streams.get(peering.ID);
  const { Services, down } = yield* importedServices(catalogReader(reader, Name));
  const problem = (found: Omit<Found, 'site' | 'key'>, services: readonly string[] = []) =>
    namedProblem(
      { ...found, site: Name, key: keyOf(found.kind, datacenter, Name) },
      { Services: firstFew(services) },
    );
  const isSite = isLinked(peering) && siteNamed(reader, Name) !== undefined;
  const common = { Name, Kind: isSite ? 'site' : 'peer', PeerOf: datacenter };
  if (stream?.isConnected !== true) {
    const found = isLinked(peering)
      ? lostLink(Name, isSite, stream)
      : lostPeer(datacenter, peering, stream);
    const LastSeen = optionalTime(stream?.facts.lastReceiveMs);
    const row = Site.of({
      ...common,
      State: found.health === 'unknown' ? 'unknown' : 'offline',
      Since: found.since ?? '',
      Report: Services.Total > 0 || LastSeen !== '' ? 'old' : 'missing',
      LastSeen,
      Services: Services.Total > 0 ? Services : null,
    });
    return { row, problems: [problem(found)] };
  }
  const problems = warnings
    .filter(({ peer }) => isSite && peer === Name)
    .map(({ kind, cause, remedy, sinceMs }): NamedProblem => {
      const one = problem({ kind, health: 'warning', since: optionalTime(sinceMs), cause, remedy });
      // One key stands for whatever the site reports, so an acceptance would silence its next fault.
      return { ...one, Problem: { ...one.Problem, Acceptable: kind !== 'site.unhealthy' } };
    });
  const { problem: fault } = stream.facts;
  if (fault !== null) problems.push(problem({ ...fault, kind: fault.id, health: 'warning' }));
  if (down.length > 0) {
    const cause = `The ${common.Kind} ${Name} has no healthy instance of ${printable(listed(down))}.`;
    const remedy = isSite
      ? advice`Run ${mobius('status')} on a host of ${Name}.`
      : advice`Ask the operators of ${Name}.`;
    problems.push(
      problem({ kind: 'peering.service-failing', health: 'warning', cause, remedy }, down),
    );
  }
  return { row: Site.of({ ...common, State: 'online', Report: 'current', Services }), problems };
}

/** A site is expected to be off at times, so this is only a warning. */
function lostLink(
  name: string,
  isSite: boolean,
  stream: PeerStream | undefined,
): Omit<Found, 'site'> {
  const down = isSite
    ? offlineFault(name)
    : {
        id: 'site.link-down',
        cause: `The link that leads to ${name} is down.`,
        remedy: advice`Run ${mobius('federation sites')} here, and at the hub.`,
      };
  const ofStream = stream?.fault?.id === 'peering.link-down' ? undefined : stream?.fault;
  const { id: kind, cause, remedy } = ofStream ?? down;
  return { kind, health: 'warning', since: optionalTime(stream?.sinceMs), cause, remedy };
}

function lostPeer(
  datacenter: string,
  { Name, State }: Peering,
  stream: PeerStream | undefined,
): Omit<Found, 'site'> {
  const here = (verb: string) => mobius(`peering ${verb}`, { name: Name });
  if (State === PEERING_STATE.TERMINATED) {
    return {
      kind: 'peering.ended',
      health: 'warning',
      cause: `The peer ${Name} has ended its peering with ${datacenter}.`,
      remedy: advice`Run ${runAt({ datacenter }, here('delete'))} in ${datacenter}, or peer with it again.`,
    };
  }
  if (!stream?.fault) {
    return {
      kind: 'peering.unseen',
      health: 'unknown',
      cause: `It is not known whether the peer ${Name} is online: it has not connected to the present leader of ${datacenter}.`,
      remedy: advice`If the peering is new, establish it with its token. Otherwise see ${runAt({ datacenter }, here('read'))} in ${datacenter}.`,
    };
  }
  const { id: kind, cause, remedy } = stream.fault;
  return { kind, health: 'critical', since: optionalTime(stream.sinceMs), cause, remedy };
}

/** `down` has the services without a healthy instance. */
function* importedServices(
  imports: StoreReader,
): Steps<{ readonly Services: Tally; readonly down: readonly string[] }> {
  const [all, failing, well] = [new Set<string>(), new Set<string>(), new Set<string>()];
  for (const { Service, Checks } of serviceDump(imports).result) {
    yield;
    if (!Service || Service.Kind === 'connect-proxy') continue;
    all.add(Service.Service);
    const isOut = Checks?.some(({ Status }) => Status === HEALTH_CRITICAL);
    (isOut ? failing : well).add(Service.Service);
  }
  const down = [...failing].filter((name) => !well.has(name));
  return { Services: { Total: all.size, Failing: failing.size, Unknown: 0 }, down };
}
