/** Goal: messages are decoded as they were encoded, and invalid input is rejected. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HEADER_BYTES, TYPE } from '../../../src/wire/dns/constants.ts';
import { ednsOf, ednsRecord } from '../../../src/wire/dns/edns.ts';
import {
  addressRecord,
  type DnsMessage,
  type DnsRecord,
  pointingRecord,
  serviceRecord,
  textRecord,
} from '../../../src/wire/dns/message.ts';
import {
  type DnsName,
  NAME_BYTES_MAX,
  nameOf,
  ROOT,
  readName,
} from '../../../src/wire/dns/name.ts';
import { readHeader, readMessage } from '../../../src/wire/dns/read.ts';
import { MessageWriter, type Sharing } from '../../../src/wire/dns/write.ts';

const writer = new MessageWriter();

function read(bytes: Uint8Array) {
  const header = readHeader(bytes);
  return header === null ? null : readMessage(bytes, header);
}

const name = (text: string): DnsName => nameOf(text) ?? ROOT;

const label = fc.stringMatching(/^[a-z0-9_-]{1,12}$/);
const names = fc.array(label, { maxLength: 6 }).map((labels) => name(labels.join('.')));
const owner = fc.record({ ttl: fc.nat(), name: names });
const records: fc.Arbitrary<DnsRecord> = fc.oneof(
  fc.tuple(owner, fc.uint8Array({ minLength: 4, maxLength: 4 })).map((of) => addressRecord(...of)),
  fc.tuple(owner, names).map(([of, target]) => pointingRecord(TYPE.CNAME, of, target)),
  fc
    .tuple(owner, names, fc.nat(65_535))
    .map(([of, target, port]) => serviceRecord(of, { weight: 1, port, target })),
  fc.tuple(owner, fc.string({ maxLength: 600 })).map((of) => textRecord(...of)),
);
const messages: fc.Arbitrary<DnsMessage> = fc.record({
  id: fc.nat(65_535),
  flags: fc.nat(65_535),
  question: fc.record({ name: names, type: fc.nat(65_535), class: fc.nat(65_535) }),
  answers: fc.array(records, { maxLength: 40 }),
  authorities: fc.array(records, { maxLength: 3 }),
  additionals: fc.array(records, { maxLength: 3 }),
});

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const shown = (records: readonly DnsRecord[]) =>
  records.map(({ name, type, class: of, ttl, head, names, tail }) =>
    [name, ...names]
      .map(({ wire }) => hex(wire))
      .concat(hex(head), hex(tail), `${type} ${of} ${ttl}`),
  );

/** The parts without cached data of names. */
function plain({ id, flags, question, answers, authorities, additionals }: DnsMessage): unknown {
  const asked = question && [hex(question.name.wire), question.type, question.class];
  return [id, flags, asked, ...[answers, authorities, additionals].map(shown)];
}

