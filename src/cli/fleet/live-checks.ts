/** Compares the names in a fleet's file with those that the servers know. */

import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { type BlockReader, quoteName, suggestName } from '../../config/block-reader.ts';
import type { Fleet } from '../../config/fleet/form.ts';
import { findRecorded } from '../../model/fleet/digests.ts';
import {
  findListedGroup,
  GROUPS_PREFIX,
  groupPrefix,
  type Inventory,
  parsePortList,
} from '../../model/fleet/keys.ts';
import { objectKey, parseObjectKey } from '../../model/fleet/objects.ts';
import { AccessIndex } from '../../model/intention/access.ts';
import { describeSites, summarizeCalls } from '../../model/intention/access-text.ts';
import { SHARES_MAX } from '../../model/kv/key-share.ts';
import { forSites, isFor } from '../../model/kv/share-patterns.ts';
import type { LiveFleet } from './live.ts';
import { describeAtLine, type FleetSource } from './source.ts';

export function checkLiveNames(
  reader: BlockReader,
  fleet: Fleet,
  live: LiveFleet,
  previous: Inventory,
): void {
  const known = new Set([...live.joined.keys(), ...live.invited.keys(), ...previous.Sites]);
  const unlisted = [...live.joined.keys(), ...live.invited.keys()].filter(
    (name) => !fleet.sites.has(name),
  );
  const places = new Set(['', ...live.datacenters, ...live.peers, ...unlisted, ...fleet.sites]);
  const prefixes = new Set(live.shares.keys());
  const ofSites = new Set([...live.datacenters, ...fleet.sites]);
  for (const { name, isForHub, sites, ports, devices, keys } of fleet.groups) {
    reader.refuse(name, misspelledGroupViolation(name.text, fleet, previous));
    for (const site of sites) {
      reader.refuse(site, otherPlaceViolation(site.text, fleet.hub.text, live));
      if (!known.has(site.text)) reader.refuse(site, misspelledSiteViolation(site.text, unlisted));
    }
    for (const port of ports.filter(({ Place }) => !places.has(Place))) {
      reader.refuse(
        port,
        `there is no datacenter, site or peer ${quoteName(port.Place)}.${suggestName(port.Place, places)}`,
      );
    }
    const named = [
      ...ports.filter(({ Place }) => !isForHub && places.has(Place)),
      ...devices.flatMap(({ allow }) =>
        allow.flatMap(({ at, callers }) => callers.map(({ Peer }) => ({ at, Place: Peer }))),
      ),
    ];
    for (const one of named.filter(({ Place }) => Place !== '' && !ofSites.has(Place))) {
      reader.refuse(
        one,
        `${quoteName(one.Place)} is neither a datacenter nor a site of this file.${suggestName(one.Place, ofSites)}`,
      );
    }
    if (sites.length === 0) continue;
    for (const prefix of [groupPrefix(name.text), ...keys.map(({ text }) => text)])
      prefixes.add(prefix);
  }
  if (prefixes.size > SHARES_MAX) {
    reader.refuse(
      fleet.hub,
      `with its present shares, the hub would share ${prefixes.size} prefixes, and at most ${SHARES_MAX} are possible`,
    );
  }
}

function otherPlaceViolation(name: string, hub: string, live: LiveFleet): string | undefined {
  if (live.datacenters.includes(name)) return `${name} is a datacenter, and no untrusted site`;
  if (live.peers.includes(name)) return `${name} is a cluster peer, and no untrusted site`;
  const own = live.joined.get(name) ?? hub;
  return own === hub
    ? undefined
    : `the hub of ${name} is ${own}, so it belongs in the file of ${own}`;
}

/** A name that differs only in its number is the next of a series, and no mistake. */
function suggestUnlessNumbered(name: string, others: readonly string[]): string {
  const lettersOf = (text: string) => text.replace(/[\d-]/g, '');
  const digitsOf = (text: string) => text.replace(/\D/g, '');
  const hasOtherNumber = (other: string) =>
    lettersOf(other) === lettersOf(name) && digitsOf(other) !== digitsOf(name);
  return suggestName(
    name,
    others.filter((other) => !hasOtherNumber(other)),
  );
}

/** Hosts follow a group by its name, so a slip in that name would close the ports of all of them. */
function misspelledGroupViolation(
  name: string,
  fleet: Fleet,
  previous: Inventory,
): string | undefined {
  const applied = previous.Groups.map(([group]) => group);
  if (applied.includes(name)) return undefined;
  const dropped = applied.filter((old) => !fleet.groups.some((group) => group.name.text === old));
  const help = suggestUnlessNumbered(name, dropped);
  if (help === '') return undefined;
  return `the applied file has no group ${quoteName(name)}.${help} To rename a group, keep an empty block with its old name for one run`;
}

/** Any new name may be a new site. It is taken for a mistake if the file lacks a site that is spelled almost so. */
function misspelledSiteViolation(name: string, unlisted: readonly string[]): string | undefined {
  const help = suggestUnlessNumbered(name, unlisted);
  if (help === '') return undefined;
  const invite = inSentence(mobius('federation invite', { untrusted: true }, name));
  return `there is no site ${quoteName(name)}.${help} If it is a new one, first run ${invite}`;
}

