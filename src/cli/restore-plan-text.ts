/** What `snapshot restore -plan` prints. */

import type { RestoreChange, RestorePlan } from '../model/federation/restore-plan.ts';
import { columns } from './columns.ts';
import { section } from './federation-change/plan-text.ts';

export function restorePlanText({
  Datacenter,
  Changes,
  Kept,
  Withdrawn,
  Warnings,
}: RestorePlan): string {
  const rows = Changes.map(({ Kind, Returning, Changed, Lost }) =>
    [Kind, Returning, Changed, Lost].map(String),
  );
  const named = (what: 'Lost' | 'Changed' | 'Returning') => (change: RestoreChange) => {
    const names = change[`${what}Names`] ?? [];
    const more = change[what] > names.length ? `, and ${change[what] - names.length} more` : '';
    return names.length === 0 ? [] : `${change.Kind}: ${names.join(', ')}${more}`;
  };
  return [
    rows.length === 0
      ? `The snapshot has the same data as ${Datacenter}.\n\n`
      : `${columns([[`In ${Datacenter}`, 'Come back', 'Change', 'Are lost'], ...rows])}\n\n`,
    section('Lost:', Changes.flatMap(named('Lost'))),
    section('Lose their later changes:', Changes.flatMap(named('Changed'))),
    section('Come back:', Changes.flatMap(named('Returning'))),
    section('Kept:', Kept),
    withdrawnText(Withdrawn),
    section('Warnings:', Warnings),
    'Nothing was changed.\n',
  ].join('');
}

/** A server of protocol 1 withholds nothing, and sends no list. */
export function withdrawnText(lines: readonly string[] = []): string {
  return section('Withdrawn after the snapshot, and not brought back:', lines);
}
