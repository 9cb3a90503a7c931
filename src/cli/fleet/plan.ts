/**
 * Compares a fleet's file with what the servers have, and with the inventory of the last run. It is a
 * pure function: `live.ts` reads before it, and `writes.ts` carries the plan out.
 */

import { sameValue } from '../../base/same-value.ts';
import { listNames } from '../../base/text/name-list.ts';
import { BlockReader, quoteName, suggestName } from '../../config/block-reader.ts';
import { checkCalls, expandAccess } from '../../config/fleet/checks.ts';
import type { Fleet } from '../../config/fleet/form.ts';
import { digestItems, findRecorded } from '../../model/fleet/digests.ts';
import {
  GROUPS_PREFIX,
  INVENTORY_KEY,
  type Inventory,
  parseInventory,
  portListKey,
} from '../../model/fleet/keys.ts';
import { type FleetObject, objectKey, parseObjectKey } from '../../model/fleet/objects.ts';
import { listLost, listSuspended, withSuspended } from '../../model/fleet/suspensions.ts';
import {
  type Access,
  type AccessEffect,
  AccessIndex,
  type AccessRule,
  compareAccess,
  describeRule,
  findLostCalls,
  type LostCalls,
} from '../../model/intention/access.ts';
import { callerOf, callerText, parseCaller } from '../../model/intention/caller.ts';
import { listOwners } from '../../model/intention/owners.ts';
import { compareDevices, type DeviceEffect, listDeviceWarnings } from './devices.ts';
import type { LiveFleet } from './live.ts';
import { checkLiveNames, listWarnings } from './live-checks.ts';
import {
  expandTarget,
  type Items,
  listLiveItems,
  listRules,
  listWantedItems,
  subtractItems,
} from './objects.ts';
import {
  callersKey,
  type Division,
  divideIntentions,
  listSparedItems,
  mayConcernOtherFiles,
  nameSource,
  selectLocalCallers,
  withoutCallers,
} from './other-hubs.ts';
import { listPeopleStates } from './people.ts';
import { type FleetSource, refuseMistakes } from './source.ts';

const NO_INVENTORY: Inventory = { Sites: [], Groups: [], Objects: [], FormerReplicas: [] };

export interface ObjectChange extends FleetObject {
  readonly before: Items;
  readonly after: Items;
  readonly added: Items;
  readonly removed: Items;
  /** For intentions: which of the stored rules are this file's. `before` has only those. */
  readonly division?: Division;
}

export interface FleetPlan {
  readonly changes: readonly ObjectChange[];
  /** Intentions that are as the file says, but would end with the `expose` that has written them. */
  readonly adopted: readonly ObjectChange[];
  readonly effect: AccessEffect;
  readonly lost: LostCalls;
  /** The joined sites whose suspension begins or ends. `effect` lacks their calls to other places. */
  readonly suspensions: readonly { readonly site: string; readonly begins: boolean }[];
  readonly devices: DeviceEffect;
  /** The sites that leave the file before they have joined. Their open invitations are revoked. */
  readonly uninvited: readonly string[];
  /** What was made by hand and would be undone, as sentences. These need `-overwrite`. */
  readonly conflicts: readonly string[];
  readonly warnings: readonly string[];
  /** The inventory before the first write, and after the last. */
  readonly pending: Inventory;
  readonly final: Inventory;
  /** Whether nothing at all needs to be written. */
  readonly isApplied: boolean;
}

/** Whether the plan needs `readOtherFiles` first. */
export function needsOtherFiles({ fleet }: FleetSource, live: LiveFleet): boolean {
  const previous = parseInventory(live.keys.get(INVENTORY_KEY)?.text ?? '') ?? NO_INVENTORY;
  return mayConcernOtherFiles(fleet, live, previous, listWantedItems(fleet, expandAccess(fleet)));
}