/** What is probably not meant, although the file can be applied. `index` has the planned state. */
export function listWarnings(
  source: FleetSource,
  live: LiveFleet,
  previous: Inventory,
  index: AccessIndex,
): readonly string[] {
  const { fleet } = source;
  const left = previous.Sites.filter((site) => !fleet.sites.has(site) && live.joined.has(site));
  const calls = left.length > 0 ? [...AccessIndex.listCalls(index)] : [];
  const passing = calls.filter(
    (call) => left.includes(call.caller.Peer) && index.judge(call).passes !== 'none',
  );
  const remove = inSentence(mobius('federation remove', {}, blank('SITE')));
  return [
    ...listDoubtfulNames(source, live),
    ...listDoubtfulImports(source, live),
    ...listDoubtfulPrefixes(source, live, previous),
    ...listStrayLists(fleet, live, previous),
    ...summarizeCalls(passing).map(
      ({ who, what }) => `${who} can still call ${what}, by rules that the file does not own.`,
    ),
    ...listForeignShares(fleet, live, previous, [...fleet.suspended, ...left]),
    ...listSuspendedInvitations(fleet, live),
    ...(left.length > 0
      ? [`The file no longer has ${describeSites(left)}. A site stays a member until ${remove}.`]
      : []),
    ...(live.access.Default === 'allow'
      ? ['Calls are allowed by default here, so "allow" alone keeps no caller out.']
      : []),
  ];
}

/** Such an invitation stays, since a stolen site may be coming back with it before its suspension ends. */
function listSuspendedInvitations({ suspended }: Fleet, live: LiveFleet): readonly string[] {
  return [...suspended].flatMap((site) =>
    (live.invited.get(site) ?? []).map(
      (id) =>
        `The suspended site ${site} can still join with its invitation. To prevent that, run ${inSentence(mobius('federation revoke', {}, id))}.`,
    ),
  );
}

/** The lists of groups that neither this file nor the one before has. */
function listStrayLists(
  { groups }: Fleet,
  live: LiveFleet,
  previous: Inventory,
): readonly string[] {
  return [...live.keys].flatMap(([key, { text }]) => {
    const group = findListedGroup(key);
    if (group === undefined || !parsePortList(text)?.length) return [];
    const isOwned =
      groups.some(({ name }) => name.text === group) ||
      findRecorded(previous, objectKey({ kind: 'ports', name: group })) !== undefined;
    if (isOwned) return [];
    const remove = inSentence(mobius('kv delete', {}, key));
    return `The key ${key} has a list of ports, but the file has no group ${group}. Add the group, or run ${remove}.`;
  });
}

/**
 * The ports to a service that its site or peer does not export. The hub does not know what a site exports to
 * other sites, so their ports are doubted only if a known service is spelled almost alike.
 */
function listDoubtfulImports(source: FleetSource, live: LiveFleet): readonly string[] {
  const { groups, hub } = source.fleet;
  return groups.flatMap(({ sites, ports }) =>
    ports.flatMap(({ at, Service, Place }) => {
      const exported = live.imports.get(Place) ?? [];
      const isDeclared = groups.some(({ devices }) =>
        devices.some((one) => one.Service === Service),
      );
      if (isDeclared || exported.length === 0 || exported.includes(Service)) return [];
      const help = suggestName(Service, exported);
      if (help === '' && sites.length > 0) return [];
      const text = `${Place} exports no service ${Service} to ${hub.text} yet.${help}`;
      return describeAtLine(source, { at, text });
    }),
  );
}

/** The new prefixes that are spelled almost like one whose share ends. */
function listDoubtfulPrefixes(
  source: FleetSource,
  live: LiveFleet,
  previous: Inventory,
): readonly string[] {
  const declared = source.fleet.groups.flatMap(({ keys }) => keys);
  const dropped = previous.Objects.flatMap(([key]) => parseObjectKey(key) ?? [])
    .filter(({ kind, name }) => kind === 'share' && !declared.some(({ text }) => text === name))
    .map(({ name }) => name);
  return declared.flatMap(({ at, text: prefix }) => {
    const help = live.shares.has(prefix) ? '' : suggestUnlessNumbered(prefix, dropped);
    return help === ''
      ? []
      : describeAtLine(source, { at, text: `the prefix ${prefix} is new.${help}` });
  });
}

function listForeignShares(
  fleet: Fleet,
  live: LiveFleet,
  previous: Inventory,
  sites: readonly string[],
) {
  const declared = new Set(fleet.groups.flatMap(({ keys }) => keys.map(({ text }) => text)));
  const inventoried = new Set(previous.Objects.map(([key]) => key));
  return [...live.shares].flatMap(([name, to]) => {
    const isOwned =
      name.startsWith(GROUPS_PREFIX) ||
      declared.has(name) ||
      inventoried.has(objectKey({ kind: 'share', name }));
    const served = isOwned ? [] : sites.filter((site) => isFor(forSites({ to }), site));
    if (served.length === 0) return [];
    return `The keys under ${name} still go to ${describeSites(served)}, by a share that the file does not own.`;
  });
}

/** A service may start after its rules are written, so a name that the catalog lacks is no mistake. */
function listDoubtfulNames(source: FleetSource, live: LiveFleet): readonly string[] {
  const { hub, groups, services } = source.fleet;
  const callers = new Set([
    '*',
    ...live.services.map((name) => name.replace(/-sidecar-proxy$/, '')),
    ...groups.flatMap(({ ports }) => ports.map(({ As }) => As)),
  ]);
  const doubts = services.flatMap(({ name, allow }) => [
    ...(live.services.includes(name.text)
      ? []
      : [
          {
            at: name.at,
            text: `no host of ${hub.text} exposes ${name.text} yet.${suggestName(name.text, live.services)}`,
          },
        ]),
    ...allow.flatMap(({ at, name: caller }) => {
      const help = callers.has(caller) ? '' : suggestName(caller, callers);
      return help === '' ? [] : { at, text: `no caller named ${caller} is known.${help}` };
    }),
  ]);
  return doubts.map((doubt) => describeAtLine(source, doubt));
}
