/** Goal: the right to diagnose shows no private key, although `operator = "read"` does. */

import { expect, it } from 'vitest';
import type { Authorizer } from '../../src/acl/authorizer.ts';
import { diagnosisToken } from '../../src/acl/diagnosis.ts';
import { ownDiagnosis } from '../../src/acl/diagnosis-rights.ts';
import type { ConfigEntryRow } from '../../src/model/config-entry/config-entry.ts';
import { mayReadEntry } from '../../src/rpc/permits/config-entry.ts';

it.each([
  ['inline-certificate', false],
  ['jwt-provider', false],
  ['exported-services', true],
  ['http-route', true],
])('whether a diagnosis token reads an entry of the kind %s: %s', (Kind, reads) => {
  const may = ownDiagnosis(diagnosisToken('secret'), 'secret') as Authorizer;
  expect(mayReadEntry(may, { Kind, Name: 'shop' } as ConfigEntryRow)).toBe(reads);
});