/** Throws a `CommandError` for the mistakes of the file that only the servers' state reveals. */
export function planFleet(source: FleetSource, live: LiveFleet): FleetPlan {
  const { fleet } = source;
  const stored = live.keys.get(INVENTORY_KEY);
  const readable = stored ? parseInventory(stored.text) : NO_INVENTORY;
  const previous = readable ?? NO_INVENTORY;
  const declared = expandAccess(fleet);
  const wanted = listWantedItems(fleet, declared);
  const objects = compareObjects(fleet, live, previous, wanted);
  const present = { ...live.access, Suspended: listSuspended(previous) };
  const planned = {
    ...overlayAccess(live.access, declared, objects),
    Suspended: [...fleet.suspended],
  };
  const index = new AccessIndex(planned);

  const reader = new BlockReader();
  checkLiveNames(reader, fleet, live, previous);
  for (const { method } of fleet.people) {
    if (method === undefined || live.people.methods.includes(method.text)) continue;
    const help = suggestName(method.text, live.people.methods) || ' Create it first.';
    reader.refuse(method, `${fleet.hub.text} has no auth method ${quoteName(method.text)}.${help}`);
  }
  const foreign = new Set([...live.peers, ...live.joined.keys(), ...live.invited.keys()]);
  if (reader.mistakes.length === 0) checkCalls(reader, fleet, { index, isLive: true, foreign });
  refuseMistakes(source, reader.mistakes);

  // A missing list closes no port, so even an empty one must be written.
  const lacksList = ({ kind, name }: FleetObject) =>
    kind === 'ports' && !live.keys.has(portListKey(name));
  const changes = objects.filter(
    (one) => one.added.length + one.removed.length > 0 || lacksList(one),
  );
  const adopted = objects.filter(
    (one) =>
      !changes.includes(one) &&
      one.division?.own?.Sources.some((rule) => listOwners(rule).length > 0),
  );
  const effect = compareAccess(present, planned);
  const owned = objects.filter((one) => wanted.has(objectKey(one)) || one.after.length > 0);
  const { pending, final } = buildInventories(fleet, previous, objects, owned);
  return {
    changes,
    adopted,
    effect,
    lost: findLostCalls(present, planned),
    suspensions: [...new Set(present.Suspended).symmetricDifference(new Set(planned.Suspended))]
      .filter((site) => live.joined.has(site))
      .map((site) => ({ site, begins: planned.Suspended.includes(site) })),
    devices: compareDevices(fleet, live),
    uninvited: previous.Sites.filter((site) => !fleet.sites.has(site) && live.invited.has(site)),
    conflicts: [
      ...(readable
        ? []
        : [`The key ${INVENTORY_KEY} cannot be read, so what earlier files have made would stay.`]),
      ...listHandChanges(
        changes.filter((change) => !keepsDenials(change, previous, index)),
        previous,
      ),
      ...listOverriddenDenials(effect),
    ],
    warnings: [
      ...listWarnings(source, live, previous, index),
      ...listDeviceWarnings(source, live),
      ...objects.flatMap(({ division }) => division?.warnings ?? []),
    ],
    pending,
    final,
    isApplied:
      changes.length + adopted.length === 0 &&
      stored !== undefined &&
      [final, withoutCallers(final)].some((one) => sameValue(readable, one)),
  };
}

