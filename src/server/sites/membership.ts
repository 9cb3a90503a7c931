/**
 * Admits an untrusted site, and removes it. Either changes one entry among the shared secrets of the
 * federation. Nothing else is made for a site: no token, no policy, and no trust in its authority.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { JoinRefusal } from '../../federation/joining/invitation.ts';
import { CONFLICTS } from '../../federation/joining/options.ts';
import {
  hubIn,
  isLinked,
  listMovedSites,
  siteNamed,
  sitesIn,
} from '../../federation/sites/records.ts';
import {
  ChangePlan,
  ChangeProgress,
  type ChangeRequest,
} from '../../model/federation/federation-change.ts';
import { RpcError } from '../../rpc/method.ts';
import { exportedNames } from '../../state/store/read/exports.ts';
import { peeringByName } from '../../state/store/read/peering.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { Needs } from '../endpoints/deps.ts';
import type { ChangesSecrets } from '../secrets/changes.ts';
import { sharesFor } from '../shares/records.ts';

/** All sites are in one row, which every server of the federation keeps in a file too. */
const SITES_MAX = 1_000;

/** Why a new datacenter or site cannot have this name because of the sites; `undefined` if it can. */
export function siteObstacle(
  reader: StoreReader,
  kind: 'datacenter' | 'site',
  name: string,
): string | undefined {
  const hub = hubIn(reader);
  if (hub !== null)
    return `this is an untrusted site, which cannot invite one: run this in ${hub.name}`;
  if (siteNamed(reader, name)?.removed === false) {
    const remove = inSentence(mobius('federation remove', {}, name));
    return `${CONFLICTS.site} ${name}. To replace it, run ${remove} first`;
  }
  if (kind === 'datacenter') return undefined;
  // The backups that are kept for the removed datacenter would become those of the site.
  if (charterIn(reader).Removed.includes(name)) {
    return `${CONFLICTS.former} ${name}: choose another name for the site`;
  }
  const peering = peeringByName(reader, name);
  if (peering !== undefined && !isLinked(peering)) {
    return `${CONFLICTS.peering} ${name}: choose another name for the site`;
  }
  const isFull = sitesIn(reader).length >= SITES_MAX;
  return isFull ? `${SITES_MAX} ${CONFLICTS.sitesFull}: remove one first` : undefined;
}

/** Whether a site has joined with this key already. Throws if it was removed since. */
export function hasJoined(reader: StoreReader, name: string, key: string): boolean {
  const site = siteNamed(reader, name);
  if (site?.key !== key) return false;
  if (!site.removed) return true;
  throw new JoinRefusal('this host has the key of a removed site: use an empty directory');
}

/** For the plans of `expel` and `rotate` in a site, neither of which ends its key. Empty elsewhere. */
export function siteKeyLines(reader: StoreReader, datacenter: string): readonly string[] {
  const hub = hubIn(reader)?.name;
  if (hub === undefined) return [];
  const remove = inSentence(mobius('federation remove', {}, datacenter));
  return [
    `The key of the site ${datacenter}, with which a copy of one of its servers can take its place at ${hub}. No rotation replaces it: if a server was stolen, run ${remove} in ${hub}, and invite the site again.`,
  ];
}

/**
 * Must precede the admission of a removed datacenter. That would otherwise be the hub again of sites
 * which have moved to the primary, and have forgotten its addresses and its certificate authority.
 */
export async function keepMovedSites(
  { changeSecrets }: ChangesSecrets,
  reader: StoreReader,
  formerHub: string,
): Promise<void> {
  if (listMovedSites(reader, formerHub).length > 0)
    await changeSecrets('keep-moved-sites', { formerHub });
}

interface RemovalDeps extends Needs<'store' | 'log' | 'datacenter'>, ChangesSecrets {
  /** Gives the shared secrets to the leader of another datacenter. Rejects if that does not answer. */
  readonly tell: (datacenter: string) => Promise<unknown>;
}

/** Plans the removal of a site on the leader of the primary, and carries it out unless `Plan` is set. */
export async function removeSite(deps: RemovalDeps, { Name, Plan }: ChangeRequest) {
  const site = siteNamed(deps.store.view(), Name);
  if (site === undefined) throw new RpcError(`there is no site ${JSON.stringify(Name)}`);
  const { name, hub, key } = site;
  const isHub = hub === deps.datacenter;
  const exported = isHub ? exportedNames(deps.store.view(), name).result : [];
  const deletion = inSentence(mobius('intention delete', {}, `CALLER@${name}`, 'SERVICE'));
  const stays = `The exports and intentions for ${name} stay, and would apply to a new site of that name: ${exported.join(', ')}. ${deletion} takes a permission away.`;
  const prefixes = isHub ? sharesFor(deps.store.view(), name) : [];
  const shared = `${name} keeps the keys that it has got, and a new site of that name would get them too: ${prefixes.map(({ prefix }) => prefix).join(', ')}. If one of them holds a password or the like, change that. "mobius kv unshare" ends a share.`;
  // Only the hub has its exports and shares, and the plan must not depend on its answer.
  const atHub = `${name} keeps the keys that it has got: if one holds a password or the like, change that. Its shares, exports and intentions stay, and would apply to a new site of that name. In ${hub}, "mobius kv shares", "mobius services exported-services" and "mobius intention list" show them.`;
  const promote = inSentence(mobius('federation promote', {}, hub));
  const noReturn = `A new invitation would give ${name} the hub ${deps.datacenter}, which is the primary now, and not ${hub}. To bring it back to ${hub}, as with a new computer, you must first run ${promote}.`;
  const plan = ChangePlan.of({
    ...{ Primary: deps.datacenter, RunsIn: deps.datacenter, IsSite: true },
    Steps: [
      `${hub} closes the link of the untrusted site ${name}, and refuses its key from then on.`,
      `${hub} forgets the services and the certificate authority of ${name}.`,
      `${hub} keeps the backups that it has of ${name}. To bring the site back with its data and new secrets, invite it again, and give "mobius start" both -join and -restore.`,
    ],
    Warnings: [
      exported.length > 0 && stays,
      prefixes.length > 0 && shared,
      !isHub && atHub,
      !isHub && noReturn,
    ].filter((one) => one !== false),
  });
  if (Plan) return plan;
  await deps.changeSecrets('set-site', { name, hub, key, removed: true });
  deps.log.info('a site was removed', { site: name });
  if (isHub) return plan;
  const Progress = ChangeProgress.of({ Name: name, Phase: 'spreading', Unanswered: [hub] });
  return deps.tell(hub).then(
    () => plan,
    () => ({ ...plan, Progress }),
  );
}
