/**
 * Reports the mesh gateways of a datacenter for `federation status`: their health checks, and
 * whether they accept the leader's connections.
 */

import { textOf } from '../../base/errors/text.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { reportedName, shortName } from '../../base/text/short-name.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { HEALTH_CRITICAL } from '../../model/catalog/health-check.ts';
import type { GatewayStatus } from '../../model/federation/federation-status.ts';
import type { World } from '../../world/world.ts';
import { lanAddress, wanAddress } from '../gateway-addresses.ts';
import { dialsOut } from '../paths/marks.ts';
import { fault } from '../problems/found.ts';
import { finding, PASSING } from './findings.ts';

/** The time limit of a dial. It allows for two lost packets, which TCP has repeated by then. */
const CONNECT_LIMIT_MS = 4_000;

interface Refusal {
  readonly error: string;
  /** When the gateway began to refuse connections, in Unix milliseconds. */
  readonly sinceMs: number;
}

/**
 * The check of a gateway runs every ten seconds, and a link survives the loss of one gateway
 * without noticing it. So the leader connects to each local gateway, far more often.
 */
export class GatewayDials {
  readonly #world: Pick<World, 'network' | 'clock'>;
  readonly #refusals = new Map<string, Refusal>();
  readonly #dialing = new Set<string>();

  constructor(world: Pick<World, 'network' | 'clock'>) {
    this.#world = world;
  }

  /** The gateways that do not accept connections, by their LAN address. */
  get refusals(): ReadonlyMap<string, Refusal> {
    return this.#refusals;
  }

  /** Dials each address that is not being dialed, and forgets all others. */
  async dial(addresses: readonly string[]): Promise<void> {
    for (const known of this.#refusals.keys()) {
      if (!addresses.includes(known)) this.#refusals.delete(known);
    }
    const due = addresses.filter((address) => address !== '' && !this.#dialing.has(address));
    await Promise.all(due.map((address) => this.#dialOne(address)));
  }

  async #dialOne(address: string): Promise<void> {
    const { network, clock } = this.#world;
    const sinceMs = this.#refusals.get(address)?.sinceMs ?? clock.now();
    this.#dialing.add(address);
    try {
      const stream = await network.connectTcp({
        ...splitHostPort(address),
        timeoutMs: CONNECT_LIMIT_MS,
      });
      stream.destroy();
      this.#refusals.delete(address);
    } catch (error) {
      this.#refusals.set(address, { error: textOf(error), sinceMs });
    } finally {
      this.#dialing.delete(address);
    }
  }
}

/** A gateway that is down is a warning while another one works. */
export function gatewayStatuses(
  datacenter: string,
  gateways: readonly CheckServiceNode[],
  refusals: ReadonlyMap<string, Refusal> = new Map(),
): readonly GatewayStatus[] {
  const troubleOf = (gateway: CheckServiceNode): string | undefined => {
    const check = gateway.Checks?.find(({ Status }) => Status === HEALTH_CRITICAL);
    return (
      refusals.get(lanAddress(gateway))?.error ??
      (check && `"${shortName(check.Name)}" is critical`)
    );
  };
  const health = gateways.some((one) => troubleOf(one) === undefined) ? 'warning' : 'critical';
  return gateways.map((gateway) => {
    const [ID, Node] = [
      reportedName(gateway.Service?.ID ?? ''),
      reportedName(gateway.Node?.Node ?? ''),
    ];
    const place = {
      ID,
      Node,
      Address: reportedName(lanAddress(gateway)),
      WANAddress: reportedName(wanAddress(gateway)),
      DialsOut: dialsOut(gateway.Service),
    };
    const trouble = troubleOf(gateway);
    if (trouble === undefined) return { ...place, ...PASSING };
    const which = { id: ID, node: Node, isOnly: gateways.length === 1 };
    const down = fault('gateway.down', { datacenter, ...which, error: trouble });
    return { ...place, ...finding(health, down, refusals.get(place.Address)?.sinceMs) };
  });
}
