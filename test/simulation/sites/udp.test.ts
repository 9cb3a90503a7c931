/** Goal: datagrams cross a site's line whole and in time, under the rights of any call. */

import { expect, test } from 'vitest';
import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import type { Endpoint } from '../../../src/world/world.ts';
import type { InvitedHost } from '../../support/federation/invited-hosts.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { FleetScene } from './fleet-scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const PORT = { address: '127.0.0.1', port: 1161 };

test('requests and answers keep their borders, also after an outage, until they are denied', {
  timeout: 600_000,
}, async () => {
  const fleet = await FleetScene.start(1, []);
  const { scene, hub } = fleet;
  const { simulation } = scene;
  const bind = async ({ host }: InvitedHost, port: number, echoes = false) => {
    const got: string[] = [];
    const senders = new Set<number>();
    const received = (bytes: Uint8Array, from: Endpoint): void => {
      got.push(Buffer.from(bytes).toString());
      senders.add(from.port);
      if (echoes) socket.send(bytes, from);
    };
    const socket = await simulation.settle(
      host.world.network.bindUdp({ address: '127.0.0.1', port }, { received }),
    );
    const send = async (...texts: readonly string[]) => {
      for (const text of texts) socket.send(Buffer.from(text), PORT);
      await simulation.run(3 * SECOND_MS);
      return got.splice(0);
    };
    return { got, senders, send };
  };
  const clinic = await fleet.openShop(
    'clinic-1',
    'expose "snmp" { to = "161/udp", allow = ["monitor@hub"] }',
  );
  const device = await bind(clinic, 161, true);
  expect(await fleet.succeed('reach -as=monitor snmp.clinic-1 1161/udp')).toContain(
    '127.0.0.1:1161/udp now leads',
  );
  const [one, other] = [await bind(hub, 0), await bind(hub, 0)];
  await scene.eventually(async () => expect(await one.send('first')).toEqual(['first']));
  expect(await fleet.succeed('troubleshoot call 1161/udp')).toContain('snmp.clinic-1 works');
  await fleet.succeed('reach -as=monitor snmp.clinic-1 1161');
  expect((await scene.run(hub, 'troubleshoot call snmp')).text).toMatch(
    /fails at the port.*1161 is a port of TCP, and snmp is a service of UDP.*"mobius reach -remove 1161"/s,
  );
  const texts = ['a', '', 'b'.repeat(60_000), 'c'];
  expect((await one.send(...texts)).sort()).toEqual(texts.toSorted());
  expect([await other.send('other'), one.got, device.senders.size]).toEqual([['other'], [], 2]);

  device.got.length = 0;
  simulation.network.partition(hub.name, clinic.name);
  await one.send('stale');
  await simulation.run(15 * SECOND_MS);
  simulation.network.heal();
  await scene.eventually(async () => expect(await one.send('fresh')).toContain('fresh'));
  expect(device.got).not.toContain('stale');

  // An idle flow has ended, so the service sees a new sender.
  await simulation.run(2 * MINUTE_MS);
  const known = device.senders.size;
  expect([await one.send('later'), device.senders.size]).toEqual([['later'], known + 1]);

  await scene.run(clinic, 'intention delete monitor@hub snmp', await scene.tokenOf(clinic));
  device.got.length = 0;
  expect([await one.send('denied'), await other.send('denied'), device.got]).toEqual([[], [], []]);
  expect(await fleet.succeed('reach -remove 1161/udp')).toContain('Closed 127.0.0.1:1161/udp');
  expect(await fleet.listPorts(hub)).toEqual([1161]);
});
