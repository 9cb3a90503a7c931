/** Builds the flight recorder of a process. It is not an actor: see `src/agent/recording`. */

import { RECORDED } from '../machines/recorded.ts';
import { RECORDED_ROUTINE } from '../machines/routes/routine.ts';
import type { Capture } from '../src/agent/recording/capture.ts';
import {
  FlightRecorder,
  type FlightRecorderOptions,
} from '../src/agent/recording/flight-recorder.ts';
import type { Origin } from '../src/agent/recording/format.ts';
import { RING_DIRECTORY } from '../src/agent/recording/ring.ts';
import { MOBIUS_COMMIT, MOBIUS_VERSION } from '../src/base/version.ts';
import type { Log } from '../src/world/log/log.ts';
import { tapLog } from '../src/world/log/tap.ts';
import { createMemoryDisk } from '../src/world/memory-disk.ts';

const MIB = 1024 * 1024;
/** The ring of a process without a data directory is in its memory. */
const IN_MEMORY_MIB_MAX = 4;

export interface RecorderSettings extends Pick<Origin, 'node' | 'datacenter'> {
  readonly dataDir: string | undefined;
  readonly mebibytesMax: number;
}

/** `undefined` if the recorder is turned off. */
export function openFlightRecorder(
  { world, log }: Pick<FlightRecorderOptions, 'world' | 'log'>,
  { node, datacenter, dataDir, mebibytesMax }: RecorderSettings,
): FlightRecorder | undefined {
  if (mebibytesMax === 0) return undefined;
  const isInMemory = dataDir === undefined;
  return new FlightRecorder({
    world: isInMemory ? { clock: world.clock, disk: createMemoryDisk() } : world,
    directory: `${dataDir ?? ''}/${RING_DIRECTORY}`,
    bytesMax: (isInMemory ? Math.min(mebibytesMax, IN_MEMORY_MIB_MAX) : mebibytesMax) * MIB,
    origin: { node, datacenter, release: MOBIUS_VERSION, commit: MOBIUS_COMMIT },
    declarations: RECORDED,
    routine: RECORDED_ROUTINE,
    log: log.child('recorder'),
  });
}

/** A log whose lines also go to the recorder, whatever their level. */
export function recordedLog(log: Log, capture: Capture | undefined): Log {
  if (capture === undefined) return log;
  const tapped = tapLog(log);
  tapped.listen(capture.logged);
  return tapped.log;
}
