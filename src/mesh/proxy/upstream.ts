/**
 * Keeps the destinations of one upstream of the built-in sidecar up to date. It uses the same watch
 * as the configuration of an Envoy, but reads over HTTP, and only when a connection needs it.
 */

import { MINUTE_MS } from '../../base/time.ts';
import { Upstream } from '../../model/catalog/catalog.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import type { Clock } from '../../world/world.ts';
import { GatheredReads } from '../watch/gathered-reads.ts';
import { UpstreamsWatch } from '../watch/upstreams-watch.ts';
import { type Destination, destinationsOf, hasSplits } from './destinations.ts';
import { envoyPartsOf } from './needs-envoy.ts';
import { UPSTREAM_CONNECT_TIMEOUT_MS, type UpstreamSettings } from './settings.ts';
import { HttpUpstreamReads } from './upstream-reads.ts';

/**
 * While calls take a shared connection, its far end says whether the instance is healthy. The distant
 * catalog is then read only this often, and only beside a call.
 */
export const SHARED_RENEWAL_MS = 5 * MINUTE_MS;

/** Whether a call to this destination would find a shared connection. */
export type IsShared = (destination: Destination) => boolean;

export interface ProxyUpstreamDeps {
  readonly agent: Pick<AgentHttp, 'lookUp'>;
  readonly clock: Clock;
  /** The datacenter of the proxy. */
  readonly datacenter: string;
  /** Called with the parts of the discovery chain that have no effect, after each read. */
  readonly needsEnvoy?: (parts: readonly string[]) => void;
}

/** What a dialer needs to know of an upstream. */
export type UpstreamSource = Pick<
  ProxyUpstream,
  'problems' | 'destinations' | 'knownDestinations' | 'latestDestinations'
> & {
  /** Asks why no destination has taken a call. Never rejects; `undefined` if that is not known. */
  findFault?(): Promise<string | undefined>;
};

export class ProxyUpstream {
  readonly #reads: HttpUpstreamReads;
  readonly #watch: UpstreamsWatch;
  /** The destinations until the next answer, if they are the same for every call. */
  #known: readonly Destination[] | undefined;

  /** Makes the first read. Nothing runs between connections, so an upstream need not be stopped. */
  constructor(
    { agent, clock, datacenter, needsEnvoy }: ProxyUpstreamDeps,
    settings: UpstreamSettings,
  ) {
    this.#reads = new HttpUpstreamReads(agent, clock, datacenter);
    // Each connection takes the state of its moment, so only chains are looked at here.
    const gathered = new GatheredReads({
      waitsFor: () => 'never',
      answered: (key) => {
        this.#known = undefined;
        const [state] = key.startsWith('chain ') ? this.#watch.states() : [];
        if (state?.kind === 'service') needsEnvoy?.(envoyPartsOf(state.chain));
      },
      incomplete: () => {},
      complete: () => {},
    });
    this.#watch = new UpstreamsWatch(this.#reads, gathered);
    this.#watch.follow([upstreamOf(settings)]);
  }

  /** Why reads have failed the last time. */
  get problems(): readonly string[] {
    return this.#reads.problems;
  }

  /**
   * The destinations for a new connection, from answers that are at most two seconds old, or else
   * from the last ones. A distant catalog is not waited for if it cannot change where the call goes.
   */
  async destinations(share: number, isShared?: IsShared): Promise<readonly Destination[]> {
    const { near, far } = this.#reads;
    await near.refresh();
    const known = this.#destinations(share);
    const [first, fallback] = known;
    if (first !== undefined && isShared?.(first) && !first.isCutOff) {
      far.renew(first.isLocal ? undefined : SHARED_RENEWAL_MS);
      return known;
    }
    const farRead = far.refresh();
    // The gateways of the target's datacenter choose a healthy instance themselves.
    const isOnlyRoute = isShared !== undefined && first?.throughGateways && fallback === undefined;
    if ((first?.isLocal || isOnlyRoute) && first.hops.length > 0) return known;
    // The second call waits for the targets that a new chain has added.
    await Promise.all([farRead, far.refresh()]);
    // The answer of a query in another datacenter adds a chain, and that adds its targets.
    if (this.#watch.states()[0]?.kind === 'prepared query') {
      await near.refresh();
      await far.refresh();
    }
    return this.#destinations(share);
  }

  /** The destinations by the last answers, however old. Those of the age `renewalMs` are read again. */
  knownDestinations(share: number, renewalMs: number): readonly Destination[] {
    this.#reads.far.renew(renewalMs);
    return this.#destinations(share);
  }

  /** The destinations once the reads that are running now have ended, however long they take. */
  async latestDestinations(share: number): Promise<readonly Destination[]> {
    await this.#reads.near.settled();
    await this.#reads.far.settled();
    return this.#destinations(share);
  }

  #destinations(share: number): readonly Destination[] {
    if (this.#known !== undefined) return this.#known;
    const [state] = this.#watch.states();
    if (state === undefined) return [];
    const destinations = destinationsOf(state, this.#reads.datacenter, share);
    if (!hasSplits(state)) this.#known = destinations;
    return destinations;
  }
}

function upstreamOf(settings: UpstreamSettings): Upstream {
  const { by, name, datacenter, gatewayMode = '', protocol = '', connectTimeoutMs } = settings;
  const timeoutMs = connectTimeoutMs === UPSTREAM_CONNECT_TIMEOUT_MS ? 0 : connectTimeoutMs;
  return Upstream.of({
    DestinationType: by === 'service' ? 'service' : 'prepared_query',
    DestinationName: name,
    DestinationPeer: settings.peer ?? '',
    Datacenter: datacenter,
    MeshGateway: { Mode: gatewayMode },
    Config: { protocol, connect_timeout_ms: timeoutMs },
  });
}
