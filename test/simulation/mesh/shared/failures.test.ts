/**
 * Goal: a shared connection that dies, in any way and at any moment, delivers no call twice. A call that
 * meets it is answered by another connection, or fails within the time limit of a dial.
 */

import { describe, expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS, SECOND_MS } from '../../../../src/base/time.ts';
import type { InvitedHost } from '../../../support/federation/invited-hosts.ts';
import { seeds } from '../../../support/seeds.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../../support/world/repeatable.ts';
import { CallScene, sharesOf } from './calls.ts';

useRepeatableSignatures();
useSynchronousZlib();

const TRIP_MS = 100;
/** The time limit of a dial of `reach`, and the time that a reset takes to its caller. */
const DIAL_MS = 5 * SECOND_MS + 50;

/** The datacenter `west` calls instances on client agents of the hub, through both gateways. */
async function farInstances(seed: number, names: readonly string[]) {
  const calls = await CallScene.of(seed);
  const west = await calls.place('west', 'datacenter');
  const hosts: InvitedHost[] = [];
  for (const name of names) hosts.push(await calls.client(name));
  for (const host of hosts) await calls.expose(host, 'till');
  calls.slowLine(west, TRIP_MS);
  const port = await calls.reach(west, 'hub');
  await calls.series(port, 15, SECOND_MS);
  return { calls, west, hosts, port, simulation: calls.simulation };
}

/** As a NAT that has forgotten its flows: open connections are silent, and new ones work. */
function forgetFlows({ host, address }: InvitedHost): void {
  host.readdress([{ address, segment: 'all' }]);
}

describe.each(seeds([1], [2, 3, 4]))('seed %i', (seed) => {
  test('calls into a connection that was lost unnoticed arrive by another', async () => {
    const { calls, west, port, simulation } = await farInstances(seed, ['hub-a']);
    const faults = {
      'a NAT forgets the flow': () => forgetFlows(west),
      'only the far gateway closes its end': () =>
        simulation.network.reset('hub-1', 'west-1', 'there'),
    };
    for (const [fault, cause] of Object.entries(faults)) {
      await simulation.run(MINUTE_MS);
      cause();
      const outcomes = await calls.series(port, 10, 150);
      expect(sharesOf(outcomes), fault).toEqual({ 'hub-a': 10 });
      expect(Math.max(...outcomes.map(({ tookMs }) => tookMs)), fault).toBeLessThan(2 * SECOND_MS);
    }
    calls.expectNoneTwice();
  });

  test('no fault among steady calls delivers one twice, or holds one up for long', async () => {
    const names = ['hub-a', 'hub-b', 'hub-c'];
    const { calls, west, hosts, port, simulation } = await farInstances(seed, names);
    const { network, random } = simulation;
    const faults = [
      () => forgetFlows(west),
      () => network.reset('west-1', 'hub-1'),
      () => network.reset('hub-1', names, 'there'),
      () => hosts[0]?.host.freeze(3 * SECOND_MS),
      // The openings arrive, and their answers do not.
      () => network.partition('hub-1', 'west-1', 'there'),
      () => network.partition('west-1', 'hub-1', 'there'),
    ];
    for (const fault of faults) {
      const { clock } = calls.scene.hub.host.world;
      const atMs = random.between(200, 800);
      clock.setTimeout(fault, atMs);
      clock.setTimeout(() => network.heal(), atMs + random.between(300, 3_000));
      const outcomes = await calls.series(port, 80, 50);
      const late = outcomes.filter(({ tookMs }) => tookMs > 2 * DIAL_MS);
      const taken = new Set(calls.delivered);
      // A call that its service has got is an open connection, and waits as long as TCP does.
      expect(late.filter(({ text }) => !taken.has(text))).toEqual([]);
      await simulation.run(20 * SECOND_MS);
      await calls.series(port, 15, SECOND_MS);
      expect(sharesOf(await calls.series(port, 10, 100))['']).toBeUndefined();
    }
    calls.expectNoneTwice();
  });

  test('a killed instance costs no call, and a silent one only those that it may have got', async () => {
    const { calls, hosts, port, simulation } = await farInstances(seed, [
      'hub-a',
      'hub-b',
      'hub-c',
    ]);
    hosts[0]?.kill();
    await simulation.run(TRIP_MS);
    expect(sharesOf(await calls.series(port, 30, 100))['']).toBeUndefined();

    await simulation.run(MINUTE_MS);
    hosts[1]?.crash();
    const outcomes = await calls.series(port, 60, 200);
    const failed = outcomes.filter(({ by }) => by === '');
    expect(failed.filter(({ tookMs }) => tookMs > DIAL_MS)).toEqual([]);
    expect(sharesOf(outcomes.slice(8))).toEqual({ 'hub-c': 52 });
    calls.expectNoneTwice();
  });

  test('an instance that has frozen in a pause gets no call', async () => {
    const { calls, hosts, port, simulation } = await farInstances(seed, ['hub-a', 'hub-b']);
    hosts[0]?.host.freeze(HOUR_MS);
    await simulation.run(MINUTE_MS);
    const outcomes = await calls.series(port, 10, 50);
    expect(sharesOf(outcomes)).toEqual({ 'hub-b': 10 });
  });

  test('on a near connection, a host that has died in a pause costs no call', async () => {
    const calls = await CallScene.of(seed);
    const hosts = [await calls.client('hub-a'), await calls.client('hub-b')];
    for (const host of hosts) await calls.expose(host, 'till');
    const port = await calls.reach(calls.scene.hub, 'hub');
    await calls.series(port, 15, SECOND_MS);
    hosts[0]?.crash();
    const outcomes = await calls.series(port, 20, 200);
    expect(sharesOf(outcomes)).toEqual({ 'hub-b': 20 });
    expect(Math.max(...outcomes.map(({ tookMs }) => tookMs))).toBeLessThan(1.1 * SECOND_MS);
  });

  test('each call is authorized, and an open one ends with a denial but outlives its certificate', async () => {
    const { calls, hosts, port, simulation } = await farInstances(seed, ['hub-a']);
    const { scene } = calls;
    let open = await simulation.settle(calls.connect(port));
    const askOpen = () => simulation.settle(calls.ask(port, open, 'again'));
    expect(await askOpen()).toBe('hub-a');
    const intention = '/v1/connect/intentions/exact?source=till&destination=db-hub';
    await scene.json(scene.hub, 'PUT', intention, { Action: 'deny' });
    const { accepted } = calls;
    expect(sharesOf(await calls.series(port, 3, 10))).toEqual({ '': 3 });
    expect(calls.accepted).toBe(accepted);
    expect(await askOpen()).toBe('');
    await scene.json(scene.hub, 'PUT', intention, { Action: 'allow' });
    expect((await calls.call(port)).by).toBe('hub-a');
    open = await simulation.settle(calls.connect(port));
    expect(await askOpen()).toBe('hub-a');

    // By the instance's clock, the caller's certificate has ended.
    for (const { host } of hosts) host.clockSkewMs = 80 * HOUR_MS;
    expect((await calls.call(port)).by).toBe('');
    expect(await askOpen()).toBe('hub-a');
  });
});
