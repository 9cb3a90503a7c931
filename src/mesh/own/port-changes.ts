/**
 * Decides which sidecars a host opens and closes, so that it has the ports of its configuration and of
 * the lists that it follows.
 *
 * Where two want the same port, one that was made by a command wins over the configuration, and that
 * wins over a list. Only sidecars with an `Origin` are ever closed.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { FROM } from '../../model/calls/addresses.ts';
import {
  followedGroup,
  followOrigin,
  isSocket,
  type OwnSidecar,
  placeArgument,
} from '../../model/catalog/own-sidecar.ts';
import type { UnmetPort } from '../../model/federation/overview.ts';
import type {
  DeclaredPorts,
  DeclaredSidecar,
  Follow,
  FollowedList,
} from '../../model/fleet/declared-ports.ts';
import { digestCallers, findDevicePlace } from '../../model/fleet/devices.ts';
import type { ListedDevice } from '../../model/fleet/keys.ts';
import { foretellOfferRefusal, splitOffers } from '../../model/fleet/offers.ts';
import { ipFamily } from '../../model/ip.ts';
import { isSameListener } from './addresses.ts';

export interface PortChanges {
  readonly close: readonly OwnSidecar[];
  readonly open: readonly DeclaredSidecar[];
  readonly unmet: readonly UnmetPort[];
}

type Sidecar = DeclaredSidecar | OwnSidecar;

const SETTINGS = ['As', 'Service', 'Datacenter', 'Host', 'Port', 'Check'] as const;

/** Whether a host can have only one of the two: they expose the same service, or listen at the same place. */
export function areRivals(one: Sidecar, other: Sidecar): boolean {
  if (one.Kind !== other.Kind) return false;
  return one.Kind === 'expose' ? one.Service === other.Service : isSameListener(one, other);
}

function hasSameSettings(one: Sidecar, other: Sidecar): boolean {
  return (
    SETTINGS.every((field) => one[field] === other[field]) &&
    (one.From ?? '') === (other.From ?? '') &&
    (one.Offers ?? '') === (other.Offers ?? '') &&
    !one.IsUdp === !other.IsUdp &&
    !one.ProxyProtocol === !other.ProxyProtocol
  );
}

/** A block without `from` has the default, unless its service was exposed before there was a choice. */
function withSource(sidecar: DeclaredSidecar, present: readonly OwnSidecar[]): DeclaredSidecar {
  if (sidecar.Kind !== 'expose' || sidecar.From) return sidecar;
  const known = present.find((one) => areRivals(one, sidecar));
  const isKept = known?.From === FROM.unchosen && isSocket(known.Host) === isSocket(sidecar.Host);
  return { ...sidecar, From: isKept ? FROM.unchosen : FROM.caller };
}

export function describeUnmet(verb: 'open' | 'close', sidecar: Sidecar, reason: string): UnmetPort {
  const { Kind, As, Service } = sidecar;
  const What =
    Kind === 'expose'
      ? `${verb === 'open' ? 'expose' : 'stop exposing'} ${Service}`
      : `${verb} port ${placeArgument(sidecar)} to ${Service}`;
  return { What, Services: [As, Service], Reason: reason };
}

/** The host that follows the lists. */
export interface Follower {
  readonly datacenter: string;
  readonly addresses: readonly string[];
}

function declareDevice(
  device: ListedDevice,
  { group, offers = [] }: Follow,
  site: string,
): DeclaredSidecar {
  const { Service, Allow } = device;
  const place = findDevicePlace(device, site);
  // A check would dial whatever a name resolves to.
  const isUnchecked = place.IsUdp || (place.Host !== '' && ipFamily(place.Host) === 0);
  return {
    ...{ Kind: 'expose', As: Service, Service, Datacenter: '', Allow, ...place },
    Check: isUnchecked ? 'none' : device.Check,
    Origin: followOrigin(group, digestCallers(Allow)),
    Offers: offers.join(),
  };
}

