/**
 * The destinations of one service on a laptop. The hub names them, and its gateways are the hops. So the
 * sidecar's dialer judges a gateway by whether the service answers through it.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { SECOND_MS } from '../../base/time.ts';
import type { Address } from '../../federation/gateway/instances.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import { api } from '../../wire/http/api.ts';
import { RecentReads } from '../../wire/http/recent-reads.ts';
import { within } from '../../world/within.ts';
import type { Clock } from '../../world/world.ts';
import type { Destination } from '../proxy/destinations.ts';
import { ATTEMPTS_MAX } from '../proxy/dialer.ts';
import type { UpstreamSettings } from '../proxy/settings.ts';
import { type IsShared, SHARED_RENEWAL_MS, type UpstreamSource } from '../proxy/upstream.ts';

/** A failed call waits so long for the hub to name its cause. */
const FAULT_MS = 3 * SECOND_MS;

const faultAnswer = z.object({ Fault: z.optional(z.string()) });
const texts = z.nullable(z.array(z.string()));
const targetsAnswer = z.object({
  Targets: z.array(
    z.object({
      Service: z.string(),
      Place: z.string(),
      ServerName: z.string(),
      URIs: texts,
      RootPEMs: texts,
    }),
  ),
});

export interface HubUpstreamDeps {
  readonly agent: Pick<AgentHttp, 'lookUp'>;
  readonly clock: Clock;
  /** The first has answered this laptop last. Its network may not reach the others. */
  readonly listGateways: () => readonly Address[];
}

type Target = z.infer<typeof targetsAnswer>['Targets'][number];

export class HubUpstream implements UpstreamSource {
  readonly #reads: RecentReads;
  readonly #listGateways: HubUpstreamDeps['listGateways'];
  readonly #timeoutMs: number;
  readonly #lack: string;
  readonly #askFault: () => Promise<unknown>;
  #targets: readonly Target[] = [];
  #problem = '';

  constructor({ agent, clock, listGateways }: HubUpstreamDeps, settings: UpstreamSettings) {
    const { name: service, peer, datacenter } = settings;
    const place = peer ?? datacenter;
    const path = api('GET /v1/internal/people/targets/{service}', { service, in: place });
    this.#listGateways = listGateways;
    this.#timeoutMs = settings.connectTimeoutMs;
    this.#lack = `${place} has no service ${service} that you may call`;
    const faultPath = api('GET /v1/internal/people/targets/{service}', {
      service,
      in: place,
      fault: true,
    });
    this.#askFault = () => within(clock, FAULT_MS, () => agent.lookUp(faultPath));
    this.#reads = new RecentReads(clock);
    this.#reads.follow({
      ask: async () => targetsAnswer.parse(await agent.lookUp(path)),
      answered: ({ Targets }) => {
        this.#problem = Targets.length === 0 ? this.#lack : '';
        this.#targets = Targets;
      },
      // The last answer stays in use, since gateways carry calls without their servers.
      failed: (error) => {
        this.#problem = textOf(error);
      },
    });
  }

  get problems(): readonly string[] {
    return this.#problem === '' ? [] : [this.#problem];
  }

  /** A known way is used at once, since the sidecar at its end judges the call anyway. */
  async destinations(_share: number, isShared?: IsShared): Promise<readonly Destination[]> {
    const [first] = this.#known;
    if (first === undefined) await this.#reads.refresh();
    else this.#reads.renew(isShared?.(first) ? SHARED_RENEWAL_MS : undefined);
    return this.#known;
  }

  knownDestinations(_share: number, renewalMs: number): readonly Destination[] {
    this.#reads.renew(renewalMs);
    return this.#known;
  }

  async latestDestinations(): Promise<readonly Destination[]> {
    await this.#reads.settled();
    return this.#known;
  }

  /** A gateway that cannot deliver a call only resets it. */
  async findFault(): Promise<string | undefined> {
    if (this.#problem !== '') return undefined;
    return (
      this.#askFault()
        .then((answer) => faultAnswer.parse(answer).Fault || undefined)
        // The dialer then reports its own errors.
        .catch(() => undefined)
    );
  }

  get #known(): readonly Destination[] {
    const gateways = this.#listGateways();
    return this.#targets.map(({ Service, Place, ServerName, URIs, RootPEMs }) => ({
      // The others are tried only if the first is silent or fails.
      hops: gateways.map((gateway, at) => ({
        ...gateway,
        weight: at === 0 ? 1 : 0,
        datacenter: Place,
        service: Service,
      })),
      // The dialer divides this time among the hops, and on a slow line each needs all of it.
      connectTimeoutMs: this.#timeoutMs * Math.min(gateways.length, ATTEMPTS_MAX),
      serverName: ServerName,
      ...(RootPEMs?.length && {
        trust: { rootsPem: RootPEMs, uris: URIs ?? [] },
        ofPeer: { peer: Place, service: Service },
      }),
      isLocal: false,
      throughGateways: true,
      lack: this.#lack,
    }));
  }
}
