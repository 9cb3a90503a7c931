/**
 * Finds out whether a service has a healthy instance in another datacenter. That datacenter is asked
 * only while somebody wants to know, so an idle federation sends nothing for it.
 */

import { textOf } from '../../base/errors/text.ts';
import { MINUTE_MS, SECOND_MS } from '../../base/time.ts';
import type { CheckServiceNode } from '../../model/catalog/catalog.ts';
import { HEALTH_CRITICAL } from '../../model/catalog/health-check.ts';
import type { RpcCaller } from '../../rpc/method.ts';
import { HEALTH_SERVICE_NODES } from '../../rpc/methods/health.ts';
import { within } from '../../world/within.ts';
import type { Clock } from '../../world/world.ts';

/** Whoever has just mended a service asks next, so a bad answer is renewed sooner than a good one. */
const FRESH_MS = { healthy: 5 * SECOND_MS, other: 2 * SECOND_MS };
/** An older answer stands in while the next one is on its way, but not beyond this age. */
const KEPT_MS = MINUTE_MS;
const ANSWER_MS = 10 * SECOND_MS;
/** Questions at a time. The others are asked for the next report. */
const ASKING_MAX = 64;

export interface Target {
  readonly datacenter: string;
  readonly service: string;
}

/** Whether there is a healthy instance, or why that is not known. */
export type Presence = boolean | { readonly error: string };

export function hasHealthy(instances: Iterable<CheckServiceNode>): boolean {
  for (const { Checks } of instances) {
    if (!Checks?.some(({ Status }) => Status === HEALTH_CRITICAL)) return true;
  }
  return false;
}

function keyOf({ datacenter, service }: Target): string {
  return `${datacenter}\n${service}`;
}

export class RemoteInstances {
  readonly #rpc: RpcCaller;
  readonly #clock: Clock;
  readonly #known = new Map<string, { readonly presence: Presence; readonly atMs: number }>();
  readonly #asking = new Map<string, Promise<void>>();

  constructor(rpc: RpcCaller, clock: Clock) {
    this.#rpc = rpc;
    this.#clock = clock;
  }

  /** `undefined` if that datacenter has not been asked lately. */
  presence(target: Target): Presence | undefined {
    const known = this.#known.get(keyOf(target));
    return known && this.#clock.monotonic() - known.atMs < KEPT_MS ? known.presence : undefined;
  }

  /**
   * Asks about those of the targets whose answer is not fresh; `undefined` if there are none. `token`
   * must read all nodes and services, since a filtered list would look empty.
   */
  renew(targets: readonly Target[], token: string): Promise<unknown> | undefined {
    const nowMs = this.#clock.monotonic();
    for (const [key, { atMs }] of this.#known) if (nowMs - atMs >= KEPT_MS) this.#known.delete(key);
    const dueMs = (target: Target): number => {
      const { presence, atMs = Number.MIN_SAFE_INTEGER } = this.#known.get(keyOf(target)) ?? {};
      return atMs + FRESH_MS[presence === true ? 'healthy' : 'other'];
    };
    const due = targets.filter((one) => dueMs(one) <= nowMs).sort((a, b) => dueMs(a) - dueMs(b));
    const asked = due.flatMap((target) => {
      const key = keyOf(target);
      if (!this.#asking.has(key) && this.#asking.size < ASKING_MAX) {
        this.#asking.set(key, this.#ask(target, token));
      }
      return this.#asking.get(key) ?? [];
    });
    return asked.length === 0 ? undefined : Promise.all(asked);
  }

  async #ask(target: Target, Token: string): Promise<void> {
    const { datacenter: Datacenter, service: ServiceName } = target;
    const request = {
      ...HEALTH_SERVICE_NODES.request.zero(),
      ...{ Datacenter, ServiceName, Token, Connect: true, AllowStale: true },
    };
    const presence = await within(this.#clock, ANSWER_MS, (signal) =>
      this.#rpc.call(HEALTH_SERVICE_NODES, request, signal),
    ).then(
      ({ Nodes }) => hasHealthy(Nodes ?? []),
      (error: unknown) => ({ error: `${Datacenter} does not answer: ${textOf(error)}` }),
    );
    this.#known.set(keyOf(target), { presence, atMs: this.#clock.monotonic() });
    this.#asking.delete(keyOf(target));
  }
}
