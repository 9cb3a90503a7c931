/** Sweeps one command line: lists its steps, chooses the failures to try, and runs a trial for each. */

import { textOf } from '../../../../src/base/errors/text.ts';
import { chooseFaults, type Depth } from './faults.ts';
import type { SweptLine } from './lines.ts';
import { describeFault, type Step } from './steps.ts';
import { runSoundly, runTrial, type Trial } from './trial.ts';

export interface SweepOptions {
  /** A regular expression for the descriptions of the failures to try. */
  readonly steps: string;
  readonly depth: Depth;
  /** A dry run only lists the failures. */
  readonly mode: 'run' | 'dry run';
}

export interface LineReport {
  readonly steps: number;
  /** The descriptions of the failures that were judged. */
  readonly faults: readonly string[];
  readonly findings: readonly string[];
}

export async function sweepLine(
  swept: SweptLine,
  { steps, depth, mode }: SweepOptions,
): Promise<LineReport> {
  const sound = await runSoundly(swept);
  const faults = chooseFaults(swept, sound.steps, depth).filter((fault) =>
    new RegExp(steps).test(describeFault(fault)),
  );
  const findings: string[] = [];
  let last: Trial | undefined;
  let failedOnce: Step | undefined;
  for (const fault of mode === 'run' ? faults : []) {
    // If a lasting error has failed no further step, the run with a single error is the same run.
    if (fault.failure === 'error' && fault.step === failedOnce) continue;
    last = await runTrial(swept, sound, fault, last?.untouched).catch((error: unknown) => ({
      broken: [`the trial could not be run: ${textOf(error)}`],
      failedSteps: 0,
    }));
    const { broken, failedSteps } = last;
    if (fault.failure === 'lasting error' && failedSteps === 1) failedOnce = fault.step;
    findings.push(...broken.map((text) => `${describeFault(fault)}: ${text}`));
  }
  return { steps: sound.steps.length, faults: faults.map(describeFault), findings };
}
