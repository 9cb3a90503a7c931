/**
 * Chooses the addresses on which the gateway of `start` listens, and checks that they are free.
 * Behind NAT they differ from the two addresses that the gateway publishes.
 */

import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { AgentPlan } from '../../config/plan.ts';
import type { Address } from '../../federation/gateway/instances.ts';
import { hasGateway, type NodeRecord } from '../../federation/joining/node-folder.ts';
import { isUnspecified } from '../../world/addresses.ts';
import { codeOf } from '../../world/errors.ts';
import { checkFreePort } from '../../world/free-port.ts';
import { dialedLocally } from '../../world/local-dials.ts';
import { pause } from '../../world/pause.ts';
import type { Network, World } from '../../world/world.ts';
import { CommandError, type Terminal } from '../command.ts';
import { GATEWAY_PORT } from './flags.ts';

/** A start does not wait longer for the addresses of its own public name. */
const LOOKUP_MS = 3 * SECOND_MS;
/** At a boot, DHCP or a VPN may give the host its address a little later. */
const ADDRESS_WAIT = { limitMs: 20 * SECOND_MS, pauseMs: SECOND_MS / 2 };

export type AddressOptions = Pick<
  NodeRecord,
  'address' | 'wanAddress' | 'dialsOut' | 'gatewayAddress' | 'proxyProtocolFrom'
>;

export interface GatewayPlace {
  readonly listenAt: readonly Address[];
  /** The address that the gateway publishes for the local datacenter. */
  readonly lan: Address;
  /** The address that it publishes for other datacenters; empty if the gateway only dials out. */
  readonly wanAddress: string;
  /** Where this host reaches `lan`. It differs if the advertised address is one of a NAT. */
  readonly local: Address;
  readonly proxySenders: readonly string[];
  /**
   * The errors of those addresses of `-wan-address` that this host has, but on which the gateway
   * cannot listen.
   */
  readonly failures: readonly string[];
}

/** `-gateway-address` with the port that applies; its host is '' if it has none. */
export function desiredListener({ wanAddress, gatewayAddress = '' }: AddressOptions): Address {
  if (/^:\d+$|^[^:]+:\d+$|\]:\d+$/.test(gatewayAddress)) return splitHostPort(gatewayAddress);
  return {
    host: gatewayAddress,
    port: wanAddress === '' ? GATEWAY_PORT : splitHostPort(wanAddress).port,
  };
}

/**
 * Checks that the gateway could listen, before an invitation is used up or a wrong flag is stored.
 */
export async function checkAddresses(network: Network, options: AddressOptions): Promise<void> {
  const { address } = options;
  const { host, port } = hasGateway(options) ? desiredListener(options) : { host: '', port: 0 };
  if (address !== '') await checkListener(network, { host: address, port }, 'address');
  if (host !== '') await checkListener(network, { host, port }, 'gateway-address');
}

/** Whether `address` is given, and is none of this host. */
export async function lacksAddress(network: Network, address: string): Promise<boolean> {
  if (address === '') return false;
  return checkFreePort(network, { address, port: 0 }).then(
    () => false,
    (error) => codeOf(error) === 'EADDRNOTAVAIL',
  );
}

/** Waits a while for an address that this host has had before. `checkAddresses` reports its lack. */
export async function awaitAddress(
  { network, clock }: Pick<World, 'network' | 'clock'>,
  address: string,
  terminal: Pick<Terminal, 'err'>,
): Promise<'present' | 'missing'> {
  const isMissing = () => lacksAddress(network, address);
  if (!(await isMissing())) return 'present';
  const { limitMs, pauseMs } = ADDRESS_WAIT;
  terminal.err(
    `This host lacks the address ${address}. Waiting ${limitMs / SECOND_MS} s for it.\n`,
  );
  const endMs = clock.monotonic() + limitMs;
  do await pause(clock, pauseMs);
  while (clock.monotonic() < endMs && (await isMissing()));
  return (await isMissing()) ? 'missing' : 'present';
}

