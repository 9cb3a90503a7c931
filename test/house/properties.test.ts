/** Goal: no property passes unchecked. fast-check runs each asynchronously, and a test that does not wait for it cannot fail. */

import { expect, it } from 'vitest';
import { sourcesIn } from './sources.ts';

it('every property is awaited', () => {
  const sources = sourcesIn('test').filter(({ path }) => !path.startsWith('test/house/'));
  const unawaited = sources.filter(({ text }) => /(?<!await )fc\.assert\(/.test(text));
  expect(unawaited.map(({ path }) => path)).toEqual([]);
});
