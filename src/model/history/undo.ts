/** The requests that act on the history: undo, and the rules that exclude or erase values. */

import { bool, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { WriteRequest } from '../blocks.ts';
import { optional, record } from '../record.ts';

/** Names either one write by `Index`, or objects and the time `AtMs` whose state they get back. */
export const UndoRequest = struct({
  Datacenter: str,
  Index: u64,
  /** 0: all changes of the write. */
  Part: u64,
  AtMs: u64,
  /** `key`, `config` or `intention`; empty with `Index`. */
  Kind: str,
  /** Without it, the request is about all keys that begin with `Prefix`. */
  Name: str,
  Prefix: str,
  /** Also replaces what has changed since. */
  Force: bool,
  DryRun: bool,
  /** The `Index` of the plan that the user has seen. What was written after it is kept. */
  Planned: u64,
  ...WriteRequest.fields,
});
export type UndoRequest = TypeOf<typeof UndoRequest>;

const UndoStep = record('UndoStep', {
  Kind: str,
  Name: str,
  /** `restore`, `delete`, or `keep` with a `Reason`. */
  Action: str,
  Reason: optional(str),
});

export const UndoPlan = record('UndoPlan', {
  /** The Raft index at which the plan was made. Pass it as `planned` to carry out just this plan. */
  Index: u64,
  /** Why nothing is done. */
  Refusal: optional(str),
  /** Whether the steps were carried out. The counts then say what was done. */
  Applied: bool,
  Restored: u64,
  Deleted: u64,
  Kept: u64,
  /** How many of those that are kept `force` would replace. */
  Forcible: u64,
  /** Objects that are already as they were. */
  Unchanged: u64,
  /** At most a hundred that are put back, a hundred that are deleted, and a mebibyte of those that are kept. */
  Steps: list(UndoStep),
  Warnings: optional(list(str)),
});
export type UndoPlan = TypeOf<typeof UndoPlan>;

export const RuleRequest = struct({
  Datacenter: str,
  /** `erase`, `exclude` or `include`. */
  Op: str,
  /** `key` or `config`. */
  Kind: str,
  Name: str,
  /** `Name` is a prefix of keys. */
  IsPrefix: bool,
  ...WriteRequest.fields,
});
export type RuleRequest = TypeOf<typeof RuleRequest>;

export const Exclusions = record('HistoryExclusions', { Prefixes: list(str) });
export type Exclusions = TypeOf<typeof Exclusions>;
