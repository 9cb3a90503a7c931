/** What counts as written to the catalog when the node changes while a write is under way. */

import { expect, it } from 'vitest';
import { emptyLocalState } from '../../../src/agent/local/state.ts';
import { type CatalogIdentity, pendingWrites, withWritten } from '../../../src/agent/local/sync.ts';

const BEFORE: CatalogIdentity = {
  datacenter: 'dc1',
  id: 'id',
  name: 'n1',
  address: '10.0.0.1',
  taggedAddresses: {},
  meta: { rack: 'a' },
};

it('writes the node again only if a reload has changed its metadata during the write', () => {
  const state = { ...emptyLocalState('n1'), nodeSynced: false };
  const writes = pendingWrites(state, BEFORE);
  const left = (facts: CatalogIdentity) => pendingWrites(withWritten(state, facts, writes), facts);
  expect(left(BEFORE)).toEqual([]);
  const meta = { rack: 'b' };
  expect(left({ ...BEFORE, meta })).toMatchObject([{ request: { NodeMeta: meta } }]);
});
