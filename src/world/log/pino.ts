/** Writes log lines with pino, as JSON lines: level, time, actor path, text, fields. */

import { pino } from 'pino';
import { printableLines } from '../../base/text/printable.ts';
import { loggedError } from './line.ts';
import { createLog, type Log, type LogLevel } from './log.ts';

/** A log whose level can be changed while it is used. */
export interface AdjustableLog extends Log {
  setLevel(level: LogLevel): void;
}

/** `write` takes whole lines. */
export function createPinoLog(level: LogLevel, write: (line: string) => void): AdjustableLog {
  const logger = pino(
    { level, base: null, serializers: { error: errorField } },
    { write: (line: string) => write(printableLines(line)) },
  );
  const log = createLog(({ level, actor, text, fields }) => {
    const bindings = actor === '' ? fields : { actor, ...fields };
    logger[level](bindings, text);
  });
  const setLevel = (wanted: LogLevel): void => {
    logger.level = wanted;
  };
  return { ...log, setLevel };
}

function errorField(error: unknown): unknown {
  return error instanceof Error ? loggedError(error) : error;
}
