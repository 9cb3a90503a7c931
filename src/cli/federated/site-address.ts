/**
 * Keeps the only server of an untrusted site running on a host that lacks its addresses. Nobody dials a
 * site, so its node can retreat to loopback, which opens nothing to others. The record keeps the
 * operator's choice, and the node returns to it as soon as the host allows.
 */

import { RETREAT_ADDRESS, type ReturnCheck } from '../../agent/host-address.ts';
import type { LoadedPlan } from '../../config/load.ts';
import type { AgentPlan } from '../../config/plan.ts';
import { worldForReloads } from '../../config/reload.ts';
import { withBackups } from '../../federation/backups/settings.ts';
import type { ManagedNode, NodeRecord } from '../../federation/joining/node-folder.ts';
import { nodeSettings, type Settings } from '../../federation/joining/settings.ts';
import { ipFamily, isLoopback } from '../../model/ip.ts';
import type { Log } from '../../world/log/log.ts';
import type { Network, World } from '../../world/world.ts';
import { type AddressOptions, desiredListener, lacksAddress } from './gateway-place.ts';
import { addressAfter, moveAtStart } from './new-address.ts';
import { loadNodePlan, type PlanSources } from './plan.ts';

const CLIENT_LISTENERS = ['http', 'https', 'dns', 'grpc', 'grpcTls'] as const;

/** What a node runs with, on the host as it is now. */
export interface Placement {
  readonly record: NodeRecord;
  readonly settings: Settings;
  readonly sources: PlanSources;
  readonly loaded: LoadedPlan;
  /** Set after a retreat: the addresses that the host lacks. It is empty if none could be chosen. */
  readonly lacking?: readonly string[];
}

export function mayRetreat({ site, servers }: NodeRecord): boolean {
  return site !== undefined && servers.length === 0;
}

export async function placeNode(
  world: World,
  node: ManagedNode,
  sources: PlanSources,
): Promise<Placement> {
  const usual = await load(world, node, sources);
  if (!mayRetreat(node.record)) return usual;
  const { loaded } = usual;
  const hasNoChoice = !loaded.ok && loaded.issues.some(({ id }) => id === 'advertise.none');
  const record = await withoutLackingAddresses(world.network, node.record);
  const isWhole = record === node.record && (await lackingIn(world.network, usual)).length === 0;
  if (isWhole && !hasNoChoice) return usual;
  const address = isLoopback(record.address) ? record.address : RETREAT_ADDRESS;
  const flags = new Map(sources.flags).set('advertise_addr', address);
  const near = await load(
    world,
    { ...node, record: { ...record, address } },
    { ...sources, flags },
  );
  const lacking = await lackingIn(world.network, { ...near, record: node.record });
  if (!near.loaded.ok) return near;
  const plan = withoutListenersAt(near.loaded.plan, lacking);
  return { ...near, loaded: { ...near.loaded, plan }, lacking };
}

/** The options with loopback in place of each address that the host lacks; the same object if it has all. */
export async function withoutLackingAddresses<Options extends AddressOptions>(
  network: Network,
  options: Options,
): Promise<Options> {
  const { host, port } = desiredListener(options);
  const lacksOwn = await lacksAddress(network, options.address);
  const lacksGateway = await lacksAddress(network, host);
  if (!lacksOwn && !lacksGateway) return options;
  return {
    ...options,
    ...(lacksOwn && { address: RETREAT_ADDRESS }),
    ...(lacksGateway && { gatewayAddress: `${RETREAT_ADDRESS}:${port}` }),
  };
}

/** Finds the move that ends a retreat: to the addresses of the record, or to a new lease in its network. */
export function returnCheck(world: World, node: ManagedNode, sources: PlanSources): ReturnCheck {
  return async () => {
    const isLost = await lacksAddress(world.network, node.record.address);
    const lease = isLost ? moveAtStart(world, node.record) : undefined;
    const address = lease ? addressAfter(node.record, lease) : node.record.address;
    // A founding may have ended meanwhile, and its token file may be gone.
    const record = { ...node.record, address, founding: false };
    const { loaded, lacking } = await placeNode(
      worldForReloads(world),
      { ...node, record },
      sources,
    );
    if (!loaded.ok || lacking !== undefined) return null;
    return { from: node.record.address, to: address || loaded.plan.addresses.advertiseLan };
  };
}

export function warnOfRetreat(log: Log, { lacking, record }: Placement): void {
  if (lacking === undefined) return;
  log.warn('this site listens only on loopback: its calls work, but no other host can join it', {
    address: record.address,
    cause:
      lacking.length === 0
        ? 'the host does not have exactly one private IPv4 address'
        : `the host lacks ${lacking.join(', ')}, so the ports at that address are closed`,
    remedy: 'If other hosts need this one, name a present address in -address and in its files.',
  });
}

async function load(world: World, node: ManagedNode, sources: PlanSources): Promise<Placement> {
  const settings = withBackups(await nodeSettings(node));
  const loaded = await loadNodePlan(settings, sources, world);
  return { record: node.record, settings, sources, loaded };
}

async function lackingIn(network: Network, { record, loaded }: Placement) {
  const listeners = loaded.ok ? CLIENT_LISTENERS.flatMap((one) => loaded.plan.addresses[one]) : [];
  const lacking: string[] = [];
  for (const address of new Set([record.address, desiredListener(record).host, ...listeners])) {
    if (ipFamily(address) !== 0 && (await lacksAddress(network, address))) lacking.push(address);
  }
  return lacking;
}

function withoutListenersAt(plan: AgentPlan, lacking: readonly string[]): AgentPlan {
  const addresses = { ...plan.addresses };
  for (const name of CLIENT_LISTENERS) {
    addresses[name] = addresses[name].filter((address) => !lacking.includes(address));
  }
  // The gateway and the commands on this host need the API.
  if (!addresses.http.some((address) => ipFamily(address) !== 0)) {
    addresses.http = [RETREAT_ADDRESS, ...addresses.http];
  }
  return { ...plan, addresses };
}
