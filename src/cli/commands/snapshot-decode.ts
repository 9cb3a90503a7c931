/** `snapshot decode`: the records of a snapshot file, each as a line of JSON. */

import { isUtf8 } from 'node:buffer';
import { textOf } from '../../base/errors/text.ts';
import { readArchive } from '../../state/fsm/archive/read.ts';
import { RecordCounter } from '../../state/fsm/inspect.ts';
import { MsgpackReader } from '../../wire/msgpack/reader.ts';
import { goTimeToRfc3339, time } from '../../wire/msgpack/time.ts';
import type { Disk } from '../../world/world.ts';
import type { Command } from '../command.ts';
import { fileArgument, reading } from '../snapshot-file.ts';

/** Texts, bytes and times are the same type in a snapshot, so the name of the field decides. */
const TIME_FIELD = /^(CreateTime|ExpirationTime|NotBefore|NotAfter|\w+edAt)$/;
const DEPTH_MAX = 64;

export function snapshotDecodeCommand(disk: Disk): Command {
  return {
    path: ['snapshot', 'decode'],
    does: 'reads',
    json: 'prints nothing but JSON',
    synopsis: 'Prints the records of a snapshot file as lines of JSON, with all secrets',
    examples: ['backup.snap'],
    parameters: 'FILE',
    flags: [],
    run: async (flags, terminal) =>
      reading(disk, fileArgument(flags), async (pieces) => {
        const records = new RecordCounter((type, record) => {
          const data = jsonOf(new MsgpackReader(record), type, '', 0);
          terminal.out(`{"Data":${data},"Type":${JSON.stringify(type)}}\n`);
        });
        try {
          await readArchive(pieces, (piece) => records.add(piece));
          records.finish();
          return 0;
        } catch (error) {
          terminal.err(`Error reading snapshot: ${textOf(error)}\n`);
          return 1;
        }
      }),
  };
}

/** Reads one value of a record of this type. It needs no description, so newer records work too. */
function jsonOf(reader: MsgpackReader, type: string, field: string, depth: number): string {
  if (depth > DEPTH_MAX) throw new Error(`a record is nested deeper than ${DEPTH_MAX}`);
  const inner = (name: string): string => jsonOf(reader, type, name, depth + 1);
  switch (reader.peek()) {
    case 'map': {
      const members = Array.from({ length: reader.mapHeader() }, () => {
        const name = String(reader.any());
        return `${JSON.stringify(name)}:${inner(name)}`;
      });
      return `{${members.join(',')}}`;
    }
    case 'array':
      return `[${Array.from({ length: reader.arrayHeader() }, () => inner('')).join(',')}]`;
    case 'raw': {
      if (TIME_FIELD.test(field) && depth === 1)
        return JSON.stringify(goTimeToRfc3339(time.decode(reader)));
      const bytes = reader.raw();
      const isBinary =
        (depth === 1 && (field === 'Hash' || (type === 'KVS' && field === 'Value'))) ||
        !isUtf8(bytes);
      return JSON.stringify(bytes.toString(isBinary ? 'base64' : 'utf8'));
    }
    default: {
      const value = reader.any();
      return typeof value === 'bigint' ? String(value) : JSON.stringify(value);
    }
  }
}
