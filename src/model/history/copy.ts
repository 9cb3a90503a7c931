/** What servers of one datacenter exchange so that one of them can copy the history that it lacks. */

import { bool, bytes, list, str, struct, type TypeOf, u64 } from '../../wire/msgpack/schema.ts';
import { Span } from './change.ts';

/** Without a number, it asks for the list of files. */
export const CopyRequest = struct({ Number: u64 });
export type CopyRequest = TypeOf<typeof CopyRequest>;

const ListedFile = struct({
  Lane: str,
  Number: u64,
  Bytes: u64,
  /** It was written for a Raft log that has since been replaced. */
  IsOfFormerLog: bool,
  NewestMs: u64,
  IndexMin: u64,
  IndexMax: u64,
  /** For how long the server has kept it. A copy is removed when the original would be. */
  AgeMs: u64,
});
export type ListedFile = TypeOf<typeof ListedFile>;

export const CopyReply = struct({
  /** The writes that the listed files have, and the latest time among them. */
  Covered: list(Span),
  NewestMs: u64,
  Files: list(ListedFile),
  /** For each lane, the newest record that was removed for its age or for lack of room. */
  Removed: list(struct({ Lane: str, Index: u64, TimeMs: u64 })),
  /** The writes that were made under a wrong clock. A copy has them at the times that are listed. */
  Corrections: list(struct({ IsAhead: bool, After: u64, Through: u64, TimeMs: u64 })),
  /** The content of the file that was asked for. */
  Content: bytes,
});
export type CopyReply = TypeOf<typeof CopyReply>;
