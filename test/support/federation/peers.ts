/** Two clusters of whole servers with ACLs in one simulation, with the same names in both. */

import { expect } from 'vitest';
import type { Simulation } from '../../../src/world/simulated/simulation.ts';
import { WanDatacenter } from './wan-datacenter.ts';

export interface ShownPeering {
  readonly State: string;
  readonly StreamStatus: {
    readonly ImportedServices: readonly string[] | null;
    readonly Fault?: { readonly ID: string; readonly Cause: string; readonly Remedy: string };
  };
}

/** A cluster that is its own primary. */
export async function cluster(
  simulation: Simulation,
  datacenter: string,
  number: number,
  servers = 1,
): Promise<WanDatacenter> {
  const site = new WanDatacenter(simulation, { datacenter, number, servers });
  site.settings = { primary_datacenter: datacenter };
  await site.start();
  await site.until('a root', async () => {
    const { status, text } = await site.ask('GET', '/v1/connect/ca/roots');
    return status === 200 && text.includes('BEGIN CERTIFICATE');
  });
  return site;
}

export async function tokenOf(acceptor: WanDatacenter, PeerName: string): Promise<string> {
  return (await acceptor.json<{ PeeringToken: string }>('POST', '/v1/peering/token', { PeerName }))
    .PeeringToken;
}

export function peeringOf(site: WanDatacenter, name: string): Promise<ShownPeering> {
  return site.json('GET', `/v1/peering/${name}`);
}

export function reaches(site: WanDatacenter, name: string, state: string): Promise<void> {
  return site.until(`${name} is ${state}`, async () =>
    (await site.ask('GET', `/v1/peering/${name}`)).text.includes(`"State":"${state}"`),
  );
}

/** `east` accepts and calls its peer `to-b`; `west` dials and calls its peer `to-a`. */
export async function peer(east: WanDatacenter, west: WanDatacenter): Promise<void> {
  const PeeringToken = await tokenOf(east, 'to-b');
  await west.json('POST', '/v1/peering/establish', { PeerName: 'to-a', PeeringToken });
  await reaches(west, 'to-a', 'ACTIVE');
  await reaches(east, 'to-b', 'ACTIVE');
}

export function exportsEntry(Peer: string, names: readonly string[]): object {
  const Services = names.map((Name) => ({ Name, Consumers: [{ Peer }] }));
  return { Kind: 'exported-services', Name: 'default', Services };
}

export function registration(
  Node: string,
  Service: { readonly Service: string } & object,
  Status = 'passing',
) {
  const Check = { Name: `${Service.Service}-up`, ServiceID: Service.Service, Status };
  return { Node, Address: '10.9.0.1', Service, Check };
}

/** Waits until the answer to a read has the text, and returns it. */
export async function shows(site: WanDatacenter, target: string, wanted: RegExp): Promise<string> {
  let text = '';
  await site.until(`${target} matches ${wanted}`, async () => {
    ({ text } = await site.ask('GET', target));
    return wanted.test(text);
  });
  expect(text).toMatch(wanted);
  return text;
}
