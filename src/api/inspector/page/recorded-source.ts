/** The source of `mobius inspect`: recorded processes, as they stood at a moment that the reader moves. */

import type { Flight } from '../recorded/flight.ts';
import { Replay } from '../recorded/replay.ts';
import { momentInAddress } from './place.ts';
import type { Process, Source } from './source.ts';

export async function recordedSource(): Promise<Source> {
  const answer = await fetch('recording.json');
  const flight = (await answer.json()) as Flight;
  const replay = new Replay({ ...flight, openAt: momentInAddress() ?? flight.openAt });
  // The command serves no recording without a node.
  const processes = replay.nodes as unknown as readonly [Process, ...Process[]];
  return { processes: () => processes, watch: () => () => {}, replay };
}
