/**
 * The process that runs tests with a mutant switched on. It stays alive between mutants, so that
 * modules stay loaded and optimized. It collects and runs tests with vitest's own runner, without
 * vitest's server and module loader.
 */

import { pathToFileURL } from 'node:url';
import { Worker } from 'node:worker_threads';
import type {
  RunnerTestFile as File,
  RunnerTask as Task,
  VitestTestRunner as VitestRunner,
} from 'vitest';
// Only this entry exports the runner without the server around it.
import { startTests } from 'vitest/internal/browser';
import { confineNetwork } from './confinement.ts';
import {
  type Answer,
  type MeasuredTest,
  type Modules,
  type Outcome,
  OVER_LIMIT,
  type Request,
  type Switches,
} from './protocol.ts';
import { listTasks, listTests, nameOf } from './tasks.ts';

const [bundle = '', switchCount] = process.argv.slice(2);

const config = {
  root: process.cwd(),
  setupFiles: [],
  sequence: { hooks: 'stack', setupFiles: 'list', seed: 1 },
  maxConcurrency: 1,
  // The limits of the request replace these.
  testTimeout: 0,
  hookTimeout: 0,
  expect: { poll: { timeout: 600_000 } },
  fakeTimers: {},
  tags: [],
};
// `expect` and `vi` read their settings from this private global.
Object.assign(globalThis, {
  __vitest_worker__: { config, providedContext: {}, metaEnv: process.env },
});
confineNetwork();
// Such an error may be left over from an earlier mutant, so it proves nothing about this one.
process.on('uncaughtException', () => {});
process.on('disconnect', () => process.exit());

const reached = new Uint8Array(Number(switchCount));
const switches: Switches = {
  active: 0,
  reached,
  condition(ifTrue, ifFalse, _, value) {
    if (value !== true) reached[ifTrue] = 1;
    if (value !== false) reached[ifFalse] = 1;
    return value;
  },
};

/** The mutants that were reached since the last call. */
function takeReached(): readonly number[] {
  const numbers: number[] = [];
  for (let at = reached.indexOf(1, 1); at > 0; at = reached.indexOf(1, at + 1)) numbers.push(at);
  reached.fill(0);
  return numbers;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}

const idleMs = (): number => performance.eventLoopUtilization().idle;

/** The processor time at which another thread ends the process, since a loop may never yield. */
const cpuDeadline = new Int32Array(new SharedArrayBuffer(4));
const WATCHDOG = `
  const { workerData } = require('node:worker_threads');
  setInterval(() => {
    const { user, system } = process.cpuUsage();
    const deadline = Atomics.load(workerData, 0);
    if (deadline === 0 || (user + system) / 1000 < deadline) return;
    require('node:fs').writeSync(2, ${JSON.stringify(OVER_LIMIT)});
    process.kill(process.pid, 'SIGKILL');
  }, 200);`;
new Worker(WATCHDOG, { eval: true, workerData: cpuDeadline }).unref();

/** Two copies of the code, since fresh classes would undo the optimization of the loaded ones. */
async function instantiate(copy: Request['modules']): Promise<Modules> {
  const { default: create } = await import(`${pathToFileURL(bundle)}?${copy}`);
  return create(switches);
}

let loaded: Modules | undefined;
let fresh: { readonly mutant: number; readonly modules: Modules } | undefined;
const statics = new Set<number>();

/** Evaluates the modules that a test file imports, and returns the function that declares its tests. */
async function load({ file, tests, mutant, modules: copy }: Request): Promise<() => Promise<void>> {
  switches.active = copy === 'fresh' ? mutant : 0;
  reached.fill(0);
  if (copy === 'loaded') loaded ??= await instantiate(copy);
  else if (fresh?.mutant !== mutant) fresh = { mutant, modules: await instantiate(copy) };
  const modules = copy === 'loaded' ? loaded : fresh?.modules;
  // A source that is imported on demand would otherwise count as part of the first test that does.
  if (tests === 'measure') for (const source of modules?.sources ?? []) await source();
  const module = await modules?.tests[file]?.();
  if (module === undefined) throw new Error(`${file} is not in the bundle`);
  for (const number of takeReached()) statics.add(number);
  return module.default;
}

async function run(
  file: string,
  declare: () => Promise<void>,
  hooks: Partial<VitestRunner>,
): Promise<readonly File[]> {
  const runner = { config: { ...config }, importFile: declare, ...hooks };
  return startTests([file], runner as unknown as VitestRunner);
}

