/** Suggests a known word for a misspelled one. */

/** Maximum number of missing, extra, wrong or swapped letters. */
const FAULTS_MAX = 2;

/** Returns the most similar known word; `undefined` if none is similar enough. */
export function nearest(word: string, known: Iterable<string>): string | undefined {
  let best: string | undefined;
  let fewest = Math.min(FAULTS_MAX, Math.ceil(word.length / 3)) + 1;
  for (const candidate of known) {
    const faults = distance(word.toLowerCase(), candidate);
    if (faults >= fewest) continue;
    fewest = faults;
    best = candidate;
  }
  return best;
}

/** Edit distance in which swapping two adjacent letters counts as one edit. */
function distance(a: string, b: string): number {
  let before: readonly number[] = [];
  let row: readonly number[] = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1];
      const swapped = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      next.push(
        Math.min(
          (row[j] as number) + 1,
          (next[j - 1] as number) + 1,
          (row[j - 1] as number) + (same ? 0 : 1),
          swapped ? (before[j - 2] as number) + 1 : Number.POSITIVE_INFINITY,
        ),
      );
    }
    before = row;
    row = next;
  }
  return row[b.length] as number;
}
