/** One trial of the sweep: runs a command with one failing step, heals, restarts, repeats and judges. */

import { textOf } from '../../../../src/base/errors/text.ts';
import { MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import { runCommandLine } from '../../../../src/cli/run.ts';
import { allCommands, wordsOf } from '../../../support/agents/all-commands.ts';
import { withEmptyStream } from '../../../support/agents/stdio.ts';
import { createMemoryTerminal } from '../../../support/agents/terminal.ts';
import { commandClient } from '../../everything/simulated/commands.ts';
import { DESK_FILES, type SweptLine } from './lines.ts';
import { listStrayObjects, type Objects, readObjects } from './objects.ts';
import type { Stage } from './stages.ts';
import { type Fault, type Step, StepWatch } from './steps.ts';

/** A command that follows a procedure waits for a crashed server. After this time it is interrupted. */
const COMMAND_MS = 70 * SECOND_MS;
const HEALING_MS = 2 * MINUTE_MS;
const SAYS_UNCHECKED = /Not checked: |is not known/;
const SAYS_MAY_BE_DONE = /may have been made/;

interface Outcome {
  readonly exit: number | 'interrupted';
  readonly stdout: string;
  readonly stderr: string;
}

/** What a command does when nothing fails. */
export interface SoundRun {
  readonly steps: readonly Step[];
  readonly before: Objects;
  readonly after: Objects;
  readonly warnings: readonly string[];
}

export async function runLine(stage: Stage, line: string, watch?: StepWatch): Promise<Outcome> {
  const connect = ({ token = '' }: { readonly token?: string }) => {
    const client = stage.connect(stage.asked, token);
    return commandClient(watch?.watchRequests(client) ?? client);
  };
  const terminal = withEmptyStream({ ...createMemoryTerminal({ HOME: '/data' }), connect });
  if (watch) watch.phase = () => terminal.stdout().split('\n').length;
  const { world } = stage.desk;
  const running = runCommandLine('mobius', allCommands(world), wordsOf(line), terminal);
  const patience = new Promise<'interrupted'>((resolve) => {
    world.clock.setTimeout(() => resolve('interrupted'), COMMAND_MS);
  });
  const exit = await stage.simulation.settle(Promise.race([running, patience]));
  stage.desk.kill();
  return { exit, stdout: terminal.stdout(), stderr: terminal.stderr() };
}

/** Repeats `attempt` until it no longer throws, while the hosts find each other again. */
async function insist<Result>(stage: Stage, attempt: () => Promise<Result>): Promise<Result> {
  const endMs = stage.simulation.nowMs + HEALING_MS;
  for (let pauseMs = SECOND_MS; ; pauseMs *= 1.5) {
    try {
      return await attempt();
    } catch (error) {
      if (stage.simulation.nowMs > endMs) throw error;
    }
    await stage.simulation.run(pauseMs);
  }
}

export function insistOnLine(stage: Stage, line: string): Promise<Outcome> {
  return insist(stage, async () => {
    const outcome = await runLine(stage, line);
    if (outcome.exit !== 0) throw new Error(`"${line}" keeps failing: ${outcome.stderr}`);
    return outcome;
  });
}

function awaitObjects(
  stage: Stage,
  allowed: readonly Objects[],
  fault: string,
  excused: RegExp | undefined,
): Promise<Objects> {
  return insist(stage, async () => {
    const found = await readObjects(stage);
    const stray = listStrayObjects(found, allowed).filter((one) => !excused?.test(one));
    if (stray.length > 0) throw new Error(`${fault}: ${stray.join('; ')}`);
    return found;
  });
}

/** Builds the stage, and brings it to the moment before the command. */
async function prepareStage(swept: SweptLine) {
  const stage = await swept.build();
  const { simulation, desk } = stage;
  await simulation.settle(desk.world.disk.makeDirectory('/data'));
  for (const [path, text] of Object.entries(DESK_FILES)) {
    await simulation.settle(desk.world.disk.writeFileAtomic(path, Buffer.from(text)));
  }
  let printed = '';
  for (const line of swept.before) printed = (await insistOnLine(stage, line)).stdout;
  const id = /ID"?: +"?([\w-]+)/.exec(printed)?.[1] ?? '';
  const complete = (line: string) => `${swept.command} ${line.replace('$ID', id)}`;
  for (const line of swept.earlier) await insistOnLine(stage, complete(line));
  // Replicas catch up, and the steps of the set-up end.
  await simulation.run(5 * SECOND_MS);
  const before = await insist(stage, () => readObjects(stage));
  return { stage, before, complete };
}

export type PreparedStage = Awaited<ReturnType<typeof prepareStage>>;

async function play(swept: SweptLine, fault?: Fault, prepared?: PreparedStage) {
  const { stage, before, complete } = prepared ?? (await prepareStage(swept));
  const watch = new StepWatch(stage, fault);
  const outcome = await watch.during(async () => {
    await stage.prelude();
    return runLine(stage, complete(swept.line), watch);
  });
  return { stage, before, watch, outcome, complete };
}

export async function runSoundly(swept: SweptLine): Promise<SoundRun> {
  const { stage, before, watch, outcome } = await play(swept);
  const { exit, stdout, stderr } = outcome;
  if (exit !== 0 || !stdout.includes(swept.warns ?? '') || swept.answers?.test(stdout) === false) {
    throw new Error(`the command is wrong although no step fails: ${stdout}${stderr}`);
  }
  if (!swept.changesNothing && !swept.answers && watch.steps.every(({ kind }) => kind !== 'disk')) {
    throw new Error(
      `the command writes nothing, so give it a case in lines.ts: ${stdout}${stderr}`,
    );
  }
  await stage.simulation.run(5 * SECOND_MS);
  const after = await insist(stage, () => readObjects(stage));
  const warnings =
    `${stdout}${stderr}`.match(/^(Warning|Note|This datacenter)\b[^\d\n]{0,40}/gm) ?? [];
  return { steps: watch.steps, before, after, warnings: [...warnings, swept.warns ?? ''] };
}

export interface Trial {
  readonly failedSteps: number;
  readonly broken: readonly string[];
  /** The stage, if the command has failed and left it as it was. The next trial is then its repetition. */
  readonly untouched?: PreparedStage;
}

export async function runTrial(
  swept: SweptLine,
  sound: SoundRun,
  fault: Fault,
  prepared?: PreparedStage,
): Promise<Trial> {
  const played = await play(swept, fault, prepared);
  const { stage, watch, outcome } = played;
  const { failedSteps } = watch;
  if (failedSteps === 0) {
    // A stage that was used before may have the answer of that step in a cache.
    if (prepared !== undefined) return runTrial(swept, sound, fault);
    throw new Error('the step was not reached, so the run is not repeatable');
  }
  const wrong = judgeAnswer(swept, outcome);
  if (wrong !== undefined) return { failedSteps, broken: [wrong] };
  const hasWritten = watch.steps.some(({ kind }) => kind === 'disk');
  if (outcome.exit === 1 && !hasWritten && fault.failure !== 'crash') {
    const found = await insist(stage, () => readObjects(stage));
    const isUntouched = listStrayObjects(found, [sound.before]).length === 0;
    if (isUntouched) return { failedSteps, broken: [], untouched: played };
  }
  return { failedSteps, broken: await judgeTrial(swept, sound, fault, played) };
}

function judgeAnswer({ answers }: SweptLine, { exit, stdout, stderr }: Outcome) {
  if (answers === undefined) return undefined;
  if (exit === 'interrupted') return `it does not end: ${stdout}${stderr}`;
  if (exit === 0) return answers.test(stdout) ? undefined : `it succeeds with: ${stdout}${stderr}`;
  return `${stdout}${stderr}` === '' ? 'it fails without a word' : undefined;
}

function listMissingBackups({ nodes }: Stage, stdout: string): readonly string[] {
  const files = nodes.flatMap(({ host }) => host.disk.files);
  return (stdout.match(/\b\w{1,20}-\d{8}T\d{6}Z-\d{1,20}\.snap/g) ?? [])
    .filter((name) => !files.some((path) => path.endsWith(name)))
    .map((name) => `the backup ${name} is reported, but on no disk`);
}

/** Resolves with the promises that the command has broken. */
async function judgeTrial(
  swept: SweptLine,
  sound: SoundRun,
  fault: Fault,
  { stage, outcome, complete }: Awaited<ReturnType<typeof play>>,
): Promise<readonly string[]> {
  const broken: string[] = [];
  const isDone = outcome.exit === 0;
  const printed = `${outcome.stdout}${outcome.stderr}`;
  if (isDone && !SAYS_UNCHECKED.test(printed)) {
    const vanished = sound.warnings.filter((warning) => !printed.includes(warning));
    broken.push(...vanished.map((warning) => `"${warning}" has vanished from: ${printed}`));
  }
  const excused = swept.leaves?.saying.test(printed) ? swept.leaves.objects : undefined;
  try {
    // A command that has succeeded without one of its reads has written as in all other trials.
    const lacksOnlyRead = isDone && fault.step.onlyReads && fault.failure !== 'crash';
    if (!lacksOnlyRead) await stage.restart();
    if (isDone) broken.push(...listMissingBackups(stage, outcome.stdout));
    const found = isDone
      ? await awaitObjects(stage, [sound.after], 'reported as done, but', excused)
      : await awaitObjects(
          stage,
          [sound.before, sound.after],
          'half made',
          excused ?? swept.passes,
        );
    const hasChanged = listStrayObjects(found, [sound.before]).length > 0;
    const isMade = hasChanged && listStrayObjects(found, [sound.after]).length === 0;
    if (isMade && !isDone && fault.failure === 'lost answer' && !SAYS_MAY_BE_DONE.test(printed)) {
      broken.push(`the change is made, but the command says only: ${outcome.stderr}`);
    }
    if (swept.effect === 'sets' || swept.effect === 'removes') {
      const flags = swept.effect === 'removes' ? '-json -if-exists' : '-json';
      const again = await insistOnLine(stage, complete(`${flags} ${swept.line}`));
      if (isDone && again.stdout.includes('"Changed": true')) {
        broken.push(`reported as done, but a repetition changes something: ${again.stderr}`);
      }
    } else if (!isDone && !isMade) await insistOnLine(stage, complete(swept.line));
    await awaitObjects(stage, [sound.after], 'after a repetition', excused);
  } catch (error) {
    broken.push(`${textOf(error)}. The command had printed: ${printed}`);
  }
  return broken;
}
