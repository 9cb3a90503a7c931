/**
 * Logging as the rest of the program sees it: one line per change of state, with a short text and
 * fields. The code that starts the program decides where lines go: to standard output in a process,
 * to a list in tests.
 */

import { shortened } from '../../base/text/detached.ts';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error';

export type LogFields = Readonly<Record<string, unknown>>;

export interface Log {
  debug(text: string, fields?: LogFields): void;
  info(text: string, fields?: LogFields): void;
  warn(text: string, fields?: LogFields): void;
  error(text: string, fields?: LogFields): void;
  /** A log whose lines carry `name` appended to the actor path: `server` → `server/raft`. */
  child(name: string): Log;
}

/** One line, before it is written. */
export interface LogLine {
  readonly level: LogLevel;
  /** Path of the actor in the supervisor tree, joined by `/`; empty for the process itself. */
  readonly actor: string;
  readonly text: string;
  readonly fields: LogFields;
}

const NO_FIELDS: LogFields = {};

/**
 * The longest text in a line. The output of a check fits, which has 4 KiB. A name or an error may quote
 * what a caller has stored, at any length.
 */
export const LOGGED_LENGTH_MAX = 4_608;

function withShortTexts(fields: LogFields): LogFields {
  let short = fields;
  for (const name in fields) {
    const value = fields[name];
    if (typeof value !== 'string' || value.length <= LOGGED_LENGTH_MAX) continue;
    short = { ...short, [name]: shortened(value, LOGGED_LENGTH_MAX) };
  }
  return short;
}

/** A log that passes every line to `write`. */
export function createLog(write: (line: LogLine) => void, actor = ''): Log {
  const at =
    (level: LogLevel) =>
    (text: string, fields: LogFields = NO_FIELDS): void =>
      write({
        level,
        actor,
        text: shortened(text, LOGGED_LENGTH_MAX),
        fields: withShortTexts(fields),
      });
  return {
    debug: at('debug'),
    info: at('info'),
    warn: at('warn'),
    error: at('error'),
    child: (name) => createLog(write, actor === '' ? name : `${actor}/${name}`),
  };
}

/** Lines that a memory log keeps; older ones are dropped. */
const MEMORY_LINES_MAX = 10_000;

/** A log that keeps its lines, for tests and for the last lines of a crash report. */
export interface MemoryLog extends Log {
  readonly lines: readonly LogLine[];
}

export function createMemoryLog(): MemoryLog {
  const lines: LogLine[] = [];
  const log = createLog((line) => {
    lines.push(line);
    if (lines.length > MEMORY_LINES_MAX) lines.splice(0, MEMORY_LINES_MAX / 2);
  });
  return { ...log, lines };
}

/** A log that drops every line. */
export const silentLog: Log = createLog(() => {});
