/** Goal: translated legacy rules keep their meaning and their comments, in the layout of `hclfmt`. */

import { expect, it } from 'vitest';
import { parseRules } from '../../src/acl/parse.ts';
import { translateRules } from '../../src/acl/translate.ts';
import { errorOf } from './builders.ts';

const block = (head: string, ...lines: string[]) =>
  [`${head} {`, ...lines.map((line) => line && `  ${line}`), '}'].join('\n');
/** Begins an interpolation. */
const OPEN = '${';
const READ = 'policy = "read"';
const KEY = block('key_prefix "a"', READ);

it.each(['agent', 'event', 'key', 'node', 'query', 'service', 'session'])(
  'makes each %s rule a prefix rule',
  (resource) => {
    expect(translateRules(`${resource} "a" {policy="read"}`)).toBe(
      block(`${resource}_prefix "a"`, READ),
    );
  },
);

it.each([
  ['nothing', '', ''],
  ['a quoted or capital resource', '"Key" "a" { policy = "read" }', KEY],
  ['a name that is a resource', 'key "key" { policy = "read" }', block('key_prefix "key"', READ)],
  ['a prefix rule', KEY, KEY],
  ['plain rules', 'acl="read"\nkeyring="deny"', 'acl = "read"\n\nkeyring = "deny"'],
  ['commas', 'acl = "read", key "a" { policy = "read", },', `acl = "read"\n\n${KEY}`],
  ['colons for equals signs', 'acl: "read" key "a" { policy:"read" }', `acl = "read"\n\n${KEY}`],
  ['an empty block', 'key "a" {\n}', 'key_prefix "a" {}'],
  ['a name with signs', 'key "#{\\"=" {}', 'key_prefix "#{\\"=" {}'],
  ['values of other types', 'x = 12 y = ["a","b",] z = []', 'x = 12\n\ny = ["a", "b"]\n\nz = []'],
  [
    'a block after an equals sign',
    'key = { "a" { policy = "read" } } acl = "read"',
    `${block('key_prefix', '"a" {', `  ${READ}`, '}')}\n\nacl = "read"`,
  ],
  [
    'settings, which are aligned',
    'service "a" { policy = "read"\nintentions = "deny" }',
    block('service_prefix "a"', 'policy     = "read"', 'intentions = "deny"'),
  ],
  [
    'settings beside a block, which does not count for the alignment',
    'key "a" {\nabc = 1\nx = 2\nsentinel {}\n}',
    block('key_prefix "a"', 'abc = 1', 'x   = 2', 'sentinel {}'),
  ],
  [
    'empty lines between settings',
    '\n\nkey "a" {\nx = 1\n\ny = 2\n\n\nz = 3\n}',
    block('key_prefix "a"', 'x = 1', '', 'y = 2', '', 'z = 3'),
  ],
  ['comments above a rule', '# one  \n// two\nkey "a" {policy="read"}', `# one\n// two\n${KEY}`],
  ['a comment that stands apart', '# top\n\nkey "a" {policy="read"}', `# top\n\n${KEY}`],
  ['a comment with signs', '/* a { = b */\nkey "a" {policy="read"}', `/* a { = b */\n${KEY}`],
  ['a comment after a comma', 'x = 1,\n# why\ny = 2', 'x = 1\n\n# why\ny = 2'],
  ['a comment behind a value', 'acl = "read" # why\nx = 1', 'acl = "read" # why\n\nx = 1'],
  ['a comment behind a block', 'key "a" {\npolicy="read"\n} // why', `${KEY} // why`],
  ['a comment behind a list', 'x = [\n1\n] # why', 'x = [1] # why'],
  ['a comment at the end', 'acl = "read"\n# end', 'acl = "read"\n\n# end'],
  [
    'comments in a block',
    'key "a" {\n# first\npolicy = "read"\n\n# last\n}',
    block('key_prefix "a"', '# first', READ, '', '# last'),
  ],
  ['a comment between names', 'key/* why */"a" # and\n{policy="read"}', `/* why */\n# and\n${KEY}`],
  ['comments around a sign', 'acl /* a */ = // b\n"read"', '/* a */\n// b\nacl = "read"'],
  ['a comment in a list', 'x = [1, # one\n2]', '# one\nx = [1, 2]'],
  ['a comment that ends with a carriage return', '# why\racl = "read"', '# why\nacl = "read"'],
  [
    'a heredoc, whatever it holds',
    'key "a" {\ncode = <<EOF\n# "key" {\nEOFX\n EOF \nrule = 1\n}',
    block('key_prefix "a"', 'code = "# \\"key\\" {\\nEOFX\\n"', '', 'rule = 1'),
  ],
  ['an indented heredoc with CRLF', 'x = <<-END\r\n  a\r\n  END\r\n', 'x = "a\\n"'],
  ['an empty heredoc at the end', 'x = <<A\nA', 'x = ""'],
  ['JSON', ' \n{"key": {"a": {"policy": "read"}}, "acl": "read"}', `${KEY}\n\nacl = "read"`],
  ['JSON below a comment', '# why\n{"key": {"a": {"policy": "read"}}}', KEY],
  ['a byte order mark', '\ufeffkey "a" {policy="read"}', KEY],
  ['JSON with a text for a block', '{"key": {"a": "read"}}', 'key_prefix = {"a":"read"}'],
  ['JSON with null for a block', '{"key": [null]}', 'key_prefix = [null]'],
  ['a heredoc with an open interpolation', `x = <<A\n${OPEN}\nA`, 'x = "\\u0024{\\n"'],
  ['a plain interpolation in JSON', `{"key": {"${OPEN}a}": {}}}`, `key_prefix "${OPEN}a}" {}`],
  ['a longer interpolation', `{"key": {"${OPEN}a.b}": {}}}`, `key_prefix "${OPEN}a.b}" {}`],
  ['escapes and numbers as they are written', '"\\x61" = 0x10', '"\\x61" = 0x10'],
  ['JSON with a number beside a block', '{"key": [{"a": {}}, 1]}', 'key_prefix = [{"a":{}},1]'],
  [
    'JSON with a text beside a block',
    '{"key": {"a": {}, "b": ""}}',
    'key_prefix = {"a":{},"b":""}',
  ],
  ['null in JSON', '{"acl": null}', 'acl = null'],
  [
    'JSON with several names and settings',
    '{"service": [{"a": {"policy": "read", "intentions": "deny"}}, {"b": {"policy": "read"}}]}',
    `${block('service_prefix "a"', 'policy     = "read"', 'intentions = "deny"')}\n\n${block('service_prefix "b"', READ)}`,
  ],
  ['JSON with a list of blocks for a name', '{"key": [{"a": [{"policy": "read"}]}]}', KEY],
])('translates %s', (_, legacy, translated) => {
  expect(translateRules(legacy)).toBe(translated);
});

