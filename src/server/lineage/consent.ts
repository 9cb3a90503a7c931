/**
 * `federation accept-revert`, on the leader of the place that has gone back. The consent is one write to
 * its lineage. Every later stamp carries it, so no neighbour needs a consent of its own.
 */

import { textOf } from '../../base/errors/text.ts';
import { describeUnchecked } from '../../base/look.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { remedyText } from '../../base/shell/remedy.ts';
import { readOwnGap } from '../../federation/lineage/records.ts';
import { readChosenAtMs } from '../../federation/lineage/stamp.ts';
import { describeHostGap, describeOwnGap, isSuspicion } from '../../federation/lineage/warnings.ts';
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

/** The plan has no steps if no neighbour misses anything. */
export async function acceptRevert(
  deps: ConsentDeps,
  { Plan }: ChangeRequest,
  signal: AbortSignal,
): Promise<ChangePlan> {
  const { datacenter, store, role, log } = deps;
  const unchecked = [...(await askAllNeighbours(deps, signal)), ...listSuspicions(deps)];
  const names = { Primary: role.primaryDatacenter, RunsIn: datacenter };
  const gap = readOwnGap(store.view(), datacenter);
  const revert = describeRefusal(deps) ?? (gap && describeOwnGap(store.view(), datacenter, gap));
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

/** No consent ends these, so each comes with its own remedy. */
function listSuspicions({ warnings, datacenter }: ConsentDeps): readonly string[] {
  return warnings
    .of('leader')
    .filter((one) => isSuspicion(one) && fieldOf(one, 'place') === datacenter)
    .map(({ cause, remedy }) => `${cause} ${remedyText(remedy)}`);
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
