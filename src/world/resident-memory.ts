/** Measures this process for its metrics, and for the parent that limits it. */

/** The resident memory of this process. Without `/proc`, Linux tells only the most that it has had. */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return process.resourceUsage().maxRSS * 1024;
  }
}
