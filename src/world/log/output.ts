/**
 * The log of a process on its standard output: readable lines on a terminal, JSON lines in a pipe
 * or file, unless one of the two forms is configured.
 */

import type { Clock } from '../world.ts';
import { lineText } from './line.ts';
import { createLog, type LogLevel } from './log.ts';
import { type AdjustableLog, createPinoLog } from './pino.ts';

/** Bytes that may wait for a stalled reader; further lines are dropped. */
const WAITING_BYTES_MAX = 16 * 1024 * 1024;

/** The part of an output stream that is used here. */
export interface LogStream {
  readonly isTTY?: boolean;
  readonly writableLength: number;
  write(text: string): unknown;
  on(event: 'error', handler: () => void): unknown;
}

export interface LogSettings {
  readonly level: LogLevel;
  /** `log_json`; when absent, the output decides: text on a terminal, else JSON. */
  readonly json?: boolean;
}

/** Levels in order. */
export const RANK: Readonly<Record<LogLevel, number>> = { debug: 0, info: 1, warn: 2, error: 3 };

export function createOutputLog(
  stream: LogStream,
  clock: Pick<Clock, 'now'>,
  settings: LogSettings,
): AdjustableLog {
  // The process that reads the lines may exit first (`agent | head`). That must neither end nor
  // block the agent. pino's own destination would block it: it retries its last lines for ever.
  stream.on('error', () => {});
  const write = (line: string): void => {
    if (stream.writableLength < WAITING_BYTES_MAX) stream.write(line);
  };
  if (settings.json ?? stream.isTTY !== true) return createPinoLog(settings.level, write);
  let least = RANK[settings.level];
  const log = createLog((line) => {
    if (RANK[line.level] >= least) write(lineText(line, clock.now(), 'text'));
  });
  const setLevel = (level: LogLevel): void => {
    least = RANK[level];
  };
  return { ...log, setLevel };
}
