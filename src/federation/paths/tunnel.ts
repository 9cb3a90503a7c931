/**
 * Opens and accepts tunnels, and makes the other end prove its datacenter: first mutual TLS, then a
 * greeting from each side. Both ends check the role and the membership of the certificate before
 * they read a frame.
 *
 * The connections in a tunnel have their own TLS from end to end. So the tunnel's certificate only
 * decides who gets the connections for a datacenter, and who may have them relayed.
 */

import { X509Certificate } from 'node:crypto';
import { printable } from '../../base/text/printable.ts';
import { OWN_PROTOCOL } from '../../model/cluster/protocol.ts';
import type { Expulsion } from '../../model/federation/membership.ts';
import type { HostGap, SeenHistory } from '../../wire/lineage-stamp.ts';
import type { ListenerMaterial } from '../../wire/tls/configurator.ts';
import { datacenterOf } from '../../wire/tunnel/gateway-id.ts';
import { GREETING_BYTES_MAX } from '../../wire/tunnel/limits.ts';
import { type LogProgress, TUNNEL_ALPN, type TunnelMessage } from '../../wire/tunnel/messages.ts';
import {
  encodeMessage,
  type StreamUse,
  type TunnelOptions,
  TunnelSession,
} from '../../wire/tunnel/session.ts';
import type { WindowBudget } from '../../wire/tunnel/window-budget.ts';
import type { ByteStream, Clock, TimerId, TlsHandshake, World } from '../../world/world.ts';
import { spkiIn } from '../members/check.ts';
import { digestOf } from '../members/digest.ts';
import type { OwnHost } from './own-host.ts';
import { HostRefusedError } from './rivals.ts';
import type { GatewayEndpoint } from './topology.ts';

export const CONNECT_MS = 4_000;
const HANDSHAKE_MS = 10_000;
const REASON_LENGTH_MAX = 1024;

/**
 * A certificate may have a tunnel if it names `<role>.<datacenter>.<domain>` with one of these
 * roles.
 */
const ROLES = ['server', 'gateway'];

export interface TunnelTrust {
  /**
   * Returns the own certificate and the trusted CAs. It is called for each tunnel, since
   * certificates are renewed.
   */
  material(): Promise<Required<ListenerMaterial>>;
  /**
   * Why a certificate for `datacenter` does not count although a trusted CA has signed it: its
   * server was expelled, or its datacenter removed.
   */
  refusal(peer: TlsHandshake, datacenter: string): string | undefined;
  /** The expulsions that `refusal` applies. */
  expulsions?(): readonly Expulsion[];
  /** The stored stamps of the datacenters that have one server, by name. */
  knownStamps?(): ReadonlyMap<string, SeenHistory>;
  /**
   * Describes this host in greetings, and records whether it is a clone. Absent unless `mobius start`
   * runs the gateway.
   */
  readonly host?:
    | (Pick<OwnHost, 'report' | 'primary' | 'isCopy' | 'noteCopy'> & {
        progress?(): LogProgress | undefined;
      })
    | undefined;
}

/** The reason to refuse a tunnel. `isCopy` also tells the other side that its host is a clone. */
export type Objection =
  string | { readonly reason: string; readonly isCopy: true; readonly gap?: HostGap | undefined };

export type Greeting = Omit<Extract<TunnelMessage, { type: 'hello' }>, 'type'>;

/**
 * The gateway or server at this end of a tunnel: its certificate and greeting, and the callbacks by
 * which the tunnel reports to it.
 */
export interface TunnelOwner {
  readonly trust: TunnelTrust;
  readonly clock: Clock;
  readonly greeting: Greeting;
  readonly domain: string;
  /** The ALPN protocol of its tunnels, if they are not those between datacenters. */
  readonly protocol?: string;
  /**
   * If both ends offer a heartbeat, `mayRest` is asked each time that the tunnel has been open for another
   * `afterMs`. Without this field, such a tunnel may rest from the start.
   */
  readonly resting?: { readonly afterMs: number; mayRest(tunnel: Tunnel): boolean };
  /** Lower limits for what the other end may send, by the name that it has proved. */
  limitsOf?(place: string): Pick<TunnelOptions, 'part' | 'messageBytesMax'>;
  /** The budget for the windows of all its tunnels. */
  readonly windows?: WindowBudget;
  /**
   * Returns why a peer with a valid certificate is refused, for an owner that decides by a fixed
   * rule. Without this function and `greeted`, every such peer is admitted.
   */
  objection?(peer: Greeting): Objection | undefined;
  /**
   * Called with the peer's greeting, for an owner whose state machine decides about admission. It
   * must call `admit` or `refuse` of the tunnel before it returns, since the next frame may be in
   * the same chunk.
   */
  greeted?(tunnel: Tunnel, peer: Greeting): void;
  /**
   * Called when the dialed gateway refuses this host as a clone of another host of its datacenter.
   */
  refusedAsCopy?(tunnel: Tunnel, gap?: HostGap): void;
  message(tunnel: Tunnel, message: TunnelMessage): void;
  opened(tunnel: Tunnel, stream: ByteStream, visited: readonly string[], use: StreamUse): void;
  /** Called before a tunnel is closed for good, so that its connections do not wait for another. */
  ending?(tunnel: Tunnel, reason: string): void;
  /** Called when the tunnel is admitted, has fallen silent, is heard again, or has closed. */
  changed(tunnel: Tunnel): void;
}

