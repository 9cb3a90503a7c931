/** Sentences about a check stay short, whatever its names. */

import { expect, it } from 'vitest';
import { checkSentence, troubleOf } from '../../../src/model/catalog/check-words.ts';

const LONG = 'a'.repeat(400_000);
const SHOWN = `${'a'.repeat(256)}… (400000 characters)`;

it('shortens the name and the output of a failing check', () => {
  expect(troubleOf({ Name: LONG, Output: LONG })).toBe(`${SHOWN}: ${'a'.repeat(100)}`);
});

it('shortens each name in the sentence about a change', () => {
  expect(checkSentence({ Name: LONG, ServiceName: LONG, Node: LONG }, 'passing')).toBe(
    `The check "${SHOWN}" of ${SHOWN} on ${SHOWN} is passing.`,
  );
});
