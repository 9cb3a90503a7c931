/**
 * Finds the process groups that belong to a program. Its own group is not all of them: `timeout` and
 * shells with job control make new groups, and `setsid` and `sudo` make new sessions.
 */

import { readdirSync, readFileSync } from 'node:fs';

interface ListedProcess {
  readonly id: number;
  readonly parent: number;
  readonly group: number;
  readonly session: number;
}

export interface Offspring {
  readonly sessions: ReadonlySet<number>;
  readonly groups: ReadonlySet<number>;
}

/**
 * The living groups of these sessions, and of all sessions that their processes have started. A daemon
 * that has both left its session and lost its parent is not found. Empty without Linux's `/proc`.
 */
export function findOffspring(leaders: Iterable<number>): Offspring {
  const sessions = new Set(leaders);
  const all = sessions.size === 0 ? [] : listProcesses();
  const own = all.find(({ id }) => id === process.pid)?.session;
  const others = all.filter(({ session, group }) => session !== own && session > 1 && group > 1);
  const found = new Map<number, ListedProcess>();
  for (let before = -1; before < found.size;) {
    before = found.size;
    for (const one of others) {
      if (!sessions.has(one.session) && !found.has(one.parent)) continue;
      found.set(one.id, one);
      sessions.add(one.session);
    }
  }
  return {
    sessions: new Set(Array.from(found.values(), ({ session }) => session)),
    groups: new Set(Array.from(found.values(), ({ group }) => group)),
  };
}

function listProcesses(): readonly ListedProcess[] {
  // The `/proc` of another namespace of processes has other numbers.
  if (readProcess('self')[0]?.id !== process.pid) return [];
  try {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name))
      .flatMap(readProcess);
  } catch {
    // No descriptor is free. The program's own group still gets the signal.
    return [];
  }
}

function readProcess(name: string): readonly ListedProcess[] {
  try {
    const line = readFileSync(`/proc/${name}/stat`, 'latin1');
    // The name of the program, in brackets, may contain any character.
    const [, parent = 0, group = 0, session = 0] = line
      .slice(line.lastIndexOf(')') + 2)
      .split(' ', 4)
      .map(Number);
    return [{ id: Number.parseInt(line, 10), parent, group, session }];
  } catch {
    // It has ended since the listing.
    return [];
  }
}
