/**
 * Admits an untrusted site, and removes it. Either changes one entry among the shared secrets of the
 * federation. Nothing else is made for a site: no token, no policy, and no trust in its authority.
 */

import { inSentence, mobius } from '../../base/shell/command.ts';
import { listNames } from '../../base/text/name-list.ts';
import { charterIn } from '../../federation/charter/charter.ts';
import { JoinRefusal } from '../../federation/joining/invitation.ts';
import { CONFLICTS } from '../../federation/joining/options.ts';
import { readInventory } from '../../federation/sites/fleet.ts';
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
import { peeringByName } from '../../state/store/read/peering.ts';
import type { StoreReader } from '../../state/store/view.ts';
import type { ChangesSecrets } from '../secrets/changes.ts';
import { covers, sharesFor } from '../shares/records.ts';
import { endGrants, type GrantsDeps, listGrants } from '../withdrawals/grants/removed-sites.ts';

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
    const remove = inSentence(mobius('federation remove', { replace: true }, name));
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
  const remove = inSentence(mobius('federation remove', { replace: true }, datacenter));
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

interface RemovalDeps extends GrantsDeps, ChangesSecrets {
  /** Gives the shared secrets to the leader of another datacenter. Rejects if that does not answer. */
  readonly tell: (datacenter: string) => Promise<unknown>;
}

/** Plans the removal of a site on the leader of the primary, and carries it out unless `Plan` is set. */
export async function removeSite(deps: RemovalDeps, { Name, Plan, Replace }: ChangeRequest) {
  const site = siteNamed(deps.store.view(), Name);
  if (site === undefined) throw new RpcError(`there is no site ${JSON.stringify(Name)}`);
  const { name, hub, key } = site;
  const isHub = hub === deps.datacenter;
  const shares = isHub ? sharesFor(deps.store.view(), name) : [];
  const prefixesOf = (all: typeof shares) => all.map(({ prefix }) => prefix).join(', ');
  // Only the hub has its shares, and the plan must not depend on its answer.
  const keys = `${name} keeps the keys that it has got${isHub ? `: ${prefixesOf(shares)}` : ''}. If one of them holds a password or the like, change that.`;
  const byPattern = shares.filter(({ to }) =>
    covers(deps.store.view(), { to: to.filter((one) => one !== name) }, name),
  );
  const patterns = `A new site of that name would get these keys, which are shared by a pattern: ${prefixesOf(byPattern)}. "mobius kv unshare" ends a share.`;
  const isInFile = readInventory(deps.store.view())?.Sites.includes(name) === true;
  const inFile = `The fleet's file has ${name}. Take it out, or the next "mobius apply" grants that name its access again.`;
  const grants = Replace ? [] : listGrants(deps, name);
  const ending = `The intentions, exports and shares for ${name} are deleted, also in other sites${grants.length > 0 ? `. Here these are ${listNames(grants)}` : ''}. To keep them for a successor of that name, add -replace.`;
  const staying = `The intentions, exports and shares for ${name} stay, and apply to the next site of that name.`;
  const promote = inSentence(mobius('federation promote', {}, hub));
  const noReturn = `A new invitation would give ${name} the hub ${deps.datacenter}, which is the primary now, and not ${hub}. To bring it back to ${hub}, as with a new computer, you must first run ${promote}.`;
  const plan = ChangePlan.of({
    ...{ Primary: deps.datacenter, RunsIn: deps.datacenter, IsSite: true },
    Steps: [
      `${hub} closes the link of the untrusted site ${name}, and refuses its key from then on.`,
      `${hub} forgets the services and the certificate authority of ${name}.`,
      Replace ? staying : ending,
      `${hub} keeps the backups that it has of ${name}. To bring the site back with its data and new secrets, invite it again, and give "mobius start" both -join and -restore.`,
    ],
    Warnings: [
      (shares.length > 0 || !isHub) && keys,
      !Replace && byPattern.length > 0 && patterns,
      !Replace && isInFile && inFile,
      !isHub && noReturn,
    ].filter((one) => one !== false),
  });
  if (Plan) return plan;
  await deps.changeSecrets('set-site', { name, hub, key, removed: true });
  deps.log.info('a site was removed', { site: name });
  if (!Replace) await endGrants(deps, name);
  if (isHub) return plan;
  const Progress = ChangeProgress.of({ Name: name, Phase: 'spreading', Unanswered: [hub] });
  return deps.tell(hub).then(
    () => plan,
    () => ({ ...plan, Progress }),
  );
}
