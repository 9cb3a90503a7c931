// Services call each other across datacenters through every pairing of built-in proxies and Envoys,
// and go on when gateways are killed. The tests share one federation, and build on each other.

import { statSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Line, MeshLab, PATIENT_MS, type Place, steadyCalls } from '../mesh-lab.ts';
import {
  allAnswer,
  expectDenyBlocks,
  expectOnlyGatewayPorts,
  KINDS,
  type Pairing,
  startPairings,
} from '../mesh-pairings.ts';
import { envoyPeer, pathOr } from '../peers/find.ts';
import { figure, temporaryFolder, until } from '../program.ts';
import { wanAddress } from '../running-federation.ts';

const envoy = pathOr('calls across datacenters between built-in proxies and Envoys', envoyPeer());

describe.skipIf(envoy === null)('services in dc1 call services in dc2', () => {
  let lab: MeshLab;
  let folder: ReturnType<typeof temporaryFolder>;
  let pairings: readonly Pairing[];

  beforeAll(async () => {
    folder = temporaryFolder();
    lab = await MeshLab.start({ servers: [1, 1], envoy: envoy ?? '', builtIn: [1, 2] });
    pairings = await startPairings(lab, 1, 2);
  }, 2 * PATIENT_MS);
  afterAll(async () => {
    await lab?.stop();
    folder.remove();
  });

  test('through built-in gateways, on their ports only', async () => {
    await allAnswer(lab, pairings);
    await expectOnlyGatewayPorts(lab, pairings, 1, 2);
    expect(lab.gatewayKinds()).toEqual(['built-in', 'built-in']);
  });

  test('unless an intention denies it', () => expectDenyBlocks(lab, pairings));

  test('from and to unix sockets, and behind a terminating gateway', async () => {
    await lab.outsideService(2, 'bank');
    for (const sidecar of KINDS) {
      const socket = `${folder.path}/db-${sidecar}`;
      await lab.service({ dc: 2, name: `db-${sidecar}`, sidecar, socket });
    }
    const calls = KINDS.map(async (sidecar, at) => {
      const [DestinationName, path] = [`db-${KINDS[1 - at]}`, `${folder.path}/to-${sidecar}`];
      const way = { DestinationName, Datacenter: 'dc2', MeshGateway: { Mode: 'local' } };
      const upstreams = [
        { ...way, LocalBindSocketPath: path, LocalBindSocketMode: '0640' },
        { ...way, DestinationName: 'bank' },
      ];
      const [, bank] = await lab.service({ dc: 1, name: `shop-${sidecar}`, sidecar, upstreams });
      await lab.answers({ path }, `${DestinationName} in dc2`);
      expect((statSync(path).mode & 0o777).toString(8)).toBe('640');
      await lab.answers(bank as Place, 'bank in dc2');
    });
    await Promise.all(calls);
    await lab.federation.kill('dc2-exit');
    for (const kind of KINDS) {
      await Promise.all(
        [`dc1-shop-${kind}`, `dc2-db-${kind}`].map((id) => lab.federation.kill(id)),
      );
    }
  });

  test.each([
    { dc: 2, kinds: ['built-in', 'envoy'] },
    { dc: 1, kinds: ['envoy', 'envoy'] },
    { dc: 2, kinds: ['envoy', 'built-in'] },
  ] as const)('through the gateways $kinds', async ({ dc, kinds }) => {
    await lab.replaceGateway(dc, dc === 1 ? kinds[0] : kinds[1]);
    await allAnswer(lab, pairings);
    expect(lab.gatewayKinds()).toEqual(kinds);
    await expectOnlyGatewayPorts(lab, pairings, 1, 2);
  });

  test('when one of two gateways is killed, only its connections fail', async () => {
    const { federation } = lab;
    await lab.replaceGateway(1, 'built-in');
    federation.up(federation.addGateway(2, 1));
    const lines: { readonly line: Line; readonly answer: string }[] = [];
    // Connections in the mode `remote` and those of dc1's gateway both reach the new gateway.
    await until('connections through both gateways', PATIENT_MS, async () => {
      await allAnswer(lab, pairings);
      for (const { place, answer } of pairings) {
        const line = new Line(place);
        if ((await line.call()) === answer) lines.push({ line, answer });
      }
      return lab.connections('dc2-gateway-1', /:21000$/) >= pairings.length;
    });
    const through = lab.connections('dc2-gateway-1', /:21000$/);
    expect(lab.addressesAbroad(1)).toEqual([wanAddress(2), wanAddress(2, 1)]);

    const places = pairings.map(({ place }) => place);
    await federation.kill('dc2-gateway-1');
    const answers = await steadyCalls(places, 3_000);
    expect(answers.filter((answer) => !answer.endsWith(' in dc2'))).toEqual([]);
    const held = await Promise.all(lines.map(({ line }) => line.call()));
    for (const { line } of lines) line.close();
    expect(held.filter((answer, at) => answer !== lines[at]?.answer)).toHaveLength(through);
    figure(`${through} of ${lines.length} connections failed, and 0 of ${answers.length} new ones`);
  });

  test('when all gateways are killed, calls fail over, and return with a gateway', async () => {
    const { federation } = lab;
    for (const kind of KINDS) {
      const Name = `api-${kind}`;
      await lab.service({ dc: 1, name: Name, sidecar: 'built-in' });
      const Failover = { '*': { Datacenters: ['dc1'] } };
      await lab.put(1, '/v1/config', { Kind: 'service-resolver', Name, Failover });
    }
    await until('healthy spare instances', PATIENT_MS, async () => {
      const spares = KINDS.map((kind) =>
        federation.ask(federation.server(1), `/v1/health/connect/api-${kind}?passing`),
      );
      return (await Promise.all(spares)).every(({ text }) => text.includes('"passing"'));
    });
    await allAnswer(lab, pairings);
    const slowest = async (dc: string) => {
      const waits = pairings.map(({ place, called }) =>
        lab.answers(place, `api-${called} in ${dc}`),
      );
      return Math.max(...(await Promise.all(waits)));
    };
    await federation.kill('dc2-gateway');
    figure(`all callers failed over after ${await slowest('dc1')} ms`);
    federation.up('dc2-gateway');
    figure(`all callers returned ${await slowest('dc2')} ms after the start of the gateway`);
    const refused = (id: string) => federation.lines(id).join().includes('refuses its config');
    expect(federation.ids.filter(refused)).toEqual([]);
    expect(federation.fallen()).toEqual([]);
  });
});
