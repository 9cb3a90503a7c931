/**
 * The data path of a built-in proxy. An inbound connection needs a certificate of the mesh and the
 * agent's permission, and goes on to the local service without TLS. `dialer.ts` opens the outbound
 * ones.
 */

import { textOf } from '../../base/errors/text.ts';
import {
  countConnection,
  countRefusal,
  type Tally,
  type TrafficCounts,
} from '../../federation/gateway/traffic.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import { DENIED_MARK, PEER_PLACE } from '../../model/catalog/traffic.ts';
import type { PeerRoots } from '../../model/peering/peering.ts';
import { fingerprintsOf } from '../../wire/tls/configurator.ts';
import { cutError, logCut } from '../../world/cuts.ts';
import { TlsError } from '../../world/errors.ts';
import { turnAway } from '../../world/join.ts';
import type { JoinCores, Joined, JoinListener } from '../../world/join-types.ts';
import type { Log } from '../../world/log/log.ts';
import { type LimitedWarnings, limitedWarnings } from '../../world/log/repeats.ts';
import type { ByteStream, World } from '../../world/world.ts';
import type { ProxyAgentClient, ProxyIdentity } from './agent-client.ts';
import type { UpstreamDialer } from './dialer.ts';
import { handshakesFor } from './handshakes.ts';
import type { InboundSettings, ListenerSettings, UpstreamSettings } from './settings.ts';

/** Fixed texts, since anybody can present a certificate. Such a caller is counted without a name. */
const CERTIFICATE_REFUSALS: Partial<Record<TlsError['failure'], string>> = {
  expired: 'the certificate of the caller has expired or is not yet valid',
  untrusted: 'the certificate of the caller is signed by an unknown authority',
};

/** The most open connections of one proxy. Further ones are reset at once. */
const CONNECTIONS_MAX = 20_000;
const PEER_GONE = 'the site or peer of its caller may no longer call this service';
const MIN_VERSION = 'TLSv1.2';

export interface ConnectionsOptions {
  readonly world: Pick<World, 'network' | 'clock'>;
  readonly log: Log;
  readonly agent: Pick<ProxyAgentClient, 'authorize'>;
  readonly dialer: Pick<UpstreamDialer, 'dial'>;
  readonly traffic: TrafficCounts;
  readonly cores: JoinCores;
  /** Called when the local service has not accepted a call that was allowed. */
  readonly missedService?: () => void;
}

/** The two streams of one proxied connection: that of the client, and that to the service. */
type Pair = readonly [near: ByteStream, far: ByteStream];

