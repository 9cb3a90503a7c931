// Services call each other in both directions between a datacenter of ours and one of a real
// Consul, whose agent configures the Envoys there and serves the built-in proxies.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { MeshLab, PATIENT_MS } from '../mesh-lab.ts';
import {
  allAnswer,
  expectDenyBlocks,
  expectOnlyGatewayPorts,
  type Pairing,
  startPairings,
} from '../mesh-pairings.ts';
import { envoyPeer, newerConsulPeer, pathOr } from '../peers/find.ts';

const WHAT = 'calls between our datacenter and one of Consul';
const consul = pathOr(WHAT, newerConsulPeer());
const envoy = consul === null ? null : pathOr(WHAT, envoyPeer());

describe.skipIf(envoy === null)(WHAT, () => {
  let lab: MeshLab;
  let there: readonly Pairing[];
  let back: readonly Pairing[];

  beforeAll(async () => {
    lab = await MeshLab.start({
      servers: [1, 1],
      envoy: envoy ?? '',
      builtIn: [1, 2],
      consul: { path: consul ?? '', datacenters: [2] },
    });
    there = await startPairings(lab, 1, 2);
    back = await startPairings(lab, 2, 1);
  }, 2 * PATIENT_MS);
  afterAll(() => lab?.stop());

  async function expectCalls(kinds: readonly string[]): Promise<void> {
    await allAnswer(lab, [...there, ...back]);
    expect(lab.gatewayKinds()).toEqual(kinds);
    await expectOnlyGatewayPorts(lab, there, 1, 2);
    await expectOnlyGatewayPorts(lab, back, 2, 1);
  }

  test('pass built-in gateways', () => expectCalls(['built-in', 'built-in']));

  test('are blocked by a deny', () => expectDenyBlocks(lab, [...there, ...back]));

  test.each([
    { dc: 2, kinds: ['built-in', 'envoy'] },
    { dc: 1, kinds: ['envoy', 'envoy'] },
    { dc: 2, kinds: ['envoy', 'built-in'] },
  ] as const)('pass the gateways $kinds', async ({ dc, kinds }) => {
    await lab.replaceGateway(dc, dc === 1 ? kinds[0] : kinds[1]);
    await expectCalls(kinds);
  });
});
