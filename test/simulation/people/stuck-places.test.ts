/** Goal: a removed person's calls end also where the service's host cannot learn of the removal. */

import { expect, test } from 'vitest';
import { SECOND_MS } from '../../../src/base/time.ts';
import { PEOPLE_CALL_ALPN } from '../../../src/federation/laptops/protocol.ts';
import { HubSession } from '../../../src/federation/laptops/session.ts';
import { LaptopCredentials } from '../../../src/mesh/laptop/credentials.ts';
import { silentLog } from '../../../src/world/log/log.ts';
import { useRepeatableSignatures, useSynchronousZlib } from '../../support/world/repeatable.ts';
import { clinicsFile, LONG, PeopleScene } from './scene.ts';

useRepeatableSignatures();
useSynchronousZlib();

const WITHDRAWN_MS = 5 * SECOND_MS;

/** Calls `xray.clinic-1` as a thief would: with the laptop's certificate, but without its checks. */
async function stealLaptop(people: PeopleScene, name: string) {
  const { simulation } = people.scene;
  const laptop = await people.laptopOf(name, ['it']);
  const { world } = laptop.host;
  const stored = (await simulation.settle(laptop.files.readSession())) ?? expect.fail();
  const session = new HubSession(world, laptop.files, stored);
  const renewed = await simulation.settle(new LaptopCredentials(world, session, silentLog).renew());
  const identity = renewed?.identity.leaf ?? expect.fail();
  const path = '/v1/internal/people/targets/xray?in=clinic-1';
  const { Targets } = await people.ask('GET', path, undefined, laptop.token);
  const servername: string = Targets[0].ServerName;
  const inner = { caPem: [], verify: 'none', minVersion: 'TLSv1.3', alpn: [] } as const;
  return async () => {
    const call = { isOpen: false };
    const open = async () => {
      const outer = await session.dialer.open(PEOPLE_CALL_ALPN, identity);
      const options = { ...inner, servername, identity, handshakeTimeoutMs: 5 * SECOND_MS };
      (await world.network.tlsClient(outer, options)).listen({
        data: () => Object.assign(call, { isOpen: true }),
        closed: () => Object.assign(call, { isOpen: false }),
      });
    };
    await simulation.settle(open().catch(() => {}));
    await people.pass(SECOND_MS);
    return call;
  };
}

test('a stolen laptop loses a site whose disk is full, and nobody else does', LONG, async () => {
  const people = await PeopleScene.start(1);
  const { host } = await people.openClinic('clinic-1');
  await people.fleet.apply(clinicsFile(['clinic-1'], ['people:it']));
  await people.pass(30 * SECOND_MS);
  const callAsEve = await stealLaptop(people, 'eve@example.com');
  const callAsAnn = await stealLaptop(people, 'ann@example.com');
  const open = [await callAsEve(), await callAsAnn()];
  expect(open).toEqual([{ isOpen: true }, { isOpen: true }]);

  host.disk.settings = { ...host.disk.settings, capacityBytes: 1 };
  await people.ask('DELETE', '/v1/people?name=eve@example.com');
  await people.pass(WITHDRAWN_MS);
  expect(open).toEqual([{ isOpen: false }, { isOpen: true }]);
  expect([await callAsEve(), await callAsAnn()]).toEqual([{ isOpen: false }, { isOpen: true }]);
});
