/**
 * Invariants that hold at every step of every server, under all faults (Raft paper, figure 3; I1 to
 * I15 are explained in ../mutants/README.md).
 */

import type { LogView } from '../../../machines/raft/log-view.ts';
import type { RaftNode } from '../../../machines/raft/node.ts';
import type { RoleChange } from '../../../machines/raft/role-changes.ts';
import { ENTRY_TYPE, type LogEntry } from '../../../src/wire/raft/log-entry.ts';
import { Quorums } from './quorums.ts';
import type { SimulatedServer } from './server.ts';
import { SafetyViolation } from './violation.ts';

/** Content of an entry, copied, so that it stays the same if a server changes the bytes. */
interface Content {
  readonly type: number;
  readonly data: Buffer;
}

/** An entry as the first server with it had it. */
interface KnownEntry {
  readonly term: number;
  readonly content: Content;
  readonly termBefore: number | undefined;
}

interface CommittedEntry {
  readonly term: number;
  readonly content: Content;
  /** Term of the leader that committed it. */
  readonly inTerm: number;
}

/** What must exist after a restart: `log`, up to `index`. */
interface Durable {
  readonly index: number;
  readonly log: LogView;
}

interface Delivered {
  readonly type: string;
  readonly entries?: readonly { readonly index: number; readonly data: Uint8Array }[];
}

export class Invariants {
  readonly #quorums = new Quorums();
  readonly #leaders = new Map<number, string>();
  readonly #terms = new Map<string, number>();
  readonly #durable = new Map<string, Durable>();
  /** By index, one entry for each term that had one there. */
  readonly #entries: KnownEntry[][] = [];
  readonly #committed = new Map<number, CommittedEntry>();
  readonly #appliedThrough = new Map<string, number>();
  /** Servers that have lost their disk, with the index that was committed when they came back. */
  readonly #owed = new Map<string, number | 'away'>();
  #commitMax = 0;
  /** Number of checked steps. */
  steps = 0;

  /** The highest index that any server has seen as committed. */
  get commitMax(): number {
    return this.#commitMax;
  }

  stepped(server: SimulatedServer, before: RaftNode | undefined, after: RaftNode): void {
    this.steps += 1;
    const { id } = server;
    if (before === undefined) this.#restarted(id, after);
    else this.#forward(id, before, after);
    const promised = after.persistDone >= after.hardStateIssued;
    if (promised && after.term !== this.#terms.get(id)) this.#terms.set(id, after.term);
    const { persistIndex, log } = after;
    if (persistIndex !== before?.persistIndex || log !== before.log) {
      this.#durable.set(id, { index: persistIndex, log });
    }
    this.#quorums.stepped(id, before, after);
    if (after.role === 'leader' && before?.role !== 'leader') this.#elected(id, after);
    if (after.log !== before?.log) this.#matched(before, after);
    if (after.log.snapshot !== before?.log.snapshot) this.#keptAtSnapshot(id, after);
    const from = Math.max(before?.commitIndex ?? 0, after.log.firstIndex - 1);
    for (let index = from + 1; index <= after.commitIndex; index++) this.#commit(id, after, index);
    membersAsWritten(id, after);
    this.#oneChange(id, after);
    this.#wholeAgain(id, after);
  }

  /** Checks commands that are sent to the state machine. */
  delivered({ id }: SimulatedServer, message: Delivered): void {
    if (message.type !== 'entries.committed' || message.entries === undefined) return;
    for (const { index, data } of message.entries) this.#applied(id, index, data);
  }

  /**
   * I6: votes and acknowledged entries survive a restart. A server without its disk has another ID.
   */
  #restarted(id: string, after: RaftNode): void {
    const term = this.#terms.get(id) ?? 0;
    if (after.term < term) {
      throw new SafetyViolation(`I6: ${id} came back in term ${after.term} after term ${term}`);
    }
    const durable = this.#durable.get(id);
    if (durable !== undefined) keptDurable(id, durable, after.log);
    this.#appliedThrough.set(id, after.appliedIndex);
  }

  /** The server has lost all it had acknowledged. Its earlier votes count all the same. */
  emptied(id: string): void {
    this.#terms.delete(id);
    this.#durable.delete(id);
    this.#quorums.emptied(id);
    this.#owed.set(id, 'away');
  }

