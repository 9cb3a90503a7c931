/** Names as they appear in sentences. */

import { expect, it } from 'vitest';
import { shortName } from '../../../src/base/text/short-name.ts';

it('shows the longest host name whole', () => {
  expect(shortName('a'.repeat(253))).toBe('a'.repeat(253));
});

it('shows the beginning and the length of a longer name', () => {
  expect(shortName('a'.repeat(400_000))).toBe(`${'a'.repeat(256)}… (400000 characters)`);
});

it('does not cut within a character', () => {
  expect(shortName(`a${'🙂'.repeat(200)}`)).toBe(`a${'🙂'.repeat(127)}… (401 characters)`);
});
