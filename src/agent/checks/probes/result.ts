/** What a single run of a check returns. */

export interface ProbeResult {
  readonly status: 'passing' | 'warning' | 'critical';
  readonly output: string;
  /** `at once`: the result counts immediately, regardless of the configured thresholds. */
  readonly counts?: 'at once';
}
