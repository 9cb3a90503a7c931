// biome-ignore-all lint/suspicious/noTemplateCurlyInString: templates of another language
/** Goal: templates of prepared queries have the same results and errors as Consul's (HIL). */

import { describe, expect, it, vi } from 'vitest';
import {
  PreparedQuery,
  PreparedQueryRequest,
  ServiceQuery,
} from '../../../src/model/prepared-query/prepared-query.ts';
import { queryViolation } from '../../../src/model/prepared-query/rules.ts';
import { compileTemplate, templateViolation } from '../../../src/model/prepared-query/template.ts';
import { re2 } from '../../../src/model/re2.lazy.ts';
import { COMMAND_TYPES } from '../../../src/state/fsm/command-types.ts';
import { resolvedQuery } from '../../../src/state/store/read/prepared-query.ts';
import { StoreHarness } from '../../support/store/store-harness.ts';

function render(service: string, name = 'geo-db-eu', regexp = '^geo-(.*)-(.*)$'): string {
  return compileTemplate(query({ Service: service }, regexp)).render(name, { Segment: 'alpha' })
    .Service.Service;
}

function query(service: Partial<ServiceQuery>, regexp = ''): PreparedQuery {
  return PreparedQuery.of({
    ID: 'q',
    Name: 'geo-',
    Template: { Type: 'name_prefix_match', Regexp: regexp, RemoveEmptyTags: true },
    Service: ServiceQuery.of(service),
  });
}

describe('the result of a template', () => {
  it.each([
    ['plain $$ and $1', 'plain $ and $1'],
    ['$${name.full}', '${name.full}'],
    ['${name.full}|${name.prefix}|${name.suffix}', 'geo-db-eu|geo-|db-eu'],
    ['${match(0)}+${match(1)}+${match(2)}+${match(3)}+${match(-1)}', 'geo-db-eu+db+eu++'],
    ['${match("1")}.${agent.segment}', 'db.alpha'],
    ['${ match(2) == "eu" ? "west" : "east" }', 'west'],
    ['${name.full != "x" && true ? "a${match(1)}b" : ""}', 'adbb'],
    ['${"quoted \\"${match(1)}\\" \\\\ $$"}', 'quoted "db" \\ $'],
    ['${1 + 2 * 3 - -4}', '11'],
    ['${(1 + 2) * 3}/${7 / 2}/${7 % 4}/${-7 / 2}', '9/3/3/-3'],
    ['${1.5 + 1}/${1000000.0 * 10}/${0.00001}', '2.5/1e+07/1e-05'],
    ['${"0x10" + 1}', '17'],
    ['${!false}', 'true'],
    ['${1 < 2 || false}', 'true'],
    ['${9223372036854775807 + 1}', '-9223372036854775808'],
  ])('%s', (template, expected) => {
    expect(render(template)).toBe(expected);
  });
});

describe('rejected templates', () => {
  const where = (template: string, cause: string): string =>
    `Bad format '${template}' in Service.Service: parse error at ${cause}`;
  const evaluation = (template: string, cause: string): string =>
    `Bad evaluation for '${template}' in Service.Service: ${cause}`;

  it.each([
    ['${', where('${', '1:3: expected expression but found end of string')],
    ['${name.full', where('${name.full', '1:12: expected "}" but found end of string')],
    ['${a b}', where('${a b}', '1:5: expected "}" but found "b"')],
    ['${a = b}', where('${a = b}', '1:5: expected "}" but found invalid sequence "="')],
    ['${"a}', where('${"a}', '1:4: expected "${" but found invalid sequence "a}"')],
    ['${nope}', evaluation('${nope}', '1:3: unknown variable accessed: nope')],
    ['${nope(1)}', evaluation('${nope(1)}', '1:3: unknown function called: nope')],
    ['${match()}', evaluation('${match()}', '1:3: match: expected 1 arguments, got 0')],
    [
      '${true + 1}',
      evaluation('${true + 1}', 'At column 3, line 1: operand 1 should be TypeInt, got TypeBool'),
    ],
    ['${1 / 0}', evaluation('${1 / 0}', '__builtin_IntMath: divide by zero')],
    [
      '${match(true)}',
      evaluation(
        '${match(true)}',
        'At column 3, line 1: match: argument 1 should be type int, got type bool',
      ),
    ],
    [
      '${1 ? 2 : 3}',
      evaluation('${1 ? 2 : 3}', 'At column 3, line 1: condition must be type bool, not type int'),
    ],
    [
      '${name.full[0]}',
      evaluation(
        '${name.full[0]}',
        'At column 12, line 1: invalid index operation into non-indexable type: TypeString',
      ),
    ],
  ])('%s', (template, expected) => {
    expect(() => render(template)).toThrow(expected);
  });

  it('an invalid expression, and an invalid type', () => {
    expect(() => render('a', 'geo-x', '(')).toThrow(/^Bad Regexp: error parsing regexp: /);
    const other = PreparedQuery.of({ Template: { Type: 'x', Regexp: '', RemoveEmptyTags: false } });
    expect(() => compileTemplate(other)).toThrow("Bad Template.Type 'x'");
  });

  it('an expression that is slow to compile, before it reaches the log', () => {
    const violationOf = (Regexp: string): string | null =>
      templateViolation(
        PreparedQuery.of({
          Template: { Type: 'name_prefix_match', Regexp, RemoveEmptyTags: false },
        }),
      );
    expect(violationOf(`(?:${'()'.repeat(500)}){1000}`)).toBe(
      'Bad Regexp: error parsing regexp: expression too large',
    );
    expect(violationOf('^geo-(.{1,1000})$')).toBeNull();
  });

  it('endless nesting, instead of a stack overflow', () => {
    const deep = `\${${'('.repeat(50_000)}1${')'.repeat(50_000)}}`;
    expect(() => render(deep)).toThrow('nested too deeply');
    expect(() => render(`\${${'-'.repeat(50_000)}1}`)).toThrow('nested too deeply');
    expect(() => render(`\${${'"${'.repeat(50_000)}`)).toThrow('nested too deeply');
  });
});

