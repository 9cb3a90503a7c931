/** Passes every line of a log to readers too, even lines that are below the log's level. */

import { createLog, type Log, type LogLine } from './log.ts';

export type LogReader = (line: LogLine) => void;

export interface TappedLog {
  /** Use it in place of the original log. */
  readonly log: Log;
  /** Passes every further line to `reader`. The returned function stops it. */
  listen(reader: LogReader): () => void;
}

export function tapLog(behind: Log): TappedLog {
  const readers = new Set<LogReader>();
  const children = new Map<string, Log>([['', behind]]);
  const childOf = (actor: string): Log => {
    const known = children.get(actor);
    if (known !== undefined) return known;
    const made = behind.child(actor);
    children.set(actor, made);
    return made;
  };
  const log = createLog((line) => {
    childOf(line.actor)[line.level](line.text, line.fields);
    for (const reader of readers) reader(line);
  });
  return {
    log,
    listen(reader) {
      readers.add(reader);
      return () => readers.delete(reader);
    },
  };
}
