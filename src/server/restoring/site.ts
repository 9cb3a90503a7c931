/**
 * The steps of `start -restore` that only an untrusted site needs.
 *
 * Without an invitation, a site comes back with the key in its backup, after it has asked its hub
 * whether it still runs. With one, it keeps its data and none of its secrets, since a thief may hold
 * them: the new server founds the site as after any invitation, on a state that has the data.
 */

import { ANONYMOUS_ACCESSOR } from '../../acl/builtin.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { SECOND_MS } from '../../base/time.ts';
import { storedOrdersIn } from '../../federation/backups/records.ts';
import { datacenterOfToken } from '../../federation/joining/access.ts';
import { holderOf } from '../../federation/members/holders.ts';
import { membersIn } from '../../federation/members/records.ts';
import { dialHub, LinkRefused } from '../../federation/sites/handshake.ts';
import { givenAddressIn, type Hub, hubIn, isLinked } from '../../federation/sites/records.ts';
import type { ACLToken } from '../../model/acl/acl.ts';
import { MANAGEMENT_PURPOSE, purposeOf } from '../../model/acl/token-purpose.ts';
import type { LinkRefusal } from '../../model/federation/site.ts';
import { peerings } from '../../state/store/read/peering.ts';
import * as tables from '../../state/store/tables.ts';
import { pause } from '../../world/pause.ts';
import type { World } from '../../world/world.ts';
import { allTokens } from '../joining/access-writes.ts';
import { markDeleted } from '../peering/writes.ts';
import type { RestoreOrder } from './datacenter.ts';
import type { Draft } from './draft.ts';
import { RestoreRefusal } from './refusal.ts';
import { deregisterServers } from './servers.ts';
import { deleteTokens, forgetRows, forgetUnfinished } from './succession.ts';

/** A hub takes a link for alive until it has been silent for some seconds. These rounds outlast that. */
const ROUNDS = 4;
const ROUND_PAUSE_MS = 2 * SECOND_MS;
const NAMED_MAX = 10;

type Network = Pick<World, 'network' | 'clock'>;
type Verdict = LinkRefusal | 'admitted' | 'silent';

/**
 * Refuses if the hub has a link of this site, or no longer accepts its key. Resolves with a sentence for
 * the operator if the hub cannot say, and else with none. Does nothing for other datacenters.
 */
export async function askHub(world: Network, { store }: Draft, order: RestoreOrder) {
  const hub = hubIn(store.view());
  if (hub === null) return [];
  const site = order.place.datacenter;
  const given = [givenAddressIn(store.view()) ?? [], order.keeper?.address ?? []].flat();
  let verdict = await verdictOf(world, site, hub, given);
  for (let round = 1; round < ROUNDS && (verdict === 'busy' || verdict === 'later'); round += 1) {
    await pause(world.clock, ROUND_PAUSE_MS);
    verdict = await verdictOf(world, site, hub, given);
  }
  switch (verdict) {
    case 'admitted':
      return [];
    case 'busy':
      throw new RestoreRefusal(
        `${site} is not lost: it is online at its hub ${hub.name}. Stop all its servers first. If it was stolen, ${newSiteSteps(site, hub.name)}`,
      );
    case 'removed':
    case 'unknown':
      if (order.silence === 'force')
        return [`${hub.name} refuses the key in this backup, so ${site} will get no link`];
      throw new RestoreRefusal(
        `${hub.name} no longer accepts the key in this backup of ${site}. To bring the site back with new secrets, ${newSiteSteps(site, hub.name)}. To restore it without a link, add -force`,
      );
    case 'elsewhere':
    case 'later':
    case 'silent':
      return [`The hub ${hub.name} cannot say whether ${site} still runs`];
  }
}

function newSiteSteps(site: string, hub: string): string {
  const remove = inSentence(mobius('federation remove', { replace: true }, site));
  const invite = inSentence(mobius('federation invite', { untrusted: true }, site));
  return `run ${remove} and ${invite} in ${hub}, and add -join=INVITATION to this command`;
}

/** Dials as the site would, which a hub of any release answers, and closes an admitted link at once. */
async function verdictOf(
  world: Network,
  site: string,
  hub: Hub,
  given: readonly string[],
): Promise<Verdict> {
  const place = hub.places.find(({ datacenter }) => datacenter === hub.name);
  if (place === undefined) return 'silent';
  // One after the other, since the hub would take a second dial for a rival of the first.
  for (const address of new Set([...given.toReversed(), ...place.addresses])) {
    try {
      (await dialHub(world, { site, keyPem: hub.keyPem }, place, address)).refuse('later');
      return 'admitted';
    } catch (error) {
      if (error instanceof LinkRefused) return error.why;
    }
  }
  return 'silent';
}

/**
 * Takes every secret of the former site out of its state: tokens, keys of nodes and backups, the
 * authorities of the agents and of the mesh, and peerings. Resolves with sentences for the operator.
 */
export async function forgetSecrets(draft: Draft, site: string): Promise<readonly string[]> {
  const { store, meta } = draft;
  const notes = renewalNotes(draft, site);
  await deregisterServers(draft);
  await deleteTokens(draft, ({ AccessorID }) => AccessorID !== ANONYMOUS_ACCESSOR);
  for (const peering of ownPeerings(draft)) await markDeleted(draft, peering);
  await forgetUnfinished(draft);
  await forgetRows(draft, 'new-site');
  // No command of the log removes the mesh's authority. Without one, the first leader makes a new one.
  store.apply(meta.Index, (tx) => {
    tx.removeUnder(tables.caRootsTable, '');
    tx.removeUnder(tables.caProviderStatesTable, '');
    tx.removeUnder(tables.caConfigTable, '');
    tx.removeUnder(tables.federationStatesTable, '');
  });
  store.publish();
  return notes;
}

/** The peerings that an operator has established. The peerings over the link have no secret. */
function ownPeerings({ store }: Draft) {
  return peerings(store.view()).result.filter((one) => !isLinked(one) && one.DeletedAt === null);
}

function isOfOperator(token: ACLToken): boolean {
  const isManaged =
    holderOf(token) !== undefined ||
    datacenterOfToken(token) !== undefined ||
    purposeOf(token) === MANAGEMENT_PURPOSE;
  return !isManaged && !token.ExpirationTime && token.AccessorID !== ANONYMOUS_ACCESSOR;
}

function renewalNotes(draft: Draft, site: string): readonly string[] {
  const view = draft.store.view();
  const tokens = allTokens(view).filter(isOfOperator);
  const clients = membersIn(view).filter(({ role }) => role === 'client');
  const about = (names: readonly string[], text: string) => {
    const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
    return names.length === 0 ? [] : [`${text}: ${names.slice(0, NAMED_MAX).join(', ')}${more}`];
  };
  const backUp = (keeper: string) =>
    inSentence(
      mobius('backup to', { datacenter: site, 'recovery-key': blank('NEW_FILE') }, keeper),
    );
  return [
    `${site} has new keys and authorities, and no token of the backup is valid`,
    ...about(
      tokens.map((one) => one.Description || one.AccessorID),
      'Create these tokens again',
    ),
    ...about(
      clients.map(({ name }) => name),
      'Invite these client agents again',
    ),
    ...about(
      ownPeerings(draft).map(({ Name }) => Name),
      'Establish these peerings again',
    ),
    ...storedOrdersIn(view).keepers.map(
      (keeper) => `Its backups need a new recovery key. Run ${backUp(keeper)} in ${keeper}`,
    ),
  ];
}
