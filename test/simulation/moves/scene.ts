/** Three datacenters with ACLs, set up as by hand, and the commands that change their federation. */

import type {
  ChangePlan,
  ChangeProgress,
} from '../../../src/model/federation/federation-change.ts';
import { type Standing, StandingRequest } from '../../../src/model/federation/standing.ts';
import { STATUS_STANDING } from '../../../src/rpc/methods/federation-change.ts';
import { pause } from '../../../src/world/pause.ts';
import { createSimulation, type Simulation } from '../../../src/world/simulated/simulation.ts';
import type { Clock } from '../../../src/world/world.ts';
import { type Answered, answerOf, ROOT } from '../../support/acl/acl-agent.ts';
import { aclSettings, WanDatacenter } from '../../support/federation/wan-datacenter.ts';

export const NAMES = ['east', 'west', 'north'] as const;
export type Name = (typeof NAMES)[number];

const PATH = '/v1/operator/federation';
/** Longer than a server holds a write. The promises of a killed server never settle. */
const ANSWER_LIMIT_MS = 30_000;
/** That a secondary copies. */
const KINDS = 6;
const NO_ANSWER: Answered = { status: 0, text: 'no answer', headers: {} };

export class MoveScene {
  readonly simulation: Simulation;
  readonly sites: Readonly<Record<Name, WanDatacenter>>;
  readonly clock: Clock;

  /** `larger` has three servers, the others one. */
  constructor(seed: number, pace: 'default' | 'quick', larger?: Name) {
    const simulation = createSimulation({ seed });
    this.simulation = simulation;
    this.clock = simulation.host({ name: 'operator', addresses: [] }).world.clock;
    const site = (datacenter: Name, number: number): WanDatacenter => {
      const joins = [1, 2, 3].filter((other) => other !== number);
      const servers = datacenter === larger ? 3 : 1;
      return new WanDatacenter(simulation, { datacenter, number, joins, servers, pace });
    };
    this.sites = { east: site('east', 1), west: site('west', 2), north: site('north', 3) };
    // A primary has no need of a replication token, nor of the setting.
    const acl = aclSettings({ agent: ROOT, initial_management: ROOT });
    this.sites.east.settings = { acl: { ...acl, enable_token_replication: false } };
    for (const [one, other] of [NAMES.slice(0, 2), NAMES.slice(1), [NAMES[0], NAMES[2]]]) {
      const latencyMs = [5, simulation.random.between(5, 60)] as const;
      simulation.network.link(this.#hosts(one), this.#hosts(other), { latencyMs });
    }
  }

  #hosts(name: Name | undefined): readonly string[] {
    return name === undefined ? [] : this.sites[name].names;
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[Math.floor(this.simulation.random.float() * items.length)] as Item;
  }

  async start(): Promise<void> {
    for (const name of NAMES) await this.sites[name].start();
    await this.untilWhole(NAMES, 'east');
  }

  /** Resolves when all of them reach each other, and copy `primary`. */
  async untilWhole(names: readonly Name[], primary: Name): Promise<void> {
    for (const name of names) {
      await this.sites[name].until(`${name} to copy ${primary}`, async () => {
        const own = await this.#standing(name, name);
        const copies = own?.Copies.filter(({ State }) => State === 'current').length;
        if (own?.Primary !== primary || copies !== (name === primary ? 0 : KINDS)) return false;
        for (const to of names) if ((await this.#standing(name, to)) === undefined) return false;
        return true;
      });
    }
  }

  #standing(at: Name, Datacenter: Name): Promise<Standing | undefined> {
    const { rpc } = this.sites[at].agent.context;
    const asked = rpc.call(STATUS_STANDING, StandingRequest.of({ Datacenter }));
    return this.simulation.settle(asked.catch(() => undefined));
  }

  /** For loops that run beside the scenario. The status is 0 without an answer. */
  send(
    name: Name,
    method: string,
    target: string,
    body?: unknown,
    token = ROOT,
  ): Promise<Answered> {
    const { isRunning } = this.sites[name];
    if (!isRunning) return Promise.resolve(NO_ANSWER);
    return this.limited(
      answerOf(this.sites[name].agent, method, target, { token, body }),
      NO_ANSWER,
    );
  }

  async limited<Result>(work: Promise<Result>, otherwise: Result): Promise<Result> {
    let timer: ReturnType<Clock['setTimeout']> | undefined;
    const late = new Promise<Result>((resolve) => {
      timer = this.clock.setTimeout(() => resolve(otherwise), ANSWER_LIMIT_MS);
    });
    return Promise.race([work, late]).finally(() => {
      if (timer !== undefined) this.clock.clearTimeout(timer);
    });
  }

  ask(...request: Parameters<MoveScene['send']>): Promise<Answered> {
    return this.simulation.settle(this.send(...request));
  }

  /** `what`: as `promote?name=west`. `undefined` if there is no plan in the answer. */
  async request(at: Name, what: string): Promise<ChangePlan | undefined> {
    const { status, text } = await this.ask(at, 'PUT', `${PATH}/${what}`);
    return status === 200 || status === 409 ? (JSON.parse(text) as ChangePlan) : undefined;
  }

  /** Repeats the request until the change has begun. */
  async begin(at: Name, what: string): Promise<ChangePlan> {
    let plan: ChangePlan | undefined;
    await this.sites[at].until(what, async () => {
      plan = await this.request(at, what);
      return plan?.Refusals.length === 0;
    });
    return plan as ChangePlan;
  }

  /** Resolves when the latest change of that datacenter has ended. */
  async ended(at: Name): Promise<ChangeProgress> {
    let progress: ChangeProgress | undefined;
    await this.sites[at].until('the end of the change', async () => {
      const { status, text } = await this.ask(at, 'GET', `${PATH}/progress`);
      progress = status === 200 ? (JSON.parse(text) as ChangeProgress) : undefined;
      return progress?.Phase === 'done' || progress?.Phase === 'failed';
    });
    return progress as ChangeProgress;
  }

  /** The number of phases and roles that servers have logged. */
  get steps(): number {
    const isStep = ({ text }: { readonly text: string }): boolean => STEP.test(text);
    return NAMES.reduce((sum, name) => sum + this.sites[name].log.lines.filter(isStep).length, 0);
  }

  /** Runs `work` again and again beside the scenario. Returns the function that ends this. */
  beside(pauseMs: () => number, work: () => Promise<unknown>): () => Promise<void> {
    let isOver = false;
    const loop = (async () => {
      while (!isOver) {
        await work();
        await pause(this.clock, pauseMs());
      }
    })();
    loop.catch(() => {});
    return () => {
      isOver = true;
      return this.simulation.settle(loop);
    };
  }
}

const STEP = /^(promotion|removal) of a datacenter|^the primary datacenter has moved/;
