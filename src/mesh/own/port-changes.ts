/**
 * Decides which sidecars a host opens and closes, so that it has the ports of its configuration and of
 * the lists that it follows.
 *
 * Where two want the same port, one that was made by a command wins over the configuration, and that
 * wins over a list. Only sidecars with an `Origin` are ever closed.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import {
  followedGroup,
  followOrigin,
  type OwnSidecar,
  placeArgument,
} from '../../model/catalog/own-sidecar.ts';
import type { UnmetPort } from '../../model/federation/overview.ts';
import type {
  DeclaredPorts,
  DeclaredSidecar,
  FollowedList,
} from '../../model/fleet/declared-ports.ts';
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
  return SETTINGS.every((field) => one[field] === other[field]);
}

export function describeUnmet(verb: 'open' | 'close', sidecar: Sidecar, reason: string): UnmetPort {
  const { Kind, As, Service } = sidecar;
  const What =
    Kind === 'expose'
      ? `${verb === 'open' ? 'expose' : 'stop exposing'} ${Service}`
      : `${verb} port ${placeArgument(sidecar)} to ${Service}`;
  return { What, Services: [As, Service], Reason: reason };
}

function expandLists({ follows }: DeclaredPorts, lists: readonly FollowedList[]) {
  const sidecars: DeclaredSidecar[] = [];
  const unmet: UnmetPort[] = [];
  for (const { group, host: Host, portMin, portMax } of follows) {
    const list = lists.find((one) => one.group === group) ?? { error: 'its list was not read' };
    if ('error' in list) {
      const Reason = `${list.error}. The ports stay as they are`;
      unmet.push({ What: `follow ${group}`, Services: [], Reason });
      continue;
    }
    for (const { Port, As, Service, Place } of list.ports) {
      const sidecar: DeclaredSidecar = {
        Kind: 'reach',
        As,
        Service,
        Datacenter: Place.toLowerCase(),
        Host,
        Port,
        Check: '',
        Allow: [],
        Origin: followOrigin(group),
      };
      const range = `its follow block allows only the ports ${portMin}-${portMax}`;
      if (Port >= portMin && Port <= portMax) sidecars.push(sidecar);
      else unmet.push(describeUnmet('open', sidecar, range));
    }
  }
  return { sidecars, unmet };
}

/** A list that cannot be read closes nothing, unless the host has withdrawn its consent to the port. */
function outlastsList(
  { Origin, Host, Port }: OwnSidecar,
  { follows }: DeclaredPorts,
  lists: readonly FollowedList[],
): boolean {
  const follow = follows.find(({ group }) => group === followedGroup(Origin));
  if (follow === undefined || lists.some((one) => one.group === follow.group && 'ports' in one)) {
    return false;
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
): PortChanges {
  const { sidecars: listed, unmet } = expandLists(declared, lists);
  const wanted: DeclaredSidecar[] = [];
  for (const sidecar of [...declared.sidecars, ...listed]) {
    const first = wanted.find((one) => areRivals(one, sidecar));
    if (first === undefined) wanted.push(sidecar);
    else if (!hasSameSettings(first, sidecar)) {
      unmet.push(
        describeUnmet('open', sidecar, 'another block of its configuration has that port'),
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
      if (known.Kind === 'reach') close.push(...rivals.filter((one) => !close.includes(one)));
      open.push(sidecar);
    }
  }
  return { close, open, unmet };
}

function byHand(known: OwnSidecar): string {
  const removal =
    known.Kind === 'expose'
      ? mobius('expose', { remove: true }, known.Service)
      : mobius('reach', { remove: true }, placeArgument(known));
  return `a command has set it up differently, which ${inSentence(removal)} there takes back`;
}
