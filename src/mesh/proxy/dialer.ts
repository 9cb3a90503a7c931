/**
 * Opens the connections to upstreams. They get TLS, and the certificate of the other side must be
 * that of the target. If no address of a target works, the next target of the resolver is tried.
 *
 * If an address stays silent, the next one is dialed beside it. The first handshake that
 * succeeds closes the others before they can be completed, so the service gets one connection.
 *
 * Between two built-in sidecars, a call takes a connection that is already open: see `shared/pool.ts`.
 */

import { textOf } from '../../base/errors/text.ts';
import { Candidates } from '../../federation/gateway/candidates.ts';
import { FailingHops } from '../../federation/gateway/failing-hops.ts';
import { addressText } from '../../federation/gateway/routes.ts';
import { identityUri, readIdentity } from '../../model/ca/identity.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import { TlsError } from '../../world/errors.ts';
import { discard } from '../../world/join.ts';
import type { JoinCores } from '../../world/join-types.ts';
import { pause } from '../../world/pause.ts';
import { RACE_IS_OVER, raceHops, type Winner } from '../../world/race-hops.ts';
import type { ByteStream, World } from '../../world/world.ts';
import type { ProxyIdentity } from './agent-client.ts';
import type { Destination, Hop } from './destinations.ts';
import { DialQueue } from './dial-queue.ts';
import { handshakesFor } from './handshakes.ts';
import { NearestUpstream } from './nearest.ts';
import type { UpstreamSettings } from './settings.ts';
import { type Carrier, SharedCall } from './shared/call.ts';
import { DialedConnection } from './shared/dialed.ts';
import { type Dialing, dialOwn } from './shared/pool.ts';
import type { ConnectionPools } from './shared/pools.ts';
import { type IsShared, ProxyUpstream, type UpstreamSource } from './upstream.ts';

/** Addresses of one target that are tried for one connection. */
export const ATTEMPTS_MAX = 3;
/** For so long after an early port has opened, and until a call has got through, a failed dial is repeated. */
const EARLY = { forMs: 20_000, pauseMs: 250 } as const;

export interface DialerOptions {
  readonly world: Pick<World, 'network' | 'clock' | 'random'>;
  readonly agent: Pick<AgentHttp, 'lookUp'>;
  /** Absent: this process encrypts every connection. */
  readonly cores?: JoinCores;
  /** Absent: each call gets a connection of its own. */
  readonly pools?: ConnectionPools;
  /** What the call needs may come a moment after it: the gateway of a node that starts, or a new partner. */
  readonly isEarly?: boolean;
  /** Set on a person's laptop, which reads no catalog, and asks its hub where a call goes. */
  readonly createUpstream?: (settings: UpstreamSettings) => UpstreamSource;
  /**
   * Called with the settings that only an Envoy would apply. It is called repeatedly with the same
   * ones.
   */
  readonly needsEnvoy: (parts: readonly string[]) => void;
}

/** What one call asks for. */
interface Wish {
  readonly identity: ProxyIdentity;
  /** Absent if the call needs a connection of its own. */
  readonly pools: ConnectionPools | undefined;
  /** The cores that may encrypt such a connection. Absent: only this process. */
  readonly cores: JoinCores | undefined;
  /** The ALPN protocols that such a connection offers. */
  readonly offered?: readonly string[] | undefined;
}

/** What one connection has tried so far. */
interface Dial extends Wish {
  readonly settings: UpstreamSettings;
  readonly hasFartherPlace: boolean;
  readonly tried: Set<string>;
  readonly problems: string[];
}

/** How each address of one target is dialed. */
interface Attempt {
  readonly handshakes: ReturnType<typeof handshakesFor>;
  /** The time limit, which includes the TLS handshake. */
  readonly timeoutMs: number;
  readonly alpn: readonly string[];
  /** Aborts when another address has won. */
  readonly over: AbortSignal;
}

export class UpstreamDialer {
  readonly #options: DialerOptions;
  readonly #candidates = new Candidates();
  readonly #failing: FailingHops<Hop>;
  readonly #upstreams = new WeakMap<UpstreamSettings, UpstreamSource>();
  readonly #nearest = new WeakMap<UpstreamSettings, NearestUpstream>();
  readonly #queues = new WeakMap<UpstreamSettings, DialQueue>();
  #patientUntilMs: number | undefined;

  constructor(options: DialerOptions) {
    this.#options = options;
    this.#failing = new FailingHops<Hop>(options.world.clock, addressText);
  }

  /**
   * Returns the upstream for these settings. The first call for them starts reading its instances.
   */
  upstream(settings: UpstreamSettings, { datacenter }: ProxyIdentity): UpstreamSource {
    const { agent, world, needsEnvoy, createUpstream } = this.#options;
    const upstream =
      this.#upstreams.get(settings) ??
      createUpstream?.(settings) ??
      new ProxyUpstream({ agent, clock: world.clock, datacenter, needsEnvoy }, settings);
    this.#upstreams.set(settings, upstream);
    return upstream;
  }

