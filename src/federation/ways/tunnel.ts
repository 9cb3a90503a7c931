/**
 * A tunnel whose other end has proved its datacenter: mutual TLS, then a greeting from each side.
 * What it carries has its own TLS from end to end, so the certificate only decides who gets the
 * connections for a datacenter, and who may have them relayed.
 */

import { printable } from '../../base/text/printable.ts';
import type { ListenerMaterial } from '../../wire/tls/configurator.ts';
import { datacenterOf, TUNNEL_ALPN, type TunnelMessage } from '../../wire/tunnel/messages.ts';
import { TunnelSession } from '../../wire/tunnel/session.ts';
import type { ByteStream, Clock, TimerId, TlsFacts, World } from '../../world/world.ts';
import type { Entrance } from './layout.ts';

const CONNECT_MS = 4_000;
const HANDSHAKE_MS = 10_000;

export interface TunnelTrust {
  /** Asked for each tunnel, since certificates are renewed. */
  material(): Promise<Required<ListenerMaterial>>;
  /** Why the holder of a certificate of a trusted CA is no member. It names `datacenter`. */
  refusal(peer: TlsFacts, datacenter: string): string | undefined;
}

export type Greeting = Omit<Extract<TunnelMessage, { type: 'hello' }>, 'type'>;

/** One side of all its tunnels. */
export interface TunnelOwner {
  readonly trust: TunnelTrust;
  readonly clock: Clock;
  readonly greeting: Greeting;
  readonly domain: string;
  /** Why a member may not have this tunnel. */
  objection(peer: Greeting): string | undefined;
  message(tunnel: Tunnel, message: TunnelMessage): void;
  opened(tunnel: Tunnel, stream: ByteStream, trail: readonly string[]): void;
  /** It is established, has become silent, is heard again, or has closed. */
  changed(tunnel: Tunnel): void;
}

type TunnelNetwork = Pick<World['network'], 'connectTcp' | 'tlsClient' | 'tlsServer'>;

export async function dialTunnel(
  network: TunnelNetwork,
  owner: TunnelOwner,
  entrance: Entrance,
): Promise<Tunnel> {
  const material = await owner.trust.material();
  const plain = await network.connectTcp({ ...entrance.address, timeoutMs: CONNECT_MS });
  const secure = await network.tlsClient(plain, {
    ...tlsOptions(material),
    servername: `server.${entrance.datacenter}.${owner.domain}`,
    // Two names count, and are checked before anything is sent.
    verify: 'chain',
  });
  const refusal = refusalOf(owner, secure.tls, entrance.datacenter);
  if (refusal === undefined) return established(owner, secure, entrance);
  secure.destroy();
  throw new Error(refusal);
}

/** `stream` has its ClientHello unread. */
export async function acceptTunnel(
  network: TunnelNetwork,
  owner: TunnelOwner,
  stream: ByteStream,
): Promise<Tunnel> {
  const material = await owner.trust.material().catch((error: unknown) => {
    stream.destroy();
    throw error;
  });
  const options = { ...tlsOptions(material), clientCertificate: 'require' } as const;
  return established(owner, await network.tlsServer(stream, options), undefined);
}

function tlsOptions({ caPem, identity }: Required<ListenerMaterial>) {
  const fixed = { minVersion: 'TLSv1.3', handshakeTimeoutMs: HANDSHAKE_MS, lends: true } as const;
  return { caPem, identity, alpn: [TUNNEL_ALPN], ...fixed };
}

/** That of a client agent or a service does not count. */
function refusalOf(owner: TunnelOwner, tls: TlsFacts | undefined, datacenter: string) {
  const wanted = ['server', 'gateway'].map((role) => `${role}.${datacenter}.${owner.domain}`);
  const names = tls?.peer?.dnsNames ?? [];
  const isNamed = names.some((name) =>
    wanted.some((one) => one.toLowerCase() === name.toLowerCase()),
  );
  if (tls !== undefined && isNamed) return owner.trust.refusal(tls, datacenter);
  return `the certificate is for ${printable(names.join(', ')) || 'no name'}, not for ${wanted.join(' or ')}`;
}

