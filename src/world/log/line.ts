/** Log lines in Consul's form, which users and tools expect in the monitor and on terminals. */

import { shortened } from '../../base/text/detached.ts';
import { printable } from '../../base/text/printable.ts';
import { LOGGED_LENGTH_MAX, type LogLine } from './log.ts';

export type LineForm = 'text' | 'json';

const TEXT_LEVELS = { debug: 'DEBUG', info: 'INFO', warn: 'WARN', error: 'ERROR' } as const;
const LEVEL_WIDTH = '[DEBUG]'.length;

/** One log line, including its line end; `nowMs` is the wall clock. */
export function lineText(line: LogLine, nowMs: number, form: LineForm): string {
  const time = new Date(nowMs).toISOString();
  const module = line.actor === '' ? 'agent' : `agent.${line.actor.replaceAll('/', '.')}`;
  const fields = Object.entries(line.fields).map(
    ([name, value]) => [name, value instanceof Error ? loggedError(value) : value] as const,
  );
  if (form === 'json') {
    const said = { '@level': line.level, '@message': line.text, '@module': module };
    const json = JSON.stringify({ ...said, '@timestamp': time, ...Object.fromEntries(fields) });
    return `${printable(json)}\n`;
  }
  const level = `[${TEXT_LEVELS[line.level]}]`.padEnd(LEVEL_WIDTH);
  const pairs = fields.map(([name, value]) => ` ${name}=${fieldText(value)}`).join('');
  const text = `${module}: ${line.text}${pairs === '' ? '' : `:${pairs}`}`;
  return `${time} ${level} ${printable(text)}\n`;
}

/** Errors that only a bug in the program causes: the stack trace shows where. */
const MISTAKES = [TypeError, ReferenceError, RangeError, SyntaxError];

/** The text of an operating error, which names what was attempted; the stack trace of a bug. */
export function loggedError(error: Error): string {
  const mistake = MISTAKES.some((kind) => error instanceof kind);
  return shortened(mistake ? (error.stack ?? error.message) : error.message, LOGGED_LENGTH_MAX);
}

function fieldText(value: unknown): string {
  const text = typeof value === 'string' ? value : (JSON.stringify(value) ?? 'null');
  return typeof value === 'string' && /[\s"=]/.test(text) ? JSON.stringify(text) : text;
}
