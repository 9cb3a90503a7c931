/**
 * Goal: every change survives a failure at each of its steps. Method: each changing command runs once
 * to list its steps, and then once for each step and each way in which that can fail. The README beside
 * this file has the rules, and says how to choose commands and samples.
 */

import { expect, test } from 'vitest';
import { HOUR_MS } from '../../../../src/base/time.ts';
import { createSeededRandom } from '../../../../src/world/simulated/random.ts';
import {
  useRepeatableSignatures,
  useSynchronousAge,
  useSynchronousZlib,
} from '../../../support/world/repeatable.ts';
import { SWEPT_LINES, type SweptLine } from './lines.ts';
import { describeFault, FAILURES, type Fault, type Step } from './steps.ts';
import { runSoundly, runTrial } from './trial.ts';

useRepeatableSignatures();
useSynchronousZlib();
useSynchronousAge();

/** A command with more steps is a long procedure, of which each kind of step fails once in each phase. */
const SHORT_STEPS_MAX = 60;

/** What runs unless commands are chosen: the beginning of a line, and steps at which it once went wrong. */
const USUAL_SAMPLE: Readonly<Record<string, RegExp>> = {
  'services register /data/service.json': /replace \/data\/checks.* #2: (lasting error|crash)/,
  'intention create -replace -deny web': /overview\/calls #1: error/,
  'intention create -replace -deny till': /exported-services.* #1: error/,
  'apply -yes /data/edited': /PUT \/v1\/config #1: lost answer/,
  'keyring -install': /s1-0 replace .*local.keyring #1: lasting error/,
  'operator join-primary': /ACL.PolicyList #1: lasting error/,
};

const { SWEEP_COMMANDS, SWEEP_STEPS = '', SWEEP_SAMPLE, SWEEP_SEED = '1' } = process.env;

/** The pattern for the faults to try; `undefined` if the line is not swept in this run. */
function chooseSteps(line: string): RegExp | undefined {
  if (SWEEP_COMMANDS === undefined) {
    return Object.entries(USUAL_SAMPLE).find(([start]) => line.startsWith(start))?.[1];
  }
  return new RegExp(SWEEP_COMMANDS).test(line) ? new RegExp(SWEEP_STEPS) : undefined;
}

function listFaults(swept: SweptLine, taken: readonly Step[]): readonly Fault[] {
  const steps = taken.filter(({ name }) => swept.steps?.test(name) ?? true);
  const isFirstInPhase = (step: Step): boolean =>
    step ===
    steps.find(
      ({ host, name, phase }) => host === step.host && name === step.name && phase === step.phase,
    );
  return (steps.length > SHORT_STEPS_MAX ? steps.filter(isFirstInPhase) : steps)
    .flatMap((step) => FAILURES[step.kind].map((failure) => ({ step, failure })))
    .filter(({ step, failure }) => step.host !== 'desk' || failure !== 'crash');
}

function drawSample(faults: readonly Fault[], line: string): readonly Fault[] {
  if (SWEEP_SAMPLE === undefined) return faults;
  if (!/^\d+$/.test(SWEEP_SAMPLE)) throw new Error('SWEEP_SAMPLE takes a whole number');
  const random = createSeededRandom(`${SWEEP_SEED} ${line}`);
  const ranked = faults.map((fault) => ({ fault, rank: random.float() }));
  ranked.sort((a, b) => a.rank - b.rank);
  return ranked.slice(0, Number(SWEEP_SAMPLE)).map(({ fault }) => fault);
}

const chosen = SWEPT_LINES.flatMap((swept) => {
  const line = `${swept.command} ${swept.line}`;
  const pattern = chooseSteps(line);
  return pattern ? [[line, swept, pattern] as const] : [];
});

test.each(chosen)(
  '%s survives a failure at each chosen step',
  async (line, swept, pattern) => {
    const sound = await runSoundly(swept).catch((error: unknown) => {
      // A long run shows this at once, and not only at its end.
      process.stdout.write(`${line}: ${error}\n`);
      throw error;
    });
    const all = listFaults(swept, sound.steps);
    const matching = all.filter((fault) => pattern.test(describeFault(fault)));
    const faults = drawSample(matching, line);
    const findings: string[] = [];
    for (const fault of faults) {
      const broken = await runTrial(swept, sound, fault);
      findings.push(...broken.map((text) => `${describeFault(fault)}: ${text}`));
    }
    if (SWEEP_COMMANDS === undefined) expect(faults).not.toEqual([]);
    else {
      const counts = `${sound.steps.length} steps, ${faults.length} of ${all.length} trials`;
      process.stdout.write(`${[`${line}: ${counts}`, ...findings].join('\n  ')}\n`);
    }
    expect(findings).toEqual([]);
  },
  HOUR_MS,
);