export class ProxyConnections {
  readonly #options: ConnectionsOptions;
  readonly #warn: LimitedWarnings;
  readonly #open = new Set<Joined>();
  /** The trust domain of each open connection that a service of a peer or a site has made. */
  readonly #fromPeers = new Map<Joined, string>();
  /** The peers that may call, once that is known. */
  #peerDomains: ReadonlySet<string> | undefined;
  #opening = 0;
  /**
   * Counts the calls of `destroy`. A connection that was still opening during such a call is
   * dropped.
   */
  #era = 0;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.#warn = limitedWarnings(options.log, options.world.clock);
  }

  /** Connects an accepted stream with its destination. Failures are logged. */
  async accept(stream: ByteStream, { service, identity, listener }: Acceptance): Promise<void> {
    if (this.#open.size + this.#opening >= CONNECTIONS_MAX) {
      this.#warn('connection refused: too many', '', { limit: CONNECTIONS_MAX });
      turnAway(stream);
      return;
    }
    const era = this.#era;
    this.#opening += 1;
    try {
      const pair =
        listener.kind === 'inbound'
          ? await this.#inbound(stream, service, identity, listener)
          : await this.#outbound(stream, identity, listener);
      if (era === this.#era) this.#join(pair, listener, identity);
      else for (const one of pair) turnAway(one);
    } catch (error) {
      // A client that closes before the handshake is not logged, because TCP health checks do that
      // at intervals.
      if (error instanceof TlsError && error.failure === 'closed' && listener.kind === 'inbound') {
        this.#options.log.debug('a client disconnected before it sent a certificate');
        return;
      }
      // In TLS 1.3 the caller's handshake has succeeded by then, so only this end can count the call.
      const doubt = error instanceof TlsError && CERTIFICATE_REFUSALS[error.failure];
      if (doubt && listener.kind === 'inbound') {
        countRefusal(this.#options.traffic.of('service', '', ''), doubt);
      }
      const subject = listener.kind === 'inbound' ? service : listener.name;
      const text =
        listener.kind === 'inbound' ? 'refused a connection' : `cannot connect to ${subject}`;
      this.#warn(text, `${subject} ${textOf(error)}`, { reason: textOf(error) });
    } finally {
      this.#opening -= 1;
    }
  }

  /**
   * Resets the connections of all other peers. A removed site could otherwise keep a connection that it
   * has opened at the public gateway, past its link.
   */
  keepPeers(peers: readonly PeerRoots[]): void {
    const domains = new Set(peers.map(({ TrustDomain }) => TrustDomain));
    this.#peerDomains = domains;
    for (const [one, domain] of [...this.#fromPeers])
      if (!domains.has(domain)) one.destroy(cutError(PEER_GONE));
  }

  /** Resets all connections. */
  destroy(): void {
    this.#era += 1;
    const count = this.#open.size + this.#opening;
    if (count > 0)
      this.#options.log.info('ended its connections', { count, reason: 'the sidecar stops' });
    for (const one of [...this.#open]) one.destroy();
  }

  #join([near, far]: Pair, { kind }: ListenerSettings, identity: ProxyIdentity): void {
    const tally =
      kind === 'inbound'
        ? this.#tally('service', near, identity)
        : this.#tally('caller', far, identity);
    countConnection(tally);
    const listener: JoinListener = {
      forward: (bytes) => {
        tally.BytesSent += bytes;
      },
      backward: (bytes) => {
        tally.BytesReceived += bytes;
      },
      closed: (error) => {
        logCut(this.#warn, error);
        tally.Open -= 1;
        this.#open.delete(joined);
        this.#fromPeers.delete(joined);
      },
    };
    const { world, cores } = this.#options;
    const joined: Joined = world.network.join(near, far, listener, cores);
    this.#open.add(joined);
    const { uris: [uri = ''] = [], rootFingerprint = '' } = near.tls?.peer ?? {};
    const peer = kind === 'inbound' ? callingPeer(identity, uri, rootFingerprint) : '';
    const domain = identity.peers?.find(({ PeerName }) => PeerName === peer)?.TrustDomain;
    if (domain === undefined) return;
    this.#fromPeers.set(joined, domain);
    // The peer may have gone during the handshake.
    if (this.#peerDomains?.has(domain) === false) joined.destroy(cutError(PEER_GONE));
  }

  /**
   * The traffic counts for the service at the other end, which the certificate of its proxy names.
   */
  #tally(seenBy: 'caller' | 'service', { tls }: ByteStream, { peers }: ProxyIdentity): Tally {
    const uri = tls?.peer?.uris?.[0] ?? '';
    const other = readIdentity(uri);
    // A peer's datacenter may have the name of one of this federation.
    const peer = peers?.find(({ TrustDomain }) => uri.startsWith(`spiffe://${TrustDomain}/`));
    const place = peer ? `${PEER_PLACE}${peer.PeerName}` : (other?.datacenter ?? '');
    return this.#options.traffic.of(seenBy, other?.name ?? '', place);
  }

  async #inbound(
    stream: ByteStream,
    service: string,
    identity: ProxyIdentity,
    { service: to, serviceSocket, connectTimeoutMs, handshakeTimeoutMs }: InboundSettings,
  ): Promise<Pair> {
    const { agent, cores, world } = this.#options;
    const { leaf, rootsPem, peers = [] } = identity;
    const near = await handshakesFor(world.network, cores, serviceSocket).tlsServer(stream, {
      caPem:
        peers.length === 0 ? rootsPem : [...rootsPem, ...peers.flatMap(({ RootPEMs }) => RootPEMs)],
      identity: leaf,
      clientCertificate: 'require',
      minVersion: MIN_VERSION,
      handshakeTimeoutMs,
      closeNotify: 'required',
    });
    try {
      const uri = near.tls?.peer?.uris?.[0];
      if (uri === undefined) throw new Error('the client certificate has no URI');
      const serial = colonHex(near.tls?.peer?.serialNumber ?? '');
      const peer = callingPeer(identity, uri, near.tls?.peer?.rootFingerprint ?? '');
      const { Authorized: allowed, Reason: reason } = await agent.authorize(
        service,
        uri,
        serial,
        peer,
      );
      if (!allowed) throw new Error(`${uri} is denied: ${reason}`);
      const far = serviceSocket
        ? world.network.connectUnix(serviceSocket)
        : world.network.connectTcp({ ...to, timeoutMs: connectTimeoutMs, use: 'join-tls' });
      far.catch(() => this.#options.missedService?.());
      return [near, await far];
    } catch (error) {
      const tally = this.#tally('service', near, identity);
      countRefusal(tally, textOf(error).replace(/^\S+ is denied/, DENIED_MARK));
      turnAway(near);
      throw error;
    }
  }

  async #outbound(
    near: ByteStream,
    identity: ProxyIdentity,
    upstream: UpstreamSettings,
  ): Promise<Pair> {
    try {
      return [near, await this.#options.dialer.dial(upstream, identity)];
    } catch (error) {
      const datacenter = upstream.datacenter || (upstream.nearest ? '' : identity.datacenter);
      countRefusal(this.#options.traffic.of('caller', upstream.name, datacenter), textOf(error));
      turnAway(near);
      throw error;
    }
  }
}

/** An accepted stream's listener, and the identity of the proxy at that moment. */
export interface Acceptance {
  /** The service that the proxy stands for. */
  readonly service: string;
  readonly identity: ProxyIdentity;
  readonly listener: ListenerSettings;
}

/**
 * The cluster peer from which a caller comes; '' for a service of this mesh. Throws if a root has
 * signed for another trust domain than its own.
 */
function callingPeer({ rootsPem, peers = [] }: ProxyIdentity, uri: string, root: string): string {
  if (peers.length === 0) return '';
  const isAmong = (pems: readonly string[]) =>
    pems.some((pem) => fingerprintsOf(pem).includes(root));
  const peer = peers.find(({ TrustDomain }) => uri.startsWith(`spiffe://${TrustDomain}/`));
  if (isAmong(rootsPem)) return '';
  if (peer !== undefined && isAmong(peer.RootPEMs)) return peer.PeerName;
  throw new Error(`${uri} is not signed by the roots of its trust domain`);
}

/** `0a:1b`, as Consul writes serial numbers. */
function colonHex(hex: string): string {
  return hex.toLowerCase().match(/../g)?.join(':') ?? '';
}
