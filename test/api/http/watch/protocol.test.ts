import { readFileSync } from 'node:fs';
import { expect, expectTypeOf, it } from 'vitest';
import type {
  ConfigDryRun,
  DatacenterAnswer,
  ExchangedCode,
  FederationChange,
  KeyPage,
  OneTimeCode,
  WatchLine,
  WatchRequest,
} from '../../../../src/api/http/watch/protocol.ts';

it('the protocol can be used in a browser: it has no imports, and only types', () => {
  const file = new URL('../../../../src/api/http/watch/protocol.ts', import.meta.url);
  const statements = readFileSync(file, 'utf8').match(/^(import|export) \w+/gm) ?? [];
  expect(new Set(statements)).toEqual(new Set(['export interface', 'export type']));
  type Answer = ConfigDryRun | DatacenterAnswer | ExchangedCode | FederationChange | KeyPage;
  expectTypeOf<Answer | OneTimeCode | WatchLine | WatchRequest>().toExtend<object>();
});
