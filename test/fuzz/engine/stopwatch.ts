/**
 * Measures time without the part in which other programs had the processor, so that a run at low
 * priority does the same work, and judges the same, as one on an idle machine.
 */

/** Code that waits for ever uses no processor: this much real time beyond a limit ends it too. */
const WAITING_MS = 120_000;

/** Returns the function that says whether more than `limitMs` have been used since this call. */
export function stopwatch(limitMs: number): () => boolean {
  const startedMs = performance.now();
  const before = process.cpuUsage();
  return () => {
    const realMs = performance.now() - startedMs;
    if (realMs <= limitMs) return false;
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1000 > limitMs || realMs > limitMs + WAITING_MS;
  };
}
