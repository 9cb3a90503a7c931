/**
 * `federation accept-revert`, on the leader of the place that has gone back. The consent is one write to
 * its lineage. Every later stamp carries it, so no neighbour needs a consent of its own.
 */

import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { readOwnGap } from '../../federation/lineage/records.ts';
import { describeOwnGap } from '../../federation/lineage/warnings.ts';
import { onlyDialsOut } from '../../federation/sites/places.ts';
import { hubIn } from '../../federation/sites/records.ts';
import { ChangePlan, type ChangeRequest } from '../../model/federation/federation-change.ts';
import { PLACE_KINDS } from '../../model/federation/place-kinds.ts';
import { isUnknownMethod } from '../../rpc/errors.ts';
import { ROWS } from '../../state/rows/table.ts';
import { checkedRecordIn } from '../../state/store/read/checked-record.ts';
import { sharesIn } from '../shares/records.ts';
import { compareWith } from './compare.ts';
import { isNeighbour, type RoundDeps } from './rounds.ts';

/** The plan has no steps if no neighbour misses anything. */
export async function acceptRevert(
  deps: RoundDeps,
  { Plan }: ChangeRequest,
  signal: AbortSignal,
): Promise<ChangePlan> {
  const { datacenter, store, role, log } = deps;
  const unchecked = await askAllNeighbours(deps, signal);
  const names = { Primary: role.primaryDatacenter, RunsIn: datacenter };
  const gap = readOwnGap(store.view(), datacenter);
  if (gap === undefined) return ChangePlan.of({ ...names, Warnings: unchecked });
  const { cause } = describeOwnGap(store.view(), datacenter, gap);
  const Warnings = [cause, ...listUndoneRemovals(deps), ...listSpokeAdvice(deps), ...unchecked];
  const plan = ChangePlan.of({ ...names, Steps: listLosses(deps), Warnings });
  if (Plan) return plan;
  await deps.changeCharter('choose-history', {});
  log.warn('an operator has given up the changes that this place lacks', { cause });
  return plan;
}

/** A neighbour may report a gap before this place has asked it. Resolves with what could not be checked. */
async function askAllNeighbours(deps: RoundDeps, signal: AbortSignal): Promise<readonly string[]> {
  if (!deps.isEnabled()) {
    const reason = `${deps.datacenter} has not joined its primary, or has servers of Consul or of an earlier release`;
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

/** The gateway of a hub keeps its verdict on a running process, whatever the lineage says later. */
function listSpokeAdvice({ store, datacenter }: RoundDeps): readonly string[] {
  if (!onlyDialsOut(store.view(), datacenter)) return [];
  return [`If a hub takes ${datacenter} for a copy, also start its host once with -take-over.`];
}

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
