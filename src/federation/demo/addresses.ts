/**
 * The addresses of a demo. Every process has its own loopback address,
 * `<network>.<datacenter>.<host>`, with the usual ports. Where 127.0.0.1 is the only one, as on
 * macOS, they all share it, each with ports of its own.
 */

import { codeOf } from '../../world/errors.ts';
import { checkFreePort } from '../../world/free-port.ts';
import type { Endpoint, Network } from '../../world/world.ts';

/** The first two bytes of the demo's addresses. */
export const DEMO_NETWORK = '127.77';
/** In place of a network: all processes use this address. */
export const ONE_ADDRESS = '127.0.0.1';

/** Servers have the numbers from 1 on. */
export const HOSTS = { sidecar: 50, services: 60, gateway: 100 } as const;

/** For each: the usual port, and the last digit of the port at the one address. */
const PORTS = {
  http: [8500, 0],
  server: [8300, 1],
  serf_lan: [8301, 2],
  serf_wan: [8302, 3],
  dns: [8600, 4],
  grpc: [8502, 5],
  gatewayLan: [8443, 3],
  gatewayWan: [8444, 4],
  sidecar: [21_000, 0],
  upstream: [9191, 1],
  services: [8080, 0],
  envoyAdmin: [19_000, 8],
  inspector: [8599, 9],
} as const;

type PortName = keyof typeof PORTS;

/** With 9 datacenters the ports end below those that systems give to outgoing connections. */
const FIRST_PORT = 22_000;

export interface DemoHost {
  readonly address: string;
  at(port: PortName): Endpoint;
  /** `address:port`. */
  text(port: PortName): string;
}

export function demoHost(network: string, datacenter: number, host: number): DemoHost {
  const isShared = network === ONE_ADDRESS;
  const address = isShared ? ONE_ADDRESS : `${network}.${datacenter}.${host}`;
  const first = FIRST_PORT + datacenter * 1000 + Math.min(host, 99) * 10;
  const portOf = (name: PortName): number => (isShared ? first + PORTS[name][1] : PORTS[name][0]);
  return {
    address,
    at: (name) => ({ address, port: portOf(name) }),
    text: (name) => `${address}:${portOf(name)}`,
  };
}

/** Whether this machine has the addresses of a network. */
export async function hasAddresses(sockets: Network, network: string): Promise<boolean> {
  const { address } = demoHost(network, 1, HOSTS.gateway);
  return checkFreePort(sockets, { address, port: 0 }).then(
    () => true,
    // Any other error is reported by the process that needs the address.
    (error) => codeOf(error) !== 'EADDRNOTAVAIL',
  );
}
