/** What is measured of a call. Each row takes all ways of all programs, and gives figures for each. */

import { pause } from '../../interop/program.ts';
import { cpuNs } from '../gossip/usage.ts';
import { type Entrance, runCaller } from '../places/caller.ts';
import type { Line, Network } from '../places/network.ts';
import { median } from '../reads/samples.ts';

/** One way through one program. No other subject uses its lines. */
export interface Subject {
  readonly way: string;
  readonly program: string;
  /** Whether its code becomes faster while it runs. */
  readonly needsWarmUp: boolean;
  readonly network: Network;
  readonly entrance: Entrance;
  /** The far end of the line whose bytes are counted. */
  readonly farPlace: string;
  /** All processes of the program at both ends, and at the hub. */
  listPids(): readonly number[];
}

export interface Figure {
  readonly value: number;
  /** The measurement ended before the true value was reached. */
  readonly isLowerBound?: boolean;
}

/** One figure for each title of the row, or why there are none. */
export type Outcome = readonly Figure[] | Error;

export interface Settings {
  readonly rounds: number;
  readonly sampleMs: number;
  readonly idleSeconds: number;
}

interface Row {
  readonly titles: readonly string[];
  /** Without it, the lines are as fast as the machine. */
  readonly line?: Line;
  measure(subjects: readonly Subject[]): Promise<readonly Outcome[]>;
}

/** It is long, so that a crowded machine does not add what looks like a round trip. */
const LONG_ROUND_TRIP_MS = 800;
const COUNTED_CALLS = 100;
/** The time in which the last packets of closed connections cross the line. */
const CLOSING_MS = 500;
const IDLE_SAMPLE_MS = 2_000;
const WARM_UP_MS = 2_000;

const toError = (error: unknown): Error => (error instanceof Error ? error : new Error(`${error}`));

const atOnce =
  (measure: (subject: Subject) => Promise<readonly Figure[]>): Row['measure'] =>
  (subjects) =>
    Promise.all(subjects.map((subject) => measure(subject).catch(toError)));

/** How much a counter grows in a millisecond in which nobody calls. */
async function measureIdleRate(read: () => number): Promise<number> {
  const [before, beganMs] = [read(), performance.now()];
  await pause(IDLE_SAMPLE_MS);
  return (read() - before) / (performance.now() - beganMs);
}

async function countRoundTrips({ entrance }: Subject, idleSeconds: number) {
  const time = async (...flags: string[]) => (await runCaller(entrance, 'time-calls', ...flags)).ms;
  // TCP first learns that the line has become long.
  await time('-count=2');
  const busy = await time('-count=7', '-every=600ms');
  const afterPause: number[] = [];
  // A long pause is made only once.
  for (let left = idleSeconds > 60 ? 1 : 3; left > 0; left -= 1) {
    await pause(idleSeconds * 1_000);
    afterPause.push(...(await time()));
  }
  return [busy, afterPause].map((times) => ({ value: median(times) / LONG_ROUND_TRIP_MS }));
}

async function countBytes({ network, entrance, farPlace }: Subject) {
  const read = () => network.readLineBytes(farPlace);
  await runCaller(entrance, 'time-calls', '-count=3');
  await pause(CLOSING_MS);
  const idleRate = await measureIdleRate(read);
  const [before, beganMs] = [read(), performance.now()];
  await runCaller(entrance, 'time-calls', `-count=${COUNTED_CALLS}`);
  await pause(CLOSING_MS);
  return [{ value: (read() - before - idleRate * (performance.now() - beganMs)) / COUNTED_CALLS }];
}

interface Load {
  readonly work: 'calls' | 'requests' | 'download';
  readonly connections: number;
  /** How many of what the caller counts are one operation. */
  readonly unit: number;
}

/** The CPU time of one operation in µs, less the idle use, and the operations in a second. */
async function measureLoad(subjects: readonly Subject[], load: Load, settings: Settings) {
  const sample = ({ entrance, listPids }: Subject, ms: number) => {
    const flags = [`-count=${load.connections}`, `-for=${ms}ms`, `-cpu-of=${listPids()}`];
    return runCaller(entrance, load.work, ...flags);
  };
  const trials = await Promise.all(
    subjects.map(async (subject) => {
      const read = () => subject.listPids().reduce((sum, pid) => sum + cpuNs(pid), 0);
      // The lowest of three leaves out a collection of the garbage of earlier work.
      let idleRate = Number.POSITIVE_INFINITY;
      for (let left = 3; left > 0; left -= 1)
        idleRate = Math.min(idleRate, await measureIdleRate(read));
      return { subject, idleRate, cpuUs: [] as number[], rates: [] as number[] };
    }),
  );
  const failures = new Map<Subject, Error>();
  for (const way of new Set(subjects.map((subject) => subject.way))) {
    const rivals = trials.filter(({ subject }) => subject.way === way);
    for (let round = 0; round <= settings.rounds; round += 1) {
      // Alternates the direction, so that no program always follows the same one.
      for (const trial of round % 2 === 0 ? rivals : rivals.toReversed()) {
        const { subject } = trial;
        if (failures.has(subject) || (round === 0 && !subject.needsWarmUp)) continue;
        try {
          const found = await sample(subject, round === 0 ? WARM_UP_MS : settings.sampleMs);
          if (round === 0) continue;
          const operations = found.count / load.unit;
          trial.cpuUs.push((found.cpuNs - trial.idleRate * found.ms) / 1_000 / operations);
          trial.rates.push((1_000 * operations) / found.ms);
        } catch (error) {
          failures.set(subject, toError(error));
        }
      }
    }
  }
  return trials.map(
    ({ subject, cpuUs, rates }) =>
      failures.get(subject) ?? [{ value: median(cpuUs) }, { value: median(rates) }],
  );
}

async function askBesideDownload({ entrance }: Subject) {
  const { ms, unanswered, kBs } = await runCaller(entrance, 'beside-download', '-for=20s');
  return [{ value: median(ms), isLowerBound: unanswered > 0 }, { value: kBs }];
}

/** The rows in the order in which they must run: no line becomes fast again, and losses leave a backlog. */
export function listRows(settings: Settings): Readonly<Record<string, Row>> {
  const loadRow = (titles: readonly string[], load: Load): Row => ({
    titles,
    measure: (subjects) => measureLoad(subjects, load, settings),
  });
  return {
    call: loadRow(['CPU time of a new call, µs', 'New calls a second, 16 at a time'], {
      work: 'calls',
      connections: 16,
      unit: 1,
    }),
    request: loadRow(['CPU time of a small request, µs', 'Small requests a second, 16 at a time'], {
      work: 'requests',
      connections: 16,
      unit: 1,
    }),
    megabyte: loadRow(['CPU time of a megabyte, µs', 'MB/s of one download'], {
      work: 'download',
      connections: 1,
      unit: 1e6,
    }),
    bytes: {
      titles: ['IP bytes of a new call with 100 bytes each way'],
      line: { roundTripMs: 0 },
      measure: atOnce(countBytes),
    },
    trips: {
      titles: [
        'Round trips to the first byte',
        `Round trips to the first byte after ${settings.idleSeconds} idle seconds`,
      ],
      line: { roundTripMs: LONG_ROUND_TRIP_MS },
      measure: atOnce((subject) => countRoundTrips(subject, settings.idleSeconds)),
    },
    loss: {
      titles: [
        'A small request beside a download, at 200 ms and 2 % loss, ms',
        'That download, kB/s',
      ],
      line: { roundTripMs: 200, loss: 0.02 },
      measure: atOnce(askBesideDownload),
    },
  };
}
