/**
 * Goal: real Envoys without an agent work, with TLS and ACLs, after the calls that consul-dataplane
 * makes. `drills/dataplanes.drill.ts` runs that program itself.
 */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { PodLab } from '../pod-lab.ts';

const envoy = pathOr('proxies without an agent', envoyPeer());

/** Without a redirection, a transparent proxy sees the address of its own listener. */
const DIALED = { host: '127.0.0.1', port: 15_001 };

describe.skipIf(envoy === null)('pods', () => {
  let lab: PodLab;

  beforeAll(async () => {
    lab = await PodLab.start({ servers: [1], envoy: envoy ?? '' });
    const virtual = { Address: DIALED.host, Port: 80 };
    await lab.put(1, 'config', { Kind: 'mesh', TransparentProxy: { MeshDestinationsOnly: true } });
    await lab.envoy(await lab.pod(1, 'api', () => ({}), { TaggedAddresses: { virtual } }));
    await lab.envoy(await lab.pod(1, 'web', () => ({ Mode: 'transparent' })));
  }, 180_000);
  afterAll(() => lab?.stop());

  test('a transparent proxy calls a service by its address while an intention allows it', async () => {
    await lab.allow('web', 'api');
    await lab.answers(DIALED, 'api in dc1');
    await lab.allow('web', 'api', 'deny');
    await lab.answers(DIALED, 'closed');
    expect(lab.refusals()).toEqual([]);
  });
});