/**
 * An intention holds for all instances of a name. So the callers of a device would also get a service of
 * that name on another host, which the site has never offered. A rival on this host alone wins as any does.
 */
function refuseNamesake(
  device: DeclaredSidecar,
  nodes: readonly string[],
  present: readonly OwnSidecar[],
): string | undefined {
  const isHere = present.some((one) => areRivals(one, device) && followedGroup(one.Origin) === '');
  if (nodes.length <= Number(isHere)) return undefined;
  return `${nodes.at(-1)} has a service of that name, which its callers would get too. Give the device another name`;
}

function describeStray(service: string, caller: string, { datacenter }: Follower): UnmetPort {
  const removal = inSentence(mobius('intention delete', { datacenter }, caller, service));
  return {
    What: `keep ${caller} from ${service}`,
    Services: [service],
    Reason: `an intention that was written by hand allows that, and the fleet's file does not. Add the caller to the file, or delete the intention, as with ${removal}`,
  };
}

function expandLists(
  { follows }: DeclaredPorts,
  lists: readonly FollowedList[],
  present: readonly OwnSidecar[],
  follower: Follower,
) {
  const sidecars: DeclaredSidecar[] = [];
  const unmet: UnmetPort[] = [];
  for (const follow of follows) {
    const { group, host: Host, portMin, portMax, offers = [] } = follow;
    const list = lists.find((one) => one.group === group) ?? { error: 'its list was not read' };
    if ('error' in list) {
      const Reason = `${list.error}. The ports stay as they are`;
      unmet.push({ What: `follow ${group}`, Services: [], Reason });
      continue;
    }
    for (const device of list.devices ?? []) {
      const sidecar = declareDevice(device, follow, follower.datacenter);
      const nodes = (list.namesakes ?? []).flatMap((one) =>
        one.service === device.Service ? one.node : [],
      );
      const refusal =
        foretellOfferRefusal(offers, sidecar, follower.addresses) ??
        refuseNamesake(sidecar, nodes, present);
      if (refusal === undefined) sidecars.push(sidecar);
      else unmet.push(describeUnmet('open', sidecar, refusal));
    }
    for (const { service, caller } of list.strays ?? []) {
      if (sidecars.some((one) => one.Kind === 'expose' && one.Service === service))
        unmet.push(describeStray(service, caller, follower));
    }
    for (const { Port, IsUdp, As, Service, Place } of list.ports) {
      const sidecar: DeclaredSidecar = {
        Kind: 'reach',
        As,
        Service,
        Datacenter: Place.toLowerCase(),
        Host,
        Port,
        ...(IsUdp && { IsUdp }),
        Check: '',
        Allow: [],
        Origin: followOrigin(group),
      };
      const range =
        portMax < portMin
          ? 'its follow block has no "ports"'
          : `its follow block allows only the ports ${portMin}-${portMax}`;
      if (Port >= portMin && Port <= portMax) sidecars.push(sidecar);
      else unmet.push(describeUnmet('open', sidecar, range));
    }
  }
  return { sidecars, unmet };
}

/**
 * A list that cannot be read closes nothing, unless the host has withdrawn its consent to the port. A device
 * is a grant of the hub, and so also closes when the hub has ended the share of its list.
 */
function outlastsList(
  { Kind, Origin, Host, Port, Offers }: OwnSidecar,
  { follows }: DeclaredPorts,
  lists: readonly FollowedList[],
): boolean {
  const follow = follows.find(({ group }) => group === followedGroup(Origin));
  if (follow === undefined || lists.some((one) => one.group === follow.group && 'ports' in one)) {
    return false;
  }
  if (Kind === 'expose') {
    const isUnshared = lists.some(
      (one) => one.group === follow.group && 'error' in one && one.isUnshared,
    );
    return !isUnshared && splitOffers(Offers).every((one) => follow.offers?.includes(one));
  }
  return Host === follow.host && Port >= follow.portMin && Port <= follow.portMax;
}

