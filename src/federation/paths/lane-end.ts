/**
 * This gateway's end of one lane. It dials or accepts the lane's TLS connection, in a worker if there
 * is one, and uses that connection only if its other end has the key of the tunnel's other end.
 */

import { TunnelLane } from '../../wire/tunnel/lane.ts';
import { LANE_ALPN } from '../../wire/tunnel/messages.ts';
import type { ResumableStreams } from '../../wire/tunnel/resumable.ts';
import type { Lane, LaneListener, Worker, Workers } from '../../world/worker-types.ts';
import type { ByteStream, Clock, Network } from '../../world/world.ts';
import { digestOf } from '../members/digest.ts';
import type { GatewayEndpoint } from './topology.ts';
import { CONNECT_MS, holderOf, type Tunnel, type TunnelOwner, tlsOptions } from './tunnel.ts';

type Handshakes = Pick<Network, 'tlsClient' | 'tlsServer'>;

export interface LaneEndDeps {
  readonly clock: Clock;
  readonly network: Handshakes;
  readonly owner: Pick<TunnelOwner, 'trust' | 'domain'>;
  /** For the lanes that stay in this process. */
  readonly streams: ResumableStreams;
  workers(): Workers | undefined;
  networkFor(endpoint: GatewayEndpoint): Pick<Network, 'connectTcp'>;
}

/**
 * The second protocol in the ClientHello of a lane. It names the two processes and the lane's number,
 * so that the acceptor can choose the worker before the handshake.
 */
function laneProtocol({ endpoint, own, peer }: Tunnel, number: number): string {
  const [dialer, acceptor] = endpoint === undefined ? [peer, own] : [own, peer];
  return `${LANE_ALPN}/${digestOf(`${dialer.id} ${acceptor.id} ${number}`)}`;
}

/** Where a lane runs. Its connections keep their bytes there, so it never changes. */
interface Home {
  readonly handshakes: Handshakes;
  readonly lane: Lane;
}

export class LaneEnd {
  readonly protocol: string;
  readonly #deps: LaneEndDeps;
  readonly #number: number;
  /** The key of the tunnel's other end. */
  readonly #key: string;
  readonly #listener: LaneListener;
  #home: Home | undefined;
  /** Counts what makes a running handshake worthless: a detachment, or the end. */
  #era = 0;

  constructor(deps: LaneEndDeps, tunnel: Tunnel, number: number, listener: LaneListener) {
    this.protocol = laneProtocol(tunnel, number);
    this.#deps = deps;
    this.#number = number;
    this.#key = tunnel.holder.key;
    this.#listener = listener;
  }

  async dial(endpoint: GatewayEndpoint): Promise<void> {
    const [{ owner, networkFor }, era] = [this.#deps, this.#era];
    const options = tlsOptions(await owner.trust.material());
    const plain = await networkFor(endpoint).connectTcp({
      ...endpoint.address,
      timeoutMs: CONNECT_MS,
      use: 'join',
      ifResolverFails: 'last-addresses',
    });
    await this.#attach(plain, era, 'dialer', (handshakes) =>
      handshakes.tlsClient(plain, {
        ...options,
        alpn: [LANE_ALPN, this.protocol],
        servername: `server.${endpoint.datacenter}.${owner.domain}`,
        verify: 'chain',
      }),
    );
  }

  /** The ClientHello of `plain` must still be unread. */
  async accept(plain: ByteStream): Promise<void> {
    const era = this.#era;
    const material = await this.#deps.owner.trust.material().catch((error: unknown) => {
      plain.destroy();
      throw error;
    });
    const options = { ...tlsOptions(material), alpn: [LANE_ALPN] };
    await this.#attach(plain, era, 'acceptor', (handshakes) =>
      handshakes.tlsServer(plain, { ...options, clientCertificate: 'require' }),
    );
  }

  open(visited: readonly string[]): ByteStream | Error {
    return this.#home?.lane.open(visited) ?? new Error('the lane has no connection');
  }

  detach(): void {
    this.#era += 1;
    this.#home?.lane.detach();
  }

  askIdle(): void {
    if (this.#home === undefined) this.#listener.changed('idle');
    else this.#home.lane.askIdle();
  }

  close(reason: string): void {
    this.#era += 1;
    this.#home?.lane.close(reason);
    this.#home = undefined;
  }

  async #attach(
    plain: ByteStream,
    era: number,
    side: 'dialer' | 'acceptor',
    handshake: (handshakes: Handshakes) => Promise<ByteStream>,
  ): Promise<void> {
    const refuse = (stream: ByteStream, reason: string): never => {
      stream.destroy();
      throw new Error(reason);
    };
    if (era !== this.#era) refuse(plain, 'its tunnel was closed');
    this.#home ??= this.#homeIn(this.#deps.workers()?.numbered(this.#number, plain));
    const home = this.#home;
    const secure = await handshake(home.handshakes);
    if (era !== this.#era || home !== this.#home) refuse(secure, 'its tunnel was closed');
    if (secure.tls?.alpn !== LANE_ALPN || holderOf(secure.tls).key !== this.#key) {
      refuse(secure, 'its other end is not that of the tunnel');
    }
    home.lane.attach(secure, side);
  }

  #homeIn(worker: Worker | undefined): Home {
    const { clock, network, streams } = this.#deps;
    const listener: LaneListener = {
      opened: (stream, visited) => this.#listener.opened(stream, visited),
      changed: (change) => {
        if (change === 'failed') this.#home = undefined;
        this.#listener.changed(change);
      },
    };
    if (worker !== undefined) return { handshakes: worker, lane: worker.startLane(listener) };
    const name = `${this.protocol} ${this.#key}`;
    return { handshakes: network, lane: new TunnelLane({ clock, streams, name, listener }) };
  }
}