type TunnelNetwork = Pick<World['network'], 'connectTcp' | 'tlsClient' | 'tlsServer'>;

export async function dialTunnel(
  network: TunnelNetwork,
  owner: TunnelOwner,
  endpoint: GatewayEndpoint,
): Promise<Tunnel> {
  const secure = await dialGateway(network, owner, endpoint);
  return greet(owner, secure, { endpoint, from: endpoint.address.host });
}

/** Opens the secure connection of a tunnel, or with `SUBFLOW_ALPN` among `asked` that of a subflow. */
export async function dialGateway(
  network: TunnelNetwork,
  owner: TunnelOwner,
  endpoint: GatewayEndpoint,
  asked: readonly string[] = [],
): Promise<ByteStream> {
  const material = await owner.trust.material();
  const options = tlsOptions(material, owner.protocol);
  const plain = await network.connectTcp({
    ...endpoint.address,
    timeoutMs: CONNECT_MS,
    ifResolverFails: 'last-addresses',
    hasHeartbeat: true,
  });
  const secure = await network.tlsClient(plain, {
    ...options,
    alpn: [...options.alpn, ...asked],
    servername: `server.${endpoint.datacenter}.${owner.domain}`,
    // TLS checks only the chain, because a server's name and a gateway's name both count.
    // `findCertificateRefusal` checks the name before anything is sent.
    verify: 'chain',
  });
  const refusal = findCertificateRefusal(owner, secure.tls, endpoint.datacenter);
  if (refusal === undefined) return secure;
  secure.destroy();
  throw new Error(refusal);
}

/**
 * Accepts a tunnel on `stream`, whose ClientHello must still be unread. `from` is the address of
 * the client.
 */
export async function acceptTunnel(
  network: TunnelNetwork,
  owner: TunnelOwner,
  stream: ByteStream,
  from = stream.remote.address,
): Promise<Tunnel> {
  return greet(owner, await acceptGateway(network, owner, stream), { endpoint: undefined, from });
}

/** Accepts the secure connection of a tunnel or a subflow, if its certificate counts. */
export async function acceptGateway(
  network: TunnelNetwork,
  owner: TunnelOwner,
  stream: ByteStream,
): Promise<ByteStream> {
  const material = await owner.trust.material().catch((error: unknown) => {
    stream.destroy();
    throw error;
  });
  const options = {
    ...tlsOptions(material, owner.protocol),
    clientCertificate: 'require',
  } as const;
  const secure = await network.tlsServer(stream, options);
  const refusal = refusalOfCaller(owner, secure.tls);
  if (refusal === undefined) return secure;
  await turnAway(owner.clock, secure, refusal);
  throw new Error(refusal);
}

/**
 * Checks a caller's certificate before its greeting has named a datacenter: it must count for a
 * datacenter that it names itself.
 */
function refusalOfCaller(owner: TunnelOwner, tls: TlsHandshake | undefined): string | undefined {
  const suffix = `.${owner.domain}`.toLowerCase();
  const places = (tls?.peer?.dnsNames ?? [])
    .map((name) => name.toLowerCase())
    .filter((name) => name.endsWith(suffix))
    .map((name) => name.slice(0, -suffix.length).split('.'))
    .filter((labels) => labels.length === 2);
  const [, datacenter = 'DATACENTER'] =
    places.find(([role = '']) => ROLES.includes(role)) ?? places[0] ?? [];
  return findCertificateRefusal(owner, tls, datacenter);
}

/**
 * Sends a caller the reason of its refusal, and parses nothing that it sends. The caller closes
 * when it has read the reason; closing here at once could discard it. Resolves when the connection
 * has ended.
 */
