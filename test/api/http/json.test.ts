import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { goDurationText, parseGoDuration } from '../../../src/base/go/duration.ts';
import { Indenter } from '../../../src/base/json/indent.ts';
import { JsonDecodeError, parseJson } from '../../../src/base/json/parse.ts';
import { jsonString } from '../../../src/base/text/json-escape.ts';
import * as read from '../../../src/model/json/input.ts';
import * as write from '../../../src/model/json/output.ts';

describe('JSON output', () => {
  it('escapes characters that are dangerous in HTML, and no others', () => {
    expect(jsonString('a<b>&c\u2028\u2029é"')).toBe('"a\\u003cb\\u003e\\u0026c\\u2028\\u2029é\\""');
    expect(jsonString('\b\\b')).toBe('"\\u0008\\\\b"');
    expect(jsonString('\ud800x')).toBe('"\ufffdx"');
  });

  it('escapes exactly what JSON and HTML need, for every UTF-16 code unit', () => {
    const lone = /[\ud800-\udfff]/;
    const html = /[<>&\u2028\u2029\b\f]/;
    for (let unit = 0; unit < 0x10000; unit++) {
      const character = String.fromCharCode(unit);
      const escaped = `\\u${unit.toString(16).padStart(4, '0')}`;
      const usual = lone.test(character) ? '\ufffd' : JSON.stringify(character).slice(1, -1);
      const expected = html.test(character) ? escaped : usual;
      if (jsonString(`a${character}`) !== `"a${expected}"`) expect.fail(`wrong for ${escaped}`);
    }
  });

  it('writes an object without fields to show as an empty one', () => {
    const shown = write.object<{ Kind: string }>({ Kind: write.omit(write.str) });
    expect(shown.text({ Kind: '' })).toBe('{}');
  });

  it('distinguishes null, empty and missing, and keeps 64-bit numbers', () => {
    const shown = write.object<{
      Flags: bigint;
      Value: Uint8Array | null;
      Tags: readonly string[] | null;
      Meta: Readonly<Record<string, string>> | null;
      Kind: string;
    }>({
      Kind: write.omit(write.str),
      Tags: write.list(write.str, '[]'),
      Meta: write.map(write.str),
      Flags: write.int,
      Value: write.base64OrNull,
    });
    const value = { Kind: '', Tags: null, Meta: null, Flags: 18446744073709551615n };
    expect(shown.text({ ...value, Value: Buffer.from('bar') })).toBe(
      '{"Tags":[],"Meta":null,"Flags":18446744073709551615,"Value":"YmFy"}',
    );
    expect(
      shown.text({ ...value, Kind: 'k', Tags: [], Meta: { b: '2', a: '1' }, Value: null }),
    ).toBe(
      '{"Kind":"k","Tags":[],"Meta":{"a":"1","b":"2"},"Flags":18446744073709551615,"Value":null}',
    );
  });

  it('sorts the keys of objects and maps by their bytes, as Go does', () => {
    const keys = ['b', '\u{1f600}', '\uff5e', 'a', 'é', 'B'];
    const sorted = '{"B":1,"a":1,"b":1,"é":1,"\uff5e":1,"\u{1f600}":1}';
    const entries = keys.map((key) => [key, 1] as const);
    expect(write.longMap(write.int).text(Object.fromEntries(entries))).toBe(sorted);
    expect(write.textMap(write.int).text(new Map(entries))).toBe(sorted);
    expect(write.textMap(write.int).text(new Map(entries.slice(3, 4)))).toBe('{"a":1}');
  });

  it('writes 32-bit floats with only as many digits as they need', () => {
    const texts = ['0', '0.1', '33.33', '1000.00006'];
    expect(texts.map((text) => write.float32.text(Math.fround(Number(text))))).toEqual(texts);
  });

  it('indents as Go does', () => {
    expect(new Indenter().indent('{"a":[1,2],"b":{},"c":[],"d":"x{\\"[,:"}')).toBe(
      '{\n    "a": [\n        1,\n        2\n    ],\n    "b": {},\n    "c": [],\n    "d": "x{\\"[,:"\n}',
    );
  });

  it('prints any JSON value so that it is parsed to the same value, indented or not', async () => {
    await fc.assert(
      fc.property(fc.jsonValue({ maxDepth: 4 }), (value) => {
        const text = write.any.text(value as never);
        expect(JSON.parse(text)).toEqual(JSON.parse(JSON.stringify(value)));
        expect(JSON.parse(new Indenter().indent(text))).toEqual(JSON.parse(text));
      }),
    );
  });
});

