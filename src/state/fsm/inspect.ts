/** Counts the records of a state by type. */

import { ValueSplitter } from '../../wire/rpc/values.ts';
import { COMMAND_TYPES, FEATURE_GATE_TYPES } from './command-types.ts';
import { undecodable } from './records.ts';
import { RECORD_BYTES_MAX } from './restore.ts';

export interface RecordCount {
  readonly name: string;
  readonly count: number;
  /** Bytes. */
  readonly size: number;
}

/** Consul's names of the record types: those of the rows, without the operation of the command. */
const NAMES = new Map<number, string>([
  ...Object.entries(COMMAND_TYPES).map(([name, type]): [number, string] => [
    type,
    name.replace(/(Set|Write|Operation)$/, ''),
  ]),
  [COMMAND_TYPES.PeeringSecretsWrite, 'PeeringSecret'],
  ...FEATURE_GATE_TYPES.map((type): [number, string] => [type, 'FeatureGates']),
]);

/** Called with each record. `size` includes the type byte before the record. */
type RecordReader = (name: string, record: Buffer, size: number) => void;

/** Counts the records of a state that is added piece by piece. */
export class RecordCounter {
  readonly #read: RecordReader;
  #bytes = 0;
  readonly #counts = new Map<string, { count: number; size: number }>();
  /** Bytes of the header and of the type, which are counted with the next record. */
  #ahead = 0;
  #sawHeader = false;
  #type: number | undefined;
  readonly #splitter = new ValueSplitter(
    {
      value: (bytes) => this.#value(bytes),
      failed: (reason) => {
        throw undecodable(`snapshot is not readable: ${reason}`);
      },
    },
    RECORD_BYTES_MAX,
  );

  constructor(read: RecordReader = () => {}) {
    this.#read = read;
  }

  /** Bytes counted. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Throws a `DecodeError` for invalid bytes. */
  add(piece: Uint8Array): void {
    this.#bytes += piece.length;
    this.#splitter.feed(piece);
  }

  /** Largest first; the first record read includes the header. Throws if the last is incomplete. */
  finish(): readonly RecordCount[] {
    if (this.#splitter.heldBytes > 0 || this.#type !== undefined) {
      throw undecodable('snapshot ends within a record');
    }
    return [...this.#counts]
      .map(([name, { count, size }]) => ({ name, count, size }))
      .sort((a, b) => b.size - a.size);
  }

  #value(bytes: Buffer): boolean {
    const size = this.#ahead + bytes.length;
    if (!this.#sawHeader || this.#type === undefined) {
      if (this.#sawHeader) this.#type = bytes[0] ?? 0;
      else this.#splitter.expectByte();
      this.#sawHeader = true;
      this.#ahead = size;
      return true;
    }
    const name = NAMES.get(this.#type) ?? `Unknown(${this.#type})`;
    const counted = this.#counts.get(name) ?? { count: 0, size: 0 };
    this.#counts.set(name, { count: counted.count + 1, size: counted.size + size });
    this.#read(name, bytes, size);
    this.#type = undefined;
    this.#ahead = 0;
    this.#splitter.expectByte();
    return true;
  }
}
