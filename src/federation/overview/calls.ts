/**
 * Finds the calls that do not get through: those that a port of `mobius reach` is meant to make and
 * that no intention allows, and those that sidecars have refused lately.
 */

import { SECOND_MS } from '../../base/time.ts';
import type { NodeService } from '../../model/catalog/catalog.ts';
import { REACH_META } from '../../model/catalog/own-sidecar.ts';
import { PEER_PLACE } from '../../model/catalog/traffic.ts';
import type { NamedProblem } from '../../model/federation/overview.ts';
import { callerText } from '../../model/intention/caller.ts';
import type { IntentionPolicy } from '../../model/intention/default.ts';
import { catalogReader } from '../../state/store/peer-catalog.ts';
import { decidingIntention, type IntentionPair } from '../../state/store/read/intentions.ts';
import { peerings } from '../../state/store/read/peering.ts';
import { configEntry } from '../../state/store/read/small-tables.ts';
import { nameKey } from '../../state/store/table.ts';
import { servicesTable } from '../../state/store/tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { timeText } from '../links/faults.ts';
import { found } from '../problems/found.ts';
import { namedProblem } from './problems.ts';
import type { RefusedPair } from './refusals.ts';

/** Sidecars report every five seconds. Calls that fail for longer than this keep the problem alive. */
const FAILING_MS = 20 * SECOND_MS;
/** Config entries that may send a call to another service than the one that it names. */
const REDIRECTING = ['service-resolver', 'service-splitter', 'service-router'];

export interface CallSources {
  readonly datacenter: string;
  /** All datacenters of the federation. Intentions are the same in these. */
  readonly datacenters: ReadonlySet<string>;
  readonly reader: StoreReader;
  readonly byDefault: IntentionPolicy;
  readonly nowMs: number;
}

/** The call that a port of `mobius reach` is registered for. */
export interface DeclaredCall extends IntentionPair {
  /** '' for the nearest. */
  readonly datacenter: string;
}

export function declaredCall({ Meta }: NodeService): DeclaredCall | undefined {
  const [source, destination] = [Meta?.[REACH_META.as], Meta?.[REACH_META.service]];
  if (!source || !destination) return undefined;
  return { source, destination, datacenter: Meta?.[REACH_META.datacenter] ?? '' };
}

export function callProblems(
  sources: CallSources,
  declared: readonly DeclaredCall[],
  refused: readonly RefusedPair[],
): readonly NamedProblem[] {
  const all = [
    ...refused.flatMap((pair) => ofRefusal(sources, pair) ?? []),
    ...declared
      .filter((call) => staysInFederation(sources, call) && isDenied(sources, call))
      .map((call) => denied(sources, call)),
  ];
  // Of two with the same key, the first knows the time.
  return [...new Map(all.reverse().map((one) => [one.Problem.Key, one])).values()];
}

/** The intentions of a peer are not known here. */
function staysInFederation({ reader, datacenters }: CallSources, call: DeclaredCall): boolean {
  if (REDIRECTING.some((kind) => configEntry(reader, kind, call.destination).result)) return false;
  if (call.datacenter !== '') return datacenters.has(call.datacenter);
  return !peerings(reader).result.some(
    ({ Name }) =>
      catalogReader(reader, Name).lookup(servicesTable.by.name, nameKey(call.destination)).length,
  );
}

function isDenied({ reader, byDefault }: CallSources, pair: IntentionPair): boolean {
  return (decidingIntention(reader, pair).result?.Action ?? byDefault) === 'deny';
}

function denied(sources: CallSources, pair: IntentionPair, since?: string): NamedProblem {
  const { source, destination } = pair;
  const intention = decidingIntention(sources.reader, pair).result;
  const by = intention ? [intention.SourceName, intention.DestinationName] : [];
  // Without the datacenter: those of the caller and of the service both report this one cause.
  const key = `calls.denied:${source}:${destination}`;
  const one = found('calls.denied', { source, service: destination, by });
  return namedProblem(one, { site: sources.datacenter, key, since });
}

function ofRefusal(sources: CallSources, pair: RefusedPair): NamedProblem | undefined {
  const { SeenBy, Source: source, SourceDatacenter, Destination: destination, Reason } = pair;
  const since = timeText(pair.firstMs);
  const isByIntention = SeenBy === 'service' && Reason.startsWith('denied');
  if (isByIntention && sources.datacenters.has(SourceDatacenter)) {
    const call = { source, destination };
    return isDenied(sources, call) ? denied(sources, call, since) : undefined;
  }
  if (sources.nowMs - pair.lastMs > FAILING_MS) return undefined;
  // A caller whose certificate was refused has no name.
  const isOfPeer = source !== '' && SourceDatacenter.startsWith(PEER_PLACE);
  const peer = SourceDatacenter.slice(PEER_PLACE.length);
  const one = found('calls.failing', {
    ...{ datacenter: sources.datacenter, service: destination, reason: Reason },
    ...(isOfPeer ? { caller: source, peer, isDenied: Reason.startsWith('denied') } : { source }),
  });
  const key = `calls.failing:${isOfPeer ? callerText({ Name: source, Peer: peer }) : source}:${destination}`;
  return namedProblem(one, { key, since });
}
