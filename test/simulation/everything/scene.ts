/** What the operator knows of the federation, and the story of what has happened to it so far. */

import { MINUTE_MS, SECOND_MS } from '../../../src/base/time.ts';
import { createSeededRandom, type SeededRandom } from '../../../src/world/simulated/random.ts';
import type { Node } from './node.ts';
import type { Stage } from './stage.ts';

/** How long a repeated step may go on failing when no fault is left. */
const PATIENCE_MS = 3 * MINUTE_MS;
const REPEAT_MS = 3 * SECOND_MS;

export interface Datacenter {
  readonly name: string;
  /** A `hub` accepts connections, and a `spoke` only dials out. A `peer` is another federation. */
  readonly kind: 'hub' | 'spoke' | 'site' | 'peer';
  /** For a site or a peer: the datacenter that it is connected to. */
  readonly partner?: Datacenter;
  /** The operator's token for it. */
  token: string;
  /** Its members. */
  nodes: readonly Node[];
  /** The name of its newest backup as the operator has noted it, without its ending. */
  newestBackup?: string;
  /** The backup that its next restore names, although the store has later ones. It has no ending either. */
  olderBackup?: string | undefined;
  /** Its removal has ended its shares, so their replicas have kept the keys as their own. */
  wasReadmitted?: boolean;
  /** Set by `backup to`. */
  copies?: { readonly keeper: Datacenter; readonly recoveryKey: Buffer; readonly signer?: string };
}

/** A port of `reach`, and the exposed service that it leads to. */
export interface Route {
  readonly caller: string;
  readonly service: string;
  readonly port: number;
  from: Node;
  to: Node;
  /** A route is `closing` from the command that denies it until the federation has healed. */
  state: 'works' | 'changing' | 'closing' | 'denied';
  /** The fleet's file of its hub allows it, so no command may change its intention. */
  readonly isOfFile?: boolean;
  /** Absent for a TCP port at both ends. `calling.ts` makes the calls of each form. */
  readonly form?: 'udp' | 'device' | 'laptop' | 'token';
  /** For the form `token`: the secret with which the caller runs `reach -stdio`. */
  readonly token?: string;
}

/** What the fleet's file of a hub says. */
export interface Fleet {
  readonly grants: { readonly site: string; readonly caller: string; readonly service: string }[];
  suspended: readonly string[];
  /** The sites that have the devices, and the callers of each device. */
  readonly clinics: Set<string>;
  readonly devices: Map<string, readonly string[]>;
  /** The groups that people get when they log in with an identity provider. */
  readonly people: Set<string>;
}

/** What a command has reported, and what must therefore hold whenever the status is green. */
export interface Claim {
  readonly text: string;
  /** Resolves with what contradicts the claim, or with `undefined`. */
  doubt(): Promise<string | undefined>;
}

export interface Write {
  readonly datacenter: Datacenter;
  readonly key: string;
  readonly beganMs: number;
  readonly acknowledgedMs: number;
}

/** A restore has said that it loses the writes of this time. */
export interface Loss {
  readonly datacenter: Datacenter;
  readonly fromMs: number;
  untilMs: number;
}

export class Violation extends Error {
  override readonly name = 'Violation';
}

export class Scene {
  readonly stage: Stage;
  readonly seed: number;
  /** For the choices of operations and faults. Writers and callers have their own. */
  readonly random: SeededRandom;
  readonly story: string[] = [];
  /** The names of the operations and faults so far. */
  readonly played: string[] = [];
  /** Rejects at the first violation. */
  readonly violated: Promise<never>;
  /** The primary is the first. */
  datacenters: readonly Datacenter[] = [];
  /** The node that is joining or being restored. */
  newcomer: Node | undefined;
  /** Whether no operation has begun since all was well, so that all datacenters know the same. */
  isAsHealed = false;
  routes: readonly Route[] = [];
  /** The status shows their denied calls for five more minutes. */
  readonly endedRoutes: Route[] = [];
  /** By the hub. */
  readonly fleets = new Map<Datacenter, Fleet>();
  /** A later operation withdraws a claim by its key. */
  readonly claims = new Map<string, Claim>();
  readonly writes: Write[] = [];
  readonly losses: Loss[] = [];
  /** The number of faults that are under way, and when the last one ended. */
  faults = { open: 0, endedMs: 0 };
  /** The hosts with a fault that stays, while the operator works around them. */
  avoided: readonly Node[] = [];
  /** Runs when an operation has made the backup or the snapshot that it will go back to. */
  afterBackup: ((owner: Datacenter) => Promise<void>) | undefined;
  #numbers = 0;
  #awaitingCommand: (() => void)[] = [];
  #violate: (error: unknown) => void = () => {};

  constructor(stage: Stage, seed: number) {
    this.stage = stage;
    this.seed = seed;
    this.random = createSeededRandom(`${seed} of the scene`);
    this.violated = new Promise((_, reject) => {
      this.#violate = reject;
    });
  }

  get primary(): Datacenter {
    return this.datacenters[0] as Datacenter;
  }

  /** The datacenters that share ACLs and gossip: all but sites and peers. */
  get members(): readonly Datacenter[] {
    return this.datacenters.filter(({ partner }) => partner === undefined);
  }

  get nodes(): readonly Node[] {
    return this.datacenters.flatMap(({ nodes }) => nodes);
  }

  /** A number that no name and no port has yet. */
  number(): number {
    this.#numbers += 1;
    return this.#numbers;
  }

  pick<T>(choices: readonly T[], random = this.random): T | undefined {
    return choices[Math.floor(random.float() * choices.length)];
  }

  say(text: string): void {
    const time = storyTime(this.stage.nowMs());
    this.story.push(`${time}  ${text.trim().replaceAll(/\n+/g, `\n${' '.repeat(13)}`)}`);
  }

  /** Resolves when the operator begins the next command. */
  nextCommand(): Promise<void> {
    return new Promise((resolve) => this.#awaitingCommand.push(resolve));
  }

  commandBegins(): void {
    for (const resolve of this.#awaitingCommand.splice(0)) resolve();
  }

  /** Runs beside the operator. An error of `work` ends the play. */
  beside(work: Promise<unknown>): void {
    work.catch(this.#violate);
  }

  /**
   * Repeats `step` until it resolves without a complaint. That it still complains long after the
   * last fault is a violation.
   */
  async until(what: string, step: () => Promise<string | undefined>): Promise<void> {
    const beganMs = this.stage.nowMs();
    for (;;) {
      const complaint = await step();
      if (complaint === undefined) return;
      const calmMs = this.stage.nowMs() - Math.max(beganMs, this.faults.endedMs);
      if (this.faults.open === 0 && calmMs > PATIENCE_MS) {
        throw new Violation(`${what} still fails three minutes after the last fault: ${complaint}`);
      }
      await this.stage.pause(REPEAT_MS);
    }
  }
}

/** The beginning of a line of the story, or of a host's log. */
export function storyTime(nowMs: number): string {
  return `${(nowMs / SECOND_MS).toFixed(1).padStart(7)} s`;
}

export function serversOf({ nodes }: Datacenter): readonly Node[] {
  return nodes.filter(({ role }) => role === 'server');
}

/** Whether the problem with this key is about the route. */
export function isAbout(key: string, { caller, service }: Route): boolean {
  // A caller in a site or a peer is named with its place, as in `till@shop`, and so may a service be.
  return key.replace(/@[^:]*/g, '').endsWith(`:${caller}:${service}`);
}
