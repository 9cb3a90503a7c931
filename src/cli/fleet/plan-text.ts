/** Shows the plan of `mobius apply`: to people by its effects, and to scripts with all its writes. */

import { listNames } from '../../base/text/name-list.ts';
import { isGrant } from '../../model/fleet/devices.ts';
import { GROUPS_PREFIX } from '../../model/fleet/keys.ts';
import type { JudgedAccess } from '../../model/intention/access.ts';
import { describeEffect, describeSites } from '../../model/intention/access-text.ts';
import { callerText } from '../../model/intention/caller.ts';
import { type DeviceCall, describeDeviceEffect } from './devices.ts';
import type { InvitationFile } from './invitations.ts';
import { describePeople } from './people.ts';
import type { FleetPlan, ObjectChange } from './plan.ts';
import { listReplacedSites } from './writes.ts';

export function describePlan(
  plan: FleetPlan,
  invitations: readonly InvitationFile[],
  usage: readonly string[] = [],
): readonly string[] {
  const { changes, effect } = plan;
  const shares = changes.filter(({ kind }) => kind === 'share');
  const isList = ({ name }: ObjectChange) => name.startsWith(GROUPS_PREFIX);
  const affected = new Set([...effect.gains, ...effect.losses].map(({ service }) => service));
  const silent = changes.filter(
    ({ kind, name }) => (kind === 'intentions' || kind === 'export') && !affected.has(name),
  );
  const invited = describeSites(invitations.map(({ Site }) => Site));
  const revoked = describeSites(plan.uninvited);
  const sections = {
    Calls: [
      ...describeEffect(effect, { linesMax: Number.POSITIVE_INFINITY }),
      ...describeSuspensions(plan),
      ...describeDeviceEffect(plan.devices),
      ...usage,
      ...new Set(
        silent.map(({ name }) => `The rules of ${name} change, but nobody gains or loses it.`),
      ),
    ],
    People: changes.filter(({ kind }) => kind === 'people').flatMap(describePeople),
    Ports: [
      ...changes.filter(({ kind }) => kind === 'ports').flatMap(describePorts),
      ...shares.filter(isList).flatMap(describeMembers),
    ],
    Keys: shares.filter((share) => !isList(share)).flatMap((share) => describeShare(plan, share)),
    Backups: changes.filter(({ kind }) => kind === 'backups').map(describeBackups),
    'Records of calls': changes.filter(({ kind }) => kind === 'calls').map(describeCollection),
    Invitations: [
      ...(invited === '' ? [] : [`New for ${invited}.`]),
      ...(revoked === ''
        ? []
        : [`The open invitation is revoked for ${revoked}, which the file no longer has.`]),
    ],
    'Changed by hand': plan.conflicts,
  };
  const lines = Object.entries(sections).flatMap(([title, own]) =>
    own.length === 0 ? [] : [`${title}:`, ...own.map((line) => `  ${line}`)],
  );
  if (lines.length > 0) return lines;
  return [
    plan.isApplied
      ? 'The hub is as the file says.'
      : 'Only the record of what the file owns changes.',
  ];
}

/** Leaves out the sites that the lines about the hub's services name already. */
function describeSuspensions({ suspensions, effect }: FleetPlan): readonly string[] {
  const named = new Set([...effect.gains, ...effect.losses].map(({ caller }) => caller.Peer));
  return suspensions
    .filter(({ site }) => !named.has(site))
    .map(({ site, begins }) =>
      begins
        ? `${site} is suspended, and loses its calls to other places.`
        : `${site} is no longer suspended, and gains what other places allow it.`,
    );
}

function describePorts({ name, added, removed }: ObjectChange): readonly string[] {
  if (added.length + removed.length === 0)
    return [`The group ${name} gets an empty list of ports.`];
  return [
    ...removed.filter((item) => !isGrant(item)).map((port) => `The group ${name} closes ${port}.`),
    ...added.filter((item) => !isGrant(item)).map((port) => `The group ${name} opens ${port}.`),
  ];
}

function describeBackups({ name, before, after: [recipient] }: ObjectChange): string {
  if (recipient === undefined)
    return `The group ${name} sends no more backups. Those at the hub stay.`;
  return before.length === 0
    ? `The group ${name} keeps its backups at the hub, encrypted to ${recipient}.`
    : `The group ${name} encrypts its new backups to ${recipient}. Earlier ones need the former key.`;
}

function describeCollection({ name, after }: ObjectChange): string {
  return after.length === 0
    ? `The hub collects no more records from the group ${name}. Its copies stay.`
    : `The hub collects the calls to ${listNames(after)} from the group ${name}.`;
}

function describeMembers({ name, added, removed }: ObjectChange): readonly string[] {
  const group = name.slice(GROUPS_PREFIX.length, -1);
  return [
    added.length > 0 && `The group ${group} gains ${describeSites(added)}.`,
    removed.length > 0 &&
      `The group ${group} loses ${describeSites(removed)}. Its ports stay open there until the follow block is removed.`,
  ].filter((line) => line !== false);
}

function describeShare(plan: FleetPlan, change: ObjectChange): readonly string[] {
  const { name, added, removed } = change;
  const replaced = listReplacedSites(plan, change);
  return [
    removed.length > 0 &&
      `${name} is no longer shared with ${describeSites(removed)}. The keys that are there stay.`,
    added.length > 0 && `${name} is shared with ${describeSites(added)}.`,
    replaced.length > 0 &&
      `That replaces the earlier keys under ${name} in ${describeSites(replaced)}.`,
  ].filter((line) => line !== false);
}

export function toPlanJson({
  effect,
  devices,
  changes,
  uninvited,
  conflicts,
  warnings,
}: FleetPlan) {
  const toCall = ({ caller, service }: JudgedAccess) => ({
    Caller: callerText(caller),
    Service: service,
  });
  const toDeviceCall = ({ caller, service, site }: DeviceCall) => ({
    Caller: caller,
    Service: `${service}.${site}`,
  });
  return {
    Gains: [...effect.gains.map(toCall), ...devices.gains.map(toDeviceCall)],
    Losses: [...effect.losses.map(toCall), ...devices.losses.map(toDeviceCall)],
    Writes: changes.map(({ kind, name, added, removed }) => ({
      Kind: kind,
      Name: name,
      Added: added,
      Removed: removed,
    })),
    Revoked: uninvited,
    Conflicts: conflicts,
    Warnings: warnings,
  };
}
