/** What the `intention` commands do for a caller in a peer or an untrusted site alone. */

import { describeUnchecked } from '../base/look.ts';
import { inSentence, mobius } from '../base/shell/command.ts';
import { printable } from '../base/text/printable.ts';
import { listed } from '../federation/problems/words.ts';
import { INVENTORY_KEY, type Inventory, parseInventory } from '../model/fleet/keys.ts';
import { listSuspended } from '../model/fleet/suspensions.ts';
import { type Caller, callerText, isSameCaller } from '../model/intention/caller.ts';
import type { AgentApi } from './agent-api.ts';
import { changeConfigEntry } from './config-entry-change.ts';
import { type Look, look } from './look.ts';

interface Entry {
  readonly Sources?: readonly { readonly Name: string; readonly Peer?: string }[];
}

export interface Exports {
  readonly Services?: readonly {
    readonly Name: string;
    readonly Consumers?: readonly { readonly Peer?: string }[];
  }[];
}

/**
 * A line for the operator if the service is not exported to the caller's place, or if that place is
 * mistyped. Empty if it is exported.
 */
export async function unexportedNote(api: AgentApi, caller: Caller, service: string) {
  if (caller.Peer === '') return '';
  const exports = await look<Exports>(api, '/v1/config/exported-services/default');
  if ('unknown' in exports) {
    return `${describeUnchecked(`whether ${service} is exported to ${caller.Peer}`, exports.unknown)}\n`;
  }
  const isExported = exports.found?.Services?.some(
    ({ Name, Consumers = [] }) =>
      (service === '*' || [service, '*'].includes(Name)) &&
      Consumers.some(({ Peer }) => Peer === caller.Peer),
  );
  if (isExported) return '';
  const seen = await look<readonly { readonly Name: string }[]>(api, '/v1/peerings');
  const places = ('found' in seen ? (seen.found ?? []) : []).map(({ Name }) => Name);
  if (places.length > 0 && !places.includes(caller.Peer) && !(await isInvited(api, caller.Peer))) {
    return `This datacenter has no site or peer named ${caller.Peer}, so no call to it comes from ${callerText(caller)}. It has ${printable(listed(places))}.\n`;
  }
  const command = mobius('services export', {
    datacenter: api.datacenter,
    name: service,
    'consumer-peers': caller.Peer,
  });
  return `This datacenter does not export ${service} to ${caller.Peer}, so ${callerText(caller)} cannot call it here, whatever the intentions say. To export it, run ${inSentence(command)}.\n`;
}

/** Finds a line for the operator if the fleet's file suspends the caller's site. */
async function lookAtSuspension(api: AgentApi, caller: Caller): Promise<Look<string>> {
  if (caller.Peer === '') return { found: undefined };
  const asked = { query: { raw: true }, parse: parseInventory };
  const seen = await look<Inventory>(api, `/v1/kv/${INVENTORY_KEY}`, asked);
  if ('unknown' in seen) return seen;
  const isSuspended = seen.found !== undefined && listSuspended(seen.found).includes(caller.Peer);
  const note = `The fleet's file suspends ${caller.Peer}, so ${callerText(caller)} cannot call here, whatever the intentions say.\n`;
  return { found: isSuspended ? note : undefined };
}

/** The reason for a denial, if it is a suspension. The denial is true even where that cannot be read. */
export async function suspendedNote(api: AgentApi, caller: Caller): Promise<string> {
  const seen = await lookAtSuspension(api, caller);
  return ('found' in seen && seen.found) || '';
}

/** A line for the operator if no intention can let the caller in. An export would not end a suspension. */
export async function shutOutNote(api: AgentApi, caller: Caller, service: string): Promise<string> {
  const seen = await lookAtSuspension(api, caller);
  if ('found' in seen) return seen.found ?? unexportedNote(api, caller, service);
  const unchecked = describeUnchecked(`whether ${caller.Peer} is suspended`, seen.unknown);
  return `${unchecked}\n${await unexportedNote(api, caller, service)}`;
}

async function isInvited(api: AgentApi, site: string): Promise<boolean> {
  type Invitations = readonly Readonly<Record<'Kind' | 'Name' | 'State', string>>[];
  const seen = await look<Invitations>(api, '/v1/operator/federation/invitations');
  return (
    'found' in seen &&
    !!seen.found?.some(
      ({ Kind, Name, State }) => Kind === 'site' && Name === site && State === 'open',
    )
  );
}

/**
 * Changes the config entry, which works with agents of Consul too. Resolves to `false` if there is no
 * such intention.
 */
export function deletePeerIntention(
  api: AgentApi,
  caller: Caller,
  destination: string,
): Promise<boolean> {
  const named = { kind: 'service-intentions', name: destination };
  return changeConfigEntry<Entry>(api, named, (stored) => {
    const before = stored?.Sources ?? [];
    const Sources = before.filter((one) => !isSameCaller(one, caller));
    if (Sources.length === before.length) return 'keep';
    // An entry must have a source.
    return Sources.length === 0 ? 'delete' : { ...stored, Sources };
  });
}
