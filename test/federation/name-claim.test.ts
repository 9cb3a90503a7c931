/** Goal: only an answer of the primary makes a name free for a new group of servers. */

import { expect, test } from 'vitest';
import { HOUR_MS, SECOND_MS } from '../../src/base/time.ts';
import { claimName } from '../../src/federation/name-claim.ts';
import type { StatusSources } from '../../src/federation/status/server-report.ts';
import type { RpcPool } from '../../src/rpc/client/pool.ts';
import { NO_LEADER, NO_REMOTE_SERVER, PathError, RpcError } from '../../src/rpc/errors.ts';
import { pause } from '../../src/world/pause.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';
import { StoreHarness } from '../support/store/store-harness.ts';

const FREE = { found: undefined };
const TAKEN = { found: expect.objectContaining({ id: 'datacenter.name-taken' }) };
const UNKNOWN = { unknown: expect.any(String) };
const OTHERS = ['10.0.0.9:8300'];

test.each([
  ['other servers answer on a slow line', 10 * SECOND_MS, OTHERS, 'by hand', TAKEN],
  ['nobody answers', HOUR_MS, OTHERS, 'by hand', UNKNOWN],
  ['the other servers have no leader', 1, new RpcError(NO_LEADER), 'by hand', UNKNOWN],
  ['no gateway leads to the primary', 1, new PathError(NO_REMOTE_SERVER), 'by hand', UNKNOWN],
  ['the primary has lost the datacenter', 1, new RpcError(NO_REMOTE_SERVER), 'by hand', FREE],
  ['nobody answers an invited server', HOUR_MS, OTHERS, 'invited', FREE],
])('%s', async (_, delayMs, peers, setup, expected) => {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'a', addresses: [] }).world;
  const call = async (_server: unknown, { name }: { readonly name: string }) => {
    await pause(clock, delayMs);
    if (name === 'Catalog.ListDatacenters') return ['east', 'west'];
    if (name !== 'Status.Peers') return {};
    if (peers instanceof Error) throw peers;
    return peers;
  };
  const sources = {
    clock,
    datacenter: 'west',
    primaryDatacenter: 'east',
    store: new StoreHarness().store,
    renews: setup === 'invited',
    servers: () => [],
    ownAddresses: () => ['10.0.0.1:8300'],
  };
  const look = claimName(sources as unknown as StatusSources, { call } as unknown as RpcPool);
  expect(await simulation.settle(look, HOUR_MS)).toEqual(expected);
});
