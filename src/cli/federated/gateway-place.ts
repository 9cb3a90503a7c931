/**
 * Chooses the addresses on which the gateway of `start` listens, and checks that they are free.
 * Behind NAT they differ from the two addresses that the gateway publishes.
 */

import { textOf } from '../../base/errors/text.ts';
import { inSentence, mobius } from '../../base/shell/command.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { AgentPlan } from '../../config/plan.ts';
import type { Address } from '../../federation/gateway/instances.ts';
import { hasGateway, type NodeRecord } from '../../federation/joining/node-folder.ts';
import type { FormerAddress } from '../../federation/moves/former-addresses.ts';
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
  'address' | 'wanAddress' | 'dialsOut' | 'gatewayAddress' | 'proxyProtocolFrom' | 'formerAddresses'
>;

/** `listenAt` has only the listeners that the present address does not need too. */
type FormerPlace = FormerAddress & { readonly listenAt: readonly Address[] };
type BindPlan = { readonly addresses: Pick<AgentPlan['addresses'], 'bind' | 'advertiseLan'> };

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
  readonly former: readonly FormerPlace[];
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
    // The error gets no `cause`, because its code would select the remedies for the agent's own
    // ports and directory.
    throw new CommandError(`${textOf(error)}\n${listenerRemedy(codeOf(error), flag)}`);
  }
}

function listenerRemedy(code: string | undefined, flag: string): string {
  if (code === 'EADDRNOTAVAIL') {
    return `-${flag} must be an address of this host. Behind NAT, the public one belongs in -wan-address.`;
  }
  const privileged =
    code === 'EACCES'
      ? ` A lower port needs root, or CAP_NET_BIND_SERVICE, which ${inSentence(mobius('service install'))} grants.`
      : '';
  return (
    'The gateway needs that port: choose one that is free, and above 1023. Put it in ' +
    `-wan-address, or forward the public port to it and name it with -gateway-address=:PORT.${privileged}`
  );
}

/**
 * The gateway listens on the node's address, for its own datacenter, and on that of
 * `-gateway-address`, or else on those of `-wan-address` that this host has.
 */
async function chooseHosts(
  world: Pick<World, 'network' | 'clock'>,
  { addresses: { bind, advertiseLan } }: BindPlan,
  options: AddressOptions,
) {
  const { wanAddress } = options;
  const { host: desired, port } = desiredListener(options);
  const advertised = (await hasAddress(world.network, advertiseLan)) ? [advertiseLan] : [];
  const named = [...new Set([bind, ...advertised, desired])].filter((at) => !isUnspecified(at));
  const isEverywhere = named.length === 0 || (desired !== '' && isUnspecified(desired));
  const needed = isEverywhere ? [desired || '0.0.0.0'] : named;
  const ofName =
    desired === '' && !isEverywhere && wanAddress !== ''
      ? await ownAddressesOf(world, wanAddress)
      : [];
  const more = ofName.filter((one) => !needed.includes(one));
  return { port, needed, more, local: advertised[0] ?? named[0] ?? '127.0.0.1' };
}

/** Tries each host, and returns the listeners that can be opened and the errors of the others. */
async function tryListeners(network: Network, hosts: readonly string[], port: number) {
  const free: Address[] = [];
  const failures: string[] = [];
  for (const host of hosts) {
    await checkFreePort(network, { address: host, port }).then(
      () => free.push({ host, port }),
      (error) => failures.push(textOf(error)),
    );
  }
  return { free, failures };
}

export async function placeGateway(
  world: Pick<World, 'network' | 'clock'>,
  plan: BindPlan,
  options: AddressOptions,
): Promise<GatewayPlace> {
  const { network } = world;
  const { wanAddress, proxyProtocolFrom: proxySenders = [], formerAddresses = [] } = options;
  const { port, needed, more, local } = await chooseHosts(world, plan, options);
  for (const host of needed) await checkListener(network, { host, port }, 'gateway-address');
  // A failure is no reason to end: the program that has the port may be the one that forwards to the
  // gateway.
  const { free, failures } = await tryListeners(network, more, port);
  const listenAt = [...needed.map((host) => ({ host, port })), ...free];
  const former: FormerPlace[] = [];
  for (const { sinceMs, ...before } of formerAddresses) {
    const place = await placeFormer(world, plan, { ...options, ...before }, listenAt);
    former.push({ address: before.wanAddress, sinceMs, ...place });
  }
  return {
    listenAt,
    lan: { host: plan.addresses.advertiseLan, port },
    wanAddress,
    local: { host: local, port },
    proxySenders,
    failures,
    former,
  };
}

/** Where the gateway has listened for a former address. Nothing here may keep the node from starting. */
async function placeFormer(
  world: Pick<World, 'network' | 'clock'>,
  plan: BindPlan,
  options: AddressOptions,
  present: readonly Address[],
): Promise<Pick<FormerPlace, 'listenAt' | 'error'>> {
  const { port, needed, more } = await chooseHosts(world, plan, options);
  const taken = present.filter((one) => one.port === port).map(({ host }) => host);
  // A port cannot be open on all interfaces beside a listener on one of them.
  const isOwn = (host: string): boolean =>
    taken.some((one) => one === host || isUnspecified(one) || isUnspecified(host));
  const [first, second] = [
    await tryListeners(
      world.network,
      needed.filter((host) => !isOwn(host)),
      port,
    ),
    await tryListeners(
      world.network,
      more.filter((host) => !isOwn(host)),
      port,
    ),
  ];
  const error = first.failures[0] ?? second.failures[0] ?? '';
  return { listenAt: [...first.free, ...second.free], error };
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