/** An empty file is more often an accident than an order, so it closes no port whose block it may have had. */
export function keptByEmptyFile(
  { emptyFile, sidecars, follows }: DeclaredPorts,
  present: readonly OwnSidecar[],
): readonly OwnSidecar[] {
  if (emptyFile === undefined) return [];
  return present.filter(
    (one) =>
      one.Origin !== '' &&
      !sidecars.some((other) => areRivals(one, other)) &&
      !follows.some(({ group }) => group === followedGroup(one.Origin)),
  );
}

export function emptyFileReason({ emptyFile }: DeclaredPorts): string {
  return `${emptyFile} is empty. Write it again, or put a comment into it (in JSON, {}) if its ports should close`;
}

export function planPortChanges(
  declared: DeclaredPorts,
  lists: readonly FollowedList[],
  present: readonly OwnSidecar[],
  follower: Follower = { datacenter: '', addresses: [] },
): PortChanges {
  const { sidecars: listed, unmet } = expandLists(declared, lists, present, follower);
  const wanted: DeclaredSidecar[] = [];
  for (const given of [...declared.sidecars, ...listed]) {
    const sidecar = withSource(given, present);
    const first = wanted.find((one) => areRivals(one, sidecar));
    if (first === undefined) wanted.push(sidecar);
    else if (!hasSameSettings(first, sidecar)) {
      unmet.push(
        describeUnmet(
          'open',
          sidecar,
          `another block of its configuration has that ${sidecar.Kind === 'reach' ? 'port' : 'name'}`,
        ),
      );
    }
  }
  const unwanted = present.filter(
    (one) =>
      one.Origin !== '' &&
      !wanted.some((other) => areRivals(one, other)) &&
      !outlastsList(one, declared, lists),
  );
  const kept = keptByEmptyFile(declared, unwanted);
  const close = unwanted.filter((one) => !kept.includes(one));
  unmet.push(...kept.map((one) => describeUnmet('close', one, emptyFileReason(declared))));
  const open: DeclaredSidecar[] = [];
  for (const sidecar of wanted) {
    // A port for all addresses may have several rivals. One that a command has made decides.
    const rivals = present.filter((one) => areRivals(one, sidecar));
    const known = rivals.find(({ Origin }) => Origin === '') ?? rivals[0];
    if (known === undefined) open.push(sidecar);
    else if (hasSameSettings(known, sidecar)) {
      // The host's own file takes over what a command has made. A list never does.
      const staysByHand = known.Origin === '' && followedGroup(sidecar.Origin) !== '';
      if (known.Origin !== sidecar.Origin && !staysByHand) open.push(sidecar);
    } else if (known.Origin === '') unmet.push(describeUnmet('open', sidecar, byHand(known)));
    else {
      // An exposed service changes in place, and keeps its connections.
      if (known.Kind === 'reach' || mayHaveLeftOffers(known, sidecar))
        close.push(...rivals.filter((one) => !close.includes(one)));
      open.push(sidecar);
    }
  }
  return { close, open, unmet };
}

export function postponeOpenings({ close, open, unmet }: PortChanges, reason: string): PortChanges {
  const waiting = open.map((sidecar) => describeUnmet('open', sidecar, reason));
  return { close, open: [], unmet: [...unmet, ...waiting] };
}

/** Open calls to a DNS name have gone to addresses that only the former offers are known to cover. */
function mayHaveLeftOffers({ Host, Port, Offers }: OwnSidecar, wanted: DeclaredSidecar): boolean {
  const offers = splitOffers(wanted.Offers);
  if (offers.length === 0 || splitOffers(Offers).every((one) => offers.includes(one))) return false;
  return (
    (Host !== '' && ipFamily(Host) === 0) ||
    foretellOfferRefusal(offers, { Host, Port }, []) !== undefined
  );
}

function byHand(known: OwnSidecar): string {
  const removal =
    known.Kind === 'expose'
      ? mobius('expose', { remove: true }, known.Service)
      : mobius('reach', { remove: true }, placeArgument(known));
  return `a command has set it up differently, which ${inSentence(removal)} there takes back`;
}
