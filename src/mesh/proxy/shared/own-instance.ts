/**
 * What the local catalog says of the instance that a sidecar stands for. A gateway checks that once, when
 * it forwards a connection. For the later calls of a shared connection, the sidecar checks it itself, so
 * that no caller has to read or watch a distant catalog. It watches the other instances too, since one
 * that is frozen or cut off cannot report that itself.
 */

import * as z from 'zod/mini';
import { connectPath, parseInstances } from '../../../federation/gateway/answers.ts';
import {
  isHealthy,
  lanAddress,
  type ServiceInstance,
  weightOf,
} from '../../../federation/gateway/instances.ts';
import type { InstanceCounts } from '../../../wire/calls/messages.ts';
import type { AgentHttp } from '../../../wire/http/agent-client.ts';
import { api } from '../../../wire/http/api.ts';
import { RecentReads } from '../../../wire/http/recent-reads.ts';
import type { Clock } from '../../../world/world.ts';
import { isRefusal, UNREPORTED } from '../agent-client.ts';
import { USUAL_GATEWAY } from '../upstream-reads.ts';

/** As long as an authorization waits for the leader. After it, the last answers count. */
const PATIENCE_MS = 500;
/** For so long after a change, a gateway may still choose by what it has read before. */
const SETTLING_MS = 3_000;

const checksAnswer = z.record(z.string(), z.object({ Node: z.string() }));
const entryAnswer = z.object({ ModifyIndex: z.number() });

/** The grounds on which a connection was led to this instance. */
export interface Grounds {
  /** Changes with the instance's health or registration, and with its service's resolver. */
  readonly mark: string;
  /** The healthy gateways of this datacenter. */
  readonly gateways: readonly string[];
}

export interface OwnInstanceDeps {
  readonly agent: Pick<AgentHttp, 'lookUp' | 'watch'>;
  readonly clock: Clock;
  readonly service: string;
  /** The ID of the sidecar at its agent. */
  readonly id: string;
  /** Called when the instances have changed. */
  changed(): void;
}

export class OwnInstance {
  /** A new object after each change. Its weight is 0 unless the instance is listed and healthy. */
  counts: InstanceCounts = { weight: 0, count: 0, totalWeight: 0 };
  readonly #deps: OwnInstanceDeps;
  readonly #reads: RecentReads;
  /** Ends the watch of the instances. */
  readonly stop: () => void;
  readonly #address: string;
  #instances: readonly ServiceInstance[] = [];
  #node: string | undefined;
  #entry: string | undefined;
  #resolver: number | undefined;
  #gateways: readonly string[] = [];
  #changedAtMs = -Infinity;

  /** `address` identifies the instance if its node has no check that would name it. */
  constructor(deps: OwnInstanceDeps, address: string) {
    const { agent, clock, service } = deps;
    this.#deps = deps;
    this.#reads = new RecentReads(clock, PATIENCE_MS);
    // After a failure the last answer stays, as at a gateway. The authorization reports the cause.
    const failed = (): void => {};
    this.#address = address;
    let listed = (): void => {};
    const firstList = new Promise<void>((resolve) => {
      listed = resolve;
    });
    this.stop = agent.watch(connectPath(service, ''), UNREPORTED, (body) => {
      this.#instances = parseInstances(body);
      this.#evaluate();
      listed();
      deps.changed();
    });
    const endFirstRead = this.#reads.follow({
      ask: async () => (await Promise.all([this.#readNode(), firstList]))[0],
      answered: (node) => {
        this.#node = node;
        this.#evaluate();
        endFirstRead();
      },
      failed,
    });
    const resolver = { kind: 'service-resolver', name: service, stale: true };
    this.#reads.follow({
      ask: () => agent.lookUp(api('GET /v1/config/{kind}/{name}', resolver)),
      answered: (entry) => this.#takeResolver(entryAnswer.parse(entry).ModifyIndex),
      failed: (error) => void (isRefusal(error) && this.#takeResolver(0)),
    });
    const gateways = { service: USUAL_GATEWAY, stale: true };
    this.#reads.follow({
      ask: () => agent.lookUp(api('GET /v1/health/service/{service}', gateways)),
      answered: (body) => {
        const healthy = parseInstances(body).filter(isHealthy);
        this.#gateways = healthy.map(({ Node, Service }) => `${Node.Node}/${Service.ID}`);
      },
      failed,
    });
  }

  /** Resolves when the answers are at most two seconds old, or overdue. */
  refresh(): Promise<void> {
    return this.#reads.refresh();
  }

  get grounds(): Grounds {
    return { mark: `${this.#entry} ${this.#resolver ?? 0}`, gateways: this.#gateways };
  }

  /** Whether a connection that arrives now was led here on the present grounds. */
  get mayShare(): boolean {
    const isSettled = this.#deps.clock.monotonic() - this.#changedAtMs >= SETTLING_MS;
    return isSettled && this.counts.weight > 0;
  }

  /** Why a connection that was led here on these grounds may bring no further call. */
  reasonToLeave({ mark, gateways }: Grounds): string | undefined {
    if (this.counts.weight === 0) return 'the instance is not healthy';
    if (mark !== this.grounds.mark) return 'the instance or its resolver has changed';
    // A gateway deregisters when it stops, and soon ends the connections that it still has.
    return gateways.every((one) => this.#gateways.includes(one)) ? undefined : 'a gateway has gone';
  }

  async #readNode(): Promise<string | undefined> {
    const checks = checksAnswer.parse(await this.#deps.agent.lookUp(api('GET /v1/agent/checks')));
    return Object.values(checks)[0]?.Node || undefined;
  }

  #evaluate(): void {
    const instances = this.#instances;
    const isHere = (one: ServiceInstance): boolean =>
      this.#node === undefined
        ? lanAddress(one).host === this.#address
        : one.Node.Node === this.#node;
    const own = instances.find((one) => one.Service.ID === this.#deps.id && isHere(one));
    const weights = instances.map((one) => weightOf(one, false)).filter((weight) => weight > 0);
    const weight = own === undefined ? 0 : weightOf(own, false);
    const totalWeight = weights.reduce((sum, one) => sum + one, 0);
    const before = this.counts;
    const isSame = before.count === weights.length && before.totalWeight === totalWeight;
    if (!isSame || before.weight !== weight) {
      this.counts = { weight, count: weights.length, totalWeight };
    }
    const entry = own && `${own.Service.ModifyIndex} ${weight} ${weightOf(own, true)}`;
    // No gateway has chosen an unhealthy instance on older grounds.
    if (before.weight > 0 && entry !== this.#entry) this.#noteChange();
    this.#entry = entry;
  }

  #takeResolver(index: number): void {
    if (this.#resolver !== undefined && index !== this.#resolver) this.#noteChange();
    this.#resolver = index;
  }

  #noteChange(): void {
    this.#changedAtMs = this.#deps.clock.monotonic();
  }
}
