/** Goal: the holder of one key cannot make a gateway run any number of lanes by making up gateway IDs. */

import { expect, onTestFinished, test } from 'vitest';
import { type AnyActorRef, createActor, createMachine } from 'xstate';
import { Lanes, type LanesDeps } from '../../../actors/gateway/lanes.ts';
import type { Tunnel } from '../../../src/federation/paths/tunnel.ts';
import { ManualClock } from '../../support/world/manual-clock.ts';

/** The parts of an accepted tunnel that its lanes read before they have a connection. */
function tunnelOf(key: string, number: number): Tunnel {
  const [own, peer] = [{ id: 'hub/1' }, { id: `shop/${number}`, lanes: true }];
  return { datacenter: 'shop', own, peer, holder: { key } } as Tunnel;
}

function lanesOfGateway(): Lanes {
  const clock = new ManualClock();
  const parent: AnyActorRef = createActor(createMachine({}), { clock }).start();
  const tunnels: Pick<LanesDeps['tunnels'], 'open' | 'post'> = {
    open: [],
    post: (actor, event) => actor?.send(event),
  };
  const log: Pick<LanesDeps['log'], 'info'> = { info: () => {} };
  const lanes = new Lanes({ clock, parent, tunnels, log } as unknown as LanesDeps);
  onTestFinished(() => lanes.close('the test has ended'));
  return lanes;
}

test('one key gets lanes for eight gateways, and for another when one of them has ended', () => {
  const lanes = lanesOfGateway();
  const granted = Array.from({ length: 10 }, (_, at) => lanes.want(tunnelOf('greedy', at), 2));
  expect(granted).toEqual([...Array(8).fill(true), false, false]);
  expect(lanes.has(tunnelOf('greedy', 8))).toBe(false);
  // The limit keeps neither another key from lanes, nor a gateway that has some from more.
  expect(lanes.want(tunnelOf('other', 8), 2)).toBe(true);
  expect(lanes.want(tunnelOf('greedy', 0), 3)).toBe(true);
  lanes.ending(tunnelOf('greedy', 0), 'its tunnel was closed');
  expect(lanes.want(tunnelOf('greedy', 8), 2)).toBe(true);
  expect(lanes.want(tunnelOf('greedy', 9), 2)).toBe(false);
});
