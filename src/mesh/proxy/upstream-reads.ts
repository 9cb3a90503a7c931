/**
 * Reads what the built-in sidecar needs for one upstream from the HTTP API of its agent: the
 * discovery chain, the instances, and the gateways that lead to them.
 */

import * as z from 'zod/mini';
import { textOf } from '../../base/errors/text.ts';
import { parseJson } from '../../base/json/parse.ts';
import { sameValue } from '../../base/same-value.ts';
import { NS_PER_MS } from '../../base/time.ts';
import {
  connectPath,
  parseInstances,
  parseInstancesByDatacenter,
} from '../../federation/gateway/answers.ts';
import type { ServiceInstance } from '../../federation/gateway/instances.ts';
import { parseShape } from '../../federation/gateway/mesh-reads.ts';
import { isApartError } from '../../federation/paths/apart-error.ts';
import {
  CompiledDiscoveryChain,
  type DiscoveryTarget,
} from '../../model/discovery-chain/discovery-chain.ts';
import { type ApartRule, apartRules, SHAPE_KIND } from '../../model/federation/shape.ts';
import { readLoose } from '../../model/json/input.ts';
import { inputOf } from '../../model/json/record-input.ts';
import type { PeerRoots } from '../../model/peering/peering.ts';
import { isLinkDown } from '../../rpc/router-view.ts';
import type { AgentHttp } from '../../wire/http/agent-client.ts';
import { api } from '../../wire/http/api.ts';
import { RecentReads } from '../../wire/http/recent-reads.ts';
import type { Clock } from '../../world/world.ts';
import { queryWithoutApart, targetWithoutApart } from '../watch/apart-instances.ts';
import type { Follow } from '../watch/gathered-reads.ts';
import type { ChainQuestion, TargetInstances, UpstreamReads } from '../watch/upstreams-watch.ts';
import { isRefusal, peerRootsAnswer } from './agent-client.ts';

type Instances = readonly ServiceInstance[];

export const USUAL_GATEWAY = 'mesh-gateway';

const chainInput = inputOf(CompiledDiscoveryChain);
const place = z.looseObject({ Partition: z.optional(z.string()) });
const chainAnswer = z.object({ Chain: z.looseObject({ Targets: z.record(z.string(), place) }) });
const queryAnswer = z.object({ Nodes: z.unknown() });

export class HttpUpstreamReads implements UpstreamReads {
  readonly datacenter: string;
  /** Reads that the local datacenter answers. */
  readonly near: RecentReads;
  /** Reads that cross the WAN. Connections to local instances do not wait for them. */
  readonly far: RecentReads;
  readonly #agent: Pick<AgentHttp, 'lookUp'>;
  readonly #problems = new Map<object, string>();
  /** All targets share one read of the shape, which ends with the last of them. */
  readonly #apartFollowers = new Set<(rules: readonly ApartRule[]) => void>();
  #apartRules: readonly ApartRule[] = [];
  #endShape = (): void => {};

  constructor(agent: Pick<AgentHttp, 'lookUp'>, clock: Clock, datacenter: string) {
    this.datacenter = datacenter;
    this.near = new RecentReads(clock);
    this.far = new RecentReads(clock);
    this.#agent = agent;
  }