/** All objects of the file and of the inventory. No other object is ever touched. */
function compareObjects(
  fleet: Fleet,
  live: LiveFleet,
  previous: Inventory,
  wanted: ReadonlyMap<string, Items>,
): readonly ObjectChange[] {
  const sites = new Set([...previous.Sites, ...fleet.sites]);
  const keys = new Set([...wanted.keys(), ...previous.Objects.map(([key]) => key)]);
  return [...keys].sort().flatMap((key) => {
    const object = parseObjectKey(key);
    if (object === undefined) return [];
    if (object.kind === 'intentions') {
      const [service, after] = [object.name, wanted.get(key) ?? []];
      const division = divideIntentions(fleet, live, previous, { service, allowed: after });
      const before = listRules(division.own);
      const removed = subtractItems(before, [...after, ...listSparedItems(division)]);
      return { before, after, added: subtractItems(after, before), removed, division, ...object };
    }
    const before = listLiveItems(live, { ...object, kind: object.kind }, sites);
    // The sites of a deleted group must still get its empty list, also those that are offline now.
    const isList = object.kind === 'share' && object.name.startsWith(GROUPS_PREFIX);
    const after = wanted.get(key) ?? before.filter((site) => isList && fleet.sites.has(site));
    return {
      before,
      after,
      added: subtractItems(after, before),
      removed: subtractItems(before, after),
      ...object,
    };
  });
}

function overlayAccess(live: Access, declared: Access, objects: readonly ObjectChange[]): Access {
  const owned = new Set(objects.flatMap(({ kind, name }) => (kind === 'intentions' ? name : [])));
  const stays = (service: string) => !owned.has(service.toLowerCase());
  const spared = new Map(
    objects.flatMap(({ name, division }) =>
      division ? [[name, new Set(division.spared.map(nameSource))] as const] : [],
    ),
  );
  const isSpared = (rule: AccessRule) =>
    spared.get(rule.DestinationName.toLowerCase())?.has(callerText(callerOf(rule)));
  return {
    Intentions: [
      ...live.Intentions.filter((one) => stays(one.DestinationName) || isSpared(one)),
      ...declared.Intentions,
    ],
    Exports: [...live.Exports.filter((one) => stays(one.Service)), ...declared.Exports],
    Default: live.Default,
  };
}

function buildInventories(
  fleet: Fleet,
  previous: Inventory,
  objects: readonly ObjectChange[],
  owned: readonly ObjectChange[],
) {
  const sites = new Set([...previous.Sites, ...fleet.sites]);
  const former = new Map(previous.FormerReplicas);
  const shares = objects.filter(
    ({ kind, name }) => kind === 'share' && !name.startsWith(GROUPS_PREFIX),
  );
  for (const { name, removed } of shares) {
    const ended = removed.flatMap((target) => expandTarget(target, sites));
    former.set(name, [...new Set([...(former.get(name) ?? []), ...ended])].sort());
  }
  const listFormer = () => [...former].filter(([, names]) => names.length > 0).sort();
  const pending: Inventory = {
    Sites: [...sites].sort(),
    Groups: previous.Groups,
    Objects: objects.flatMap((one) =>
      recordObject(one, listPassedStates(one, previous), listPendingCallers(one)),
    ),
    FormerReplicas: listFormer(),
  };
  for (const { name, after } of shares)
    former.set(name, [...subtractItems(former.get(name) ?? [], after)]);
  const final: Inventory = {
    Sites: [...fleet.sites].sort(),
    Groups: fleet.groups
      .map((group): [string, string[]] => [
        group.name.text,
        group.sites.map(({ text }) => text).sort(),
      ])
      .sort(),
    Objects: owned.flatMap((one) =>
      recordObject(one, [digestItems(one.after)], selectLocalCallers(one.after)),
    ),
    FormerReplicas: listFormer(),
  };
  return {
    pending: withSuspended(pending, [...listSuspended(previous), ...fleet.suspended]),
    final: withSuspended(final, fleet.suspended),
  };
}

function recordObject(
  object: FleetObject,
  digests: string[],
  callers: Items,
): Inventory['Objects'] {
  const own: Inventory['Objects'] = [[objectKey(object), digests]];
  return object.kind === 'intentions' ? [...own, [callersKey(object.name), [...callers]]] : own;
}

/** The callers of the federation that a run has allowed before it, or allows after it. */
function listPendingCallers({ division, after }: ObjectChange): Items {
  return division ? unite(division.recorded, selectLocalCallers(after)) : [];
}

