/** The difference between two texts by lines, and the merge of two changes of one text. */

import { diffArrays } from 'diff';

/** Lines `from` to `to` (exclusive) of the old text are replaced by `lines`. */
export interface Edit {
  readonly from: number;
  readonly to: number;
  readonly lines: readonly string[];
}

export type DifferenceRow =
  | { readonly kind: 'same' | 'removed' | 'added'; readonly text: string; readonly line: number }
  | { readonly kind: 'skipped'; readonly count: number };

/** The search takes time by the square of this. Past it, the changed part is one replacement. */
const DISTANCE_MAX = 1000;
const CONTEXT_LINES = 3;

const linesOf = (text: string): readonly string[] => (text === '' ? [] : text.split('\n'));

function edits(before: readonly string[], after: readonly string[]): readonly Edit[] {
  let start = 0;
  const shorter = Math.min(before.length, after.length);
  while (start < shorter && before[start] === after[start]) start++;
  let end = 0;
  while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end++;
  const a = before.slice(start, before.length - end);
  const b = after.slice(start, after.length - end);
  const changes = diffArrays(a, b, { maxEditLength: DISTANCE_MAX });
  if (changes === undefined) return [{ from: start, to: start + a.length, lines: b }];
  const found: Edit[] = [];
  let at = start;
  for (const { added, removed, value } of changes) {
    const to = added ? at : at + value.length;
    if (added || removed) {
      // A removal and an addition at one place are one replacement.
      const { from, lines } = (found.at(-1)?.to === at && found.pop()) || { from: at, lines: [] };
      found.push({ from, to, lines: added ? [...lines, ...value] : lines });
    }
    at = to;
  }
  return found;
}

/** Changed lines with three lines around them. Removed lines have their old number. */
export function differenceOf(before: string, after: string): readonly DifferenceRow[] {
  const old = linesOf(before);
  const rows: DifferenceRow[] = [];
  let [at, shift] = [0, 0];
  const keep = (to: number, tail: number): void => {
    const head = at === 0 && rows.length === 0 ? 0 : CONTEXT_LINES;
    const count = to - at - head - tail;
    const skipAt = count > 1 ? at + head : -1;
    for (; at < to; at++) {
      if (at === skipAt) {
        rows.push({ kind: 'skipped', count });
        at += count - 1;
      } else rows.push({ kind: 'same', text: old[at] ?? '', line: at + shift + 1 });
    }
  };
  for (const { from, to, lines } of edits(old, linesOf(after))) {
    keep(from, CONTEXT_LINES);
    for (; at < to; at++) rows.push({ kind: 'removed', text: old[at] ?? '', line: at + 1 });
    for (const [place, text] of lines.entries()) {
      rows.push({ kind: 'added', text, line: from + shift + place + 1 });
    }
    shift += lines.length - (to - from);
  }
  if (rows.length > 0) keep(old.length, 0);
  return rows;
}

/** The text with both changes; `null` if they touch the same lines. */
export function merged(base: string, mine: string, theirs: string): string | null {
  const old = linesOf(base);
  const all = [...edits(old, linesOf(mine)), ...edits(old, linesOf(theirs))].sort(
    (a, b) => a.from - b.from || a.to - b.to,
  );
  const parts: (readonly string[])[] = [];
  let last: Edit | undefined;
  for (const edit of all) {
    if (last !== undefined && JSON.stringify(last) === JSON.stringify(edit)) continue;
    // Two changes that begin at one place have no order.
    if (last !== undefined && (edit.from < last.to || edit.from === last.from)) return null;
    parts.push(old.slice(last?.to ?? 0, edit.from), edit.lines);
    last = edit;
  }
  return [...parts, old.slice(last?.to ?? 0)].flat().join('\n');
}
