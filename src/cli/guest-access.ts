/**
 * Writes and deletes the intentions of a guest, at the hub and in its sites. They name the guest, and a name
 * outlives its holder. So a removal deletes all that allow the name, and an invitation inherits none unasked.
 */

import { textOf } from '../base/errors/text.ts';
import { inSentence, mobius } from '../base/shell/command.ts';
import { listNames } from '../base/text/name-list.ts';
import { printable } from '../base/text/printable.ts';
import { suggestName } from '../config/block-reader.ts';
import { isPlainName } from '../model/catalog/own-sidecar.ts';
import { type Caller, callerOf, callerText, isSameCaller } from '../model/intention/caller.ts';
import { GUEST, personNameViolation } from '../model/people/names.ts';
import { type AgentApi, attempt } from './agent-api.ts';
import { CommandError, UsageError } from './command.ts';
import { findIntention, sentSource } from './commands/intention-names.ts';
import type { Intention } from './intention-fields.ts';
import { look } from './look.ts';

const DESCRIPTION = 'Written by people invite';

/** An intention of a guest. `dc` is the place that stores it. */
interface GuestService {
  readonly caller: Caller;
  readonly destination: string;
  readonly dc: string;
}

/** Throws unless each of `allowed` is a service that exists, and its intention would replace no stricter one. */
export async function findGuestServices(
  api: AgentApi,
  name: string,
  allowed: readonly string[],
): Promise<readonly GuestService[]> {
  const violation = personNameViolation(name);
  if (violation !== undefined) throw new UsageError(`${violation}.`);
  if (allowed.length === 0) return [];
  const { Datacenter: hub } = await api.read('GET /v1/internal/people/hub');
  const datacenters = await api.read('GET /v1/catalog/datacenters');
  const find = async (text: string): Promise<GuestService> => {
    const [destination = '', site, ...rest] = text.toLowerCase().split('.');
    const dc = site ?? hub;
    if (rest.length > 0 || !isPlainName(destination) || !isPlainName(dc))
      throw new UsageError(
        `-allow takes SERVICE or SERVICE.SITE, and not ${JSON.stringify(text)}.`,
      );
    if (site !== undefined && datacenters.includes(site))
      throw new CommandError(
        `${site} is a datacenter, and an intention applies in all of them, so a guest cannot get ${destination} in ${site} alone. ` +
          `To allow ${destination} in every datacenter, write -allow=${destination}.`,
      );
    const places = site === undefined ? [...new Set([hub, ...datacenters])] : [site];
    await requireService(api, destination, places);
    const caller = { Name: GUEST + name, Peer: site === undefined ? '' : hub };
    const there = api.via(dc, (client) => client);
    const old = await findIntention(there, { source: callerText(caller), destination });
    if (old !== undefined && old.Action !== 'allow') {
      const remove = mobius(
        'intention delete',
        { datacenter: dc },
        callerText(caller),
        destination,
      );
      throw new CommandError(
        `${callerText(caller)} has another intention for ${text}. First run ${inSentence(remove)}.`,
      );
    }
    return { caller, destination, dc };
  };
  return Promise.all(allowed.map(find));
}

/** Throws unless one of `places` has the service. A place that fails matters only if no other has it. */
async function requireService(api: AgentApi, service: string, places: readonly string[]) {
  const known: string[] = [];
  const failures: string[] = [];
  for (const dc of places) {
    try {
      const names = Object.keys((await api.read('GET /v1/catalog/services', { dc })) ?? {});
      if (names.some((one) => one.toLowerCase() === service)) return;
      known.push(...names);
    } catch (error) {
      failures.push(`Cannot look for ${service}.${dc}: ${textOf(error)}`);
    }
  }
  if (failures.length > 0) throw new CommandError(failures.map(printable).join('\n'));
  const lacks = places.length === 1 ? `${places[0]} has no` : 'No datacenter has a';
  throw new CommandError(`${lacks} service ${service}.${suggestName(service, known)}`);
}

export function listGuestSites(services: readonly GuestService[]): readonly string[] {
  return services.flatMap(({ caller, dc }) => (caller.Peer === '' ? [] : dc));
}

/**
 * Deletes what earlier invitations of that name have allowed, here and in those sites. Throws if the name may
 * stay allowed to call anything but `wanted`.
 */