function unite(items: Items, others: Items): Items {
  return [...new Set([...items, ...others])].sort();
}

/**
 * The digests of the states in which an interrupted run can leave an object. A state that was made by
 * hand is not among them: `-overwrite` holds for one run, and the next may have another file.
 */
function listPassedStates(change: ObjectChange, previous: Inventory): string[] {
  const { kind, before, removed, after, division } = change;
  const known = findDigests(change, previous) ?? [];
  const isNarrowed = (kind === 'export' || kind === 'share') && removed.length > 0;
  // A repetition also takes those rules of other files for its own whose callers the inventory then has.
  const shared = division ? listSparedItems(division, listPendingCallers(change)) : [];
  const staying = division ? subtractItems(before, removed) : [];
  return [
    ...(isChangedByHand(change, previous) ? known : [digestItems(unite(before, shared))]),
    ...(isNarrowed ? [digestItems(subtractItems(before, removed))] : []),
    ...(kind === 'people' && !isChangedByHand(change, previous)
      ? listPeopleStates(change).map(digestItems)
      : []),
    digestItems(unite(after, staying)),
  ];
}

function findDigests(object: FleetObject, inventory: Inventory): Items | undefined {
  return findRecorded(inventory, objectKey(object));
}

function isChangedByHand(change: ObjectChange, previous: Inventory): boolean {
  const known = findDigests(change, previous) ?? [digestItems([])];
  const key = objectKey(change);
  const withEnded = unite(change.before, listLost(previous, 'ended', key));
  // The restore has left these items out, and so does the new file. Applying it brings none of them back.
  const agreed = subtractItems(listLost(previous, 'withheld', key), change.after);
  const states = [change.before, withEnded, unite(withEnded, agreed)];
  return !states.some((items) => known.includes(digestItems(items)));
}

/** Whether all that was done by hand is to deny allowed callers, which the file now shuts out too. */
function keepsDenials(change: ObjectChange, previous: Inventory, planned: AccessIndex): boolean {
  const entry = change.division?.own;
  if (entry === undefined) return false;
  const areShutOut = entry.Sources.filter(({ Action }) => Action === 'deny').every(
    ({ Name, Peer = '' }) =>
      planned.judge({ caller: { Name, Peer }, service: change.name }).passes === 'none' &&
      (Name !== '*' || !change.added.some((one) => parseCaller(one).Peer === Peer)),
  );
  const Sources = entry.Sources.map((one) =>
    one.Action === 'deny' ? { ...one, Action: 'allow' } : one,
  );
  return (
    areShutOut &&
    !isChangedByHand({ ...change, before: listRules({ ...entry, Sources }) }, previous)
  );
}

function listHandChanges(changes: readonly ObjectChange[], previous: Inventory): readonly string[] {
  return changes
    .filter((change) => isChangedByHand(change, previous))
    .map((change) => {
      const { kind, name, added, removed } = change;
      const how = findDigests(change, previous) ? 'changed' : 'made';
      const steps = [
        removed.length > 0 && `remove ${listNames(removed)}`,
        added.length > 0 && `add ${listNames(added)}`,
      ].filter(Boolean);
      return `Somebody has ${how} the ${kind} of ${name} by hand. The file would ${steps.join(', and ') || 'write an empty list'}.`;
    });
}

/** The file owns no intention for all services, but its exact ones would win over such a denial. */
function listOverriddenDenials({ gains }: AccessEffect): readonly string[] {
  const overridden = gains.flatMap(({ before: { rule }, service }) => {
    if (rule?.Action !== 'deny' || rule.DestinationName !== '*') return [];
    // `* => *` is the usual way to deny by default, and is meant to have exceptions.
    if (rule.SourceName === '*' && !rule.SourcePeer) return [];
    return `Somebody has denied ${describeRule(rule)} by hand. The file would allow ${service} nevertheless.`;
  });
  return [...new Set(overridden)];
}
