// Calls across datacenters between all kinds of sidecars, in both modes of mesh gateways.

import { expect } from 'vitest';
import { Line, type MeshLab, type Place, type ProxyKind } from './mesh-lab.ts';
import { wanAddress } from './running-federation.ts';

export const KINDS: readonly ProxyKind[] = ['built-in', 'envoy'];
const MODES = ['local', 'remote'] as const;

export interface Pairing {
  readonly caller: ProxyKind;
  readonly called: ProxyKind;
  readonly mode: (typeof MODES)[number];
  readonly place: Place;
  readonly answer: string;
}

/** Starts `api-<kind>` in the datacenter `to`, and `web-<kind>` in `from`, which calls both. */
export async function startPairings(lab: MeshLab, from: number, to: number): Promise<Pairing[]> {
  const pairings: Pairing[] = [];
  for (const sidecar of KINDS) {
    const [Name, Service] = [`alias-${sidecar}`, `api-${sidecar}`];
    await lab.put(1, '/v1/config', { Kind: 'service-resolver', Name, Redirect: { Service } });
    await lab.service({ dc: to, name: Service, sidecar });
  }
  for (const caller of KINDS) {
    const ways = KINDS.flatMap((called) => MODES.map((mode) => ({ called, mode })));
    // One proxy cannot have the same upstream twice, so the second mode calls a redirect.
    const upstreams = ways.map(({ called, mode }) => ({
      DestinationName: mode === 'local' ? `api-${called}` : `alias-${called}`,
      Datacenter: `dc${to}`,
      MeshGateway: { Mode: mode },
    }));
    const places = await lab.service({
      dc: from,
      name: `web-${caller}`,
      sidecar: caller,
      upstreams,
    });
    for (const [at, { called, mode }] of ways.entries()) {
      const [place, answer] = [places[at] as Place, `api-${called} in dc${to}`];
      pairings.push({ caller, called, mode, place, answer });
    }
  }
  return pairings;
}

export async function allAnswer(lab: MeshLab, pairings: readonly Pairing[]): Promise<void> {
  await Promise.all(pairings.map(({ place, answer }) => lab.answers(place, answer)));
}

/** While all pairings have a connection, `from` is connected only to the WAN ports of gateways. */
export async function expectOnlyGatewayPorts(
  lab: MeshLab,
  pairings: readonly Pairing[],
  from: number,
  to: number,
): Promise<void> {
  const lines = pairings.map(({ place }) => new Line(place));
  const answers = await Promise.all(lines.map((line) => line.call()));
  const abroad = lab.addressesAbroad(from);
  for (const line of lines) line.close();
  expect(answers).toEqual(pairings.map(({ answer }) => answer));
  expect(abroad).toContain(wanAddress(to));
  expect(abroad.filter((address) => !/\.10\d:8444$/.test(address))).toEqual([]);
}

/** Each service denies one caller: only these pairs are blocked, until the intentions allow them. */
export async function expectDenyBlocks(lab: MeshLab, pairings: readonly Pairing[]): Promise<void> {
  for (const denied of KINDS) {
    for (const called of KINDS) {
      const Sources = KINDS.map((caller) => ({
        Name: `web-${caller}`,
        Action: caller === denied ? 'deny' : 'allow',
      }));
      await lab.put(1, '/v1/config', {
        Kind: 'service-intentions',
        Name: `api-${called}`,
        Sources,
      });
    }
    for (const { caller, place, answer } of pairings) {
      await lab.answers(place, caller === denied ? 'closed' : answer);
    }
  }
  for (const called of KINDS) {
    const Sources = [{ Name: '*', Action: 'allow' }];
    await lab.put(1, '/v1/config', { Kind: 'service-intentions', Name: `api-${called}`, Sources });
  }
  await allAnswer(lab, pairings);
}
