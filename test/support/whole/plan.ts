/**
 * Hosts and addresses of a simulated federation of two datacenters. Both use the same LAN
 * addresses, like networks that were planned independently. Only gateways listen on the WAN;
 * servers of the secondary can dial into it, as behind a NAT, and cannot be dialed from there.
 */

import { buildPlan } from '../../../src/config/build.ts';
import { mergeFragments } from '../../../src/config/fragment.ts';
import { failureOf } from '../../../src/config/issues.ts';
import type { AgentPlan } from '../../../src/config/plan.ts';
import { parseSource } from '../../../src/config/sources.ts';
import type { Placed } from '../../../src/world/simulated/simulation.ts';

export const DATACENTERS = ['dc1', 'dc2'] as const;
/** `dc3` joins later, in tests that need it. */
export type Dc = (typeof DATACENTERS)[number] | 'dc3';

/** The primary gateway in the secondary's configuration; resolves to the current addresses. */
export const PRIMARY_DOOR = 'gateways.dc1.example';

export const GATEWAY_PORT = 443;
const ENCRYPT = 'pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=';

const numberOf = (dc: Dc): number => Number(dc.slice('dc'.length));

export function lanSegment(dc: Dc): string {
  return `lan of ${dc}`;
}

function serverAddress(number: number): string {
  return `10.0.0.${number}`;
}

/** `place` counts the addresses that a gateway has had. */
export function gatewayAddresses(dc: Dc, slot: number, place: number) {
  const last = 10 * slot + place;
  return { lan: `10.0.1.${last}`, wan: `198.51.${numberOf(dc)}.${last}` };
}

export function serverPlaces(dc: Dc, number: number): readonly Placed[] {
  const lan = { address: serverAddress(number), segment: lanSegment(dc) };
  if (dc === 'dc1') return [lan];
  return [lan, { address: `203.0.${111 + numberOf(dc)}.${number}`, segment: 'wan' }];
}

/** `default`: default settings. `quick`: short timers and small logs, so that more happens. */
export type Pace = 'default' | 'quick';

/** Settings of a `quick` server. */
const QUICK = {
  performance: { raft_multiplier: 1 },
  raft_snapshot_threshold: 40,
  raft_snapshot_interval: '5s',
  raft_trailing_logs: 20,
  retry_interval: '2s',
};
const QUICK_SECONDARY = { primary_gateways_interval: '5s', retry_interval_wan: '5s' };

export interface ServerSettings {
  readonly dc: Dc;
  readonly number: number;
  /** `bootstrap_expect` of a new datacenter. */
  readonly servers: number;
  readonly pace: Pace;
}

/** Throws when the configuration is invalid. */
export function serverPlan({ dc, number, servers, pace }: ServerSettings): AgentPlan {
  const address = serverAddress(number);
  const config = {
    server: true,
    bootstrap_expect: servers,
    datacenter: dc,
    primary_datacenter: 'dc1',
    node_name: nodeName(dc, number),
    data_dir: '/data',
    bind_addr: address,
    client_addr: address,
    ports: { http: -1 },
    encrypt: ENCRYPT,
    ca_file: '/tls/ca.pem',
    cert_file: '/tls/cert.pem',
    key_file: '/tls/key.pem',
    verify_incoming_rpc: true,
    verify_outgoing: true,
    verify_server_hostname: true,
    connect: { enabled: true, enable_mesh_gateway_wan_federation: true },
    retry_join: Array.from({ length: servers }, (_, n) => serverAddress(n + 1)),
    ...(pace === 'quick' && QUICK),
    ...(dc !== 'dc1' && { primary_gateways: [`${PRIMARY_DOOR}:${GATEWAY_PORT}`] }),
    ...(dc !== 'dc1' && pace === 'quick' && QUICK_SECONDARY),
  };
  const read = parseSource('server.json', JSON.stringify(config), 'json');
  const interfaces = [{ name: 'eth0', address, internal: false }];
  const built = buildPlan(mergeFragments([read.fragment]), 'normal', {
    hostname: 'host',
    interfaces,
  });
  const refused = failureOf([...read.issues, ...built.issues]);
  if (refused !== undefined) throw new Error(refused.text);
  return built.plan;
}

/** Equal names in both datacenters, like the addresses. */
export function nodeName(_dc: Dc, number: number): string {
  return `server${number}`;
}
