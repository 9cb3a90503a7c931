/**
 * What a leader adds to a command for the history of changes. A command is a type byte and one
 * msgpack value. Consul decodes that value and never looks at what follows, so the
 * trailer stands behind it, and changes nothing in their state or in ours.
 *
 *     type | body | 'M' 1 | By, Token, TokenName, From, Via     who made this write
 *     type | body | 'M' 2 | a change                            an operator's command, after an empty transaction
 */

import { type Author, StoredChange } from '../../model/history/change.ts';
import type { Codec } from '../../wire/msgpack/codec.ts';
import { MsgpackReader } from '../../wire/msgpack/reader.ts';
import { tryDecode } from '../../wire/msgpack/schema.ts';
import { type MsgpackWriter, written } from '../../wire/msgpack/writer.ts';
import { COMMAND_TYPES, type CommandType } from './command-types.ts';
import type { RaftApply } from './raft-apply.ts';

const MARK = 0x4d;
const AUTHOR = 1;
const NOTE = 2;

/**
 * The commands whose changes the history records. All are msgpack: a command in protobuf has no end
 * of its own, and must never get a trailer.
 */
export const RECORDED_COMMANDS: ReadonlySet<number> = new Set(
  (
    [
      ...['Register', 'Deregister', 'KVS', 'Session', 'PreparedQuery', 'Txn', 'Intention'],
      ...['ConfigEntry', 'ACLBootstrap', 'ACLTokenSet', 'ACLTokenDelete', 'ACLPolicySet'],
      ...['ACLPolicyDelete', 'ACLRoleSet', 'ACLRoleDelete', 'ACLBindingRuleSet'],
      ...['ACLBindingRuleDelete', 'ACLAuthMethodSet', 'ACLAuthMethodDelete'],
    ] as readonly (keyof typeof COMMAND_TYPES)[]
  ).map((name) => COMMAND_TYPES[name]),
);

export const NO_AUTHOR: Author = { By: '', Token: '', TokenName: '', From: '', Via: '' };

/** Encodes a command and then its trailer. As a codec, it passes through all wrappers of `raftApply`. */
export class WithTrailer<Request> implements Codec<Request> {
  readonly #body: Codec<Request>;
  readonly #trailer: Author | StoredChange;

  constructor(body: Codec<Request>, trailer: Author | StoredChange) {
    this.#body = body;
    this.#trailer = trailer;
  }

  encode(writer: MsgpackWriter, request: Request): void {
    this.#body.encode(writer, request);
    const trailer = this.#trailer;
    if ('By' in trailer) {
      writeAuthor(writer, trailer);
      return;
    }
    writer.byte(MARK);
    writer.byte(NOTE);
    StoredChange.encode(writer, trailer);
  }

  decode(reader: MsgpackReader): Request {
    return this.#body.decode(reader);
  }

  zero(): Request {
    return this.#body.zero();
  }

  isEmpty(request: Request): boolean {
    return this.#body.isEmpty(request);
  }
}

/** The codec that adds the author, unless the command is not recorded or has its trailer already. */
export function signed<Request>(type: CommandType, codec: Codec<Request>, author: Author) {
  const isLeft = codec instanceof WithTrailer || !RECORDED_COMMANDS.has(type);
  return isLeft ? codec : new WithTrailer(codec, author);
}

/** Marks all writes that name no other author as those of the servers, or of replication. */
export function writingAs(By: 'server' | 'replication', raftApply: RaftApply): RaftApply {
  const author = { ...NO_AUTHOR, By };
  return (type, codec, request) => raftApply(type, signed(type, codec, author), request);
}

function writeAuthor(writer: MsgpackWriter, { By, Token, TokenName, From, Via }: Author): void {
  writer.byte(MARK);
  writer.byte(AUTHOR);
  writer.string(By);
  writer.string(Token);
  writer.string(TokenName);
  writer.string(From);
  writer.string(Via);
}

export function trailerOf(author: Author): Uint8Array {
  return written((writer) => writeAuthor(writer, author));
}

export function namesAuthor(trailer: Uint8Array): boolean {
  return trailer[0] === MARK && trailer[1] === AUTHOR;
}

/** Later releases may add fields at the end. What cannot be read is unknown. */
export function authorIn(trailer: Uint8Array): Author {
  try {
    if (namesAuthor(trailer)) {
      const reader = new MsgpackReader(trailer, 2);
      const [By, Token, TokenName] = [reader.string(), reader.string(), reader.string()];
      return { By, Token, TokenName, From: reader.string(), Via: reader.string() };
    }
  } catch {
    // The write itself is sound, and is shown all the same.
  }
  return { ...NO_AUTHOR, By: 'unknown' };
}

export function noteIn(trailer: Uint8Array): StoredChange | undefined {
  if (trailer[0] !== MARK || trailer[1] !== NOTE) return undefined;
  const decoded = tryDecode(StoredChange, trailer.subarray(2));
  return decoded.ok ? decoded.value : undefined;
}
