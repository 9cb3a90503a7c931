import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  CHECK_SERVICE_NODE_FIELDS,
  NODE_SERVICE_FIELDS,
} from '../../../src/model/filter/fields.ts';
import { compileFilter, passingOrNone } from '../../../src/model/filter/filter.ts';
import { FilterError } from '../../../src/model/filter/parse.ts';

const WEB = {
  Service: 'web',
  Tags: ['v1', 'primary'],
  Meta: { version: '4.0', 'a b': 'x' },
  Port: 8000,
  TaggedAddresses: { lan: { Address: '10.0.0.1', Port: 80 } },
  Connect: { Native: true },
};
const BARE = { Service: 'db', Tags: null, Meta: null, Port: 0, Connect: { Native: false } };

function passes(expression: string, value: unknown): boolean {
  return compileFilter(expression, NODE_SERVICE_FIELDS)(value);
}

describe('filter expressions', () => {
  it.each([
    ['', true, true],
    ['Service == web', true, false],
    ['Service=="web"', true, false],
    ['Service != `web`', false, true],
    ['Service contains "e"', true, false],
    ['Service not contains e', false, true],
    ['eb in Service', true, false],
    ['Service matches "^w.b$"', true, false],
    ['Service not matches "^w"', false, true],
    ['v1 in Tags', true, false],
    ['v1 not in Tags', false, true],
    ['Tags is empty', false, true],
    ['Tags is not empty', true, false],
    ['Port == 8000', true, false],
    ['Meta.version == "4.0"', true, false],
    ['Meta.version != "4.0"', false, true],
    ['Meta["a b"] == x', true, false],
    ['version in Meta', true, false],
    ['Meta is empty', false, true],
    ['Connect.Native == true', true, false],
    ['TaggedAddresses.lan.Port == 80', true, false],
    ['Service == web and Port == 1 or Service == db', false, true],
    ['Service == db or Service == web and Port == 8000', true, true],
    ['(Service == db or Service == web) and Port == 8000', true, false],
    ['not Service == web', false, true],
    ['not not Service == web', true, false],
    ['Service == web and not v2 in Tags', true, false],
  ])('%s', (expression, web, bare) => {
    expect([passes(expression, WEB), passes(expression, BARE)]).toEqual([web, bare]);
  });

  it('both `matches` and `not matches` are true for a missing key', () => {
    expect(passes('Meta.nope matches x', WEB)).toBe(true);
    expect(passes('Meta.nope not matches x', WEB)).toBe(true);
  });

  it('is true for a list of objects when any element matches', () => {
    const filter = compileFilter('Checks.Status == critical', CHECK_SERVICE_NODE_FIELDS);
    expect(filter({ Checks: [{ Status: 'passing' }, { Status: 'critical' }] })).toBe(true);
    expect(filter({ Checks: [] })).toBe(false);
  });

  it.each([
    ['Nope == a', 'Selector "Nope" is not valid'],
    ['Service.Nope == a', 'Selector "Service.Nope" is not valid'],
    ['Meta == a', 'Invalid match operator "Equal" for selector "Meta"'],
    ['Service is empty', 'Invalid match operator "Is Empty" for selector "Service"'],
    ['Tags matches a', 'Invalid match operator "Matches" for selector "Tags"'],
    [
      'Port == x',
      'Failed to coerce value "x" for selector "Port": strconv.ParseInt: parsing "x": invalid syntax',
    ],
  ])('rejects %s', (expression, text) => {
    expect(() => passes(expression, WEB)).toThrow(
      new FilterError(`Failed to create boolean expression evaluator: ${text}`),
    );
  });

  it.each([
    'Service',
    'Service AND x',
    'Service ==',
    '== web',
    '(Service == web',
    'a b',
    '"x" == y',
  ])('does not support %s', (expression) =>
    expect(() => passes(expression, WEB)).toThrow(/\d+:\d+ \(\d+\): no match found/),
  );

  it('throws only its own error class, for any expression', async () => {
    const words = [
      'Service',
      'Tags',
      'Meta',
      '.',
      '==',
      '!=',
      ' ',
      'in',
      'not',
      'is',
      'empty',
      '(',
    ];
    const more = [')', '"a', '"', '[', ']', 'and', 'or', '1', 'matches', '`', 'contains'];
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...words, ...more)), (parts) => {
        try {
          passes(parts.join(''), WEB);
        } catch (error) {
          expect(error).toBeInstanceOf(FilterError);
        }
      }),
      { numRuns: 3000 },
    );
  });
});

it('accepts chains of any length, and rejects deep nesting', () => {
  const chain = Array.from({ length: 4_500 }, (_, at) => `Service == web${at}`).join(' or ');
  expect(passes(chain, { ...WEB, Service: 'web4499' })).toBe(true);
  expect(passes(chain, { ...WEB, Service: 'web4500' })).toBe(false);
  expect(passes(`not (${chain}) and Port == 8000`, WEB)).toBe(true);
  const deep = `${'('.repeat(200)}Port == 8000${')'.repeat(200)}`;
  expect(() => passes(deep, WEB)).toThrow('nested too deeply');
});

describe('the work of a filter', () => {
  const named = (length: number) => ({ ...WEB, Service: 'a'.repeat(length) });
  /** About 10,000 instructions. The texts lack the `#`, which the matcher sees at once. */
  const large = `Service matches "#${'.{1000}'.repeat(10)}"`;
  const TOO_MUCH = 'the filter is too much work';

  it('is refused for a large expression on a long text', () => {
    expect(passes(large, named(2_000))).toBe(false);
    expect(() => passes(large, named(4_000))).toThrow(TOO_MUCH);
  });

  it('counts all terms, and all records that take more than their part', () => {
    expect(() => passes(`${large} or ${large}`, named(2_000))).toThrow(TOO_MUCH);
    const test = compileFilter(large, NODE_SERVICE_FIELDS);
    expect(() => Array(5).fill(named(1_000)).filter(test)).toThrow(TOO_MUCH);
    const searches = Array(2_000).fill('"b" in Service').join(' or ');
    expect(() => passes(searches, named(200_000))).toThrow(TOO_MUCH);
  });

  it('has no limit for the number of records with texts as long as the output of a check', () => {
    const test = compileFilter('Service matches "#.{1,200}"', NODE_SERVICE_FIELDS);
    expect(Array(1_000).fill(named(4_096)).filter(test)).toEqual([]);
  });

  it('leaves the subset of a gateway empty instead of failing', () => {
    const either = `${large} or Port == 8000`;
    expect(passingOrNone([WEB, BARE], either, NODE_SERVICE_FIELDS)).toEqual([WEB]);
    expect(passingOrNone([WEB, named(4_000)], either, NODE_SERVICE_FIELDS)).toEqual([]);
  });
});