  /** Resolves with the stream of one call. A `SharedCall` has not been answered yet. */
  async dial(settings: UpstreamSettings, identity: ProxyIdentity): Promise<ByteStream> {
    const { world, pools, cores } = this.#options;
    const first = await this.#findFirstCarrier(settings, { identity, pools, cores });
    if (!(first instanceof DialedConnection)) return first;
    // The call is joined with its caller by then, and so must stay in this process.
    return new SharedCall(world.clock, first, (kind) =>
      this.#findCarrier(settings, {
        identity,
        pools: kind === 'any' ? pools : undefined,
        cores: undefined,
      }),
    );
  }

  /** A connection of its own, in which the other end may choose this protocol. */
  async dialOffering(protocol: string, settings: UpstreamSettings, identity: ProxyIdentity) {
    const wish = { identity, pools: undefined, cores: undefined, offered: [protocol] };
    return (await this.#findCarrier(settings, wish)) as ByteStream;
  }

  /** Must be called when the ports have opened. */
  noteOpened(): void {
    const { isEarly, world } = this.#options;
    this.#patientUntilMs ??= isEarly ? world.clock.monotonic() + EARLY.forMs : -Infinity;
  }

  async #findFirstCarrier(settings: UpstreamSettings, wish: Wish): Promise<Carrier> {
    const { clock } = this.#options.world;
    this.noteOpened();
    for (; ; await pause(clock, EARLY.pauseMs)) {
      try {
        const carrier = await this.#findCarrier(settings, wish);
        this.#patientUntilMs = -Infinity;
        return carrier;
      } catch (error) {
        if (clock.monotonic() >= (this.#patientUntilMs ?? -Infinity)) throw error;
      }
    }
  }

  #findCarrier(settings: UpstreamSettings, wish: Wish): Promise<Carrier> {
    const queue = this.#queues.get(settings) ?? new DialQueue(this.#options.world.clock);
    this.#queues.set(settings, queue);
    return queue.run(() =>
      settings.nearest ? this.#dialNearest(settings, wish) : this.#dialIn(settings, wish),
    );
  }

  async #dialNearest(settings: UpstreamSettings, wish: Wish): Promise<Carrier> {
    const { identity } = wish;
    const { agent, world } = this.#options;
    const upstream = (place: UpstreamSettings) => this.upstream(place, identity);
    const deps = { agent, clock: world.clock, own: identity.datacenter, upstream };
    const nearest = this.#nearest.get(settings) ?? new NearestUpstream(deps, settings);
    this.#nearest.set(settings, nearest);
    const failures: string[] = [];
    for await (const place of nearest.candidates(world.random.float(), sharingOf(wish))) {
      try {
        const far = await this.#dialIn(place, wish, !nearest.isFarthest(place));
        nearest.succeeded(place);
        return far;
      } catch (error) {
        failures.push(`${place.datacenter}: ${textOf(error)}`);
      }
    }
    const none = ['no datacenter has a healthy instance that can be reached', ...nearest.problems];
    throw new Error((failures.length > 0 ? failures : none).join('; '));
  }

  async #dialIn(settings: UpstreamSettings, wish: Wish, hasFartherPlace = false): Promise<Carrier> {
    const { identity, pools, cores, offered } = wish;
    const upstream = this.upstream(settings, identity);
    const share = this.#options.world.random.float();
    const dial: Dial = {
      settings,
      identity,
      pools,
      cores,
      offered,
      hasFartherPlace,
      tried: new Set(),
      problems: [],
    };
    const first = await this.#dialAny(await upstream.destinations(share, sharingOf(wish)), dial);
    if (first !== undefined) return first;
    const latest = await upstream.latestDestinations(share);
    const second = await this.#dialAny(latest, dial);
    if (second !== undefined) return second;
    const fault = await upstream.findFault?.();
    if (fault !== undefined) throw new Error(fault);
    const lacks = latest.filter(({ hops }) => hops.length === 0).map(({ lack }) => lack);
    const failures = lacks.length < latest.length ? dial.problems : [];
    const problems = [...failures, ...lacks, ...upstream.problems];
    throw new Error(problems.join('; ') || 'it is in a partition, which is not supported');
  }

  async #dialAny(destinations: readonly Destination[], dial: Dial): Promise<Carrier | undefined> {
    for (const destination of destinations) {
      const far = await this.#dialTarget(destination, dial, destinations.at(-1));
      if (far !== undefined) return far;
    }
    return undefined;
  }

  async #dialTarget(
    destination: Destination,
    dial: Dial,
    last: Destination | undefined,
  ): Promise<Carrier | undefined> {
    const { clock, random } = this.#options.world;
    const {
      hops,
      serverName = '',
      connectTimeoutMs = dial.settings.connectTimeoutMs,
    } = destination;
    const weights = hops.map(({ weight }) => weight);
    const weighted = this.#candidates.weighted(hops, weights, random.float(), clock.monotonic());
    const chosen = this.#failing.order(serverName, weighted).slice(0, ATTEMPTS_MAX);
    const untried = chosen.filter((hop) => {
      const key = `${serverName} ${addressText(hop)}`;
      return !dial.tried.has(key) && dial.tried.add(key);
    });
    if (untried.length === 0) return undefined;
    const { identity, pools } = dial;
    const dialing: Dialing = {
      destination,
      identity,
      hops: untried,
      hasFailover: destination !== last,
      hasFartherPlace: dial.hasFartherPlace,
      timeoutMs: connectTimeoutMs,
      race: ({ hops: some, timeoutMs: allMs }, alpn) =>
        this.#race(some, destination, dial, {
          timeoutMs: Math.ceil(allMs / chosen.length),
          alpn: dial.offered ?? alpn,
        }),
    };
    const outcome = await (pools?.obtain(dialing) ?? dialOwn(dialing));
    if (!Array.isArray(outcome)) return outcome;
    dial.problems.push(...outcome.map(({ message }) => message));
    return undefined;
  }

  async #race(
    hops: readonly Hop[],
    destination: Destination,
    dial: Dial,
    { timeoutMs, alpn }: Pick<Attempt, 'timeoutMs' | 'alpn'>,
  ): Promise<Winner<Hop> | Error[]> {
    const { clock, network } = this.#options.world;
    const { serverName = '' } = destination;
    // A shared connection must stay in this process.
    const cores = alpn.length === 0 ? dial.cores : undefined;
    const handshakes = handshakesFor(network, cores, dial.settings.socket?.path);
    // A worker could complete a second handshake before it gets the order to close it.
    const mayOverlap = hops.length > 1 && handshakes === network;
    const connect = (hop: Hop, attempt: Attempt): Promise<ByteStream> =>
      this.#connect(hop, destination, dial, attempt).catch((error: unknown) => {
        // A service that speaks the mesh's TLS itself may refuse a client that lacks its protocols.
        const isRefusedOffer = error instanceof TlsError && error.failure === 'no-protocol';
        if (!isRefusedOffer || attempt.alpn.length === 0) throw error;
        return connect(hop, { ...attempt, alpn: [] });
      });
    const outcome = await raceHops({
      clock,
      hops,
      headStartMs: (hop) => (mayOverlap ? this.#failing.headStartMs(serverName, hop) : Infinity),
      attempt: (hop, over) =>
        connect(hop, { handshakes, timeoutMs, alpn, over }).catch((cause) => {
          if (!over.aborted) this.#candidates.failed(hop, clock.monotonic());
          return new Error(`${addressText(hop)}: ${textOf(cause)}`, { cause });
        }),
    });
    if (Array.isArray(outcome)) return outcome;
    this.#candidates.succeeded(outcome.hop);
    this.#failing.recordWinner(serverName, outcome);
    return outcome;
  }

  async #connect(
    hop: Hop,
    { serverName: servername, trust }: Destination,
    { identity: { leaf, rootsPem } }: Dial,
    { handshakes, timeoutMs, alpn, over }: Attempt,
  ): Promise<ByteStream> {
    const { clock, network } = this.#options.world;
    const untilMs = clock.monotonic() + timeoutMs;
    const plain = await network.connectTcp({
      host: hop.host,
      port: hop.port,
      timeoutMs,
      use: 'join-tls',
      ifResolverFails: 'last-addresses',
    });
    if (over.aborted) {
      discard(plain);
      throw RACE_IS_OVER;
    }
    const cancel = (): void => plain.destroy();
    over.addEventListener('abort', cancel);
    const far = await handshakes.tlsClient(plain, {
      caPem: trust?.rootsPem ?? rootsPem,
      identity: leaf,
      ...(servername !== undefined && { servername }),
      verify: 'chain',
      resumes: true,
      ...(alpn.length > 0 && { alpn }),
      closeNotify: 'required',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: Math.max(1, Math.ceil(untilMs - clock.monotonic())),
    });
    over.removeEventListener('abort', cancel);
    const uris = far.tls?.peer?.uris ?? [];
    const problem = trust ? exporterProblem(uris, trust.uris) : identityProblem(uris, hop);
    if (problem === undefined) return far;
    discard(far);
    throw new Error(problem);
  }
}

function sharingOf({ pools }: Wish): IsShared | undefined {
  return pools && ((destination) => pools.isReady(destination));
}

/**
 * Why a certificate with these URIs does not belong to the service; `undefined` if it does. The
 * trust domain is not compared: the roots prove it, and it differs while clusters are merged.
 */
export function identityProblem(
  uris: readonly string[],
  { datacenter, service }: Pick<Hop, 'datacenter' | 'service'>,
): string | undefined {
  const got = uris[0] ?? '';
  const host = readIdentity(got)?.host ?? '';
  const wanted = identityUri({ kind: 'service', host, datacenter, name: service });
  if (got.toLowerCase() === wanted.toLowerCase()) return undefined;
  return `peer certificate mismatch got ${got || 'no URI'}, want ${wanted}`;
}

function exporterProblem(
  [got = 'no URI']: readonly string[],
  wanted: readonly string[],
): string | undefined {
  if (wanted.includes(got)) return undefined;
  return `peer certificate mismatch got ${got}, want ${wanted.join(' or ')}`;
}