it('renders every text of the service part, and drops tags that are empty afterwards', () => {
  const template = query({
    Service: '${name.suffix}',
    Near: '${match(9)}',
    Tags: ['${name.suffix}', '${match(1)}', '!old'],
    IgnoreCheckIDs: ['check:${name.suffix}'],
    NodeMeta: { role: '${name.prefix}' },
    ServiceMeta: { version: '${1 + 1}' },
    Failover: { NearestN: 2, Datacenters: ['${name.suffix}', 'dc2'], Targets: null },
  });
  expect(compileTemplate(template).render('geo-db', { Segment: '' }).Service).toEqual(
    ServiceQuery.of({
      Service: 'db',
      Tags: ['db', '!old'],
      IgnoreCheckIDs: ['check:db'],
      NodeMeta: { role: 'geo-' },
      ServiceMeta: { version: '2' },
      Failover: { NearestN: 2, Datacenters: ['db', 'dc2'], Targets: null },
    }),
  );
});

describe('a template that repeats the name', () => {
  const ID = '0f6c1f0e-3c1b-4a55-9d6e-5b1a7c2d8e90';
  const repeating = (tags: number) => ({
    ...query({ Service: 'db', Tags: Array(tags).fill('${name.full}'.repeat(100)) }),
    ID,
  });

  it('is refused by the leader if it does so too often', () => {
    expect(queryViolation(repeating(13))).toBeNull();
    expect(queryViolation(repeating(14))).toContain('may have at most 16384');
    expect(queryViolation({ ...repeating(1), Name: 'a'.repeat(1_025) })).toContain('at most 1024');
  });

  it('is rendered only for a short name and segment, and stored whatever its size', () => {
    const store = new StoreHarness();
    const request = PreparedQueryRequest.of({ Op: 'create', Query: repeating(14) });
    store.apply(COMMAND_TYPES.PreparedQuery, PreparedQueryRequest, request);
    const resolved = (name: string, Segment = '') => resolvedQuery(store.view, name, { Segment });
    expect(resolved('geo-'.padEnd(1_024, 'x'))?.ID).toBe(ID);
    expect(() => resolved('geo-'.padEnd(1_025, 'x'))).toThrow('may have at most 1024');
    expect(() => resolved('geo-', 'x'.repeat(1_025))).toThrow('may have at most 1024');
  });

  it('takes a shorter name if it was stored far beyond the limit', () => {
    const store = new StoreHarness();
    const request = PreparedQueryRequest.of({ Op: 'create', Query: repeating(200) });
    store.apply(COMMAND_TYPES.PreparedQuery, PreparedQueryRequest, request);
    const resolved = (name: string) => resolvedQuery(store.view, name, { Segment: '' });
    expect(resolved('geo-'.padEnd(253, 'x'))?.ID).toBe(ID);
    expect(() => resolved('geo-'.padEnd(1_024, 'x'))).toThrow('may have at most 559');
  });

  it('is applied and rendered from the log, whatever the leader would estimate today', () => {
    // The library joins the common beginning, so the program is much smaller than the text.
    const Regexp = '(?:\\Qabcdefghijk1\\E|\\Qabcdefghijk2\\E){1000}';
    const usual = repeating(1);
    const Query = { ...usual, Template: { ...usual.Template, Regexp } };
    expect(templateViolation(Query)).toMatch('too large');
    const store = new StoreHarness();
    const request = PreparedQueryRequest.of({ Op: 'create', Query });
    store.apply(COMMAND_TYPES.PreparedQuery, PreparedQueryRequest, request);
    expect(resolvedQuery(store.view, 'geo-x', { Segment: '' })?.ID).toBe(ID);
  });

  it('is not kept compiled beside many others', () => {
    const first = repeating(1);
    const compiled = compileTemplate(first);
    expect(compileTemplate(first)).toBe(compiled);
    for (let count = 0; count < 7; count++) compileTemplate(repeating(13));
    expect(compileTemplate(first)).not.toBe(compiled);
  });
});

it('matches no name, which may be of any length, with a pattern that no text uses', () => {
  const matcher = vi.spyOn(re2().RE2JS.prototype, 'matcher');
  expect(render('db')).toBe('db');
  expect(matcher).not.toHaveBeenCalled();
  expect(render('${match(1)}')).toBe('db');
  expect(matcher).toHaveBeenCalled();
  matcher.mockRestore();
});
