/**
 * Lets a host that restores a hub ask the datacenters that only dial out, its spokes. They cannot
 * be dialed, but they keep dialing the lost hub. So the host listens where its gateway will, and
 * asks through the tunnels that arrive.
 */

import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import { ClientHelloReader } from '../../federation/gateway/client-hello.ts';
import type { Address } from '../../federation/gateway/instances.ts';
import { readProxyHeader } from '../../federation/gateway/proxy-header.ts';
import { DOMAIN } from '../../federation/joining/authority.ts';
import {
  acceptTunnel,
  type Tunnel,
  type TunnelOwner,
  type TunnelTrust,
} from '../../federation/paths/tunnel.ts';
import { datacenterOf } from '../../wire/tunnel/gateway-id.ts';
import { TUNNEL_ALPN } from '../../wire/tunnel/messages.ts';
import { TlsError, type TlsFailure } from '../../world/errors.ts';
import { discard } from '../../world/join.ts';
import type { JoinListener } from '../../world/join-types.ts';
import { pauseUnless } from '../../world/pause.ts';
import type { ByteStream, Listener, World } from '../../world/world.ts';

/**
 * The time in which every spoke dials at least once: a gateway pauses for up to 4 s between two
 * dials.
 */
const WAIT_MS = 6 * SECOND_MS;

/** How a handshake fails whose client rejects the certificate: with an alert, or without one. */
const REJECTIONS: readonly TlsFailure[] = ['refused', 'closed'];

const UNCOUNTED: JoinListener = { forward: () => {}, backward: () => {}, closed: () => {} };

export interface SpokeOrder {
  /** The datacenters that only dial out. */
  readonly names: readonly string[];
  readonly trust: TunnelTrust;
  readonly listenAt: () => Promise<readonly Address[]>;
}

export class Spokes {
  readonly #world: Pick<World, 'network' | 'clock'>;
  readonly #order: SpokeOrder;
  readonly #owner: TunnelOwner;
  readonly #listeners: Listener[] = [];
  readonly #accepted: ByteStream[] = [];
  readonly #tunnels = new Set<Tunnel>();
  readonly #allHere = new AbortController();
  #trouble = '';
  #wasRejected = false;

  constructor(world: Pick<World, 'network' | 'clock'>, hub: string, order: SpokeOrder) {
    this.#world = world;
    this.#order = order;
    this.#owner = {
      trust: order.trust,
      clock: world.clock,
      greeting: { id: `${hub}/0000000000`, role: 'gateway' },
      domain: DOMAIN,
      objection: ({ id }) =>
        order.names.includes(datacenterOf(id)) ? undefined : `${hub} is being restored`,
      message: () => {},
      opened: (_, stream) => discard(stream),
      changed: (tunnel) => {
        if (tunnel.error === undefined) this.#tunnels.add(tunnel);
        else this.#tunnels.delete(tunnel);
        if (order.names.every((name) => this.#tunnelOf(name))) this.#allHere.abort();
      },
    };
  }

  /**
   * Whether a host has asked for a tunnel, and has broken off the handshake, as a spoke does that
   * distrusts the certificate of this host. That host has proved no name, so this is only a hint.
   */
  get wasRejected(): boolean {
    return this.#wasRejected;
  }

  /**
   * Listens for the tunnels of the datacenters that only dial out. Resolves when all of them have
   * dialed this host, or have had the time to.
   */
  async arrivals(): Promise<void> {
    const { network, clock } = this.#world;
    try {
      const addresses = this.#listeners.length === 0 ? await this.#order.listenAt() : [];
      for (const { host: address, port } of addresses) {
        const accept = (stream: ByteStream): void => void this.#accept(stream);
        this.#listeners.push(await network.listenTcp({ address, port }, accept));
      }
    } catch (error) {
      this.#trouble = textOf(error);
    }
    await pauseUnless(this.#allHere.signal, clock, WAIT_MS);
  }

  /**
   * Opens a connection to the gateway of datacenter `name` through its tunnel. The connection goes
   * by way of a loopback port, because TLS needs a real socket.
   */
  async open(name: string): Promise<ByteStream> {
    const { network } = this.#world;
    const tunnel = this.#tunnelOf(name);
    if (tunnel === undefined) {
      throw new Error(`it has no tunnel to this host${this.#trouble && ` (${this.#trouble})`}`);
    }
    const listener = await network.listenTcp({ address: '127.0.0.1', port: 0 }, (near) => {
      const far = tunnel.session.open([this.#owner.greeting.id]);
      if (far instanceof Error) discard(near);
      else network.join(near, far, UNCOUNTED);
    });
    this.#listeners.push(listener);
    const { address: host, port } = listener.endpoint;
    return network.connectTcp({ host, port, timeoutMs: WAIT_MS });
  }

  async close(): Promise<void> {
    const closed = this.#listeners.map((listener) => listener.close());
    for (const tunnel of [...this.#tunnels]) tunnel.close('the inquiry is over');
    for (const stream of this.#accepted) stream.destroy();
    await Promise.all(closed);
  }

  #tunnelOf(name: string): Tunnel | undefined {
    return [...this.#tunnels].findLast((tunnel) => tunnel.datacenter === name);
  }

  async #accept(stream: ByteStream): Promise<void> {
    this.#accepted.push(stream);
    if (!(await asksForTunnel(stream))) return discard(stream);
    await acceptTunnel(this.#world.network, this.#owner, stream).catch((error: unknown) => {
      this.#trouble = `one from ${stream.remote.address} has failed: ${textOf(error)}`;
      this.#wasRejected ||= error instanceof TlsError && REJECTIONS.includes(error.failure);
    });
  }
}

/**
 * Whether a new connection asks for a tunnel, by the ALPN of its TLS ClientHello, which is left
 * unread. A load balancer's PROXY header before it is dropped, since only the certificate counts.
 */
function asksForTunnel(stream: ByteStream): Promise<boolean> {
  return new Promise((resolve) => {
    let bytes = Buffer.of();
    const data = (chunk: Uint8Array): void => {
      bytes = Buffer.concat([bytes, chunk]);
      const header = readProxyHeader(bytes);
      if (header.state === 'incomplete') return;
      const hello = bytes.subarray(header.state === 'complete' ? header.length : 0);
      const outcome = new ClientHelloReader().push(hello);
      if (outcome.state === 'incomplete') return;
      stream.pause();
      stream.unshift(hello);
      resolve(outcome.state === 'complete' && outcome.hello.alpn.includes(TUNNEL_ALPN));
    };
    stream.listen({ data, end: () => resolve(false), closed: () => resolve(false) });
  });
}
