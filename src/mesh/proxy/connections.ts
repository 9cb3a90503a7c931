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
  findReachedLimit,
  type Tally,
  type TrafficCounts,
} from '../../federation/gateway/traffic.ts';
import { readIdentity } from '../../model/ca/identity.ts';
import {
  ANY_PERSON,
  type CallerId,
  PEER_PLACE,
  UNKNOWN_CALLER,
} from '../../model/calls/callers.ts';
import { identifyCaller } from '../../model/calls/proofs.ts';
import type { CallRecorder } from '../../model/calls/recorder.ts';
import { DENIED_MARK, LIMIT_MARK } from '../../model/catalog/traffic.ts';
import { TIMES_ALPN } from '../../wire/calls/times.ts';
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
import { CallTimes } from './call-times.ts';
import { chooseCallerRoots, findPeerOf } from './caller-roots.ts';
import { DialQueue } from './dial-queue.ts';
import type { UpstreamDialer } from './dialer.ts';
import type { DialedCall } from './front/names.ts';
import { handshakesFor } from './handshakes.ts';
import { Denial, type OpenCalls, type Owner } from './open-calls.ts';
import { calledParty, inboundOwner } from './owners.ts';
import { PageGuard } from './page-guard.ts';
import { peekHello } from './peek-hello.ts';
import type { ServiceEnd } from './service-end.ts';
import { type ListenerSettings, type UpstreamSettings, withSlack } from './settings.ts';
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
  readonly serviceEnd: Pick<ServiceEnd, 'connect'>;
  readonly traffic: TrafficCounts;
  /** `undefined` while the sidecar takes no calls. */
  readonly recorder: () => CallRecorder | undefined;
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
  readonly #times: CallTimes;
  #opening = 0;
  /**
   * Counts the calls of `destroy`. A connection that was still opening during such a call is
   * dropped.
   */
  #era = 0;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.#warn = limitedWarnings(options.log, options.world.clock);
    this.#times = new CallTimes(options.world.clock);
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
    const limit = findReachedLimit(
      stream,
      calls.size + this.#opening,
      CONNECTIONS_MAX,
      'open calls',
    );
    if (limit !== undefined) {
      this.#warn('connection refused: too many', '', { limit });
      countLimit(this.#options.traffic.of('service', '', ''), limit);
      if (listener.kind === 'inbound')
        this.#options.recorder()?.refuse(UNKNOWN_CALLER, `at the limit of ${limit}`);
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
        this.#options.recorder()?.refuse(UNKNOWN_CALLER, doubt);
      }
      if (listener.kind === 'upstream') this.reportUnreached(listener, identity, error);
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
   * Dials a call before its caller's stream is ready for it. For a `tunnel`, the first call of a shared
   * connection waits until the other sidecar has taken it. Later ones are expected to be taken too.
   */
  async dial(
    acceptance: Acceptance & { readonly listener: UpstreamSettings },
    use: 'tunnel' | 'request',
  ): Promise<DialedCall> {
    const { calls, dialer, world } = this.#options;
    const { service, identity, listener } = acceptance;
    if (calls.size >= CONNECTIONS_MAX)
      throw new Error(`${LIMIT_MARK}${CONNECTIONS_MAX} open calls`);
    const [era, { version }] = [this.#era, calls];
    const owner = { service, own: identity.own };
    await calls.admit(owner);
    const far = await dialer.dial(listener, identity);
    if (far instanceof SharedCall && use === 'tunnel') await far.confirm();
    const join: DialedCall['join'] = (near, pages) => {
      if (era !== this.#era) for (const one of [near, far]) turnAway(one);
      else {
        const guard = pages && new PageGuard(world, near, pages);
        this.#join(outboundPair({ near, far, guard, owner }, identity), {
          listener,
          identity,
          version,
        });
      }
    };
    return { join, abandon: () => turnAway(far) };
  }

  /** Resets all connections. */
  destroy(): void {
    this.#era += 1;
    const count = this.#options.calls.size + this.#opening;
    if (count > 0)
      this.#options.log.info('ended its connections', { count, reason: 'the sidecar stops' });
    this.#options.calls.destroy();
  }

  reportUnreached(
    upstream: UpstreamSettings,
    identity: Pick<ProxyIdentity, 'datacenter'>,
    error: unknown,
  ): void {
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
    else if (!(far instanceof SharedCall) || far.isTaken)
      count(this.#tally('caller', far.tls, identity));
    else {
      far.settled = (error) => {
        if (error !== undefined) return this.reportUnreached(settings, identity, error);
        count(this.#tally('caller', far.tls, identity));
        const called = calledParty(far.tls, identity);
        if (calls.has(joined)) calls.add(joined, { called, ...owner }, version);
      };
    }
    const recorded =
      owner.caller &&
      this.#options.recorder()?.begin({
        Caller: identifyCaller(owner.caller),
        Service: owner.service,
        Site: '',
        Address: settings.kind === 'inbound' && settings.serviceSocket ? '' : far.local.address,
      });
    /** When the service has last got bytes that it has not answered. */
    let askedAtMs: number | undefined;
    const listener: JoinListener = {
      overloaded: () => overloaded?.(),
      forward: (bytes) => {
        tally.BytesSent += bytes;
        recorded?.countSent(bytes);
        if (owner.caller) askedAtMs = world.clock.monotonic();
      },
      backward: (bytes) => {
        tally.BytesReceived += bytes;
        recorded?.countReceived(bytes);
        if (askedAtMs !== undefined) this.#times.noteAnswer(askedAtMs);
        askedAtMs = undefined;
      },
      closed: (error) => {
        logCut(this.#warn, error);
        tally.Open -= 1;
        recorded?.end(error);
        calls.delete(joined, error, recorded);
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
    const peer = findPeerOf(peers ?? [], uri);
    const place = peer ? `${PEER_PLACE}${peer.PeerName}` : (other?.datacenter ?? '');
    // Metrics do not name people: only the records of calls do.
    return this.#options.traffic.of(
      seenBy,
      other?.person ? ANY_PERSON : (other?.name ?? ''),
      place,
    );
  }

  async #inbound(stream: ByteStream, terms: Terms): Promise<Pair | undefined> {
    const { callers, cores, world } = this.#options;
    const { identity, listener } = terms;
    const { serviceSocket, handshakeTimeoutMs } = listener;
    const era = this.#era;
    stream.probeSooner?.();
    const { serverName, alpn } = await peekHello(world.clock, stream, handshakeTimeoutMs);
    const shared = alpn.includes(TIMES_ALPN)
      ? TIMES_ALPN
      : await callers.protocolFor(stream, alpn, terms);
    const handshakes = handshakesFor(world.network, shared ? undefined : cores, serviceSocket);
    const near = await handshakes.tlsServer(stream, {
      caPem: chooseCallerRoots(identity, serverName),
      identity: identity.leaf,
      clientCertificate: 'require',
      minVersion: MIN_VERSION,
      handshakeTimeoutMs: shared ? withSlack(handshakeTimeoutMs) : handshakeTimeoutMs,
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
        const arrivedAtMs = world.clock.monotonic();
        await this.#options.calls.admit(owner);
        return { near, far: await this.#connectService(terms, owner, arrivedAtMs), tls, owner };
      }
      if (era !== this.#era) turnAway(near);
      else if (shared === TIMES_ALPN)
        await this.#tellTimes(near, inboundOwner({ ...terms, tls, peer }));
      else {
        callers.adopt(near, { ...terms, peer }, (call, caller) => this.#takeShared(call, caller));
      }
      return undefined;
    });
  }

  async #tellTimes(near: ByteStream, owner: Owner): Promise<void> {
    await this.#options.calls.admit(owner).then(
      () => this.#times.answerProbes(near, identifyCaller(owner.caller).Place),
      // The test call that follows is refused too, and is counted.
      () => turnAway(near),
    );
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
    const arrivedAtMs = this.#options.world.clock.monotonic();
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
      const far = await this.#connectService(caller, owner, arrivedAtMs);
      this.#times.noteLine(identifyCaller(owner.caller).Place, connection.roundTripMs);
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
      const reason = textOf(error).replace(/^\S+ is denied/, DENIED_MARK);
      countRefusal(tally, reason);
      this.#options.recorder()?.refuse(identifyRefused(tls, identity), reason);
      turnAway(near);
      throw error;
    }
  }

  #connectService(terms: Terms, { caller }: Owner, arrivedAtMs: number): Promise<ByteStream> {
    const far = this.#options.serviceEnd.connect(terms, identifyCaller(caller));
    far.then(
      () => this.#times.noteOpening(arrivedAtMs),
      () => this.#options.missedService?.(),
    );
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
      return outboundPair({ near, far, guard, owner }, identity);
    } catch (error) {
      turnAway(near);
      throw error;
    }
  }
}

/** The called sidecar is known once it has taken the call. */
function outboundPair({ near, far, guard, owner }: Pair, identity: ProxyIdentity): Pair {
  const shared = far instanceof SharedCall ? far : undefined;
  const called = shared?.isTaken === false ? undefined : calledParty(far.tls, identity);
  const overloaded = () => shared?.noteOverload();
  return { near, far, guard, overloaded, owner: called ? { called, ...owner } : owner };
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
  const peer = findPeerOf(peers, uri);
  if (isAmong(rootsPem)) return '';
  if (peer !== undefined && isAmong(peer.RootPEMs)) return peer.PeerName;
  throw new Error(`${uri} is not signed by the roots of its trust domain`);
}

/** A certificate that a root has signed for another trust domain proves no name. */
function identifyRefused(tls: TlsHandshake | undefined, identity: ProxyIdentity): CallerId {
  const { uris: [uri = ''] = [], rootFingerprint = '' } = tls?.peer ?? {};
  try {
    return identifyCaller({ uri, peer: callingPeer(identity, uri, rootFingerprint) });
  } catch {
    // That is the refusal which is being recorded.
    return UNKNOWN_CALLER;
  }
}
