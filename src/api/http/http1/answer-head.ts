/** The head of a response, with headers in the order and letter case of Node's own server. */

import { STATUS_CODES } from 'node:http';
import type { HttpAnswer } from '../message.ts';

export interface AnswerFraming {
  /** Header lines before `Date`: other facts about the body. */
  readonly before: string;
  /** Last header lines: how the end of the body is found. */
  readonly after: string;
}

/** Header lines that every response has. */
export interface CommonLines {
  readonly date: string;
  readonly connection: 'Connection: keep-alive\r\n' | 'Connection: close\r\n';
}

const TOKEN = /^[!#$%&'*+\-.^`|~\w]+$/;
/** Other characters could start further header lines. */
const FOREIGN = /[^\t -~\x80-\xff]/;

/**
 * Returns `undefined` if a header needs `unusualHeadText`. Throws for a value that is not allowed in
 * a header.
 */
export function headText(
  { status, headers }: Pick<HttpAnswer, 'status' | 'headers'>,
  { before, after }: AnswerFraming,
  common: CommonLines,
): string | undefined {
  let text = STATUS_LINES.get(status) ?? learnStatus(status);
  for (const name in headers) {
    const start = LINE_STARTS.get(name) ?? learnName(name);
    if (start === '') return undefined;
    text += `${start}${sound(name, headers[name] as string)}\r\n`;
  }
  return `${text}${before}${common.date}${common.connection}${after}\r\n`;
}

const STATUS_LINES = new Map<number, string>();

function learnStatus(status: number): string {
  const line = `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? 'unknown'}\r\n`;
  STATUS_LINES.set(status, line);
  return line;
}

/** The start of the header line for each name; empty for names that need special care. */
const LINE_STARTS = new Map<string, string>();
/** Limit of this cache. The program itself uses fewer names, but operators can add some. */
const LINE_STARTS_MAX = 1000;
/** Two different names of this form never mean the same header. */
const USUAL = /^[A-Z][a-z]*(-[A-Z][a-z]*)*$/;
const CLOSE = /(?:^|[\t ,])close(?:[\t ,]|$)/i;
const OWN: ReadonlySet<string> = new Set(['Connection', 'Date']);

function learnName(name: string): string {
  const start = USUAL.test(name) && !OWN.has(name) ? `${name}: ` : '';
  if (LINE_STARTS.size < LINE_STARTS_MAX) LINE_STARTS.set(name, start);
  return start;
}

/** Whether the headers themselves end the connection, as an operator can configure it. */
export function closesConnection(headers: HttpAnswer['headers']): boolean {
  return Object.entries(headers).some(
    ([name, value]) => name.toLowerCase() === 'connection' && CLOSE.test(value),
  );
}

/**
 * For headers from the configuration: any name, in any letter case, even `Date` or `Connection`.
 * Throws for a name or value that is not allowed in a header.
 */
export function unusualHeadText(
  { status, headers }: Pick<HttpAnswer, 'status' | 'headers'>,
  { before, after }: AnswerFraming,
  common: CommonLines,
): string {
  const lines = new Map<string, string>();
  for (const [name, value] of Object.entries(headers)) {
    if (!TOKEN.test(name)) throw new TypeError(`${JSON.stringify(name)} is no name of a header`);
    lines.set(name.toLowerCase(), `${name}: ${sound(name, value)}\r\n`);
  }
  const date = lines.has('date') ? '' : common.date;
  const connection = lines.has('connection') ? '' : common.connection;
  const first = STATUS_LINES.get(status) ?? learnStatus(status);
  return `${first}${[...lines.values()].join('')}${before}${date}${connection}${after}\r\n`;
}

function sound(name: string, value: string): string {
  if (FOREIGN.test(value))
    throw new TypeError(`header ${name} cannot hold ${JSON.stringify(value)}`);
  return value;
}
