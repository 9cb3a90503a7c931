import { expect, it } from 'vitest';
import { Cluster, dc, empty, text, write } from '../support/protocols/rpc-cluster.ts';
import { WRITE } from '../support/protocols/rpc-fixture.ts';

/** A little more than one server waits for a leader. */
const ONE_HOLD_MS = 8_000;

function startTwoDatacenters() {
  const cluster = new Cluster();
  const cutOff = cluster.add('a');
  const follower = cluster.add('b');
  const leader = cluster.add('c');
  const caller = cluster.add('x', 'dc2');
  caller.view = { ...empty('dc2'), datacenters: [dc('dc1', [cutOff, follower, leader])] };
  const writeAndWait = async () => {
    const outcome = caller.forwarder.call(WRITE, write('dc1')).catch(text);
    await cluster.clock.advance(ONE_HOLD_MS);
    return Promise.race([outcome, 'no answer yet']);
  };
  return { cutOff, follower, leader, writeAndWait };
}

it('gets past a remote server that is cut off from its leader', async () => {
  const { follower, leader, writeAndWait } = startTwoDatacenters();
  leader.view = { ...empty('dc1'), leading: true };
  follower.view = { ...empty('dc1'), leader: leader.entry };
  expect(await writeAndWait()).toMatchObject({ Server: 'c' });
});

it('waits only once in a datacenter without a leader', async () => {
  expect(await startTwoDatacenters().writeAndWait()).toMatch(/No cluster leader$/);
});

it('does not repeat a write that may have happened', async () => {
  const { cutOff, follower, writeAndWait } = startTwoDatacenters();
  for (const server of [cutOff, follower]) server.view = { ...empty('dc1'), leading: true };
  cutOff.failure = 'leadership lost while committing log';
  expect(await writeAndWait()).toMatch(/leadership lost/);
});
