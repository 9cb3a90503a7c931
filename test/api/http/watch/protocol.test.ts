import { readFileSync } from 'node:fs';
import { expect, expectTypeOf, it } from 'vitest';
import type { FederationChange, WatchLine } from '../../../../src/api/http/watch/protocol.ts';

it('the protocol can be used in a browser: it has no imports, and only types', () => {
  const file = new URL('../../../../src/api/http/watch/protocol.ts', import.meta.url);
  const statements = readFileSync(file, 'utf8').match(/^(import|export) \w+/gm) ?? [];
  expect(new Set(statements)).toEqual(new Set(['export interface', 'export type']));
  expectTypeOf<FederationChange | WatchLine>().toExtend<object>();
});
