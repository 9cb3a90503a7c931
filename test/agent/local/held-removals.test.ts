/** Goal: the removal of a check waits for a refused one only while that refusal lasts. */

import { expect, it } from 'vitest';
import type { CheckDefinition } from '../../../src/agent/local/definitions.ts';
import {
  emptyLocalState,
  type LocalState,
  localView,
  withCheck,
  withoutCheck,
} from '../../../src/agent/local/state.ts';
import {
  type CatalogIdentity,
  pendingWrites,
  withRemote,
  withWritten,
} from '../../../src/agent/local/sync.ts';

const FACTS: CatalogIdentity = {
  datacenter: 'dc1',
  id: 'id',
  name: 'n1',
  address: '10.0.0.1',
  taggedAddresses: {},
  meta: {},
};

const failing = (id: string): CheckDefinition => ({
  ...{ origin: 'file', id, name: id, notes: '', serviceId: '', token: '', status: 'critical' },
  ...{ successBeforePassing: 0, failuresBeforeWarning: 0, failuresBeforeCritical: 0 },
  run: { kind: 'ttl', ttlMs: 60_000 },
  deregisterServiceAfterMs: 0,
  outputBytesMax: 4096,
});

function listRemovals(state: LocalState): readonly string[] {
  return pendingWrites(state, FACTS).flatMap((one) => (one.kind === 'register' ? [] : one.id));
}

it('holds no removal after a comparison has found the refused check in the catalog', () => {
  const both = ['disk', 'old'].map(failing).reduce(withCheck, emptyLocalState('n1'));
  const refusal = { cause: 'denied', text: 'Permission denied' } as const;
  const writes = pendingWrites(both, FACTS).map((write) => ({ ...write, refusal }));
  const refused = withWritten(both, FACTS, writes);
  expect(listRemovals(withoutCheck(refused, 'old'))).toEqual([]);

  const checks = [...localView(both).checks.values()].map(({ check }) => check);
  const compared = withRemote(refused, FACTS, { node: null, services: [], checks });
  expect(listRemovals(withoutCheck(compared, 'old'))).toEqual(['old']);
});