const errorOf = (task: Task): string | undefined => task.result?.errors?.[0]?.message.slice(0, 300);

/** Runs the chosen tests until one fails. */
async function tryTests(
  file: string,
  declare: () => Promise<void>,
  places: readonly number[],
): Promise<Outcome> {
  let failed = false;
  const files = await run(file, declare, {
    onCollected(collected) {
      for (const [place, test] of listTests(collected).entries()) {
        if (!places.includes(place)) test.mode = 'skip';
      }
      for (const task of listTasks(collected)) {
        if (listTests([task]).every(({ mode }) => mode === 'skip')) task.mode = 'skip';
      }
    },
    onBeforeRunTask(test) {
      if (failed) test.mode = 'skip';
    },
    onBeforeRunSuite(suite) {
      if (failed) suite.mode = 'skip';
    },
    onAfterRunTask(test) {
      failed ||= test.result?.state === 'fail';
    },
  });
  const culprit = listTasks(files).find((task) => errorOf(task) !== undefined);
  if (culprit === undefined) return { kind: 'passed' };
  const message = errorOf(culprit) ?? '';
  if (culprit.type !== 'test') return { kind: 'failed', message };
  return { kind: 'failed', place: listTests(files).indexOf(culprit), message };
}

interface Span {
  readonly cpuMs: number;
  readonly idleMs: number;
  readonly reached: readonly number[];
}

/** Runs all tests. What runs between tests belongs to the innermost suite that has begun. */
async function measure(file: string, declare: () => Promise<void>): Promise<Outcome> {
  const spans = new Map<Task, Span[]>();
  let last = { cpuMs: cpuMs(), idleMs: idleMs() };
  const charge = (task: Task): void => {
    const now = { cpuMs: cpuMs(), idleMs: idleMs() };
    const span = { cpuMs: now.cpuMs - last.cpuMs, idleMs: now.idleMs - last.idleMs };
    spans.set(task, [...(spans.get(task) ?? []), { ...span, reached: takeReached() }]);
    last = now;
  };
  const parentOf = (task: Task): Task => task.suite ?? task.file;
  const files = await run(file, declare, {
    onBeforeRunSuite: (suite) => charge(parentOf(suite)),
    onBeforeRunTask: (test) => charge(parentOf(test)),
    onAfterRunTask: charge,
    onAfterRunSuite: charge,
  });
  const around = (task: Task): readonly Span[] =>
    task === task.file ? [] : [...(spans.get(parentOf(task)) ?? []), ...around(parentOf(task))];
  const sum = (some: readonly Span[], field: 'cpuMs' | 'idleMs'): number =>
    Math.ceil(some.reduce((total, span) => total + span[field], 0));
  const tests = listTests(files).flatMap((test, place): MeasuredTest[] => {
    if (test.result?.state !== 'pass') return [];
    const own = spans.get(test) ?? [];
    const all = [...own, ...around(test)];
    const times = { cpuMs: sum(own, 'cpuMs'), setupMs: sum(around(test), 'cpuMs') };
    const numbers = [...new Set(all.flatMap((span) => span.reached))];
    return [{ name: nameOf(test), place, ...times, idleMs: sum(all, 'idleMs'), reached: numbers }];
  });
  const failures = listTasks(files)
    .filter((task) => errorOf(task) !== undefined)
    .map((task) => `${nameOf(task)}: ${errorOf(task)}`);
  return { kind: 'measured', measurement: { tests, failures, statics: [...statics] } };
}

async function serve(request: Request): Promise<Outcome> {
  let declare: () => Promise<void>;
  try {
    declare = await load(request);
  } catch (error) {
    fresh = undefined;
    return { kind: 'unloadable', message: String(error) };
  }
  switches.active = request.mutant;
  const { file, tests } = request;
  return tests === 'measure' ? measure(file, declare) : tryTests(file, declare, tests);
}

function answer(outcome: Outcome): void {
  process.send?.({ outcome, cpuMs: cpuMs() } satisfies Answer);
}

process.on('message', async (request: Request) => {
  Atomics.store(cpuDeadline, 0, cpuMs() + request.limits.cpuMs);
  const idleDeadline = idleMs() + request.limits.idleMs;
  const watch = setInterval(() => idleMs() > idleDeadline && answer({ kind: 'endless' }), 200);
  const outcome = await serve(request);
  clearInterval(watch);
  Atomics.store(cpuDeadline, 0, 0);
  switches.active = 0;
  answer(outcome);
});
