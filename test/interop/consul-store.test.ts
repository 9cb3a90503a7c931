/**
 * Our store compared with a real Consul: both get the same random writes, at the same log indexes.
 * In the end both states are compared, record by record and index row by index row. Then our state
 * is saved as an archive, restored into the real server and saved there again.
 */

import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { COMMAND_TYPES } from '../../src/state/fsm/command-types.ts';
import { packed } from '../support/archives.ts';
import { once, StoreHarness } from '../support/store-harness.ts';
import { consulPeer, pathOr, todaysConsulPeer } from './peers/find.ts';
import { LaterPair } from './store/later-writes.ts';
import {
  HTTP,
  lastLogIndex,
  recordsOf,
  savedState,
  startRealServer,
  withValues,
} from './store/real-server.ts';
import { MISCOUNTED, Pair } from './store/writes.ts';

const CONSUL = pathOr('the store of Consul 1.9', consulPeer());
const TODAY = pathOr("the store of today's Consul", todaysConsulPeer());
const START_MS = 120_000;
const STEPS = Number(process.env['STORE_STEPS'] ?? 250);
const SEEDS = (process.env['STORE_SEEDS'] ?? '1,2,3').split(',').map(Number);
const FAULTS = new RegExp(`${MISCOUNTED}|failed generating events from changes`);

/** Our store after random writes to both, beginning with the state of the real server. */
async function afterWrites(Writes: typeof Pair, seed: number): Promise<StoreHarness> {
  const ours = new StoreHarness();
  ours.index = await lastLogIndex();
  await ours.fsm.restore(once(await savedState()), ours.index);
  const pair = new Writes(ours, seed);
  let written = 0;
  for (let step = 0; step < STEPS; step++) {
    const before = await lastLogIndex();
    const { real, ours: write } = await pair.next()();
    const after = await lastLogIndex();
    // Rejected by the endpoint, or the real server made a write of its own in between.
    if (after === before) continue;
    if (after !== before + 1) throw new Error(`the real server wrote by itself: ${real}`);
    if (FAULTS.test(real)) continue;
    ours.index = before;
    const response = write();
    if (response instanceof Error) expect(real).toContain(response.message);
    else if (real.startsWith('{')) expect(response).toBeTruthy();
    else if (typeof response === 'boolean') expect(real.trim()).toBe(String(response));
    else expect(real, JSON.stringify(response)).not.toMatch(/fail|invalid|missing/i);
    written += 1;
  }
  expect(written).toBeGreaterThan(STEPS / 3);
  return ours;
}

/** One server for each test: after a minute, its leader removes nodes that are no members. */
function runs(consul: string | null, settings: object): void {
  let stop = async (): Promise<void> => {};
  beforeEach(async () => {
    stop = await startRealServer(consul ?? '', settings);
  }, START_MS);
  afterEach(() => stop());
}

describe.skipIf(TODAY === null)("the store of today's Consul", () => {
  runs(TODAY, {});

  /** Its index rows have other names, and it completes config entries in its own way. */
  const compared = (state: Uint8Array) =>
    recordsOf(state)
      .filter(({ type }) => type !== COMMAND_TYPES.Index && type !== COMMAND_TYPES.ConfigEntry)
      // Its snapshots lose the locality of a node.
      .map(({ type, body }) => withValues({ type, body: { ...(body as object), Locality: null } }));

  it.each(SEEDS)('holds what ours holds after the same writes (seed %i)', async (seed) => {
    const ours = compared((await afterWrites(LaterPair, seed)).state());
    expect(ours).toEqual(compared(await savedState()));
    expect(ours).toContainEqual(expect.objectContaining({ type: COMMAND_TYPES.ServiceVirtualIP }));
  });
});

describe.skipIf(CONSUL === null)('the store of Consul 1.9', () => {
  runs(CONSUL, { connect: { enabled: false } });

  it.each(SEEDS)('holds what ours holds after the same writes (seed %i)', async (seed) => {
    const ours = await afterWrites(Pair, seed);
    expect(recordsOf(ours.state())).toEqual(recordsOf(await savedState()));
  });

  it('restores our archive and returns the same state', async () => {
    const ours = new StoreHarness();
    ours.node('m1', { ID: 'dddddddd-1111-4111-8111-111111111111' });
    ours.service('m1', { Service: 'mesh-gateway', Kind: 'mesh-gateway', Port: 8443 });
    ours.check('m1', { CheckID: 'serfHealth' });
    ours.kv('set', 'gone', { text: 'x' });
    ours.kv('delete', 'gone');
    ours.kv('set', 'there', { text: 'x', Flags: 2n ** 63n });
    ours.federationState('upsert', 'dc2');
    const state = ours.state();
    const meta = {
      Version: 1,
      ID: '2-8-1',
      Index: ours.index,
      Term: 2,
      Peers: '',
      Configuration: { Servers: [] },
      ConfigurationIndex: 1,
      Size: state.length,
    };
    const archive = await packed({ meta, state }, 1_700_000_000);
    const response = await fetch(`${HTTP}/v1/snapshot`, {
      method: 'PUT',
      body: archive,
    });
    expect([response.status, await response.text()]).toEqual([200, '']);
    const back = new StoreHarness();
    await back.fsm.restore(once(await savedState()), 1);
    // The leader registers itself again at once; all records of our archive must be there.
    const saved = recordsOf(back.state()).map((record) => JSON.stringify(record, bigints));
    const mine = recordsOf(state).filter(({ type }) => type !== COMMAND_TYPES.Index);
    for (const record of mine) expect(saved).toContain(JSON.stringify(record, bigints));
  });
});

function bigints(_: string, value: unknown): unknown {
  return typeof value === 'bigint' ? `${value}n` : value;
}