  /**
   * I14: from the step in which a server counts as whole again, it has all that was committed before
   * it came back. An early vote does harm only in rare runs; this shows it in all.
   */
  #wholeAgain(id: string, { catchingUp, persistIndex, log }: RaftNode): void {
    if (this.#owed.get(id) === 'away') this.#owed.set(id, this.#commitMax);
    const owed = this.#owed.get(id);
    if (typeof owed !== 'number' || catchingUp || owed <= log.snapshot.index) return;
    if (owed <= persistIndex && log.termAt(owed) === this.#committed.get(owed)?.term) return;
    throw new SafetyViolation(
      `I14: ${id} counts as whole with ${persistIndex} durable entries of ${owed} committed ones`,
    );
  }

  /**
   * A disk that has only lost power must not be reported as damaged: the server would be replaced.
   */
  refused({ id }: SimulatedServer, reason: string): void {
    throw new SafetyViolation(`${id} refuses to start: ${reason}`);
  }

  /** I15: each change of role is an arrow of raft's chart. */
  strayed({ id }: SimulatedServer, { to, cause }: RoleChange): void {
    throw new SafetyViolation(`I15: ${id} became ${to} (${cause ?? 'no cause'}) along no arrow`);
  }

  /** I2 and I6. */
  #forward(id: string, before: RaftNode, after: RaftNode): void {
    neverLess(id, 'term', before.term, after.term);
    neverLess(id, 'commitIndex', before.commitIndex, after.commitIndex);
    neverLess(id, 'appliedIndex', before.appliedIndex, after.appliedIndex);
    if (after.appliedIndex > after.commitIndex) {
      throw new SafetyViolation(
        `I5: ${id} applied ${after.appliedIndex} over ${after.commitIndex}`,
      );
    }
    const led = before.role === 'leader' && after.role === 'leader' && before.term === after.term;
    if (led && after.log.lastIndex < before.log.lastIndex) {
      throw new SafetyViolation(`I2: leader ${id} shortened its log`);
    }
    // Entries that the leader of this term has sent are in its log, and are never truncated.
    const lost = after.persistIndex + 1;
    const sameTerm = before.term === after.term && before.log.termAt(lost) === after.term;
    if (sameTerm && lost <= before.persistIndex) {
      throw new SafetyViolation(`I2: ${id} took back durable ${lost} of its term ${after.term}`);
    }
    // A snapshot of the leader, or of an operator, has replaced what was applied.
    if (after.log.snapshot.index > before.appliedIndex) {
      this.#appliedThrough.set(id, after.log.snapshot.index);
    }
  }

