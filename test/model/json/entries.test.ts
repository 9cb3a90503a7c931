/** Goal: no body makes an agent build more records and keys than the limit, in whatever form. */

import { expect, it } from 'vitest';
import { serviceRegistrationInput } from '../../../src/agent/local/bodies.ts';
import { registerInput } from '../../../src/api/http/json/bodies.ts';
import { BODY_ENTRIES_MAX } from '../../../src/model/json/entries.ts';
import { decodeJson } from '../../../src/model/json/input.ts';

const REFUSAL = 'a body may have at most 32768 objects in lists and keys in maps together';
const [OVER, HALF] = [BODY_ENTRIES_MAX + 1, BODY_ENTRIES_MAX / 2];

const list = (count: number, item: unknown = {}) => Array(count).fill(item);
const map = (count: number, item: unknown) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, item]));
const inCatalog = (body: object) => decodeJson(registerInput, JSON.stringify(body));

it.each([
  ['empty objects', { Checks: list(OVER) }],
  ['nulls', { Checks: list(OVER, null) }],
  ['a list under another spelling', { c_hecks: list(OVER) }],
  ['two lists', { Checks: list(HALF), Service: { Proxy: { Upstreams: list(HALF + 1) } } }],
  ['a map of objects', { Service: { TaggedAddresses: map(OVER, {}) } }],
  ['a map of texts', { NodeMeta: map(OVER, '') }],
  ['a value of free form', { Service: { Proxy: { Config: { a: [map(OVER, 0)] } } } }],
  ['maps within a list', { Checks: list(256, { Definition: { Header: map(128, []) } }) }],
])('the catalog refuses too many entries as %s', (_, body) => {
  expect(() => inCatalog(body)).toThrow(REFUSAL);
});

it('an agent refuses them, also in a sidecar', () => {
  const Checks = list(OVER, null);
  for (const body of [{ Checks }, { Connect: { SidecarService: { Checks } } }]) {
    expect(() => decodeJson(serviceRegistrationInput, JSON.stringify(body))).toThrow(REFUSAL);
  }
});

it('reads the most entries, and counts neither fields nor the texts of a list', () => {
  const Checks = list(BODY_ENTRIES_MAX, { Name: 'c', Definition: {}, ServiceTags: null });
  const { Checks: read, Service } = inCatalog({ Checks, Service: { Tags: list(OVER, 'a') } });
  expect([read?.length, Service?.Tags?.length]).toEqual([BODY_ENTRIES_MAX, OVER]);
});
