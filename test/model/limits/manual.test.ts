/** The reference of limits, and the table of records from which it is made, are complete. */

import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { API_ROUTES } from '../../../src/api/http/routes.ts';
import { limitOf } from '../../../src/model/limits/limit.ts';
import { withLimitTables } from '../../../src/model/limits/manual.ts';
import { STORED_RECORDS } from '../../../src/model/limits/stored-records.ts';
import type { RpcMethod } from '../../../src/rpc/method.ts';
import type { Codec } from '../../../src/wire/msgpack/codec.ts';

it('the reference has the limits of the descriptions: run `npm run readme`', () => {
  const page = readFileSync(new URL('../../../docs/reference/limits.md', import.meta.url), 'utf8');
  expect(withLimitTables(page)).toBe(page);
  expect(page).toMatch(/\| 65,536 characters \| `Tags\[\]`/);
});

/** The names of the stored records within a codec. */
function recordsIn(codec: Codec<unknown> & { record?: { name: string } }): readonly string[] {
  if (codec.shape !== undefined && 'of' in codec.shape) return recordsIn(codec.shape.of);
  const fields = 'fields' in codec ? Object.values(codec.fields as Codec<unknown>[]) : [];
  const limit = limitOf(codec);
  const own = limit !== undefined && codec.record !== undefined ? [codec.record.name] : [];
  return [...own, ...fields.flatMap(recordsIn)];
}

it('each stored record that an operation sends is in the table', () => {
  const listed = new Set([...STORED_RECORDS.values()].flatMap(recordsIn));
  const sent = API_ROUTES.flatMap(({ operations }) => operations).flatMap(({ rpc }) =>
    rpc === undefined ? [] : recordsIn((rpc as RpcMethod<unknown, unknown>).request),
  );
  expect(sent).toContain('ACLPolicy');
  expect(sent.filter((name) => !listed.has(name))).toEqual([]);
});