export async function disallowFormerGuests(
  api: AgentApi,
  name: string,
  {
    sites,
    wanted,
  }: { readonly sites: readonly string[]; readonly wanted: readonly GuestService[] },
) {
  const { Datacenter: hub } = await api.read('GET /v1/internal/people/hub');
  const isMeant = ({ Description }: Intention): boolean => Description === DESCRIPTION;
  const Name = GUEST + name;
  const { kept, atHub, inSites } = await deleteAllowing(api, { hub, Name, sites, isMeant });
  const failures = [...atHub, ...inSites];
  if (failures.length > 0) {
    const head = `Nobody has the invitation, because it could have the rights of an earlier guest ${name}. Choose another name, or repeat this when these answer:`;
    throw new CommandError([head, ...failures].map(printable).join('\n'));
  }
  const unasked = kept
    .filter((one) => !wanted.some((other) => isSameService(one, other)))
    .map(({ destination, dc }) => (dc === hub ? destination : `${destination}.${dc}`));
  if (unasked.length === 0) return;
  const remove = inSentence(mobius('people remove', {}, Name));
  throw new CommandError(
    `Nobody has the invitation, because intentions allow ${Name} to call ${printable(listNames(unasked))} already. ` +
      `If this guest may do that, add it to -allow. Otherwise first run ${remove}, or choose another name.`,
  );
}

function isSameService(one: GuestService, other: GuestService): boolean {
  return one.dc === other.dc && one.destination.toLowerCase() === other.destination.toLowerCase();
}

export async function allowGuest(api: AgentApi, services: readonly GuestService[], lasts: string) {
  for (const { caller, destination, dc } of services) {
    const values = { dc, source: callerText(caller), destination, for: lasts, export: true };
    const body = JSON.stringify({ Action: 'allow', Description: DESCRIPTION });
    await attempt(`Nobody has the invitation, because ${destination}.${dc} cannot be allowed`, () =>
      api.send('PUT /v1/connect/expiring-intentions', values, body),
    );
  }
}

/**
 * Deletes the intentions that allow a removed guest, and throws if the hub may keep one. A site that does not
 * answer gets only a line in `warning`: the guest has lost all access by then, and some site is always offline.
 */
export async function disallowGuest(api: AgentApi, hub: string, Name: string) {
  const asked = { hub, Name, sites: 'all', isMeant: () => true } as const;
  const { deleted, atHub, inSites } = await deleteAllowing(api, asked);
  if (atHub.length > 0) {
    const head = `${Name} is not logged in at ${hub}, but may still have intentions. Repeat this when that answers:`;
    throw new CommandError([head, ...atHub].map(printable).join('\n'));
  }
  const head = `Intentions for ${Name} may stay until you repeat this. Not checked:`;
  const lines = inSites.length === 0 ? [] : [head, ...inSites];
  return { deleted, warning: lines.map((line) => `${printable(line)}\n`).join('') };
}

interface Allowing {
  readonly hub: string;
  readonly Name: string;
  /** Those that are no longer sites of the hub are left out. */
  readonly sites: readonly string[] | 'all';
  isMeant(intention: Intention): boolean;
}

/** Resolves with the number of deleted intentions, the others that allow the name, and a line for each place that has failed. */
async function deleteAllowing(api: AgentApi, { hub, Name, sites: wanted, isMeant }: Allowing) {
  const seen =
    wanted.length === 0
      ? { found: [] }
      : await look<readonly { Name: string; Hub: string }[]>(api, '/v1/operator/federation/sites');
  const sites = ('found' in seen ? (seen.found ?? []) : []).filter(
    (site) => site.Hub === hub && (wanted === 'all' || wanted.includes(site.Name)),
  );
  const places = [{ dc: hub, Peer: '' }, ...sites.map((site) => ({ dc: site.Name, Peer: hub }))];
  const atHub: string[] = [];
  const inSites = 'unknown' in seen ? [`the sites: ${seen.unknown}`] : [];
  const kept: GuestService[] = [];
  let deleted = 0;
  const disallow = async ({ dc, Peer }: (typeof places)[number]): Promise<void> => {
    const filter = `SourceName == ${JSON.stringify(Name)}`;
    const body = await api.send('GET /v1/connect/intentions', { dc, filter });
    const all: readonly Intention[] = JSON.parse(body.toString('utf8'));
    const caller = { Name, Peer };
    for (const one of all) {
      if (!isSameCaller(callerOf(one), caller) || one.Action === 'deny') continue;
      const [source, destination] = [sentSource(callerText(caller)), one.DestinationName];
      if (isMeant(one)) {
        await api.send('DELETE /v1/connect/intentions/exact', { dc, source, destination });
        deleted += 1;
      } else kept.push({ caller, destination, dc });
    }
  };
  await Promise.all(
    places.map((one) =>
      disallow(one).catch((error: unknown) =>
        (one.dc === hub ? atHub : inSites).push(`${one.dc}: ${textOf(error)}`),
      ),
    ),
  );
  return { deleted, kept, atHub, inSites: inSites.sort() };
}