async function checkListener(network: Network, { host, port }: Address, flag: string) {
  try {
    await checkFreePort(network, { address: host, port });
  } catch (error) {
    const remedy =
      codeOf(error) === 'EADDRNOTAVAIL'
        ? `-${flag} must be an address of this host. Behind NAT, the public one belongs in -wan-address.`
        : 'The gateway needs that port: choose one that is free, and above 1023. Put it in ' +
          '-wan-address, or forward the public port to it and name it with -gateway-address=:PORT.';
    // The error gets no `cause`, because its code would select the remedies for the agent's own
    // ports and directory.
    throw new CommandError(`${textOf(error)}\n${remedy}`);
  }
}

/**
 * The gateway listens on the node's address, for its own datacenter, and on that of
 * `-gateway-address`, or else on those of `-wan-address` that this host has.
 */
export async function placeGateway(
  world: Pick<World, 'network' | 'clock'>,
  {
    addresses: { bind, advertiseLan },
  }: { readonly addresses: Pick<AgentPlan['addresses'], 'bind' | 'advertiseLan'> },
  options: AddressOptions,
): Promise<GatewayPlace> {
  const { network } = world;
  const { wanAddress, proxyProtocolFrom: proxySenders = [] } = options;
  const { host: desired, port } = desiredListener(options);
  const advertised = (await hasAddress(network, advertiseLan)) ? [advertiseLan] : [];
  const named = [...new Set([bind, ...advertised, desired])].filter((at) => !isUnspecified(at));
  const isEverywhere = named.length === 0 || (desired !== '' && isUnspecified(desired));
  const hosts = isEverywhere ? [desired || '0.0.0.0'] : named;
  for (const host of hosts) await checkListener(network, { host, port }, 'gateway-address');
  const more =
    desired === '' && !isEverywhere && wanAddress !== ''
      ? await ownAddressesOf(world, wanAddress)
      : [];
  const failures: string[] = [];
  for (const address of more.filter((one) => !hosts.includes(one))) {
    await checkFreePort(network, { address, port }).then(
      () => hosts.push(address),
      // This is no reason to fail: the program that has the port may be the one that forwards to
      // the gateway.
      (error) => failures.push(textOf(error)),
    );
  }
  return {
    listenAt: hosts.map((host) => ({ host, port })),
    lan: { host: advertiseLan, port },
    wanAddress,
    local: { host: advertised[0] ?? named[0] ?? '127.0.0.1', port },
    proxySenders,
    failures,
  };
}

/**
 * Whether this host has the address. It tries to bind, which also finds addresses that no interface
 * lists, such as most of 127.0.0.0/8.
 */
function hasAddress(network: Network, address: string): Promise<boolean> {
  return checkFreePort(network, { address, port: 0 }).then(
    () => true,
    () => false,
  );
}

async function ownAddressesOf(
  { network, clock }: Pick<World, 'network' | 'clock'>,
  wanAddress: string,
): Promise<readonly string[]> {
  const found = await new Promise<readonly string[]>((resolve) => {
    const timer = clock.setTimeout(() => resolve([]), LOOKUP_MS);
    // A failed lookup is fine, because the name need only resolve in the other datacenters.
    void network
      .resolve(splitHostPort(wanAddress).host)
      .then(resolve, () => resolve([]))
      .finally(() => clock.clearTimeout(timer));
  });
  const own: string[] = [];
  for (const address of new Set(found)) {
    if (!isUnspecified(address) && (await hasAddress(network, address))) own.push(address);
  }
  return own;
}

/**
 * Returns a world in which the server and its gateway reach each other at local addresses. They
 * dial the advertised address, but many NATs do not lead a connection back to the host that it came
 * from.
 */
export function withLocalDials(world: World, plan: AgentPlan, { lan, local }: GatewayPlace): World {
  if (local.host === lan.host) return world;
  const { network } = world;
  const { bind } = plan.addresses;
  const localDials = [
    { ...lan, local: local.host },
    { host: lan.host, port: plan.ports.server, local: isUnspecified(bind) ? '127.0.0.1' : bind },
  ];
  const connectTcp: Network['connectTcp'] = (to) =>
    network.connectTcp(dialedLocally(localDials, to));
  return { ...world, localDials, network: { ...network, connectTcp } };
}
