/**
 * The data path of a built-in proxy. An inbound connection needs a certificate of the mesh and the
 * agent's permission, and goes on to the local service without TLS. `dialer.ts` opens the outbound
 * ones. A call that arrives in a shared connection is authorized and counted like any other.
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
import type { TunnelStream } from '../../wire/tunnel/stream.ts';
import { cutError, logCut } from '../../world/cuts.ts';
import { TlsError } from '../../world/errors.ts';
import { turnAway } from '../../world/join.ts';
import type { JoinCores, Joined, JoinListener } from '../../world/join-types.ts';
import type { Log } from '../../world/log/log.ts';
import { type LimitedWarnings, limitedWarnings } from '../../world/log/repeats.ts';
import type { ByteStream, TlsHandshake, World } from '../../world/world.ts';
import type { ProxyAgentClient, ProxyIdentity } from './agent-client.ts';
import { chooseCallerRoots } from './caller-roots.ts';
import { DialQueue } from './dial-queue.ts';
import type { UpstreamDialer } from './dialer.ts';
import { handshakesFor } from './handshakes.ts';
import { PageGuard } from './page-guard.ts';
import { peekHello } from './peek-hello.ts';
import type { ListenerSettings, UpstreamSettings } from './settings.ts';
import { SharedCall } from './shared/call.ts';
import type { SharedCaller, SharedCallers, Terms } from './shared/callers.ts';
import { type PeerCall, PeerShares } from './shared/peer-shares.ts';

/** Fixed texts, since anybody can present a certificate. Such a caller is counted without a name. */
const CERTIFICATE_REFUSALS: Partial<Record<TlsError['failure'], string>> = {
  expired: 'the certificate of the caller has expired or is not yet valid',
  untrusted: 'the certificate of the caller is signed by an unknown authority',
};

/** The most open calls of one proxy. Further ones are reset at once. */
const CONNECTIONS_MAX = 20_000;
const PEER_GONE = 'the site or peer of its caller may no longer call this service';
const MIN_VERSION = 'TLSv1.2';

export interface ConnectionsOptions {
  readonly world: Pick<World, 'network' | 'clock'>;
  readonly log: Log;
  readonly agent: Pick<ProxyAgentClient, 'authorize'>;
  readonly dialer: Pick<UpstreamDialer, 'dial'>;
  readonly callers: SharedCallers;
  readonly traffic: TrafficCounts;
  readonly cores: JoinCores;
  /** Called when the local service has not accepted a call that was allowed. */
  readonly missedService?: () => void;
}

/** One call that is ready to be joined. */
interface Pair {
  /** The stream of the client, and that to the service. */
  readonly near: ByteStream;
  readonly far: ByteStream;
  /** The handshake of the caller, if the call is inbound. */
  readonly tls?: TlsHandshake | undefined;
  /** The peer or site from which an inbound call comes; '' for this mesh. */
  readonly peer?: string;
  /** Called if this process is overloaded, and the call is among its heavy ones. */
  readonly overloaded?: () => void;
  readonly guard?: PageGuard | undefined;
}

/** The agent has answered that the caller may not call. */
class Denial extends Error {}