it.each([
  'key "" { policy = "read" } key "a/" { policy = "deny" } operator = "read"',
  'service { "a" { policy = "write" intentions = "read" } }',
  '{"key": {"a": [{"policy": "deny"}, {"policy": "read"}]}}',
  '{"operator": "deny", "operator": "write"}',
  '{"operator": ["deny", "write"]}',
  '{"key": {"a": {"policy": "deny", "policy": "write"}}}',
  '{"operator = \\"write\\" x": 1}',
  '{"key": {"a": {"policy": "read", "} acl = \\"write\\" x { y": 1}}}',
  `{"key": {"${OPEN}\\\\}": {"policy": "deny"}}}`,
  `key "${OPEN}"a"}" { policy = "deny" }`,
  'key { "a\u2028b" { policy = "deny" } }',
  'x = 1key "a" { policy = "deny" }',
  'x = -0.5e+3key "a" { policy = "deny" }',
])('keeps the meaning of %s', (legacy) => {
  expect(parseRules(translateRules(legacy))).toEqual(parseRules(legacy, 'legacy'));
});

it.each(['x = [[1], [2]]', 'x = [{ a = 1 }]'])(
  'refuses %s instead of changing its meaning',
  async (legacy) => {
    expect(await errorOf(() => translateRules(legacy))).toMatchObject({
      name: 'RulesError',
      message: expect.stringMatching(/would change their meaning.* by hand$/),
    });
  },
);

it('indents eight levels of blocks, and deeper ones no further', () => {
  const lines = translateRules(`${'a {'.repeat(10)}${'}'.repeat(10)}`).split('\n');
  const indents = lines.slice(0, 10).map((line) => line.indexOf('a'));
  expect(indents).toEqual([0, 2, 4, 6, 8, 10, 12, 14, 16, 16]);
});

it.each([
  [32, 32],
  [33, 1],
])('beside a setting of %i letters, pads a short one to %i', (length, width) => {
  const long = `${'n'.repeat(length)} = 1`;
  expect(translateRules(`a { ${long} x = 2 }`)).toBe(block('a', long, `${'x'.padEnd(width)} = 2`));
});

it('makes blocks of a JSON value until their names are eight times as long as that value', () => {
  const value = `{"a":[${Array(8).fill('{}').join()}]}`;
  // Eight blocks repeat the resource and the name "a".
  const fitting = 'n'.repeat(value.length - 1);
  const blocks = Array(8).fill(`${fitting} "a" {}`);
  expect(translateRules(`{"${fitting}": ${value}}`)).toBe(blocks.join('\n\n'));
  expect(translateRules(`{"${fitting}n": ${value}}`)).toBe(`${fitting}n = ${value}`);
});

const LONG = 'n'.repeat(10_000);

it.each([
  ['many settings', `key "a" {${'a=1 '.repeat(130_000)}}`],
  ['a long setting among many', `key "a" {${LONG}=1 ${'a=1 '.repeat(1000)}}`],
  ['deep blocks', `${'a{'.repeat(60)}${'#\n'.repeat(10_000)}${'}'.repeat(60)}`],
  ['a long name of many blocks', `{"key": {"${LONG}": [${'{},'.repeat(1000)}{}]}}`],
  ['a long resource of many blocks', `{"${LONG}": [${'{"a":{}},'.repeat(1000)}{}]}`],
  ['a long indented heredoc', `x = <<-A\n${'a\n'.repeat(250_000)}A`],
  ['braces in an interpolation', `x = "${OPEN}" ${'a{'.repeat(100_000)} }"`],
  ['heredocs in an interpolation', `x = "${OPEN}" ${'<<A\n'.repeat(10_000)} }"`],
])('translates %s to a text of similar size', (_, legacy) => {
  expect(translateRules(legacy).length).toBeLessThan(12 * legacy.length);
});

it('refuses a text that is not HCL', async () => {
  expect(await errorOf(() => translateRules('key "a" {'))).toMatchObject({
    name: 'RulesError',
    message: expect.stringMatching(/^Failed to parse rules: At 1:\d+: /),
    cause: { name: 'HclError' },
  });
});
