/**
 * The one list of the places that a datacenter deals with: the other datacenters of its federation, its
 * untrusted sites or its hub, and its peers. Ask it for the places with an ability, not for one kind.
 */

import type { Place, PlaceKind } from '../../model/federation/place-kinds.ts';
import { isLive } from '../../model/peering/peering.ts';
import { peeringByName, peerings } from '../../state/store/read/peering.ts';
import { federationState } from '../../state/store/read/small-tables.ts';
import type { StoreReader } from '../../state/store/view.ts';
import { charterIn } from '../charter/charter.ts';
import { dialsOut } from '../paths/marks.ts';
import { hubIn, isLinked, siteNamed, sitesIn } from './records.ts';

/** `federated` has the datacenters that the router knows, which may include `own` and removed ones. */
export function placesIn(
  reader: StoreReader,
  own: string,
  federated: readonly { readonly name: string }[],
): readonly Place[] {
  const [{ Removed }, hub] = [charterIn(reader), hubIn(reader)];
  const of =
    (kind: PlaceKind) =>
    ({ name }: { readonly name: string }) => ({ name, kind });
  return [
    ...federated
      .filter(({ name }) => name !== own && !Removed.includes(name))
      .map((one) => of(onlyDialsOut(reader, one.name) ? 'spoke' : 'datacenter')(one)),
    ...sitesOf(reader, own),
    ...(hub === null ? [] : [of('hub')(hub), ...hub.partners.map(of('partner'))]),
    ...peerings(reader)
      .result.filter((one) => isLive(one) && !isLinked(one))
      .map(({ Name: name }) => of('peer')({ name })),
  ];
}

/** The untrusted sites of any hub of this federation. */
export function sitesOf(reader: StoreReader, hub: string): readonly Place[] {
  return sitesIn(reader).flatMap((site) =>
    site.hub === hub ? { name: site.name, kind: 'site' as const } : [],
  );
}

/** The kind of the place outside the federation that has this name; `undefined` if there is none. */
export function outsideKind(reader: StoreReader, name: string): PlaceKind | undefined {
  const [peering, hub] = [peeringByName(reader, name), hubIn(reader)];
  if (peering !== undefined && !isLinked(peering)) return 'peer';
  if (hub?.name === name) return 'hub';
  if (hub?.partners.some((one) => one.name === name)) return 'partner';
  return siteNamed(reader, name)?.removed === false ? 'site' : undefined;
}

/** The kind of the place that `-datacenter=NAME` means. That is never a peer, which may have the same name. */
export function findNeighbourKind(reader: StoreReader, name: string): PlaceKind {
  if (hubIn(reader)?.name === name) return 'hub';
  if (siteNamed(reader, name)?.removed === false) return 'site';
  return onlyDialsOut(reader, name) ? 'spoke' : 'datacenter';
}

export function onlyDialsOut(reader: StoreReader, datacenter: string): boolean {
  const gateways = federationState(reader, datacenter).result?.MeshGateways ?? [];
  return gateways.some(({ Service }) => dialsOut(Service));
}
