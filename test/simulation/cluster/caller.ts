/**
 * A client of the cluster: records random reads, writes and compare-and-swaps with their answers.
 */

import { textOf } from '../../../src/base/errors/text.ts';
import type { SeededRandom } from '../../../src/world/simulated/random.ts';
import type { Clock } from '../../../src/world/world.ts';
import type {
  RegisterAnswer,
  RegisterCall,
  RegisterOperation,
} from '../linearizability/register.ts';
import type { Callee } from './access.ts';
import type { Cluster } from './cluster.ts';
import { answerOf, type Place, type ReadMode, type Seen } from './registers.ts';
import { limited } from './time-limit.ts';

/** A caller gives up on a call that takes longer: its outcome stays unknown. */
export const CALL_TIMEOUT_MS = 2_000;
/** For calls through an agent, which retries for seconds. */
const AGENT_TIMEOUT_MS = 10_000;
/** Default for the longest pause between two calls. */
const PAUSE_MS_MAX = 60;

/** Errors of calls that were rejected before they had any effect: these calls are not recorded. */
const REFUSALS = [
  'connection refused',
  'node is not the leader',
  'leadership transfer in progress',
  'timed out enqueuing operation',
  'no actor has that name',
  // An agent's error when no server that it tried has reached a leader.
  'No cluster leader',
  'rpc error getting client: ',
];

export function refusedUndone(text: string): boolean {
  return REFUSALS.some((refusal) => text.includes(refusal));
}

const UNSEEN: Seen = { value: null, index: 0 };

export interface CallerOptions {
  /** Longest pause between two calls. */
  readonly pauseMsMax?: number;
  /** Called instead of the servers. */
  readonly agent?: Callee | undefined;
}

export class Caller {
  readonly name: string;
  /** By name of the place. */
  readonly history = new Map<string, RegisterOperation[]>();
  answered = 0;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #clock: Clock;
  readonly #places: readonly Place[];
  readonly #pauseMsMax: number;
  readonly #agent: Callee | undefined;
  readonly #seen = new Map<string, Seen>();
  #values = 0;
  #stopped = false;
  #open = false;

  constructor(
    name: string,
    cluster: Cluster,
    places: readonly Place[],
    random: SeededRandom,
    clock: Clock,
    { pauseMsMax = PAUSE_MS_MAX, agent }: CallerOptions = {},
  ) {
    this.#agent = agent;
    this.#pauseMsMax = pauseMsMax;
    this.name = name;
    this.#cluster = cluster;
    this.#places = places;
    this.#random = random;
    this.#clock = clock;
  }

  /** Whether a call is in progress. */
  get open(): boolean {
    return this.#open;
  }

  start(): void {
    this.#clock.setTimeout(() => void this.#work(), this.#random.between(0, this.#pauseMsMax));
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Reads a place from `server` and records it, like any other call. */
  async readFrom(server: Callee, place: Place, mode: ReadMode = 'consistent'): Promise<void> {
    await this.#perform(server, place, { kind: 'read', mode });
  }

  /** Writes a new value to a place of `server`. Returns whether that was acknowledged. */
  writeTo(server: Callee, place: Place): Promise<boolean> {
    return this.#perform(server, place, { kind: 'write', value: this.#newValue() });
  }

  async #work(): Promise<void> {
    while (!this.#stopped) {
      const place = this.#pick(this.#places);
      await this.#perform(this.#server(), place, this.#choose(place));
      await new Promise<void>((resolve) => {
        this.#clock.setTimeout(() => resolve(), this.#random.between(1, this.#pauseMsMax));
      });
    }
  }

  /** Usually the leader, sometimes a random server. There may be two leaders. */
  #server(): Callee {
    if (this.#agent !== undefined) return this.#agent;
    const { leader, servers } = this.#cluster;
    return leader !== undefined && this.#random.chance(0.7) ? leader : this.#pick(servers);
  }

  #choose(place: Place): RegisterCall {
    const roll = this.#random.float();
    if (roll < 0.4) return { kind: 'read', mode: roll < 0.2 ? 'default' : 'consistent' };
    if (roll < 0.5) return { kind: 'write', value: null };
    const value = this.#newValue();
    const seen = this.#seen.get(place.name);
    if (roll < 0.7 && place.swaps && seen !== undefined) {
      return { kind: 'swap', expected: seen.value, value };
    }
    return { kind: 'write', value };
  }

  #newValue(): string {
    this.#values += 1;
    return `${this.name}.${this.#values}`;
  }

  /** Returns whether it was answered. */
  async #perform(server: Callee, place: Place, call: RegisterCall): Promise<boolean> {
    const { simulation } = this.#cluster;
    const calledAt = simulation.nowMs;
    const seen = this.#seen.get(place.name) ?? UNSEEN;
    const timeoutMs = server === this.#agent ? AGENT_TIMEOUT_MS : CALL_TIMEOUT_MS;
    this.#open = true;
    let answer: RegisterAnswer | undefined;
    try {
      const done = await limited(answerOf(place, server, call, seen), this.#clock, timeoutMs);
      answer = done.answer;
      if (done.seen !== undefined) this.#seen.set(place.name, done.seen);
      this.answered += 1;
    } catch (error) {
      const text = textOf(error);
      // A read that failed returned nothing and changed nothing.
      if (call.kind === 'read' || refusedUndone(text)) return false;
    } finally {
      this.#open = false;
    }
    const record = { caller: this.name, call, calledAt, answer, answeredAt: simulation.nowMs };
    const history = this.history.get(place.name);
    if (history === undefined) this.history.set(place.name, [record]);
    else history.push(record);
    return answer !== undefined;
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random.float() * items.length)] as T;
  }
}
