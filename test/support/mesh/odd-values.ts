/** Seeded names, ports, expressions and header values, of which Envoy refuses about half. */

import * as fc from 'fast-check';
import { FORMAT_VARIABLES } from '../../../src/model/envoy/format.ts';

const oneOf = <Value>(...values: readonly Value[]) => fc.constantFrom(...values);
const words = (text: string) => oneOf(...text.trim().split(/\s+/));
const joined = (part: fc.Arbitrary<string>, maxLength: number) =>
  fc.array(part, { minLength: 1, maxLength }).map((parts) => parts.join(''));
const mostly = <Value>(usual: fc.Arbitrary<Value>, ...odd: readonly fc.Arbitrary<Value>[]) =>
  fc.oneof({ weight: 3 * odd.length, arbitrary: usual }, ...odd);
const long = (...lengths: readonly number[]) => oneOf(...lengths).map((n) => 'x'.repeat(n));

const CHARACTER = oneOf(...'*.:/%?#~"\\{(, \t\n\r\0\x01\x7féß𝒳İ', '\ud800');

const name = joined(
  mostly(words('a b api API v1 - _ 0'), CHARACTER, long(60, 185, 189, 190, 193, 305)),
  3,
);

const port = fc.oneof(
  fc.integer({ min: 1, max: 65_535 }),
  oneOf(0, -1, 65_535, 65_536, 70_000, 2 ** 31, 2 ** 32 + 80),
);

/** None is a name that the resolver of the host would look up outside. */
const address = fc.oneof(
  fc.nat(255).map((last) => `127.0.0.${last}`),
  words('::1 0:0:0:0:0:0:0:1 ::ffff:127.0.0.1 ::ffff:0x7f.0.0.1 00000::1 ::1%lo ::1%none [::1]'),
  oneOf('127.0.0.1:80', '127.0.0.1 ', 'localhost\n', 'unix:///none', 'http://localhost'),
);

const expression = joined(
  mostly(
    words(String.raw`/ a é . .* [a-z]+ [^/]+ \d \w \b ^ $ (a|b) (?:ab)? (?i) a{2,5} | \. \pL \PN`),
    words(String.raw`( ) [ ] { } * + ? \ (?!a) (?=a) (?<=a) (?<n>a) (?P<m>a) (?#a) (?>a) \1 \Z \z \C
      \Q \E \x41 \x{d800} \x{10ffff} \x{ff} \377 \400 [a-é-z] \u0041 \h [[:alpha:]] [[:no:]] [z-a] {1000} {1001} {0,} a++`),
    words(String.raw`\p{Greek} \p{^Han} \p{Lu} \p{Any} \p{Emoji} \p{LC} \p{Cn} \p{Garay} \p{Grek}
      \p{Ascii} \p{Unknown} \p{Nag_Mundari} [\pL\p{Mn}\pN]{1,99} \pL{1000} (a{99}){99} .{500}`),
    CHARACTER,
  ),
  5,
);

const ARGUMENT =
  words(`(a) () (a?b) (a?b?c) (:path) (a:b) (a:PLAIN) (a:FIELD) (a:FIELD:b) (%s) (%n) (é)
  (24) (999) (NUMBER) (NQ:ORIG) (DECODED) (DYNAMIC:a) (DS_RX_BEG:US_TX_BEG:ms) (SNI_ONLY) (in) (a
  (request.path) (request.in) (request.headers['a']) (ALLOW_WHITESPACES) (["a","b"]) (:) (%-n)`);

const variable = fc
  .tuple(
    mostly(oneOf(...FORMAT_VARIABLES.keys()), words('NOPE req REQ START_TIME FILTER_STATE CEL')),
    mostly(oneOf(''), ARGUMENT),
    mostly(oneOf(''), words(':5 :0 :x :99999999999999999999')),
  )
  .map((parts) => `%${parts.join('')}%`);

const headerValue = joined(mostly(variable, words('a 100% %% %'), CHARACTER), 2);

const headerName = joined(mostly(words('x-a X-B c'), CHARACTER, words('host :path')), 2);

/** The same for the same seed, without duplicates. */
export async function oddValues(seed: number) {
  const some = async <Value>(kind: fc.Arbitrary<Value>, numRuns: number) => [
    ...new Set(await fc.sample(kind, { seed, numRuns })),
  ];
  const withArguments = [...FORMAT_VARIABLES].filter(
    ([, { argument }]) => argument.source !== '^$',
  );
  const calls = fc.tuple(oneOf(...withArguments.map(([one]) => one)), ARGUMENT, oneOf('', ':5'));
  return {
    names: await some(name, 200),
    ports: await some(port, 80),
    addresses: await some(address, 60),
    expressions: await some(expression, 1_200),
    headerNames: await some(headerName, 150),
    headerValues: [
      ...Array.from(FORMAT_VARIABLES.keys(), (one) => `%${one}%`),
      ...(await some(calls, 500)).map((parts) => `%${parts.join('')}%`),
      ...(await some(headerValue, 400)),
      ...[16_384, 16_385].map((length) => 'x'.repeat(length)),
    ],
  };
}
