/**
 * The rule by which the chart `paths` tells a broken path from an outage of the whole line. The paths of
 * one line neither fall silent nor come back at the same moment, so for a while another path seems to work
 * where a connection's own does not. The connection of a service waits that out. Servers just connect
 * again, so theirs do not.
 */

import type { StuckConnection } from '../../src/federation/paths/stuck-connections.ts';

/** After an outage, a dial that was under way must time out, and a pause must pass, before the next. */
const RETURN_MS = 10_000;
/** A tunnel counts as silent four round trips later than a near one, and a relay must then report it. */
const ROUND_TRIPS = 8;
/** Below this round trip, the paths fall silent within the ordinary grace. */
const FAR_MS = 5;
const SILENCING_MS_MAX = 6_000;
/** A resting tunnel is pinged only when another has fallen silent, and then needs 2.5 s to do so too. */
const WAKING_MS = 2_000;

/** Whether a connection that is still stuck `overdueMs` after its first grace gets another one. */
export function mayWaitForLine(stuck: StuckConnection, overdueMs: number): boolean {
  const { canResume, backForMs, roundTripMs, mayHaveRested } = stuck;
  if (!canResume) return false;
  if (backForMs !== null && backForMs < RETURN_MS) return true;
  const farMs = roundTripMs >= FAR_MS ? Math.min(ROUND_TRIPS * roundTripMs, SILENCING_MS_MAX) : 0;
  return overdueMs < farMs + (mayHaveRested ? WAKING_MS : 0);
}
