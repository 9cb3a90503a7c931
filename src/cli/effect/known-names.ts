/**
 * Searches the names that a denial uses. Intentions apply in all datacenters, so a name may be in any of
 * their catalogs. The near lists are read first, and a name that exists usually needs no other.
 */

import { ACL_DISABLED } from '../../acl/errors.ts';
import { SECOND_MS } from '../../base/time.ts';
import { type Caller, callerOf } from '../../model/intention/caller.ts';
import type { Intention } from '../intention-fields.ts';
import { type Look, look, partOf } from '../look.ts';
import type { Exports } from '../peer-intentions.ts';
import { untrustedSites } from '../untrusted-sites.ts';
import type { AgentReader } from './foresight.ts';

/** The longest that a place which does not answer delays a denial, for each round of reads. */
const READ_MS = 2 * SECOND_MS;
const SIDECAR = /-sidecar-proxy$/;

export interface Names {
  readonly isFound: boolean;
  /** The names that were seen, for a suggestion. */
  readonly others: readonly string[];
  /** Why a list that may have the name was not read. */
  readonly unread: string | undefined;
}

export interface Known {
  readonly api: AgentReader;
  /** The intentions that allow something. */
  readonly allowed: readonly Intention[];
  /** Why they are not known. */
  readonly unread: string | undefined;
}

type List = Look<readonly string[]>;
type Round = () => Promise<readonly List[]>;

/** A caller without a place is also found in a site: `reviewDenial` then says that it stays allowed. */
export function searchCaller({ api, allowed, unread }: Known, caller: Caller): Promise<Names> {
  const named = allowed
    .map(callerOf)
    .filter(({ Peer }) => caller.Peer === '' || Peer === caller.Peer)
    .map(({ Name }) => Name);
  const catalogs: readonly Round[] =
    caller.Peer === ''
      ? inFederation(api, (dc) => readCatalog(api, dc, caller.Name))
      : [async () => [await readCatalog(api, caller.Peer, caller.Name)]];
  return search((name) => name === caller.Name, [listed(named, unread), ...catalogs]);
}

/** The intentions of a service are found in any letter case. */
export function searchService({ api, allowed, unread }: Known, service: string): Promise<Names> {
  const named = allowed.map(({ DestinationName }) => DestinationName);
  return search(
    (name) => name.toLowerCase() === service.toLowerCase(),
    [listed(named, unread), ...inFederation(api, (dc) => readCatalog(api, dc, service))],
  );
}

export function searchPlace({ api, allowed, unread }: Known, place: string): Promise<Names> {
  const sites: Round = async () => {
    const seen = await untrustedSites(api, READ_MS);
    return ['names' in seen ? { found: seen.names } : { unknown: 'the sites cannot be listed' }];
  };
  const peers: Round = async () => {
    const seen = await read<readonly { Name: string }[]>(api, '/v1/peerings', undefined);
    return [partOf(seen, (all) => all.map(({ Name }) => Name))];
  };
  // An agent lists only the peers of its own datacenter. Those of another can call only by an export.
  const readConsumers = async (dc: string | undefined) =>
    partOf(await read<Exports>(api, '/v1/config/exported-services/default', dc), ({ Services }) =>
      (Services ?? [])
        .flatMap(({ Consumers }) => Consumers ?? [])
        .flatMap(({ Peer }) => Peer ?? []),
    );
  const named = allowed.map((one) => callerOf(one).Peer);
  return search(
    (name) => name === place,
    [listed(named, unread), sites, peers, ...inFederation(api, readConsumers)],
  );
}

function listed(names: readonly string[], unread: string | undefined): Round {
  return async () => [unread === undefined ? { found: names } : { unknown: unread }];
}

async function search(fits: (name: string) => boolean, rounds: readonly Round[]): Promise<Names> {
  const others = new Set<string>();
  let unread: string | undefined;
  for (const round of rounds) {
    for (const list of await round()) {
      if ('unknown' in list) unread ??= list.unknown;
      else if (list.found?.some(fits)) return { isFound: true, others: [], unread: undefined };
      else for (const name of list.found ?? []) others.add(name);
    }
  }
  return { isFound: false, others: [...others].filter((name) => !/^\*?$/.test(name)), unread };
}

/** The asked datacenter, and then all of its federation. An untrusted site has no other. */
function inFederation(
  api: AgentReader,
  readIn: (dc: string | undefined) => Promise<List>,
): readonly Round[] {
  const everywhere: Round = async () => {
    const all = await read<readonly string[]>(api, '/v1/catalog/datacenters', undefined);
    if ('unknown' in all) return [all];
    const names = all.found ?? [];
    const isSite = api.datacenter !== undefined && !names.includes(api.datacenter);
    return isSite || names.length === 1 ? [] : Promise.all(names.map(readIn));
  };
  return [async () => [await readIn(api.datacenter)], everywhere];
}

/** A caller of `reach` is in the catalog only by its sidecar. The list lacks what the token may not read. */
async function readCatalog(api: AgentReader, dc: string | undefined, name: string): Promise<List> {
  const seen = await read<object>(api, '/v1/catalog/services', dc);
  const names = partOf(seen, (all) => Object.keys(all).map((one) => one.replace(SIDECAR, '')));
  if ('unknown' in names || names.found?.includes(name) || !api.mayBeFiltered()) return names;
  const asked = [name, `${name}-sidecar-proxy`].map((Segment) => ({
    Resource: 'service',
    Segment,
    Access: 'read',
  }));
  const rights = await look<readonly { Allow: boolean }[]>(api, '/v1/internal/acl/authorize', {
    query: { dc },
    body: JSON.stringify(asked),
    timeoutMs: READ_MS,
  });
  if ('unknown' in rights) return rights.unknown.includes(ACL_DISABLED) ? names : rights;
  const isHidden = rights.found?.some(({ Allow }) => !Allow);
  return isHidden ? { unknown: `the token may not read ${name} and its sidecar` } : names;
}

async function read<Value>(api: AgentReader, path: string, dc: string | undefined) {
  const seen = await look<Value>(api, path, { query: { dc }, timeoutMs: READ_MS });
  return 'unknown' in seen && dc !== undefined ? { unknown: `${dc}: ${seen.unknown}` } : seen;
}