function turnAway(clock: Clock, secure: ByteStream, reason: string): Promise<void> {
  return new Promise((resolve) => {
    let received = 0;
    const close = (): void => {
      clock.clearTimeout(timer);
      secure.destroy();
      resolve();
    };
    const timer = clock.setTimeout(close, HANDSHAKE_MS);
    const data = ({ length }: Uint8Array): void => {
      received += length;
      if (received > GREETING_BYTES_MAX) close();
    };
    secure.write(encodeMessage({ type: 'refused', reason: reason.slice(0, REASON_LENGTH_MAX) }));
    secure.listen({ data, end: close, closed: close });
  });
}

export function tlsOptions(
  { caPem, identity }: Required<ListenerMaterial>,
  protocol = TUNNEL_ALPN,
) {
  const fixed = { minVersion: 'TLSv1.3', handshakeTimeoutMs: HANDSHAKE_MS, lends: true } as const;
  return { caPem, identity, alpn: [protocol], ...fixed };
}

/**
 * Why the certificate may not speak for `datacenter`. It must be that of a server or a gateway, not
 * of a client agent or a service.
 */
function findCertificateRefusal(
  owner: TunnelOwner,
  tls: TlsHandshake | undefined,
  datacenter: string,
) {
  const wanted = ROLES.map((role) => `${role}.${datacenter}.${owner.domain}`);
  const names = tls?.peer?.dnsNames ?? [];
  const isNamed = names.some((name) =>
    wanted.some((one) => one.toLowerCase() === name.toLowerCase()),
  );
  if (tls !== undefined && isNamed) return owner.trust.refusal(tls, datacenter);
  return `the certificate is for ${printable(names.join(', ')) || 'no name'}, not for ${wanted.join(' or ')}`;
}

interface OtherEnd extends Pick<Tunnel, 'endpoint' | 'from'> {
  /**
   * The datacenter that the other end has proved without a certificate of this federation, as an
   * untrusted site and its hub do. Its greeting must name that datacenter.
   */
  readonly proven?: string;
}

/** Exchanges the greetings on a secure connection. Resolves when both ends have admitted the tunnel. */
export function greet(owner: TunnelOwner, secure: ByteStream, other: OtherEnd) {
  return new Promise<Tunnel>((resolve, reject) => {
    const tunnel: Tunnel = new Tunnel(owner, secure, other, (error) =>
      error === undefined ? resolve(tunnel) : reject(error),
    );
  });
}

/** The digest of a certificate's key, as in the record of members, and the node that it names. */
export function holderOf(tls: TlsHandshake | undefined): {
  readonly key: string;
  readonly node: string;
} {
  const { der, fingerprint = '', dnsNames = [] } = tls?.peer ?? {};
  const [node = ''] = dnsNames.flatMap(
    (name) => /^(.+)\.server\./.exec(name.toLowerCase())?.[1] ?? [],
  );
  return {
    key: digestOf(der === undefined ? fingerprint : spkiIn(new X509Certificate(der))),
    node,
  };
}

export class Tunnel {
  readonly session: TunnelSession;
  /** The endpoint that this side has dialed; `undefined` if the other side has dialed. */
  readonly endpoint: GatewayEndpoint | undefined;
  /** The address of the other side. */
  readonly from: string;
  /** The key and the node of the other side's certificate. */
  readonly holder: ReturnType<typeof holderOf>;
  /** The greeting of this side. */
  readonly own: Greeting;
  readonly #owner: TunnelOwner;
  readonly #tls: TlsHandshake | undefined;
  readonly #proven: string | undefined;
  readonly #greeted: (error?: Error) => void;
  #timer: TimerId;
  /**
   * The greeting of the other end, until the local gateway or server has admitted or refused it.
   */
  #applicant: Greeting | undefined;
  /** The greeting of the other end, once the tunnel is admitted. */
  #peer: Greeting | undefined;
  #hasGreeted = false;
  #error: Error | undefined;

