/**
 * Carries out `federation accept-revert`, with which an operator gives up the changes that a
 * datacenter or site has lost. It runs on the leader of the place that has gone back.
 *
 * The consent is one write to the lineage of that place. Every later stamp carries its time, so all
 * neighbours follow, also those that are offline now.
 */

import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { remedyText } from '../../base/shell/remedy.ts';
import { readLostChanges } from '../../federation/lineage/records.ts';
import { readChosenAtMs } from '../../federation/lineage/stamp.ts';
import {
  describeHostGap,
  describeLostChanges,
  isSuspicion,
} from '../../federation/lineage/warnings.ts';
import { fieldOf } from '../../federation/problems/declaration.ts';
import { hubIn } from '../../federation/sites/records.ts';
import type { Warning, Warnings } from '../../federation/status/warnings.ts';
import { ChangePlan, type ChangeRequest } from '../../model/federation/federation-change.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import { sharesIn } from '../shares/records.ts';
import { compareWith } from './compare.ts';
import { isNeighbour, type RoundDeps } from './rounds.ts';

interface ConsentDeps extends RoundDeps {
  readonly warnings: Pick<Warnings, 'of'>;
}

/**
 * Returns what would be given up, and records the consent unless only the plan is asked for. If no
 * neighbour misses anything, the plan has no steps and nothing is written.
 */
export async function acceptRevert(
  deps: ConsentDeps,
  { Plan }: ChangeRequest,
  signal: AbortSignal,
): Promise<ChangePlan> {
  const { datacenter, store, role, log } = deps;
  const unchecked = [...(await askAllNeighbours(deps, signal)), ...listSuspicions(deps)];
  const names = { Primary: role.primaryDatacenter, RunsIn: datacenter };
  const gap = readLostChanges(store.view(), datacenter);
  const revert =
    describeRefusal(deps) ?? (gap && describeLostChanges(store.view(), datacenter, gap));
  if (revert === undefined) return ChangePlan.of({ ...names, Warnings: unchecked });
  const { cause } = revert;
  const Warnings = [cause, ...listUndoneRemovals(deps), ...unchecked];
  const plan = ChangePlan.of({ ...names, Steps: listLosses(deps), Warnings });
  if (Plan) return plan;
  await deps.changeCharter('choose-history', {});
  await deps.host?.takeOver(readChosenAtMs(store.view(), datacenter));
  log.warn('an operator has given up the changes that this place lacks', { cause });
  return plan;
}

/** The warning of a spoke's host while its tunnel is refused because it has gone back. */
export function describeRefusal({ host, datacenter }: RoundDeps): Warning | undefined {
  const gap = host?.readGap();
  return gap && describeHostGap({ datacenter, place: datacenter, witness: 'its hub' }, gap);
}

/**
 * The warnings that only suspect a revert. A consent does not end them, so the plan repeats each
 * with its own remedy.
 */
function listSuspicions({ warnings, datacenter }: ConsentDeps): readonly string[] {
  return warnings
    .of('leader')
    .filter((one) => isSuspicion(one) && fieldOf(one, 'place') === datacenter)
    .map(({ cause, remedy }) => `${cause} ${remedyText(remedy)}`);
}

/**
 * Compares with every neighbour now, so that the plan also has losses that no round has found yet.
 * Resolves with a sentence for each neighbour that could not be asked.
 */
async function askAllNeighbours(deps: RoundDeps, signal: AbortSignal): Promise<readonly string[]> {
  if (!deps.isEnabled()) {
    const reason = `${deps.datacenter} has not joined its primary, or has servers of Consul`;
    return [describeUnchecked('what the neighbours have seen', reason)];
  }
  const neighbours = deps.listPlaces().filter((place) => isNeighbour(deps, place));
  const sentences = neighbours.map(async (place) => {
    const question = `what ${place.name} has seen`;
    if (deps.findLink(place) === undefined) return describeUnchecked(question, 'it is offline');
    try {
      await compareWith(deps, place.name, signal);
      return '';
    } catch (error) {
      const isOlder = isUnknownMethod(textOf(error));
      return describeUnchecked(question, isOlder ? 'it keeps no lineage' : textOf(error));
    }
  });
  return (await Promise.all(sentences)).filter(Boolean);
}

/** What the neighbours delete once they follow the present history. */
function listLosses({ datacenter, store, role, listPlaces }: RoundDeps): readonly string[] {
  const ofShares = sharesIn(store.view()).map(({ prefix, to }) => {
    const save = inSentence(mobius('kv export', {}, prefix));
    return `The replicas of ${JSON.stringify(prefix)} in ${to.join(', ')} lose their later keys and values. To save them, first run ${save} there.`;
  });
  const hasSecondaries =
    role.primaryDatacenter === datacenter &&
    listPlaces().some(({ kind }) => PLACE_KINDS[kind].way === 'federation');
  const compare = inSentence(mobius('operator join-primary'));
  const ofSecondaries = `The other datacenters lose their later config entries, intentions and ACLs. ${compare} lists them there.`;
  return [
    `${datacenter} goes on without the missing changes. All neighbours follow it, also those that are offline now.`,
    ...ofShares,
    ...(hasSecondaries ? [ofSecondaries] : []),
    `The backups of ${datacenter} that have those changes expire as usual, and a restore takes newer ones.`,
  ];
}

/** What the operator may have to remove again: the revert has undone the removals of the lost time. */
function listUndoneRemovals({ store, listConnected }: RoundDeps): readonly string[] {
  const noted = checkedRecordIn(store.view(), ROWS.connectedSinceGap);
  const now = listConnected();
  const list = (part: 'places' | 'nodes'): string =>
    [...new Set([...(noted?.[part] ?? []), ...now[part]])].sort().join(', ') || 'none';
  const ofPlaces = `If you had removed one of these datacenters and sites, remove it again: ${list('places')}.`;
  return [
    // A site cannot remove its hub.
    ...(hubIn(store.view()) === null ? [ofPlaces] : []),
    `If you had expelled one of these nodes, expel it again: ${list('nodes')}.`,
    'Intentions, tokens, permits and shares that you had taken away are valid again: check them.',
  ];
}