function established(owner: TunnelOwner, secure: ByteStream, entrance: Entrance | undefined) {
  return new Promise<Tunnel>((resolve, reject) => {
    const tunnel: Tunnel = new Tunnel(owner, secure, entrance, (error) =>
      error === undefined ? resolve(tunnel) : reject(error),
    );
  });
}

export class Tunnel {
  readonly session: TunnelSession;
  /** `undefined` if the other side has dialed. */
  readonly entrance: Entrance | undefined;
  readonly #owner: TunnelOwner;
  readonly #tls: TlsFacts | undefined;
  readonly #greeted: (error?: Error) => void;
  readonly #timer: TimerId;
  #peer: Greeting | undefined;
  #isRefused = false;
  #error: Error | undefined;

  constructor(
    owner: TunnelOwner,
    connection: ByteStream,
    entrance: Entrance | undefined,
    greeted: (error?: Error) => void,
  ) {
    const { clock } = owner;
    this.entrance = entrance;
    this.#owner = owner;
    this.#tls = connection.tls;
    this.#greeted = greeted;
    this.#timer = clock.setTimeout(() => this.close('no greeting in time'), HANDSHAKE_MS);
    this.session = new TunnelSession({
      connection,
      clock,
      side: entrance === undefined ? 'acceptor' : 'dialer',
      listener: {
        message: (message) => this.#message(message),
        opened: (stream, trail) => {
          if (this.#peer?.id === trail.at(-1)) owner.opened(this, stream, trail);
          else this.close('the other side has opened a stream in the name of another');
        },
        silenceChanged: () => this.#peer && owner.changed(this),
        closed: (error) => {
          clock.clearTimeout(this.#timer);
          this.#error = error;
          if (this.#peer === undefined) greeted(error);
          else owner.changed(this);
        },
      },
    });
    if (entrance !== undefined) this.session.send({ type: 'hello', ...owner.greeting });
  }

  get peer(): Greeting {
    if (this.#peer === undefined) throw new Error('the tunnel is not established');
    return this.#peer;
  }

  get datacenter(): string {
    return datacenterOf(this.peer.id);
  }

  /** Why it has closed; `undefined` while it is open. */
  get error(): Error | undefined {
    return this.#error;
  }

  close(reason: string): void {
    this.session.close(new Error(reason));
  }

  /** Closes it if its other end would be refused now. */
  checkAgain(): void {
    const refusal = this.#refusalOf(this.peer);
    if (refusal !== undefined) this.close(refusal);
  }

  #refusalOf(peer: Greeting): string | undefined {
    const datacenter = datacenterOf(peer.id);
    const dialed = this.entrance?.datacenter ?? datacenter;
    if (dialed !== datacenter) return `the gateway there is one of ${datacenter}, not of ${dialed}`;
    return refusalOf(this.#owner, this.#tls, datacenter) ?? this.#owner.objection(peer);
  }

  #message(message: TunnelMessage): void {
    if (this.#peer !== undefined) this.#owner.message(this, message);
    else if (message.type === 'refused') this.close(`it refuses: ${printable(message.reason)}`);
    else if (message.type !== 'hello' || this.#isRefused)
      this.close('the other side does not greet');
    else this.#greet({ id: message.id, role: message.role });
  }

  #greet(peer: Greeting): void {
    const refusal = this.#refusalOf(peer);
    if (refusal === undefined) {
      this.#peer = peer;
      this.#owner.clock.clearTimeout(this.#timer);
      if (this.entrance === undefined)
        this.session.send({ type: 'hello', ...this.#owner.greeting });
      this.#greeted();
      this.#owner.changed(this);
    } else if (this.entrance !== undefined) this.close(refusal);
    else {
      // The other side closes when it has read this; closing here could discard it.
      this.#isRefused = true;
      this.session.send({ type: 'refused', reason: refusal.slice(0, 1024) });
      this.#greeted(new Error(refusal));
    }
  }
}
