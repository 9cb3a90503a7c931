/** Runs the demo's checks, milestone by milestone, and fills each datacenter when it can be filled. */

import { setMaxListeners } from 'node:events';
import type { DemoEvent } from '../../machines/demo/demo.ts';
import { textOf } from '../../src/base/errors/text.ts';
import {
  type Check,
  type CheckOutcome,
  type Milestone,
  milestonesOf,
} from '../../src/federation/demo/checks.ts';
import { demoWrites } from '../../src/federation/demo/contents.ts';
import { type DemoPlan, type DemoServer, firstServers } from '../../src/federation/demo/plan.ts';
import { HttpClient } from '../../src/wire/http/client.ts';
import { pauseUnless } from '../../src/world/pause.ts';
import type { Clock } from '../../src/world/world.ts';

const INTERVAL_MS = 100;
const TIMEOUT_MS = 5_000;
/** The services are registered when the checks of this milestone begin. */
const NEEDS_SERVICES: Milestone = 'services found from everywhere';

export interface CheckerDeps {
  readonly clock: Clock;
  readonly plan: DemoPlan;
  readonly checks: readonly Check[];
  readonly send: (event: DemoEvent) => void;
  readonly asked: (check: Check, outcome: CheckOutcome) => void;
  /** Called when the services of a datacenter are registered. */
  readonly filled: (dc: string) => void;
}

export class Checker {
  readonly #deps: CheckerDeps;
  readonly #clients = new Map<string, HttpClient>();
  readonly #over = new AbortController();
  readonly #begun = new Set<Milestone>();

  constructor(deps: CheckerDeps) {
    this.#deps = deps;
    setMaxListeners(0, this.#over.signal);
  }

  /** Begins the checks of the milestone after those that are reached, unless they have begun. */
  goOn(reached: readonly Milestone[]): void {
    const { checks, plan, send } = this.#deps;
    const next = milestonesOf(checks)[reached.length];
    if (next === undefined || this.#begun.has(next)) return;
    this.#begun.add(next);
    const work = [
      ...checks.filter(({ milestone }) => milestone === next).map((check) => this.#ask(check)),
      ...(next === NEEDS_SERVICES ? firstServers(plan).map((server) => this.#fill(server)) : []),
    ];
    Promise.all(work).catch((error) => send({ type: 'failed', text: textOf(error) }));
  }

  end(): void {
    this.#over.abort();
    for (const client of this.#clients.values()) client.close();
  }

  #ask(check: Check): Promise<void> {
    return this.#until(async () => {
      const outcome = await check
        .ask((base, path) => this.#request(base, 'GET', path))
        .catch((error): CheckOutcome => ({ holds: false, why: textOf(error) }));
      if (this.#over.signal.aborted) return true;
      this.#deps.asked(check, outcome);
      this.#deps.send({ type: 'check.asked', id: check.id, outcome });
      return outcome.holds;
    });
  }

  async #fill({ dc, http }: DemoServer): Promise<void> {
    for (const { path, body } of demoWrites(this.#deps.plan, dc)) {
      const text = JSON.stringify(body, undefined, 2);
      await this.#until(() =>
        this.#request(http, 'PUT', path, text).then(
          () => true,
          () => false,
        ),
      );
    }
    if (!this.#over.signal.aborted) this.#deps.filled(dc);
  }

  async #until(isDone: () => Promise<boolean>): Promise<void> {
    const { signal } = this.#over;
    while (!signal.aborted && !(await isDone())) {
      await pauseUnless(signal, this.#deps.clock, INTERVAL_MS);
    }
  }

  async #request(base: string, method: 'GET' | 'PUT', path: string, body = ''): Promise<unknown> {
    const client = this.#clients.get(base) ?? new HttpClient({ url: base });
    this.#clients.set(base, client);
    const request = { method, path, timeoutMs: TIMEOUT_MS, ...(body !== '' && { body }) };
    return JSON.parse((await client.expectOk(request)).body.toString('utf8') || 'null');
  }
}
