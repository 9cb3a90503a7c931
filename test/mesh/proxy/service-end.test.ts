/** Goal: the name in a PROXY header ends in the caller's own place, whatever a site has put into its certificate. */

import { expect, test } from 'vitest';
import { ServiceEnd } from '../../../src/mesh/proxy/service-end.ts';
import { inboundSettings } from '../../../src/mesh/proxy/settings.ts';
import { createSimulation } from '../../../src/world/simulated/simulation.ts';

/** The fixed part of a header, two addresses with their ports, and the head of the field. */
const NAME_AT = 16 + 12 + 3;

test.each([
  ['service', 'till', 'till@kiosk'],
  ['person', 'person:ann@example.com', 'person:ann@example.com@kiosk'],
  ['service', 'a/till@plant', 'a%2Ftill@plant@kiosk'],
  ['service', 'till@plant\0', 'till@plant%00@kiosk'],
  ['service', 'till@plant\r\n', 'till@plant%0D%0A@kiosk'],
])('the %s %j is named %s', async (Kind, Name, expected) => {
  const simulation = createSimulation({ seed: 1 });
  const { network, clock } = simulation.host({ name: 'host', addresses: ['10.0.0.1'] }).world;
  const got: Uint8Array[] = [];
  await simulation.settle(
    network.listenTcp({ address: '127.0.0.1', port: 80 }, (stream) =>
      stream.listen({ data: (chunk) => void got.push(chunk) }),
    ),
  );
  const unneeded = () => Promise.reject(new Error('this service needs none'));
  const end = new ServiceEnd({
    ...{ network, clock, warn: () => {} },
    agent: { send: unneeded },
    flows: { connect: unneeded },
  });
  const plain = inboundSettings({ host: '10.0.0.1', port: 21_000 }, { host: '', port: 80 });
  const called = { service: 'web', listener: { ...plain, proxyProtocol: true } };
  await simulation.settle(end.connect(called, { Kind, Name, Place: 'peer:kiosk' }));
  await simulation.run(10);
  expect(Buffer.concat(got).subarray(NAME_AT).toString()).toBe(expected);
});
