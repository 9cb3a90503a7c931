/** What `.ci/run`, `.ci/before-release`, `test:changed`, `test:subject` and `test:fresh` run. */

import { plantedBugs } from '../simulation/mutants/bugs.ts';
import type { Choice } from './choice.ts';
import { isBeforeRelease, isSlowSimulation } from './files.ts';
import {
  alone,
  BUILD,
  CHECK,
  faultStep,
  longStep,
  npmRun,
  ofKind,
  processQueues,
  RAFT_SEEDS,
  raftStep,
  type Stage,
  type Step,
  shortStep,
  simulationStep,
} from './steps.ts';
import { divide, type Times } from './times.ts';

/** Parts that can be run one by one, by their names. */
export type Parts = Readonly<Record<string, readonly Stage[]>>;

/** The numbers of parts into which the drills and the planted bugs are divided. */
const DRILL_PARTS = 8;
const PLANTED_BUG_PARTS = 2;

const RAFT_SEEDS_BEFORE_RELEASE = 500;

const PEERS: Step = { name: 'install peers', command: ['.ci/install-peers'], isNeeded: true };

const DRILL_PACKAGES: Step = {
  name: 'install packages of drills',
  command: ['.ci/install-drill-packages'],
  isNeeded: true,
};

/** Where all peers are installed, a skipped test is a failure unless `interop/skips.ts` lists it. */
const NO_OTHER_SKIPS = { MOBIUS_SKIPS: 'listed' };

const allShort = (tests: readonly string[]): Step => ({ ...shortStep(tests), isWhole: true });

export const CI_PARTS = ['check', 'short', 'long', 'simulations', 'processes'] as const;

export function ciStages(parts: readonly string[], tests: readonly string[]): readonly Stage[] {
  const inPart = <T>(part: (typeof CI_PARTS)[number], ...items: readonly T[]): readonly T[] =>
    parts.includes(part) ? items : [];
  const usual = tests.filter((test) => !isBeforeRelease(test) && !isSlowSimulation(test));
  return [
    // The types are checked on one core, so the peers are installed meanwhile.
    [[...inPart('check', CHECK), BUILD], inPart('processes', PEERS)],
    // Some short and long tests use real sockets and timers, so nothing runs beside them.
    [[...inPart('short', allShort(tests)), ...inPart('long', longStep(usual))]],
    [
      inPart('simulations', simulationStep(usual, 'first'), raftStep(RAFT_SEEDS)),
      ...inPart('processes', ...processQueues(usual, NO_OTHER_SKIPS)),
    ],
  ];
}

export function releaseParts(tests: readonly string[], times: Times): Parts {
  const rest = tests.filter(isBeforeRelease);
  const prepared: Stage = [[BUILD], [PEERS]];
  const packages = alone(DRILL_PACKAGES);
  const divided = (
    name: string,
    count: number,
    items: readonly string[],
    script: string,
    stagesOf: (step: Step) => readonly Stage[],
  ): Parts => {
    const parts = divide(items, count, times).map((share, at) => {
      const step = { name: `${name}-${at + 1}`, command: npmRun(script), items: share };
      return [step.name, stagesOf(step)];
    });
    return Object.fromEntries(parts);
  };
  const bugs = plantedBugs().map(({ name }) => name);
  const grown = { name: 'grown raft', command: npmRun('sim', '--grown') };
  return {
    processes: [prepared, processQueues(rest, NO_OTHER_SKIPS)],
    faults: [prepared, alone(faultStep(rest, NO_OTHER_SKIPS))],
    simulations: [alone(simulationStep(tests, 'all'))],
    raft: [[[raftStep(RAFT_SEEDS_BEFORE_RELEASE), grown]]],
    sweep: [[[BUILD, { name: 'sweep', command: npmRun('sim:sweep') }]]],
    fuzz: [alone({ name: 'fuzz', command: npmRun('fuzz', '--seconds', '600') })],
    ...divided('planted-bugs', PLANTED_BUG_PARTS, bugs, 'sim:mutants', (step) => [alone(step)]),
    ...divided('drills', DRILL_PARTS, ofKind('drill', rest), 'test:drills', (step) => [
      prepared,
      packages,
      alone(step),
    ]),
  };
}

/** The stages of a choice that follow its short tests. */
function laterStages({ tests: chosen, playsRaft }: Choice): readonly Stage[] {
  const tests = [...chosen.keys()];
  // Otherwise both queues would build the program, and at the same time.
  const build = ofKind('processes', tests).length > 0 ? [BUILD] : [];
  const raft = playsRaft ? [raftStep(RAFT_SEEDS)] : [];
  return [
    [[longStep(tests), ...build]],
    [[simulationStep(tests, 'usual'), ...raft], ...processQueues(tests)],
    alone(faultStep(tests)),
  ];
}

export function stagesOfSubjects(choice: Choice): readonly Stage[] {
  return [alone(shortStep([...choice.tests.keys()])), ...laterStages(choice)];
}

export function stagesOfChange(choice: Choice, tests: readonly string[]): readonly Stage[] {
  return [alone(CHECK), alone(allShort(tests)), ...laterStages(choice)];
}

/** Seeds that nobody has chosen, from `seed` on. They may find faults that no change has caused. */
export function freshStages(seed: number): readonly Stage[] {
  const from = ['--seed', String(seed)];
  const variables = { MOBIUS_PROPERTY_SEED: String(seed) };
  const steps: readonly Step[] = [
    { name: 'properties', command: ['npm', 'test'], variables },
    { name: 'seeds of raft', command: npmRun('sim', ...from, '--seeds', '200') },
    { name: 'whole agents', command: npmRun('sim:agents', ...from, '--seconds', '300') },
    { name: 'everything', command: npmRun('sim:everything', ...from, '--seeds', '30') },
    {
      name: 'faults that stay',
      command: npmRun('sim:everything', ...from, '--lasting', '--seeds', '12'),
    },
    { name: 'rights', command: npmRun('sim:everything', ...from, '--rights', '--seeds', '12') },
    { name: 'fuzz', command: npmRun('fuzz', ...from, '--seconds', '300') },
  ];
  return [[steps]];
}
