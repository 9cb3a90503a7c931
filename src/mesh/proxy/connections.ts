/**
 * The data path of a built-in proxy. An inbound connection needs a certificate of the mesh and an
 * intention, and goes on to the local service without TLS. `dialer.ts` opens the outbound ones, and
 * `open-calls.ts` judges all of them. A call that arrives in a shared connection is like any other.
 */

import { textOf } from '../../base/errors/text.ts';
import {
  countConnection,
  countLimit,
  countRefusal,
  type Tally,
  type TrafficCounts,
} from '../../federation/gateway/traffic.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import { DENIED_MARK, PEER_PLACE } from '../../model/catalog/traffic.ts';
import { fingerprintsOf } from '../../wire/tls/configurator.ts';
import type { TunnelStream } from '../../wire/tunnel/stream.ts';
import { logCut } from '../../world/cuts.ts';
import { TlsError } from '../../world/errors.ts';
import { turnAway } from '../../world/join.ts';
import type { JoinCores, Joined, JoinListener } from '../../world/join-types.ts';
import type { Log } from '../../world/log/log.ts';
import { type LimitedWarnings, limitedWarnings } from '../../world/log/repeats.ts';
import type { ByteStream, TlsHandshake, World } from '../../world/world.ts';
import type { ProxyIdentity } from './agent-client.ts';
import { chooseCallerRoots } from './caller-roots.ts';
import { DialQueue } from './dial-queue.ts';
import type { UpstreamDialer } from './dialer.ts';
import { handshakesFor } from './handshakes.ts';
import { Denial, type OpenCalls, type Owner } from './open-calls.ts';
import { calledParty, inboundOwner } from './owners.ts';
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
const MIN_VERSION = 'TLSv1.2';

export interface ConnectionsOptions {
  readonly world: Pick<World, 'network' | 'clock'>;
  readonly log: Log;
  readonly calls: OpenCalls;
  readonly dialer: Pick<UpstreamDialer, 'dial'>;
  readonly callers: SharedCallers;
  readonly traffic: TrafficCounts;
  readonly cores: JoinCores;
  readonly windows: { readonly limitBytes: number };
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
  readonly owner: Owner;
  /** Called if this process is overloaded, and the call is among its heavy ones. */
  readonly overloaded?: () => void;
  readonly guard?: PageGuard | undefined;
}

export class ProxyConnections {
  readonly #options: ConnectionsOptions;
  readonly #warn: LimitedWarnings;
  /** Handshakes limit how fast other calls reach the agent and the service. Shared ones wait here. */
  readonly #arrivals: DialQueue;
  readonly #shares: PeerShares;
  /** The denial that a shared connection has got. It also answers the calls that were waiting then. */
  readonly #denials = new WeakMap<SharedCaller, Denial>();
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
    this.#shares = new PeerShares(options.world.clock, options.windows.limitBytes);
  }

  /** Connects an accepted stream with its destination. Failures are logged. */
  accept(stream: ByteStream, acceptance: Acceptance): Promise<void> {
    const { listener } = acceptance;
    return this.#serve(stream, acceptance, () =>
      listener.kind === 'inbound'
        ? this.#inbound(stream, { ...acceptance, listener })
        : this.#outbound(stream, { ...acceptance, listener }),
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
    const { calls } = this.#options;
    if (calls.size + this.#opening >= CONNECTIONS_MAX) {
      this.#warn('connection refused: too many', '', { limit: CONNECTIONS_MAX });
      countLimit(this.#options.traffic.of('service', '', ''), `${CONNECTIONS_MAX} open calls`);
      turnAway(stream);
      ended?.();
      return;
    }
    const [era, { version }] = [this.#era, calls];
    let isJoined = false;
    this.#opening += 1;
    try {
      const pair = await connect();
      if (pair === undefined) return;
      isJoined = era === this.#era;
      if (isJoined) this.#join(pair, { listener, identity, version }, ended);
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

  /** Resets all connections. */
  destroy(): void {
    this.#era += 1;
    const count = this.#options.calls.size + this.#opening;
    if (count > 0)
      this.#options.log.info('ended its connections', { count, reason: 'the sidecar stops' });
    this.#options.calls.destroy();
  }

  #reportUnreached(upstream: UpstreamSettings, identity: ProxyIdentity, error: unknown): void {
    const [{ name, nearest }, reason] = [upstream, textOf(error)];
    const datacenter = upstream.datacenter || (nearest ? '' : identity.datacenter);
    countRefusal(this.#options.traffic.of('caller', name, datacenter), reason);
    this.#warn(`cannot connect to ${name}`, `${name} ${reason}`, { reason });
  }

  #join(
    { near, far, tls, owner, overloaded, guard }: Pair,
    { listener: settings, identity, version }: Omit<Acceptance, 'service'> & { version: number },
    ended?: () => void,
  ) {
    const { world, cores, calls } = this.#options;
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
        if (error !== undefined) return this.#reportUnreached(settings, identity, error);
        count(this.#tally('caller', far.tls, identity));
        const called = calledParty(far.tls, identity);
        if (calls.has(joined)) calls.add(joined, { called, ...owner }, version);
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
        calls.delete(joined, error);
        ended?.();
      },
    };
    const joined: Joined =
      guard?.join(far, listener, cores) ?? world.network.join(near, far, listener, cores);
    calls.add(joined, owner, version);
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
    stream.probeSooner?.();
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
        const owner = inboundOwner({ ...terms, tls, peer });
        await this.#options.calls.admit(owner);
        return { near, far: await this.#connectService(terms), tls, owner };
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
    const { connection, identity, tls } = caller;
    const owner = inboundOwner(caller);
    const connect = async (): Promise<Pair | undefined> => {
      // One write can open thousands of calls, so the agent is asked only about those that may succeed.
      if (near.isClosed) return undefined;
      if (!(await this.#options.callers.admits(caller))) return void connection.decline(near);
      const denial = this.#denials.get(caller);
      if (denial !== undefined) throw denial;
      await this.#options.calls.admit(owner).catch((error: unknown) => {
        if (error instanceof Denial) this.#denials.set(caller, error);
        // A caller that is not allowed must not keep a connection.
        connection.retire('a call was refused');
        throw error;
      });
      // The caller has given up, as after an outage that has delayed the opening.
      if (near.isClosed) return undefined;
      const far = await this.#connectService(caller);
      connection.take(near);
      return { near, far, tls, owner, overloaded: () => connection.noteOverload() };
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
    { service, identity, listener }: Acceptance & { readonly listener: UpstreamSettings },
  ): Promise<Pair> {
    const { calls, dialer, world } = this.#options;
    const guard = listener.pages && new PageGuard(world, near, listener.pages);
    const owner = { service, own: identity.own };
    try {
      await calls.admit(owner);
      const far = await dialer.dial(listener, identity);
      if (far instanceof SharedCall) {
        return { near, far, guard, owner, overloaded: () => far.noteOverload() };
      }
      return { near, far, guard, owner: { called: calledParty(far.tls, identity), ...owner } };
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
