/** The lines of one seed. They share a round trip and a direction, so that one network can have them in turn. */

import { createSeededRandom } from '../../../src/world/simulated/random.ts';
import type { Line } from '../places/network.ts';

/** With loss, TCP keeps this many bytes in flight, divided by the square root of the loss (Mathis et al., 1997). */
const LOSSY_WINDOW_BYTES = 1.22 * 1_448;

export interface SeededLines {
  /** Whether the site downloads from the hub, and not the hub from the site. */
  readonly isToSite: boolean;
  readonly thin: Line;
  readonly lossy: Line;
  /** One plain download can fill it. For half of the seeds it loses packets too. */
  readonly full: Line;
}

export function drawLines(seed: number): SeededLines {
  const random = createSeededRandom(seed);
  const whole = (least: number, most: number): number => Math.round(random.between(least, most));
  const [roundTripMs, loss] = [whole(50, 250), whole(100, 200) / 10_000];
  const lossy = { seed, roundTripMs, loss, burst: whole(10, 15) / 10, queueMs: whole(50, 300) };
  const plainKbits = (8 * LOSSY_WINDOW_BYTES) / Math.sqrt(loss) / roundTripMs;
  return {
    isToSite: seed % 2 === 1,
    thin: { seed, roundTripMs, kbits: whole(200, 600), queueMs: whole(200, 1_000) },
    lossy: { ...lossy, kbits: whole(6_000, 14_000) },
    full: { ...lossy, loss: seed % 4 < 2 ? loss : 0, kbits: whole(0.6 * plainKbits, plainKbits) },
  };
}