describe('Go durations', () => {
  it.each([
    ['10s', 10e9],
    ['1m30s', 90e9],
    ['500ms', 500e6],
    ['1h2m', 3720e9],
    ['1.5s', 1.5e9],
    ['-2s', -2e9],
    ['0', 0],
  ])('reads %s', (text, nanoseconds) => expect(parseGoDuration(text)).toBe(nanoseconds));

  it.each(['', '10', 's', '1x', '1s2', '.s'])('refuses %j', (text) =>
    expect(parseGoDuration(text)).toBeNull(),
  );

  it.each([
    [0, '0s'],
    [10e9, '10s'],
    [90e9, '1m30s'],
    [3600e9, '1h0m0s'],
    [1.5e9, '1.5s'],
    [250e6, '250ms'],
    [1500, '1.5µs'],
    [7, '7ns'],
  ])('prints %d ns', (nanoseconds, text) => expect(goDurationText(nanoseconds)).toBe(text));
});

describe('JSON input', () => {
  const service = read.object(
    { Service: read.str, Port: read.int, Tags: read.list(read.str) },
    { name: 'NodeService', unknown: 'refuse' },
  );
  const request = read.object(
    {
      Node: read.str,
      SkipNodeUpdate: read.bool,
      Service: read.pointer(service),
      Interval: read.duration,
    },
    { name: 'RegisterRequest', unknown: 'refuse' },
  );

  it('matches keys without case and underscores, and uses zero values for missing ones', () => {
    expect(read.decodeJson(request, '{"node":"n","skip_node_update":true} trailing')).toEqual({
      Node: 'n',
      SkipNodeUpdate: true,
      Service: null,
      Interval: 0,
    });
    expect(read.decodeJson(request, '{"Interval":"10s","Service":{"PORT":1}}')).toMatchObject({
      Interval: 10e9,
      Service: { Service: '', Port: 1, Tags: null },
    });
  });

  it.each([
    ['', 'EOF'],
    ['{', 'unexpected EOF'],
    ['{"Node":"n1","Bogus":1}', 'json: unknown field "Bogus"'],
    [
      '{"Namespace":"x"}',
      'json: unknown field "Namespace" - Namespaces are a Consul Enterprise feature',
    ],
    [
      '{"Node":1}',
      'json: cannot unmarshal number into Go struct field RegisterRequest.Node of type string',
    ],
    ['{"Interval":"10"}', 'time: missing unit in duration "10"'],
    ['[]', 'json: cannot unmarshal array into Go value of type RegisterRequest'],
    ['{"Node":x', "invalid character 'x' looking for beginning of value"],
  ])('reports why %j is invalid', (body, text) => {
    const said = (): string => {
      try {
        return JSON.stringify(read.decodeJson(request, body));
      } catch (error) {
        expect(error).toBeInstanceOf(JsonDecodeError);
        return (error as Error).message;
      }
    };
    expect(said()).toBe(text);
  });

  it.each(['"PeerName":"partner"', '"Partition":"other"', '"Service":{"Locality":{"Zone":"a"}}'])(
    'rejects %s, which would otherwise be changed silently',
    (field) => {
      expect(() => read.decodeJson(request, `{"Node":"n",${field}}`)).toThrow('unknown field');
    },
  );

  it('ignores names that only later releases have', () => {
    expect(read.decodeJson(request, '{"Node":"n","Partition":"default","PeerName":""}').Node).toBe(
      'n',
    );
  });

  it('throws only its own error class, for any text', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...'{}[]",:0-9.eE+tfn\\u \n') }), (text) => {
        try {
          parseJson(text);
        } catch (error) {
          expect(error).toBeInstanceOf(JsonDecodeError);
        }
      }),
      { numRuns: 2000 },
    );
  });
});
