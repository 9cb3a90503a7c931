/** Which windows of the page may keep streams open. Each window comes to the same result. */

/** Two of the browser's six connections stay free for all other requests. */
const STREAMS_MAX = 4;

export interface Claim {
  readonly id: number;
  /** When the window was opened, shown or focused, in Unix milliseconds. */
  readonly usedAt: number;
  readonly streams: number;
}

export function isGranted(own: Claim, others: readonly Claim[]): boolean {
  const before = others.filter(({ usedAt, id }) => (usedAt - own.usedAt || id - own.id) > 0);
  return before.reduce((sum, { streams }) => sum + streams, own.streams) <= STREAMS_MAX;
}
