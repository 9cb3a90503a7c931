/** An even selection of the samples of one interval, for quantiles in constant memory. */

/** Enough for the 99th percentile to have five values above it. */
const KEPT_MAX = 1024;

export class Selection {
  #values: number[] = [];
  /** Every n-th value is kept. */
  #stride = 1;
  #skipped = 0;

  add(value: number): void {
    if (++this.#skipped < this.#stride) return;
    this.#skipped = 0;
    if (this.#values.push(value) < KEPT_MAX) return;
    this.#values = this.#values.filter((_, at) => at % 2 === 1);
    this.#stride *= 2;
  }

  /** Each kept value with the number of samples that it stands for. */
  weighted(): readonly (readonly [value: number, weight: number])[] {
    return this.#values.map((value) => [value, this.#stride]);
  }
}

/** For each share, the least value that this share of all samples does not exceed; else NaN. */
export function quantiles(selections: readonly Selection[], shares: readonly number[]): number[] {
  const sorted = selections.flatMap((one) => one.weighted()).sort(([a], [b]) => a - b);
  const all = sorted.reduce((sum, [, weight]) => sum + weight, 0);
  return shares.map((share) => {
    let below = 0;
    for (const [value, weight] of sorted) {
      below += weight;
      if (below >= share * all) return value;
    }
    return Number.NaN;
  });
}
