/** Runs a program in the foreground: it uses the terminal, and signals are forwarded to it. */

import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import { fileErrorText } from '../base/errors/file.ts';

export interface ChildRequest {
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Whether it reads the standard input of this command. */
  readonly input: 'passed on' | 'none';
}

export interface ChildProgram {
  readonly pid: number;
  /** `exit status 3` or `signal: killed`; `undefined` after exit code 0. */
  readonly ended: Promise<string | undefined>;
  signal(signal: 'SIGTERM' | 'SIGKILL'): void;
}

export type StartChild = (request: ChildRequest) => Promise<ChildProgram>;

const FORWARDED = ['SIGINT', 'SIGTERM'] as const;

/** The arguments that run `command` in the user's shell. */
export function shellArgs(
  command: string,
  environment: Readonly<Record<string, string | undefined>>,
): readonly string[] {
  return [environment['SHELL'] || '/bin/sh', '-c', command];
}

/** Rejects if the program cannot be started. */
export function startChild({ args, environment, input }: ChildRequest): Promise<ChildProgram> {
  const [program = '', ...rest] = args;
  return new Promise((resolve, reject) => {
    const child = spawn(program, rest, {
      env: environment,
      stdio: [input === 'none' ? 'ignore' : 'inherit', 'inherit', 'inherit'],
    });
    child.once('error', (error) => reject(new Error(fileErrorText('exec', program, error))));
    child.once('spawn', () => {
      resolve({
        pid: child.pid as number,
        ended: endOf(child),
        signal: (signal) => void child.kill(signal),
      });
    });
  });
}

/**
 * Hands an address to the user's browser, which outlives this process. Resolves to false if there
 * is no program for that, or no display.
 */
export function openBrowser(
  url: string,
  platform: string,
  environment: ChildRequest['environment'],
): Promise<boolean> {
  const hasDisplay = Boolean(environment['DISPLAY'] || environment['WAYLAND_DISPLAY']);
  const usual = platform === 'darwin' ? 'open' : hasDisplay ? 'xdg-open' : '';
  const program = environment['BROWSER'] || usual;
  if (program === '') return Promise.resolve(false);
  return new Promise((resolve) => {
    const child = spawn(program, [url], { env: environment, stdio: 'ignore', detached: true });
    child.once('error', () => resolve(false));
    child.once('spawn', () => resolve(true));
    child.unref();
  });
}

function endOf(child: ChildProcess): Promise<string | undefined> {
  const forward = FORWARDED.map((signal) => [signal, (): void => void child.kill(signal)] as const);
  for (const [signal, pass] of forward) process.on(signal, pass);
  return new Promise((resolve) => {
    child.once('exit', (code, signal) => {
      for (const [name, pass] of forward) process.off(name, pass);
      if (signal !== null) resolve(`signal: ${SIGNAL_WORDS[constants.signals[signal]] ?? signal}`);
      else resolve(code === 0 ? undefined : `exit status ${code}`);
    });
  });
}

/** Signal names by number, as Go prints them. */
const SIGNAL_WORDS: Readonly<Record<number, string>> = {
  1: 'hangup',
  2: 'interrupt',
  3: 'quit',
  6: 'aborted',
  9: 'killed',
  11: 'segmentation fault',
  15: 'terminated',
};
