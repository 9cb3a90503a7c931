/**
 * The records of the history of changes, as servers exchange them, and their order. Consul has no
 * such history.
 */

import {
  bigU64,
  bool,
  bytes,
  list,
  pointer,
  str,
  struct,
  type TypeOf,
  u64,
} from '../../wire/msgpack/schema.ts';
import { QueryOptions } from '../blocks.ts';

/** Files store a kind as its place in this list, so a new kind is added at the end. */
export const HISTORY_KINDS = [
  'key',
  'lock',
  'session',
  'config',
  'intention',
  'acl',
  'login',
  'query',
  'node',
  'service',
  'check',
  'health',
  'command',
  'leader',
  'member',
  'gateway',
  'link',
  'backup',
  'rotation',
  'server',
  'gap',
] as const;
export type HistoryKind = (typeof HISTORY_KINDS)[number];

export function isHistoryKind(text: string): text is HistoryKind {
  return (HISTORY_KINDS as readonly string[]).includes(text);
}

/** Who made a change, as far as it is known. */
export const Author = struct({
  /**
   * `caller`: a request. `server`: the servers themselves. `replication`: a copy from the primary.
   * `unknown`: the leader was of Consul. Empty for an observed event.
   */
  By: str,
  /** The accessor ID of the token, and its description at that time. */
  Token: str,
  TokenName: str,
  /** The address of the HTTP client, as the agent that it called has reported it. */
  From: str,
  /** The addresses of the agents through which the request came, separated by spaces. */
  Via: str,
});
export type Author = TypeOf<typeof Author>;

/** One version of an object. */
export const Version = struct({
  /** The value of a key, the msgpack of a config entry or an intention, or JSON for other kinds. */
  Bytes: bytes,
  Flags: bigU64,
  /** The Raft index at which this version was written; 0 if that is not known. */
  Index: u64,
  /** Why `Bytes` is missing: `secret`, `erased`, `skipped` in a flood of large values, or `earlier` than the reader's rights. */
  Withheld: str,
});
export type Version = TypeOf<typeof Version>;

/** The place of a change in the history. */
export const Position = struct({
  TimeMs: u64,
  /** The Raft index of the write; 0 for an event that was observed. */
  Index: u64,
  /** Numbers the changes of one write from 1. It is 0 if the write made only one. */
  Part: u64,
});
export type Position = TypeOf<typeof Position>;

/** Negative if `a` is the earlier one. */
export function comparePositions(a: Position, b: Position): number {
  return a.TimeMs - b.TimeMs || a.Index - b.Index || a.Part - b.Part;
}

export const StoredChange = struct({
  ...Position.fields,
  /** The leader did not record the time, or its clock was wrong. */
  TimeIsApproximate: bool,
  /** The write belongs to a Raft log that has since been replaced, so its index is reused. */
  IsOfFormerLog: bool,
  Kind: str,
  Name: str,
  /** `created`, `changed` or `deleted`; for an event, the state that it has led to. */
  Action: str,
  Health: str,
  /** The sentence of an event or a command. For a write: what is said in place of `Action`. */
  Text: str,
  /** What the reader must be allowed to read, besides what follows from kind and name. */
  Node: str,
  Service: str,
  Key: str,
  Author,
  /** `null`: the object did not exist. */
  Old: pointer(Version),
  New: pointer(Version),
  /** Above 0, this stands for that many changes of one write. */
  Count: u64,
  /** The server that observed an event. */
  SeenBy: str,
  /** Earlier changes of this check were left out, because it is flapping. */
  IsFlapping: bool,
});
export type StoredChange = TypeOf<typeof StoredChange>;

export const HistoryQuery = struct({
  Datacenter: str,
  /** Only changes after this time. */
  SinceMs: u64,
  /** Only changes before this position. */
  Before: pointer(Position),
  Kinds: list(str),
  Name: str,
  Prefix: str,
  /** An accessor ID, its beginning, or the description of a token. */
  By: str,
  /** Only the changes of the write with this Raft index, or one of them. */
  Index: u64,
  Part: u64,
  /** Leaves nothing out and folds nothing. */
  All: bool,
  Values: bool,
  Limit: u64,
  /** `own`: the server answers from its own files. `all`: it asks the others too. Empty: the leader does. */
  Scope: str,
  ...QueryOptions.fields,
});
export type HistoryQuery = TypeOf<typeof HistoryQuery>;

/** All writes with an index above `After`, up to `Through`, were recorded. */
export const Span = struct({ After: u64, Through: u64, FromMs: u64, ToMs: u64 });
export type Span = TypeOf<typeof Span>;

export const HistoryPage = struct({
  /** The newest first. */
  Changes: list(StoredChange),
  /** Set if there may be more: they are before this position. */
  Next: pointer(Position),
  /** In order. What was removed for its age or for lack of room is no longer covered. */
  Covered: list(Span),
  /** The servers that did not answer, each with the reason. */
  Unanswered: list(str),
});
export type HistoryPage = TypeOf<typeof HistoryPage>;
