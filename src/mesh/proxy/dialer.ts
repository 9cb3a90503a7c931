/**
 * Opens the connections to upstreams. They get TLS, and the certificate of the other side must be
 * that of the target. If no address of a target works, the next target of the resolver is tried.
 */

import { textOf } from '../../base/errors/text.ts';
import { Candidates } from '../../federation/gateway/candidates.ts';
import { addressText } from '../../federation/gateway/routes.ts';
import { identityUri, readIdentity } from '../../model/ca/identity.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import { discard } from '../../world/join.ts';
import type { JoinCores } from '../../world/join-types.ts';
import type { ByteStream, World } from '../../world/world.ts';
import type { ProxyIdentity } from './agent-client.ts';
import type { Destination, Hop } from './destinations.ts';
import { DialQueue } from './dial-queue.ts';
import { handshakesFor } from './handshakes.ts';
import { NearestUpstream } from './nearest.ts';
import type { UpstreamSettings } from './settings.ts';
import { ProxyUpstream } from './upstream.ts';

/** Addresses of one target that are tried for one connection. */
const ATTEMPTS_MAX = 3;

export interface DialerOptions {
  readonly world: Pick<World, 'network' | 'clock' | 'random'>;
  readonly agent: Pick<AgentHttp, 'lookUp'>;
  /** Absent: this process encrypts every connection. */
  readonly cores?: JoinCores;
  /**
   * Called with the settings that only an Envoy would apply. It is called repeatedly with the same
   * ones.
   */
  readonly needsEnvoy: (parts: readonly string[]) => void;
}

/** What one connection has tried so far. */
interface Dial {
  readonly settings: UpstreamSettings;
  readonly identity: ProxyIdentity;
  readonly tried: Set<string>;
  readonly problems: string[];
}

export class UpstreamDialer {
  readonly #options: DialerOptions;
  readonly #candidates = new Candidates();
  readonly #upstreams = new WeakMap<UpstreamSettings, ProxyUpstream>();
  readonly #nearest = new WeakMap<UpstreamSettings, NearestUpstream>();
  readonly #queues = new WeakMap<UpstreamSettings, DialQueue>();

  constructor(options: DialerOptions) {
    this.#options = options;
  }

  /**
   * Returns the upstream for these settings. The first call for them starts reading its instances.
   */
  upstream(settings: UpstreamSettings, { datacenter }: ProxyIdentity): ProxyUpstream {
    const { agent, world, needsEnvoy } = this.#options;
    const upstream =
      this.#upstreams.get(settings) ??
      new ProxyUpstream({ agent, clock: world.clock, datacenter, needsEnvoy }, settings);
    this.#upstreams.set(settings, upstream);
    return upstream;
  }

  dial(settings: UpstreamSettings, identity: ProxyIdentity): Promise<ByteStream> {
    const queue = this.#queues.get(settings) ?? new DialQueue(this.#options.world.clock);
    this.#queues.set(settings, queue);
    return queue.run(() =>
      settings.nearest ? this.#dialNearest(settings, identity) : this.#dialIn(settings, identity),
    );
  }

  async #dialNearest(settings: UpstreamSettings, identity: ProxyIdentity): Promise<ByteStream> {
    const { agent, world } = this.#options;
    const upstream = (place: UpstreamSettings) => this.upstream(place, identity);
    const deps = { agent, clock: world.clock, own: identity.datacenter, upstream };
    const nearest = this.#nearest.get(settings) ?? new NearestUpstream(deps, settings);
    this.#nearest.set(settings, nearest);
    const failures: string[] = [];
    for await (const place of nearest.candidates(world.random.float())) {
      try {
        const far = await this.#dialIn(place, identity);
        nearest.succeeded(place);
        return far;
      } catch (error) {
        failures.push(`${place.datacenter}: ${textOf(error)}`);
      }
    }
    const none = ['no datacenter has a healthy instance that can be reached', ...nearest.problems];
    throw new Error((failures.length > 0 ? failures : none).join('; '));
  }

  async #dialIn(settings: UpstreamSettings, identity: ProxyIdentity): Promise<ByteStream> {
    const upstream = this.upstream(settings, identity);
    const share = this.#options.world.random.float();
    const dial: Dial = { settings, identity, tried: new Set(), problems: [] };
    const first = await this.#dialAny(await upstream.destinations(share), dial);
    if (first !== undefined) return first;
    const latest = await upstream.latestDestinations(share);
    const second = await this.#dialAny(latest, dial);
    if (second !== undefined) return second;
    const lacks = latest.filter(({ hops }) => hops.length === 0).map(({ lack }) => lack);
    const failures = lacks.length < latest.length ? dial.problems : [];
    const problems = [...failures, ...lacks, ...upstream.problems];
    throw new Error(problems.join('; ') || 'it is in a partition, which is not supported');
  }

  async #dialAny(
    destinations: readonly Destination[],
    dial: Dial,
  ): Promise<ByteStream | undefined> {
    const { clock, random } = this.#options.world;
    for (const destination of destinations) {
      const { hops, serverName, connectTimeoutMs = dial.settings.connectTimeoutMs } = destination;
      const weights = hops.map(({ weight }) => weight);
      const chosen = this.#candidates
        .weighted(hops, weights, random.float(), clock.monotonic())
        .slice(0, ATTEMPTS_MAX);
      for (const hop of chosen) {
        const key = `${serverName} ${addressText(hop)}`;
        if (dial.tried.has(key)) continue;
        dial.tried.add(key);
        try {
          const timeoutMs = Math.ceil(connectTimeoutMs / chosen.length);
          const far = await this.#connect(hop, destination, dial, timeoutMs);
          this.#candidates.succeeded(hop);
          return far;
        } catch (error) {
          this.#candidates.failed(hop, clock.monotonic());
          dial.problems.push(`${addressText(hop)}: ${textOf(error)}`);
        }
      }
    }
    return undefined;
  }

  /** `timeoutMs` includes the TLS handshake. */
  async #connect(
    hop: Hop,
    { serverName: servername, trust }: Destination,
    { settings, identity: { leaf, rootsPem } }: Dial,
    timeoutMs: number,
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
    const handshakes = handshakesFor(network, this.#options.cores, settings.socket?.path);
    const far = await handshakes.tlsClient(plain, {
      caPem: trust?.rootsPem ?? rootsPem,
      identity: leaf,
      ...(servername !== undefined && { servername }),
      verify: 'chain',
      resumes: true,
      closeNotify: 'required',
      minVersion: 'TLSv1.2',
      handshakeTimeoutMs: Math.max(1, Math.ceil(untilMs - clock.monotonic())),
    });
    const uris = far.tls?.peer?.uris ?? [];
    const problem = trust ? exporterProblem(uris, trust.uris) : identityProblem(uris, hop);
    if (problem === undefined) return far;
    discard(far);
    throw new Error(problem);
  }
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