  /** I13. On other servers the changes before the last may not count as committed yet. */
  #oneChange(id: string, { leadership, commitIndex, configurations }: RaftNode): void {
    if (leadership === undefined || commitIndex < leadership.firstIndex) return;
    if (configurations.length <= 2) return;
    throw new SafetyViolation(`I13: leader ${id} has two changes of members under way`);
  }

  /** I1 and I4. */
  #elected(id: string, node: RaftNode): void {
    const other = this.#leaders.get(node.term);
    if (other !== undefined && other !== id) {
      throw new SafetyViolation(`I1: term ${node.term} has leaders ${other} and ${id}`);
    }
    this.#leaders.set(node.term, id);
    for (const [index, { term, inTerm }] of this.#committed) {
      // A server that was frozen during its election leads an old term; it has not seen later ones.
      if (inTerm >= node.term) continue;
      if (index <= node.log.snapshot.index || node.log.termAt(index) === term) continue;
      throw new SafetyViolation(`I4: leader ${id} of term ${node.term} lacks committed ${index}`);
    }
  }

  /**
   * I3: entries with the same index and term are equal, and so are all entries before them. Checks
   * only new entries.
   */
  #matched(before: RaftNode | undefined, after: RaftNode): void {
    const { log } = after;
    for (let index = log.lastIndex; index >= log.firstIndex; index--) {
      const entry = log.entryAt(index) as LogEntry;
      if (before?.log.entryAt(index) === entry) return;
      // The first entries of a cluster are written by each server for itself.
      if (entry.Term <= 1) return;
      const termBefore = log.termAt(index - 1);
      const known = this.#known(entry);
      if (known === undefined) this.#know(entry, termBefore);
      else if (!says(entry, known.content)) {
        throw new SafetyViolation(`I3: two entries are ${index}@${entry.Term}`);
      } else if (differ(known.termBefore, termBefore)) {
        throw new SafetyViolation(
          `I3: ${index}@${entry.Term} stands behind terms ${known.termBefore}, ${termBefore}`,
        );
      }
    }
  }

  #known({ Index, Term }: LogEntry): KnownEntry | undefined {
    return this.#entries[Index]?.find((one) => one.term === Term);
  }

  #know(entry: LogEntry, termBefore: number | undefined): void {
    const known = { term: entry.Term, content: contentOf(entry), termBefore };
    const others = this.#entries[entry.Index];
    if (others === undefined) this.#entries[entry.Index] = [known];
    else others.push(known);
  }

  /** I3: entries kept at a snapshot are those that it was made of, and those that follow it. */
  #keptAtSnapshot(id: string, { log }: RaftNode): void {
    const { snapshot, firstIndex, lastIndex } = log;
    const next = log.entryAt(snapshot.index + 1);
    const known = next && this.#known(next);
    if (known !== undefined && differ(known.termBefore, snapshot.term)) {
      throw new SafetyViolation(
        `I3: ${id} keeps ${next?.Index}@${next?.Term} behind a snapshot of term ${snapshot.term}`,
      );
    }
    for (let index = firstIndex; index <= Math.min(snapshot.index, lastIndex); index++) {
      const known = this.#committed.get(index);
      if (known === undefined || known.term === log.entryAt(index)?.Term) continue;
      throw new SafetyViolation(
        `I3: ${id} keeps another entry at ${index} than its snapshot of ${snapshot.index} holds`,
      );
    }
  }

  /** I5: a committed entry is the same on all servers. */
  #commit(id: string, node: RaftNode, index: number): void {
    const entry = node.log.entryAt(index);
    if (entry === undefined) return;
    const known = this.#committed.get(index);
    if (known === undefined) {
      const inTerm = node.term;
      this.#committed.set(index, { content: contentOf(entry), term: entry.Term, inTerm });
      this.#commitMax = Math.max(this.#commitMax, index);
    } else if (known.term !== entry.Term || (entry.Term > 1 && !says(entry, known.content))) {
      throw new SafetyViolation(`I5: ${id} commits another entry at ${index} than was committed`);
    }
  }

  /** I5 and I10: entries are applied in order, once after each start, and only when committed. */
  #applied(id: string, index: number, data: Uint8Array): void {
    const committed = this.#committed.get(index)?.content;
    if (committed?.type !== ENTRY_TYPE.command || !committed.data.equals(data)) {
      throw new SafetyViolation(`I5: ${id} applied at ${index} what was not committed there`);
    }
    if (index <= (this.#appliedThrough.get(id) ?? 0)) {
      throw new SafetyViolation(`I10: ${id} applied ${index} twice`);
    }
    this.#appliedThrough.set(id, index);
  }
}

/** I13: each server uses the latest configuration in its log, committed or not, and no other. */
function membersAsWritten(id: string, { configurations, log }: RaftNode): void {
  for (const { index } of configurations) {
    const written = log.entryAt(index)?.Type === ENTRY_TYPE.configuration;
    if (written || index <= log.snapshot.index) continue;
    throw new SafetyViolation(`I13: ${id} goes by members of ${index}, where its log has none`);
  }
}

/**
 * I6. A snapshot that arrived just before the crash may show that the cluster has committed other
 * entries.
 */
function keptDurable(id: string, { index, log }: Durable, found: LogView): void {
  const { snapshot } = found;
  if (index <= snapshot.index || differ(log.termAt(snapshot.index), snapshot.term)) return;
  const term = log.termAt(index);
  if (found.termAt(index) === term) return;
  throw new SafetyViolation(`I6: ${id} came back without durable ${index} of term ${term}`);
}

/** I6. */
function neverLess(id: string, what: string, before: number, after: number): void {
  if (after >= before) return;
  throw new SafetyViolation(`I6: ${what} of ${id} fell from ${before} to ${after}`);
}

function contentOf(entry: LogEntry): Content {
  return { type: entry.Type, data: Buffer.from(entry.Data ?? NOTHING) };
}

function says(entry: LogEntry, { type, data }: Content): boolean {
  return entry.Type === type && data.equals(entry.Data ?? NOTHING);
}

function differ(a: number | undefined, b: number | undefined): boolean {
  return a !== undefined && b !== undefined && a !== b;
}

const NOTHING = new Uint8Array(0);
