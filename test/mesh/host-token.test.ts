/** The token of a sidecar is made in the primary datacenter, and is of use only once it is replicated. */

import { expect, test } from 'vitest';
import { fetchHostToken } from '../../src/mesh/own/access.ts';
import { HostToken } from '../../src/model/acl/host-access.ts';
import type { RpcCaller } from '../../src/rpc/method.ts';
import { HOST_TOKEN } from '../../src/rpc/methods/permits.ts';
import { createSimulation } from '../../src/world/simulated/simulation.ts';

const MADE = HostToken.of({ SecretID: 'secret' });

/** `read` answers the question whether the local servers have the token. */
function fetchWith(read: (elapsedMs: number) => object | null) {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'app', addresses: [] }).world;
  const beganMs = clock.monotonic();
  const call = async (method: unknown) =>
    method === HOST_TOKEN ? MADE : { Token: read(clock.monotonic() - beganMs) };
  const agent = { own: { node: 'app', datacenter: 'shop' } };
  const host = { rpc: { call } as RpcCaller, clock, agent };
  return simulation.settle(fetchHostToken(host, 'stock', 'agent-token'));
}

test('waits for a token that is replicated late', async () => {
  expect(await fetchWith((elapsedMs) => (elapsedMs < 9000 ? null : {}))).toEqual(MADE);
});

test('blames replication for a token that does not arrive', async () => {
  await expect(fetchWith(() => null)).rejects.toThrow(
    'has not reached shop. Run "mobius federation status"',
  );
});

test('does not blame replication while the servers do not answer', async () => {
  const withoutLeader = () => {
    throw new Error('No cluster leader');
  };
  expect(await fetchWith(withoutLeader)).toEqual(MADE);
});

test('takes the next token if a rotation has deleted the first before it was seen', async () => {
  const simulation = createSimulation({ seed: 1 });
  const { clock } = simulation.host({ name: 'app', addresses: [] }).world;
  const beganMs = clock.monotonic();
  const offers = [HostToken.of({ SecretID: 'deleted' })];
  const call = async (method: unknown, { TokenID }: { readonly TokenID?: string }) =>
    method === HOST_TOKEN
      ? (offers.shift() ?? MADE)
      : { Token: TokenID === MADE.SecretID ? {} : null };
  const agent = { own: { node: 'app', datacenter: 'shop' } };
  const host = { rpc: { call } as RpcCaller, clock, agent };
  expect(await simulation.settle(fetchHostToken(host, 'stock', 'agent-token'))).toEqual(MADE);
  expect(clock.monotonic() - beganMs).toBeLessThan(1000);
});