export class ProxyConnections {
  readonly #options: ConnectionsOptions;
  readonly #warn: LimitedWarnings;
  /** Handshakes limit how fast other calls reach the agent and the service. Shared ones wait here. */
  readonly #arrivals: DialQueue;
  readonly #shares: PeerShares;
  /** The denial that a shared connection has got. It also answers the calls that were waiting then. */
  readonly #denials = new WeakMap<SharedCaller, Denial>();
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
    this.#arrivals = new DialQueue(options.world.clock);
    this.#shares = new PeerShares(options.world.clock);
  }

  /** Connects an accepted stream with its destination. Failures are logged. */
  accept(stream: ByteStream, acceptance: Acceptance): Promise<void> {
    const { identity, listener } = acceptance;
    return this.#serve(stream, acceptance, () =>
      listener.kind === 'inbound'
        ? this.#inbound(stream, { ...acceptance, listener })
        : this.#outbound(stream, identity, listener),
    );
  }

  /**
   * `connect` resolves with `undefined` if the stream turns out to be no call for this service. `ended` is
   * called once, when the call is over or has failed.
   */
  async #serve(
    stream: ByteStream,
    { service, identity, listener }: Acceptance,
    connect: () => Promise<Pair | undefined>,
    ended?: () => void,
  ): Promise<void> {
    if (this.#open.size + this.#opening >= CONNECTIONS_MAX) {
      this.#warn('connection refused: too many', '', { limit: CONNECTIONS_MAX });
      turnAway(stream);
      ended?.();
      return;
    }
    const era = this.#era;
    let isJoined = false;
    this.#opening += 1;
    try {
      const pair = await connect();
      if (pair === undefined) return;
      isJoined = era === this.#era;
      if (isJoined) this.#join(pair, listener, identity, ended);
      else for (const one of [pair.near, pair.far]) turnAway(one);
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
      if (listener.kind === 'upstream') this.#reportUnreached(listener, identity, error);
      else
        this.#warn('refused a connection', `${service} ${textOf(error)}`, {
          reason: textOf(error),
        });
    } finally {
      this.#opening -= 1;
      if (!isJoined) ended?.();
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

  #reportUnreached(upstream: UpstreamSettings, identity: ProxyIdentity, error: unknown): void {
    const [{ name, nearest }, reason] = [upstream, textOf(error)];
    const datacenter = upstream.datacenter || (nearest ? '' : identity.datacenter);
    countRefusal(this.#options.traffic.of('caller', name, datacenter), reason);
    this.#warn(`cannot connect to ${name}`, `${name} ${reason}`, { reason });
  }

  #join(
    { near, far, tls, peer, overloaded, guard }: Pair,
    settings: ListenerSettings,
    identity: ProxyIdentity,
    ended?: () => void,
  ) {
    // A shared call counts only once it is taken: it may yet fail, or go to another datacenter.
    let tally: Pick<Tally, 'BytesSent' | 'BytesReceived' | 'Open'> = {
      BytesSent: 0,
      BytesReceived: 0,
      Open: 0,
    };
    const count = (counted: Tally): void => {
      countConnection(counted);
      counted.BytesSent += tally.BytesSent;
      tally = counted;
    };
    if (settings.kind === 'inbound') count(this.#tally('service', tls, identity));
    else if (!(far instanceof SharedCall)) count(this.#tally('caller', far.tls, identity));
    else {
      far.settled = (error) => {
        if (error === undefined) count(this.#tally('caller', far.tls, identity));
        else this.#reportUnreached(settings, identity, error);
      };
    }
    const listener: JoinListener = {
      overloaded: () => overloaded?.(),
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
        ended?.();
      },
    };
    const { world, cores } = this.#options;
    const joined: Joined =
      guard?.join(far, listener, cores) ?? world.network.join(near, far, listener, cores);
    this.#open.add(joined);
    const domain = identity.peers?.find(({ PeerName }) => PeerName === peer)?.TrustDomain;
    if (domain === undefined) return;
    this.#fromPeers.set(joined, domain);
    // The peer may have gone during the handshake.
    if (this.#peerDomains?.has(domain) === false) joined.destroy(cutError(PEER_GONE));
  }

  /**
   * The traffic counts for the service at the other end, which the certificate of its proxy names.
   */
  #tally(
    seenBy: 'caller' | 'service',
    tls: TlsHandshake | undefined,
    { peers }: ProxyIdentity,
  ): Tally {
    const uri = tls?.peer?.uris?.[0] ?? '';
    const other = readIdentity(uri);
    // A peer's datacenter may have the name of one of this federation.
    const peer = peers?.find(({ TrustDomain }) => uri.startsWith(`spiffe://${TrustDomain}/`));
    const place = peer ? `${PEER_PLACE}${peer.PeerName}` : (other?.datacenter ?? '');
    return this.#options.traffic.of(seenBy, other?.name ?? '', place);
  }

  async #inbound(stream: ByteStream, terms: Terms): Promise<Pair | undefined> {
    const { callers, cores, world } = this.#options;
    const { identity, listener } = terms;
    const { serviceSocket, handshakeTimeoutMs } = listener;
    const era = this.#era;
    const { serverName, alpn } = await peekHello(world.clock, stream, handshakeTimeoutMs);
    const shared = await callers.protocolFor(stream, alpn, terms);
    const handshakes = handshakesFor(world.network, shared ? undefined : cores, serviceSocket);
    const near = await handshakes.tlsServer(stream, {
      caPem: chooseCallerRoots(identity, serverName),
      identity: identity.leaf,
      clientCertificate: 'require',
      minVersion: MIN_VERSION,
      handshakeTimeoutMs,
      closeNotify: 'required',
      ...(shared && { alpn: [shared] }),
    });
    const { tls } = near;
    return this.#orRefuse(near, tls, identity, async () => {
      const uri = tls?.peer?.uris?.[0];
      if (uri === undefined) throw new Error('the client certificate has no URI');
      const peer = callingPeer(identity, uri, tls?.peer?.rootFingerprint ?? '');
      if (shared === undefined) {
        await this.#authorize({ ...terms, tls, peer });
        return { near, far: await this.#connectService(terms), tls, peer };
      }
      if (era !== this.#era) turnAway(near);
      else {
        callers.adopt(near, { ...terms, peer }, (call, caller) => this.#takeShared(call, caller));
      }
      return undefined;
    });
  }

  #takeShared(near: TunnelStream, caller: SharedCaller): void {
    const { connection, peer } = caller;
    const share = peer === '' ? undefined : this.#shares.admit(peer);
    if (peer === '' || share !== undefined) {
      void this.#serve(near, caller, () => this.#inboundShared(near, caller, share), share?.end);
      return;
    }
    connection.noteOverload();
    connection.decline(near);
  }

  #inboundShared(near: TunnelStream, caller: SharedCaller, share: PeerCall | undefined) {
    const { connection, identity, tls, peer } = caller;
    const connect = async (): Promise<Pair | undefined> => {
      // One write can open thousands of calls, so the agent is asked only about those that may succeed.
      if (near.isClosed) return undefined;
      if (!(await this.#options.callers.admits(caller))) return void connection.decline(near);
      const denial = this.#denials.get(caller);
      if (denial !== undefined) throw denial;
      await this.#authorize(caller).catch((error: unknown) => {
        if (error instanceof Denial) this.#denials.set(caller, error);
        // A caller that is not allowed must not keep a connection.
        connection.retire('a call was refused');
        throw error;
      });
      // The caller has given up, as after an outage that has delayed the opening.
      if (near.isClosed) return undefined;
      const far = await this.#connectService(caller);
      connection.take(near);
      return { near, far, tls, peer, overloaded: () => connection.noteOverload() };
    };
    const arrive = () => this.#arrivals.run(connect);
    return this.#orRefuse(near, tls, identity, () => share?.queue.run(arrive) ?? arrive());
  }

  /** Resets and counts an inbound call that cannot be connected. */
  async #orRefuse(
    near: ByteStream,
    tls: TlsHandshake | undefined,
    identity: ProxyIdentity,
    connect: () => Promise<Pair | undefined>,
  ): Promise<Pair | undefined> {
    try {
      return await connect();
    } catch (error) {
      const tally = this.#tally('service', tls, identity);
      countRefusal(tally, textOf(error).replace(/^\S+ is denied/, DENIED_MARK));
      turnAway(near);
      throw error;
    }
  }

  async #authorize({ service, tls, peer }: Pick<SharedCaller, 'service' | 'tls' | 'peer'>) {
    const { uris: [uri = ''] = [], serialNumber = '' } = tls?.peer ?? {};
    const decision = await this.#options.agent.authorize(
      service,
      uri,
      colonHex(serialNumber),
      peer,
    );
    if (!decision.Authorized) throw new Denial(`${uri} is denied: ${decision.Reason}`);
  }

  #connectService({ listener }: Terms): Promise<ByteStream> {
    const { network } = this.#options.world;
    const { service, serviceSocket, connectTimeoutMs: timeoutMs } = listener;
    const far = serviceSocket
      ? network.connectUnix(serviceSocket)
      : network.connectTcp({ host: service.host, port: service.port, timeoutMs, use: 'join-tls' });
    far.catch(() => this.#options.missedService?.());
    return far;
  }

  async #outbound(
    near: ByteStream,
    identity: ProxyIdentity,
    upstream: UpstreamSettings,
  ): Promise<Pair> {
    const guard = upstream.pages && new PageGuard(this.#options.world, near, upstream.pages);
    try {
      const far = await this.#options.dialer.dial(upstream, identity);
      if (!(far instanceof SharedCall)) return { near, far, guard };
      return { near, far, guard, overloaded: () => far.noteOverload() };
    } catch (error) {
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
