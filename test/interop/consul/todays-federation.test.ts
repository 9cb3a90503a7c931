// A datacenter of today's Consul and one of ours, in both roles, with ACLs on `deny` and Envoys as
// gateways. Each sidecar has a token with a templated policy.

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { MeshLab, PATIENT_MS } from '../mesh-lab.ts';
import {
  allAnswer,
  expectDenyBlocks,
  expectOnlyGatewayPorts,
  type Pairing,
  startPairings,
} from '../mesh-pairings.ts';
import { envoyPeer, pathOr, todaysConsulPeer } from '../peers/find.ts';
import { until } from '../program.ts';

const WHAT = "a federation with today's Consul";
const consul = pathOr(WHAT, todaysConsulPeer());
const envoy = consul && pathOr(WHAT, envoyPeer());
const ROOT = '5ec2e700-0000-4000-8000-000000000001';

describe.skipIf(!envoy).each([
  ['secondary', 2],
  ['primary', 1],
])(`${WHAT} as the %s`, (_, ofConsul) => {
  let lab: MeshLab;
  let there: readonly Pairing[];
  let back: readonly Pairing[];

  beforeAll(async () => {
    lab = await MeshLab.start({
      servers: [1, 1],
      envoy: envoy ?? '',
      token: ROOT,
      consul: { path: consul ?? '', datacenters: [ofConsul] },
    });
    there = await startPairings(lab, 1, 2);
    back = await startPairings(lab, 2, 1);
  }, 3 * PATIENT_MS);
  afterAll(() => lab?.stop());

  test('calls pass through Envoy gateways only when an intention allows them', async () => {
    expect(lab.gatewayKinds()).toEqual(['envoy', 'envoy']);
    // A built-in sidecar asks its agent about each connection. Consul 2.1 answers from a cache that
    // stops following an intention after a change or two, also in a datacenter of its own. So such
    // a sidecar gets its first call after the last change.
    const [toConsul, toOurs] = ofConsul === 2 ? [there, back] : [back, there];
    const following = [...toOurs, ...toConsul.filter(({ called }) => called === 'envoy')];
    for (const { place } of following) await lab.answers(place, 'closed');
    await expectDenyBlocks(lab, following);
    await allAnswer(lab, [...there, ...back]);
    await expectOnlyGatewayPorts(lab, there, 1, 2);
    await expectOnlyGatewayPorts(lab, back, 2, 1);
  });

  test.each([
    ['builtin/dns', undefined, { services: true, key: 403, register: 403 }],
    ['builtin/service', 'shop', { services: true, key: 403, register: 200 }],
    ['builtin/nomad-client', undefined, { services: true, key: 404, register: 200 }],
  ])('%s gives the same rights in both', async (template, name, rights) => {
    const headers = { 'X-Consul-Token': await lab.templatedToken(2, template, name) };
    const seen = [];
    for (const dc of [1, 2]) {
      const ask = (path: string, more: RequestInit = {}) =>
        fetch(`${lab.federation.server(dc).http}/v1/${path}`, { headers, ...more });
      const body = JSON.stringify({ Name: 'shop' });
      seen.push({
        services: (await (await ask(`catalog/services?dc=dc${3 - dc}`)).text()).includes(
          'api-envoy',
        ),
        key: (await ask('kv/shop')).status,
        register: (await ask('agent/service/register', { method: 'PUT', body })).status,
      });
    }
    expect(seen).toEqual([rights, rights]);
  });

  test('a role with a templated policy that has no variables is copied', async () => {
    const { federation } = lab;
    const TemplatedPolicies = [{ TemplateName: 'builtin/dns' }];
    await lab.put(1, '/v1/acl/role', { Name: 'dns', TemplatedPolicies });
    const copy = () => federation.ask(federation.server(2), '/v1/acl/role/name/dns');
    await until('the copy of the role', PATIENT_MS, async () => (await copy()).status === 200);
    expect(JSON.parse((await copy()).text)).toMatchObject({ TemplatedPolicies });
  });

  test('no process has ended, and ours send no parameter without effect', () => {
    const { federation } = lab;
    expect(federation.fallen()).toEqual([]);
    const lines = federation.lines(`dc${3 - ofConsul}-server1`);
    expect(lines.filter((line) => line.includes('has no effect'))).toEqual([]);
  });
});
