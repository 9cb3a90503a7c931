/**
 * Protects intentions that name a cluster peer from old versions of Consul. Before 1.13, Consul
 * drops `Peer` from the source of an intention, and so would grant its access to the local service
 * of the same name.
 */

import { Memo } from '../../base/memoize.ts';
import type { Warning } from '../../federation/status/warnings.ts';
import { warning } from '../../federation/status/warnings.ts';
import type { Member } from '../../model/cluster/member.ts';
import type { ConfigEntryRow } from '../../model/config-entry/config-entry.ts';
import { decodedEntryBody } from '../../model/config-entry/decoded.ts';
import { ServiceIntentions } from '../../model/intention/intention.ts';
import { RpcError } from '../../rpc/method.ts';
import { configEntries, SERVICE_INTENTIONS } from '../../state/store/index.ts';
import type { StoreView } from '../../state/store/view.ts';
import { encode } from '../../wire/msgpack/schema.ts';

const BEFORE_PEERS = /^(0\.|1\.(\d|1[0-2])\.)/;
/**
 * Matches the builds 1.13 and 1.14 of Consul. They know cluster peers, although they replicate the
 * same kinds of config entries as 1.11 and 1.12, which do not.
 */
const FIRST_WITH_PEERS = /^1\.1[34]\./;
const NAMED_MAX = 10;

const NAMES_PEER = new WeakMap<Uint8Array, boolean>();
const NAMING_PEERS = new Memo<StoreView, readonly ConfigEntryRow[]>();

export function hasPeerSource({ Kind, body }: ConfigEntryRow): boolean {
  if (Kind !== SERVICE_INTENTIONS) return false;
  const namesPeer =
    NAMES_PEER.get(body) ??
    (decodedEntryBody(ServiceIntentions, body).Sources ?? []).some(({ Peer }) => Peer !== '');
  NAMES_PEER.set(body, namesPeer);
  return namesPeer;
}

/**
 * Names a member that would misread an intention with a peer; `null` if there is none. Client
 * agents count too, because they decide for their proxies.
 */
export function misreadingViolation(members: Iterable<Member>): string | null {
  const names = [...members]
    .filter(({ status, tags }) => status !== 'left' && BEFORE_PEERS.test(tags['build'] ?? ''))
    .map(({ name }) => name)
    .sort();
  if (names.length === 0) return null;
  const named = names.slice(0, NAMED_MAX).join(', ') + (names.length > NAMED_MAX ? ', …' : '');
  return `these agents would apply an intention with Peer to the local service of that name: ${named}`;
}

/** Warns of old members that have joined after an intention with a peer was written. */
export function misreadingWarnings(
  reader: StoreView,
  members: () => Iterable<Member>,
): readonly Warning[] {
  // This runs every second, so the members of a large pool are visited only if an intention names a
  // peer.
  const [entry] = NAMING_PEERS.from(reader, '', () =>
    configEntries(reader, SERVICE_INTENTIONS).result.filter(hasPeerSource),
  );
  const violation = entry === undefined ? null : misreadingViolation(members());
  if (entry === undefined || violation === null) return [];
  return [warning('peering.older-agents', { service: entry.Name, violation })];
}

/**
 * Whether the secondary that replicates config entries knows peers. Consul 1.11 to 1.14 send the
 * same request, so the versions in the WAN pool must tell. Throws an `RpcError` if they do not, and
 * either answer could allow too much.
 */
function isAskedWithPeers(entries: readonly ConfigEntryRow[], wan: Iterable<Member>): boolean {
  const members = [...wan].filter(({ status }) => status !== 'left');
  const violation = misreadingViolation(members);
  const hasLater = members.some(({ tags }) => FIRST_WITH_PEERS.test(tags['build'] ?? ''));
  if (violation === null) {
    if (hasLater) return true;
    throw new RpcError('intentions name a peer, and the WAN pool does not show your version yet');
  }
  if (!hasLater || !entries.some(limitsPeer)) return false;
  throw new RpcError(`${violation}. Upgrade or remove them first`);
}

function limitsPeer({ Kind, body }: ConfigEntryRow): boolean {
  const sources =
    Kind === SERVICE_INTENTIONS ? decodedEntryBody(ServiceIntentions, body).Sources : null;
  return (sources ?? []).some(({ Peer, Action }) => Peer !== '' && Action !== 'allow');
}

/**
 * Returns the config entries to replicate to a secondary that asks for these `kinds`. If the kinds
 * show that it is too old to know cluster peers, sources with a peer are removed from intentions.
 */
export function entriesFor(
  kinds: ReadonlySet<string>,
  entries: readonly ConfigEntryRow[],
  wan: Iterable<Member>,
): readonly ConfigEntryRow[] {
  if (kinds.has('api-gateway') || !entries.some(hasPeerSource)) return entries;
  if (kinds.has('exported-services') && isAskedWithPeers(entries, wan)) return entries;
  return entries.flatMap((row) => {
    if (!hasPeerSource(row)) return [row];
    const entry = decodedEntryBody(ServiceIntentions, row.body);
    const Sources = (entry.Sources ?? []).filter(({ Peer }) => Peer === '');
    const body = encode(ServiceIntentions, { ...entry, Sources });
    return Sources.length === 0 ? [] : [{ ...row, body }];
  });
}