  constructor(
    owner: TunnelOwner,
    connection: ByteStream,
    { endpoint, from, proven }: OtherEnd,
    greeted: (error?: Error) => void,
  ) {
    const { clock } = owner;
    this.endpoint = endpoint;
    this.from = from;
    this.holder = holderOf(connection.tls);
    this.own = owner.greeting;
    this.#owner = owner;
    this.#tls = connection.tls;
    this.#proven = proven;
    this.#greeted = greeted;
    this.#timer = clock.setTimeout(() => this.close('no greeting in time'), HANDSHAKE_MS);
    this.session = new TunnelSession({
      connection,
      clock,
      side: endpoint === undefined ? 'acceptor' : 'dialer',
      awaitsGreeting: true,
      windows: owner.windows,
      ...(proven !== undefined && owner.limitsOf?.(proven)),
      listener: {
        message: (message) => this.#message(message),
        opened: (stream, visited, use) => {
          if (this.#peer?.id === visited.at(-1)) owner.opened(this, stream, visited, use);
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
    if (endpoint !== undefined)
      this.session.send({ type: 'hello', protocol: OWN_PROTOCOL, ...this.own });
  }

  get peer(): Greeting {
    if (this.#peer === undefined) throw new Error('the tunnel is not established');
    return this.#peer;
  }

  get isAdmitted(): boolean {
    return this.#peer !== undefined;
  }

  get datacenter(): string {
    return datacenterOf(this.peer.id);
  }

  /** Why the tunnel has closed; `undefined` while it is open. */
  get error(): Error | undefined {
    return this.#error;
  }

  /** Closes the tunnel, and ends its connections. */
  close(reason: string): void {
    if (this.isAdmitted) this.#owner.ending?.(this, reason);
    this.retire(reason);
  }

  /** Closes the tunnel, and lets its connections go on in another one to the same gateway. */
  retire(reason: string): void {
    this.session.close(new Error(reason));
  }

  /** Closes the tunnel if the certificate of its other end no longer counts. */
  checkCertificate(): void {
    const refusal = this.#findCertificateRefusal(this.datacenter);
    if (refusal !== undefined) this.close(refusal);
  }

  /** Accepts the greeting. From now on the tunnel carries streams and messages. */
  admit(): void {
    if (this.#applicant === undefined) return;
    [this.#peer, this.#applicant] = [this.#applicant, undefined];
    this.session.admit();
    const [own, offered] = [this.own.heartbeatMs, this.#peer.heartbeatMs];
    this.#owner.clock.clearTimeout(this.#timer);
    if (own !== undefined && offered !== undefined) this.#planRest(Math.min(own, offered));
    if (this.endpoint === undefined)
      this.session.send({ type: 'hello', protocol: OWN_PROTOCOL, ...this.own });
    this.#greeted();
    this.#owner.changed(this);
  }

  /** Closes the tunnel. A dialer that still waits for the answer to its greeting gets the reason. */
  refuse(objection: Objection): void {
    this.#applicant = undefined;
    const reason = typeof objection === 'string' ? objection : objection.reason;
    if (this.endpoint !== undefined || this.isAdmitted) {
      this.close(reason);
      return;
    }
    // The other end closes when it has read the refusal. Closing here could discard it.
    const sent = reason.slice(0, REASON_LENGTH_MAX);
    const isCopy = typeof objection !== 'string' && { isCopy: true, gap: objection.gap };
    this.session.send({ type: 'refused', reason: sent, ...isCopy });
    this.#greeted(new Error(sent));
  }

  #planRest(heartbeatMs: number): void {
    const { resting, clock } = this.#owner;
    const look = (): void =>
      resting?.mayRest(this) ? this.session.allowRest(heartbeatMs) : this.#planRest(heartbeatMs);
    if (resting === undefined) this.session.allowRest(heartbeatMs);
    else this.#timer = clock.setTimeout(look, resting.afterMs);
  }

  #findCertificateRefusal(datacenter: string): string | undefined {
    if (this.#proven === undefined)
      return findCertificateRefusal(this.#owner, this.#tls, datacenter);
    return this.#proven === datacenter ? undefined : `it has proved the name ${this.#proven}`;
  }

  #message(message: TunnelMessage): void {
    if (this.#peer !== undefined) this.#owner.message(this, message);
    else if (message.type === 'refused') {
      if (message.isCopy && this.endpoint !== undefined)
        this.#owner.refusedAsCopy?.(this, message.gap);
      const reason = `it refuses: ${printable(message.reason)}`;
      if (message.isCopy)
        this.session.close(new HostRefusedError(reason, message.gap ? 'image' : 'copy'));
      else this.close(reason);
    } else if (message.type !== 'hello' || this.#hasGreeted)
      this.close('the other side does not greet');
    else this.#greet(message);
  }

  #greet({ type: _, ...peer }: Greeting & { readonly type: 'hello' }): void {
    this.#hasGreeted = true;
    this.#applicant = peer;
    const owner = this.#owner;
    const datacenter = datacenterOf(peer.id);
    const dialed = this.endpoint?.datacenter ?? datacenter;
    const refusal =
      dialed === datacenter
        ? (this.#findCertificateRefusal(datacenter) ?? owner.objection?.(peer))
        : `the gateway there is one of ${datacenter}, not of ${dialed}`;
    if (refusal !== undefined) this.refuse(refusal);
    else if (owner.greeted === undefined) this.admit();
    else owner.greeted(this, peer);
  }
}