describe('a DNS message', () => {
  it.each<Sharing>(['shared names', 'whole names'])(
    'is read as it was written, with %s',
    async (how) => {
      await fc.assert(
        fc.property(messages, (message) => {
          const found = read(writer.write(message, how));
          expect(found?.wellFormed).toBe(true);
          expect(found && plain(found.message)).toEqual(plain(message));
        }),
      );
    },
  );

  it('is never longer with compressed names, and its size is known in advance', async () => {
    await fc.assert(
      fc.property(messages, (message) => {
        const shared = writer.write(message, 'shared names').length;
        expect(writer.sizeOf(message, 'shared names')).toBe(shared);
        expect(shared).toBeLessThanOrEqual(writer.sizeOf(message, 'whole names'));
      }),
    );
  });

  it('of any bytes is decoded or rejected, in time', async () => {
    const header = fc.uint8Array({ minLength: HEADER_BYTES, maxLength: HEADER_BYTES });
    const pointers = fc.array(fc.constantFrom(0xc0, 0x0c, 0x0d, 0x0e, 0x01, 0x3f, 0x00), {
      maxLength: 500,
    });
    const bytes = fc.oneof(
      fc.uint8Array({ maxLength: 700 }),
      fc.tuple(header, pointers).map(([head, rest]) => Uint8Array.from([...head, ...rest])),
    );
    await fc.assert(
      fc.property(bytes, (random) => {
        const found = read(random);
        if (found?.wellFormed) ednsOf(found.message.additionals);
        const texts = found?.message.answers.map((one) => one.name.text) ?? [];
        // Each byte becomes at most four characters.
        expect(texts.every((text) => text.length <= 4 * NAME_BYTES_MAX)).toBe(true);
      }),
      { numRuns: 2_000 },
    );
  });

  it('that is truncated anywhere is rejected, or has the records before the cut', async () => {
    await fc.assert(
      fc.property(messages, fc.nat(), (message, at) => {
        const whole = writer.write(message, 'shared names');
        const found = read(whole.subarray(0, HEADER_BYTES + (at % (whole.length - HEADER_BYTES))));
        const answers = found?.message.answers ?? [];
        expect(shown(answers)).toEqual(shown(message.answers.slice(0, answers.length)));
      }),
    );
  });
});

describe('a name', () => {
  const long = 'a'.repeat(63);
  it.each([
    ['web.service.consul', 'web.service.consul.'],
    ['Web.Service.CONSUL.', 'web.service.consul.'],
    ['', '.'],
    ['a\\.b.c', 'a\\.b.c.'],
    ['a b', 'a\\ b.'],
    ['a\\032b', 'a\\ b.'],
    ['\u00fc', '\\195\\188.'],
    [`${long}.${long}.${long}.${'a'.repeat(61)}`, `${long}.${long}.${long}.${'a'.repeat(61)}.`],
    [`${long}.${long}.${long}.${'a'.repeat(62)}`, undefined],
    [`${long}a.consul`, undefined],
    ['a..b', undefined],
    ['.a', undefined],
  ])('%j is %j', (text, shown) => {
    expect(nameOf(text)?.text).toBe(shown);
  });

  it.each([
    ['that points to itself', [0xc0, 0x00], 0],
    ['whose pointers lead in a circle', [0xc0, 0x02, 0xc0, 0x00], 2],
    ['that points ahead', [0xc0, 0x02, 0x01, 0x61, 0x00], 0],
    ['with a circle of labels', [0x01, 0x61, 0xc0, 0x00], 0],
    ['that is cut off in a label', [0x05, 0x61], 0],
    ['that is cut off in a pointer', [0xc0], 0],
    ['without an end', [0x01, 0x61], 0],
    ['with a label of an unknown kind', [0x41, 0x61, 0x00], 0],
  ])('%s is rejected', (_, bytes, at) => {
    expect(readName(Uint8Array.from(bytes), at)).toBeNull();
  });
});

describe('the client subnet', () => {
  const subnet = (family: number, prefixLength: number, ...address: number[]) => ({
    family,
    prefixLength,
    address: Uint8Array.from(address),
  });

  it('is returned with only the significant bits', () => {
    const sent = { udpBytes: 1232, subnet: subnet(1, 13, 10, 255, 1, 2) };
    const told = ednsOf([ednsRecord(sent, 'the subnet')]);
    expect(told).toEqual({ udpBytes: 1232, subnet: subnet(1, 13, 10, 0xf8, 0, 0) });
  });

  it.each([
    ['a family that is unknown', '0008 0004 0003 00 00'],
    ['too many bits', '0008 0004 0001 21 00'],
    ['a length beyond the record', '0008 0009 0001 00 00'],
    ['half a head', '0008 00'],
  ])('is rejected with %s', (_, hex) => {
    const head = Buffer.from(hex.replaceAll(' ', ''), 'hex');
    const option = { ...ednsRecord({ udpBytes: 512, subnet: null }, 'everybody'), head };
    expect(ednsOf([option])).toBe('malformed');
  });
});