  /** Why reads have failed the last time. */
  get problems(): readonly string[] {
    return [...new Set(this.#problems.values())];
  }

  chain(question: ChainQuestion): Follow<CompiledDiscoveryChain> {
    const { Name, EvaluateInDatacenter, OverrideMeshGateway, OverrideProtocol } = question;
    const path = api('POST /v1/discovery-chain/{service}', {
      service: Name,
      stale: true,
      'compile-dc': EvaluateInDatacenter,
    });
    const OverrideConnectTimeout = `${question.OverrideConnectTimeout / NS_PER_MS}ms`;
    const overrides = { OverrideMeshGateway, OverrideProtocol, OverrideConnectTimeout };
    const ask = async () => parseChain(await this.#agent.lookUp(path, overrides));
    return (changed) => this.#follow(this.datacenter, ask, changed);
  }

  instancesOf({ Service, Datacenter, Subset }: DiscoveryTarget): Follow<TargetInstances> {
    const path = connectPath(Service, Subset.Filter, Datacenter);
    const ask = async () => parseInstances(await this.#agent.lookUp(path));
    const follow: Follow<TargetInstances> = (changed) => {
      let instances: Instances | undefined;
      const answered = (found: Instances): void => {
        instances = found;
        changed({ instances, isCutOff: false });
      };
      return this.#follow(Datacenter, ask, answered, (error) => {
        if (isWithdrawal(error)) answered([]);
        else if (isLinkDown(textOf(error))) changed({ instances, isCutOff: true });
      });
    };
    if (Datacenter === this.datacenter) return follow;
    return targetWithoutApart(this.#followApart, Datacenter, follow);
  }

  importsOf(service: string, peer: string): Follow<Instances> {
    const path = api('GET /v1/health/connect/{service}', { service, stale: true, peer });
    const ask = async () => parseInstances(await this.#agent.lookUp(path));
    return (changed) => this.#follow(this.datacenter, ask, changed);
  }

  rootsOf(peer: string): Follow<PeerRoots | null> {
    const path = api('GET /v1/internal/peering/roots', { stale: true });
    const ask = async () =>
      peerRootsAnswer
        .parse(await this.#agent.lookUp(path))
        .find(({ PeerName }) => PeerName === peer.toLowerCase()) ?? null;
    return (changed) => this.#follow(this.datacenter, ask, changed);
  }

  gatewaysOf(datacenter: string): Follow<Instances> {
    return (changed) => this.#follow(datacenter, () => this.#gateways(datacenter), changed);
  }

  query(name: string, datacenter: string): Follow<Instances> {
    const path = api('GET /v1/query/{query}/execute', {
      query: name,
      connect: 'true',
      stale: true,
      dc: datacenter,
    });
    const ask = async () => parseInstances(queryAnswer.parse(await this.#agent.lookUp(path)).Nodes);
    const follow: Follow<Instances> = (changed) =>
      this.#follow(datacenter, ask, changed, (error) => {
        if (isWithdrawal(error)) changed([]);
      });
    if (datacenter === this.datacenter) return follow;
    return queryWithoutApart(this.#followApart, datacenter, follow);
  }

  readonly #followApart: Follow<readonly ApartRule[]> = (changed) => {
    if (this.#apartFollowers.size === 0) this.#endShape = this.#followShape();
    this.#apartFollowers.add(changed);
    changed(this.#apartRules);
    return () => {
      this.#apartFollowers.delete(changed);
      if (this.#apartFollowers.size === 0) this.#endShape();
    };
  };

  #followShape(): () => void {
    const path = api('GET /v1/config/{kind}', { kind: SHAPE_KIND, stale: true });
    return this.near.follow({
      ask: async () => apartRules(parseShape(await this.#agent.lookUp(path)), this.datacenter),
      answered: (rules) => {
        if (sameValue(rules, this.#apartRules)) return;
        this.#apartRules = rules;
        for (const changed of this.#apartFollowers) changed(rules);
      },
      // The last shape stays in use, and the other reads of this agent report why it does not answer.
      failed: () => {},
    });
  }

  /**
   * The HTTP API does not list services by kind, but the federation states have all gateways. That
   * of the local datacenter returns through the primary, so it only supplies the names.
   */
  async #gateways(datacenter: string): Promise<Instances> {
    const states = await this.#agent
      .lookUp(api('GET /v1/internal/federation-states/mesh-gateways', { stale: true }))
      // A failure is ignored, because old servers have no federation states. Any other cause makes
      // the next read fail too.
      .then(parseInstancesByDatacenter, () => undefined);
    const stated = states?.get(datacenter) ?? [];
    if (datacenter !== this.datacenter && stated.length > 0) return stated;
    const names = new Set([USUAL_GATEWAY, ...stated.map(({ Service }) => Service.Service)]);
    const lists = await Promise.all(
      Array.from(names, (name) =>
        this.#agent.lookUp(
          api('GET /v1/health/service/{service}', { service: name, stale: true, dc: datacenter }),
        ),
      ),
    );
    return lists.flatMap(parseInstances).filter(({ Service }) => Service.Kind === 'mesh-gateway');
  }

  /** After a failure, the last answer stays in use. */
  #follow<Answer>(
    datacenter: string,
    ask: () => Promise<Answer>,
    changed: (answer: Answer) => void,
    failed: (error: unknown) => void = () => {},
  ): () => void {
    const key = {};
    const end = (datacenter === this.datacenter ? this.near : this.far).follow({
      ask,
      answered: (answer) => {
        this.#problems.delete(key);
        changed(answer);
      },
      failed: (error) => {
        this.#problems.set(key, textOf(error));
        failed(error);
      },
    });
    return () => {
      this.#problems.delete(key);
      end();
    };
  }
}

/**
 * Whether a failed read means that the instances must no longer be used. After other failures they
 * stay in use, since they may work without their servers.
 */
function isWithdrawal(error: unknown): boolean {
  return isRefusal(error) || isApartError(textOf(error));
}

/** Omits targets in partitions: they must not lead to local services of the same name. */
function parseChain(body: unknown): CompiledDiscoveryChain {
  const { Chain } = chainAnswer.parse(body);
  const reachable = Object.entries(Chain.Targets).filter(
    ([, { Partition }]) => !Partition || Partition === 'default',
  );
  const text = JSON.stringify({ ...Chain, Targets: Object.fromEntries(reachable) });
  return readLoose(chainInput, parseJson(text), []);
}
