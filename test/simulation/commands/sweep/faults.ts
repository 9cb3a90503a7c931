/**
 * Chooses the failures of a command's steps that the sweep tries. Each trial starts its hosts twice, so
 * the usual choice leaves out a failure whose resulting state another trial reaches too.
 */

import type { SweptLine } from './lines.ts';
import { FAILURES, type Failure, type Fault, type Step } from './steps.ts';

/** `exhaustive` fails every step in every way. */
export type Depth = 'usual' | 'exhaustive';

/** A command with more steps is a long procedure, of which each kind of step fails once in each phase. */
const SHORT_STEPS_MAX = 24;

/** Files that the same code writes beside many commands, each with the lines for which they fail. */
const SHARED_FILES: readonly (readonly [files: RegExp, lines: RegExp])[] = [
  [/\/data\/(history|raft\/log-end)/, /^(history |expose -allow=till stock 5432)/],
  [/\/data\/(raft\/snapshots|backups$|backups\/\w+-\*)/, /^backup now$/],
  [/\/data\/spare/, /^(services|acl) /],
];

function isFailedElsewhere({ title }: SweptLine, { name }: Step): boolean {
  return SHARED_FILES.some(([files, lines]) => files.test(name) && !lines.test(title));
}

function listUsualFailures(step: Step, isAfterWrite: boolean): readonly Failure[] {
  if (step.kind === 'disk') {
    // The write into the directory follows, and fails in all ways.
    if (/^(mkdir|truncate) /.test(step.name)) return ['error'];
    // An entry of the log is stored whole or not at all, as after a crash before this write or the next.
    if (/^sync .*\.wal$/.test(step.name)) return ['error'];
    if (/^write .*\.wal$/.test(step.name)) return ['lasting error', 'crash'];
  }
  // To the caller of a read, a lost answer is an error, and so is a crash before anything is written.
  if (step.kind === 'rpc' && step.onlyReads) {
    return isAfterWrite ? ['lasting error', 'error', 'crash'] : ['lasting error', 'error'];
  }
  return FAILURES[step.kind];
}

export function chooseFaults(
  swept: SweptLine,
  taken: readonly Step[],
  depth: Depth,
): readonly Fault[] {
  const firstWrite = taken.findIndex(({ kind }) => kind === 'disk');
  const isFirstInPhase = (step: Step): boolean =>
    step ===
    taken.find(
      ({ host, name, phase }) => host === step.host && name === step.name && phase === step.phase,
    );
  const listFailures = (step: Step, position: number): readonly Failure[] => {
    if (depth === 'exhaustive') return FAILURES[step.kind];
    if (swept.steps?.test(step.name) === false || isFailedElsewhere(swept, step)) return [];
    // The files of a registration must change together, and so must the keys of both pools.
    const isPartOfWhole = /^(replace|remove) \/data\/(services|checks)|remote\.keyring$/.test(
      step.name,
    );
    if (taken.length > SHORT_STEPS_MAX && !isFirstInPhase(step) && !isPartOfWhole) return [];
    return listUsualFailures(step, firstWrite >= 0 && position > firstWrite);
  };
  return taken
    .flatMap((step, position) => listFailures(step, position).map((failure) => ({ step, failure })))
    .filter(({ step, failure }) => step.host !== 'desk' || failure !== 'crash');
}
