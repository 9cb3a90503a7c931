/** Opens a laptop's connections to its hub. Nothing is sent before the hub has proved its certificate. */

import { textOf } from '../../base/errors/text.ts';
import { blank, inSentence, mobius } from '../../base/shell/command.ts';
import { splitHostPort } from '../../base/text/host-port.ts';
import { SECOND_MS } from '../../base/time.ts';
import { TlsError } from '../../world/errors.ts';
import { discard } from '../../world/join.ts';
import { raceHops } from '../../world/race-hops.ts';
import type { ByteStream, TlsIdentity, World } from '../../world/world.ts';
import { createCommandLogin, withProxy } from '../paths/far-dial.ts';
import type { KnownHub } from './protocol.ts';

const CONNECT_MS = 5 * SECOND_MS;
/** How long one gateway is tried alone. */
const HEAD_START_MS = 400;

const ADVICE: Partial<Record<TlsError['failure'], string>> = {
  untrusted:
    'That is not the hub which this laptop knows, so nothing was sent. If this network has a login page, open it first. If the hub was set up again, get a new line from its operator',
  expired: 'Check the clock of this laptop',
};

const IF_MOVED = `If it has moved, run ${inSentence(mobius('login', {}, blank('HOST:PORT')))} with its new address, and then this command again`;

export type LaptopWorld = Pick<World, 'network' | 'clock' | 'random' | 'disk' | 'proxies'>;

type HostPort = ReturnType<typeof splitHostPort>;

export class HubDialer {
  readonly #world: LaptopWorld;
  #hub: KnownHub;
  /** The address that has answered last, which is tried first. */
  #preferred = '';

  constructor(world: LaptopWorld, hub: KnownHub) {
    this.#world = withProxy(world, createCommandLogin());
    this.#hub = hub;
  }

  get hub(): KnownHub {
    return this.#hub;
  }

  /** For later connections, after the hub has told of a new CA or new addresses. */
  use(hub: KnownHub): void {
    this.#hub = hub;
  }

  /** The addresses of the hub's gateways, the best first. */
  get gateways(): readonly string[] {
    const { addresses } = this.#hub;
    return [...new Set([...addresses.filter((one) => one === this.#preferred), ...addresses])];
  }

  /** Takes the first gateway that completes the handshake. */
  async open(protocol: string, identity?: TlsIdentity): Promise<ByteStream> {
    const hops = this.gateways;
    const outcome = await raceHops({
      clock: this.#world.clock,
      hops,
      headStartMs: () => HEAD_START_MS,
      attempt: (address) => this.#connect(splitHostPort(address), protocol, identity),
    });
    if (!Array.isArray(outcome)) {
      this.#preferred = outcome.hop;
      return outcome.stream;
    }
    const causes = outcome.map((error, at) => `${hops[at]}: ${textOf(error)}`).join('; ');
    throw this.#describeFailure(causes, outcome, IF_MOVED);
  }

  /**
   * For a caller that chooses among the gateways by itself. The handshake of a call ends at the gateway,
   * and so does not show whether that can deliver the call.
   */
  openAt(gateway: HostPort, protocol: string, identity?: TlsIdentity): Promise<ByteStream> {
    return this.#connect(gateway, protocol, identity).catch((error: unknown) => {
      throw this.#describeFailure(textOf(error), [error]);
    });
  }

  #describeFailure(causes: string, errors: readonly unknown[], otherwise?: string): Error {
    const [advice = otherwise] = errors.flatMap(
      (one) => (one instanceof TlsError && ADVICE[one.failure]) || [],
    );
    const text = `cannot reach ${this.#hub.datacenter} (${causes})`;
    return new Error(advice === undefined ? text : `${text}. ${advice}`, { cause: errors[0] });
  }

  async #connect({ host, port }: HostPort, protocol: string, identity: TlsIdentity | undefined) {
    const { network } = this.#world;
    const { datacenter, authority } = this.#hub;
    const plain = await network.connectTcp({
      host,
      port,
      timeoutMs: CONNECT_MS,
      ifResolverFails: 'last-addresses',
    });
    const stream = await network.tlsClient(plain, {
      caPem: [authority],
      verify: 'name',
      servername: `server.${datacenter}.consul`,
      alpn: [protocol],
      minVersion: 'TLSv1.3',
      handshakeTimeoutMs: CONNECT_MS,
      ...(identity && { identity }),
    });
    if (stream.tls?.alpn === protocol) return stream;
    discard(stream);
    throw new Error('the gateway or server there is of a release that admits no people');
  }
}
