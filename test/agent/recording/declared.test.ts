// Goal: only declared fields are recorded, and their texts carry no secret and no quoted input.

import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { declarationOf, declaredFields } from '../../../src/agent/recording/declared.ts';
import { entriesIn } from '../../../src/agent/recording/format.ts';
import { recordedLine } from '../../../src/agent/recording/log-fields.ts';
import { scrubbed } from '../../../src/agent/recording/scrub.ts';
import { Concealed } from '../../../src/base/concealed.ts';
import { declaredLog } from '../../../src/cli/debug/live-log.ts';
import { lineText } from '../../../src/world/log/line.ts';

test('a field that is not declared is left out, at every depth', () => {
  const context = {
    failures: 2,
    rows: ['stored'],
    fault: { cause: 'refused', body: 'stored' },
    links: new Map([['west', { state: 'down', token: 'stored' }]]),
    servers: [{ name: 'a', tags: { key: 'stored' } }],
  };
  const paths = ['failures', 'fault.cause', 'links.*.state', 'servers.*.name', 'absent.field'];
  expect(declaredFields(context, declarationOf(paths))).toEqual({
    failures: 2,
    fault: { cause: 'refused' },
    links: { west: { state: 'down' } },
    servers: [{ name: 'a' }],
  });
});

test('a declared field that holds an object or bytes does not bring their content along', () => {
  const values = [
    { a: 'stored' },
    Buffer.from('stored'),
    new Concealed('stored'),
    new Map([[1, 2]]),
  ];
  for (const value of values) {
    expect(declaredFields({ value }, declarationOf(['value']))).toEqual({});
    expect(declaredFields({ value: [value] }, declarationOf(['value']))).toEqual({ value: [null] });
  }
  expect(declaredFields({ value: Buffer.from('ab') }, declarationOf(['value.*']))).toEqual({});
});

test('of a long list or map, the rest is counted', () => {
  const list = Array.from({ length: 40 }, (_, at) => at);
  const fields = declaredFields(
    { list, map: new Map(list.entries()) },
    declarationOf(['list', 'map.*']),
  );
  expect(fields).toMatchObject({
    list: expect.arrayContaining(['… 8 more']),
    map: { '…': '8 more' },
  });
});

test('a text keeps its names, addresses and paths', () => {
  for (const text of [
    "dial tcp 10.1.0.11:8443: the gateway's port refuses the connection",
    'open /var/lib/mobius-data/raft/snapshots/2-4711-1767225600000/state.bin: no space left',
    'no leader: run "mobius federation explain -to=west"',
    'Operator.RaftGetConfiguration of server-1.server.east-datacenter.consul has failed',
  ]) {
    expect(scrubbed(text)).toBe(text);
  }
});

test('a text loses tokens, keys and what it quotes, wherever they stand', async () => {
  const keyBytes = fc
    .uint8Array({ minLength: 32, maxLength: 32 })
    .map((bytes) => Buffer.from(bytes));
  const secret = fc.oneof(
    fc.uuid(),
    keyBytes.map((bytes) => bytes.toString('base64')),
    keyBytes.map((bytes) => `1${bytes.toString('hex')}`),
  );
  const padding = fc.nat(2100).map((length) => 'a b '.repeat(600).slice(0, length));
  await fc.assert(
    fc.property(secret, padding, (text, before) => {
      expect(scrubbed(`${before} ${text} failed`)).not.toContain(text.slice(0, 12));
    }),
  );
  await fc.assert(
    fc.property(fc.string(), fc.string(), (before, after) => {
      expect(scrubbed(`cannot use ${JSON.stringify(`${before}hunter${after}`)}`)).not.toContain(
        'hunter',
      );
    }),
  );
  for (const text of [
    "Bad format 'hunter' in Service",
    'https://admin:hunter@vault/v1?code=hunter',
    'provider=aws secret_access_key=hunter',
    'Authorization: Bearer hunter',
    'not a key: -----BEGIN EC PRIVATE KEY-----\nhunter',
  ]) {
    expect(scrubbed(text)).not.toContain('hunter');
  }
});

test("a log line loses its undeclared fields, and the output of a user's program", () => {
  const fields = {
    error: new Error('exit status 1: stored'),
    output: 'stored',
    count: 3,
    node: 'a',
  };
  const line = { level: 'error', actor: 'watch', text: 'Failed', fields } as const;
  expect(recordedLine(line).fields).toEqual({
    error: 'exit status 1: (left out)',
    output: '(left out)',
    count: 3,
    node: 'a',
  });
  const live = declaredLog(`${lineText(line, 0, 'json')}stored, in no known form\n`);
  expect(live).toContain('[ERROR] agent.watch: Failed: error="exit status 1: (left out)"');
  expect(live).not.toContain('stored');
});

test('lines that are no entries are counted, whatever they hold', async () => {
  const kind = fc.constantFrom('begin', 'state', 'log', 'toString', 'gap');
  const odd = fc.record({ at: fc.jsonValue(), kind, actors: fc.jsonValue(), id: fc.jsonValue() });
  await fc.assert(
    fc.property(fc.oneof(odd, fc.jsonValue()), (value) => {
      const text = `${JSON.stringify(value)}\r\n{"at":1,"kind":"stop"}\r\n{"at":2,"ki`;
      expect(entriesIn(text)).toEqual({ entries: [{ at: 1, kind: 'stop' }], unreadable: 2 });
    }),
  );
});
