/** The JSON of `GET /v1/history`: the changes of all datacenters, as people and programs read them. */

import { bool, list, pointer, str, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { optional, record } from '../record.ts';

/** A value before or after a change. An empty value has none of these fields. */
export const HistoryValue = record('HistoryValue', {
  /** The value of a key that is UTF-8. For all other kinds JSON, indented up to 2 MiB. */
  Text: optional(str),
  /** The value of a key that is no text. */
  Base64: optional(str),
  /** The flags of a key in decimal, unless they are 0. */
  Flags: optional(str),
  /** Why the value is not stored: `secret`, `erased`, or `skipped` in a flood of large values. */
  Withheld: optional(str),
});
export type HistoryValue = TypeOf<typeof HistoryValue>;

export const HistoryEntry = record('HistoryEntry', {
  /** `4711`, or `4711.2` for one of several changes of a write. Events have none. */
  ID: optional(str),
  Time: str,
  TimeIsApproximate: optional(bool),
  Datacenter: str,
  /** One of `HISTORY_KINDS`. */
  Kind: str,
  /** A key, `KIND/NAME` of a config entry, `SOURCE -> DESTINATION` of an intention, and so on. */
  Name: str,
  /** For writes: `created`, `changed` or `deleted`. */
  Action: optional(str),
  /** For events: `passing`, `warning` or `critical`. */
  Health: optional(str),
  /** One line for people. It has names, but no value of a key or an entry. */
  Text: str,
  /** `caller`, `server`, `replication` or `unknown`. Absent for events. */
  By: optional(str),
  /** The accessor ID. It and the next three are absent if unknown, or not for this reader. */
  Token: optional(str),
  TokenName: optional(str),
  From: optional(str),
  Via: optional(list(str)),
  /** The entry stands for so many changes of one write. `?id=` lists them. */
  Count: optional(u64),
  CanUndo: optional(bool),
  /** Identifies a command, or the start of a server, whose writes are on the same page. */
  Group: optional(str),
  /** The `Group` of the entry that this one has followed from. */
  PartOf: optional(str),
  /** For a copy: the datacenter of the original write, whose author the entry then names. */
  Origin: optional(str),
  /** Only with `?values`, and only if the object existed. */
  Old: optional(pointer(HistoryValue)),
  New: optional(pointer(HistoryValue)),
  /** The server that observed an event. */
  SeenBy: optional(str),
});
export type HistoryEntry = TypeOf<typeof HistoryEntry>;

export const HistorySource = record('HistorySource', {
  Datacenter: str,
  /** How far back its history reaches for the requested kinds. */
  Begins: optional(str),
  /** Why its history is missing from this answer. */
  Error: optional(str),
  /** Its servers that did not answer. The others have the same writes. */
  Unanswered: optional(list(str)),
});
export type HistorySource = TypeOf<typeof HistorySource>;

export const History = record('History', {
  /** The newest first. */
  Entries: list(HistoryEntry),
  /** Pass it as `before` to get older entries. Absent if there are none. */
  Next: optional(str),
  Datacenters: list(HistorySource),
  /** The datacenter of the agent: the one that an undo without `dc` is about. */
  Local: str,
});
export type History = TypeOf<typeof History>;
