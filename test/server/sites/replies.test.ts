/** What the reply of a site may cost, and what is changed in it before an operator sees it. */

import { describe, expect, test } from 'vitest';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import { HISTORY_READ } from '../../../src/rpc/methods/history.ts';
import { replyOfSite } from '../../../src/server/sites/replies.ts';
import type { MsgpackReader } from '../../../src/wire/msgpack/reader.ts';

const MIB = 2 ** 20;

/** Takes `reply` as the decoded answer, which has cost `decodedBytes`. */
function taken(name: string, reply: unknown, decodedBytes = 0) {
  const readers: MsgpackReader[] = [];
  const decode = (reader: MsgpackReader) => {
    readers.push(reader);
    reader.charge(decodedBytes);
    return reply;
  };
  const method = { name, reply: { decode } } as RpcMethod<unknown, unknown>;
  const shown = replyOfSite('shop', method, new Uint8Array(0));
  return { shown, chargedBytes: readers[0]?.charged };
}

describe('the memory of a reply', () => {
  test('is at most 32 MiB, with its escapes', () => {
    taken('KVS.Get', '"', 32 * MIB - 5);
    expect(() => taken('KVS.Get', '"', 32 * MIB - 4)).toThrow('more than 33554432 bytes');
  });

  test.each([
    ['plain text ~\u00a0é', 0],
    ['\u0000\u001f', 2],
    ['"\\<>&\u007f', 6],
    ['\u0080\u009f', 2],
    [{ 'a<': ['<', { b: '<' }], c: null, d: 60 }, 3],
    [{ Value: Buffer.from('<<') }, 0],
    [{ body: Buffer.from('a<'), Bytes: [Buffer.from('\n')] }, 2],
    [{ body: { Value: Buffer.from('<') }, Bytes: 1 }, 0],
    [{ Absent: undefined, Text: '<' }, 1],
  ])('has five bytes for each character that JSON escapes (%#)', (reply, escapes) => {
    expect(taken('KVS.Get', reply).chargedBytes).toBe(5 * escapes);
  });

  test('does not count a text without escapes again among its 600,000 values', () => {
    const keys = Array(600_000).fill('a');
    expect(taken('KVS.ListKeys', keys).shown === keys).toBe(true);
  });

  const history = (Kind: string, Bytes: Uint8Array | null) =>
    taken(HISTORY_READ.name, {
      Changes: [
        { Kind, Old: null, New: { Bytes } },
        { Kind, Old: { Bytes }, New: null },
      ],
    });

  test('counts the old and new values of a history: those of keys once, and JSON also indented', () => {
    const json = Buffer.from('123456');
    const kinds = ['key', 'lock', 'service'];
    expect(kinds.map((kind) => history(kind, json).chargedBytes)).toEqual([12, 12, 24]);
    expect(history('service', null).chargedBytes).toBe(0);
  });

  test.each(['config', 'intention'])('counts each item of a value of the kind %s', (kind) => {
    const items = Buffer.concat([Buffer.from([0xdc, 0, 100]), Buffer.alloc(100, 0x30)]);
    expect(history(kind, items).chargedBytes).toBeGreaterThan(2 * 100 * 8);
  });

  test('allows one indented value of 2 MiB', () => {
    const sized = (Kind: string, length: number) => {
      const Bytes = Buffer.alloc(length, 'x')
        .fill('"', 0, 1)
        .fill('"', length - 1);
      return () => taken(HISTORY_READ.name, { Changes: [{ Kind, New: { Bytes } }] });
    };
    sized('service', 2 * MIB)();
    expect(sized('service', 2 * MIB + 1)).toThrow('a value in its history has 2097153 bytes');
  });
});

test('the metrics of a site are those of one datacenter, under its own name', () => {
  const scraped = ['hub', 'west'].map((Name) => ({ Name, Up: true, SeriesMax: 1e6 }));
  expect(taken('Operator.FederationMetrics', scraped).shown).toEqual([
    { Name: 'shop', Up: true, SeriesMax: 10_000 },
  ]);
});

describe('a report of a site', () => {
  const SUGGESTS = 'The untrusted site shop suggests, for its own hosts: ';
  const asText = (text: string) => [
    expect.objectContaining({ Text: SUGGESTS + text, Program: '' }),
  ];

  test.each(['Operator.Any', 'Site.List', 'Backup.Status', 'Backup.Order', 'Backup.SetProofKeys'])(
    'such as %s cannot name another sender',
    (name) =>
      expect(taken(name, { Datacenter: 'hub', A: 1 }).shown).toEqual({ Datacenter: 'shop', A: 1 }),
  );

  test.each(['KVS.Get', 'Backup.StatusOf', 'MySite.List', 'MyBackup.Order'])(
    'is not %s, whose data stay',
    (name) => {
      const data = { Datacenter: 'hub', Remedy: '\n' };
      expect(taken(name, data).shown).toBe(data);
    },
  );

  test.each([
    [{ 'a\n': ['\u001b', { b: '\r' }] }, { 'a\\u000a': ['\\u001b', { b: '\\u000d' }] }],
    [
      { Remedy: 'run\n', RemedyParts: [{ Program: 'rm' }] },
      { Remedy: `${SUGGESTS}run\\u000a`, RemedyParts: asText('run\\u000a') },
    ],
    [
      [{ remedy: 'run', remedyParts: [1] }],
      [{ remedy: `${SUGGESTS}run`, remedyParts: asText('run') }],
    ],
    [
      { Remedy: 'Run "mobius kv get $(id)".' },
      { Remedy: expect.stringMatching(/^[^$]*not safe to paste[^$]*$/) },
    ],
    ['\n', '\\u000a'],
  ])('loses its control characters and commands (%#)', (reply, shown) => {
    expect(taken('Operator.Any', reply).shown).toEqual(shown);
  });

  test.each([
    [null],
    [true],
    [{ Remedy: '', Datacenter: { Name: 'a' }, Data: Buffer.from('\n'), None: null }],
    [{ Remedy: 1, NoRemedy: 'a', RemedyOf: 'a', NoRemedyParts: [1], RemedyPartsOf: [1] }],
  ])('keeps all else (%#)', (reply) => {
    expect(taken('Operator.Any', reply).shown).toStrictEqual(reply);
  });
});
