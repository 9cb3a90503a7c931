/** A node on its host. It is started again whenever it ends, as systemd would. */

import { SECOND_MS } from '../../../src/base/time.ts';
import { RESTART_EXIT_CODE } from '../../../src/cli/service/unit.ts';
import type { Datacenter, Scene } from './scene.ts';
import { type Host, KILLED, type Outcome, type Process, type Undo } from './stage.ts';

const RESTART_MS = 2 * SECOND_MS;
export const GATEWAY_PORT = 8443;

export interface NodePlan {
  readonly name: string;
  readonly datacenter: Datacenter;
  readonly role: 'server' | 'client';
  /** The DNS name of its gateway, if that accepts connections. */
  readonly wanName: string | undefined;
  /** The port of that gateway, if it is not the usual one. */
  readonly wanPort?: number | undefined;
  /** The configuration of a node that is set up by hand, and so runs `mobius agent`. */
  readonly agentConfig?: object | undefined;
  /** Further blocks of its configuration, which the operator also gives to its successor. */
  readonly blocks?: object | undefined;
}

/** A call that a service has answered. `caller` is as the records name it. */
export interface AnsweredCall {
  readonly caller: string;
  readonly service: string;
  readonly atMs: number;
}

export class Node implements NodePlan {
  readonly name: string;
  readonly datacenter: Datacenter;
  readonly role: 'server' | 'client';
  readonly wanName: string | undefined;
  readonly agentConfig: object | undefined;
  readonly host: Host;
  readonly dataDir: string;
  /** The calls of the judge that the services on this node have answered. */
  readonly answered: AnsweredCall[] = [];
  blocks: object | undefined;
  isReady = false;
  /** The number of its processes so far. */
  starts = 0;
  /** The port of its gateway, which changes when the hub moves. */
  wanPort: number;
  /** When the last fault of its host began; 0 if it has had none. */
  troubledMs = 0;
  /** The last start that has failed by itself, unless one has succeeded since. */
  refusal: Outcome | undefined;
  /** A copy that may not have been found out yet. It would take this node's place, so it is lost with it. */
  freshCopy: Node | undefined;
  readonly #scene: Scene;
  #process: Process | undefined;
  /** The number of reasons for which it is kept off. */
  #holds = 0;
  #isRetired = false;
  #nextFlags: readonly string[] = [];

  constructor(scene: Scene, plan: NodePlan, host = scene.stage.host(plan.name)) {
    this.#scene = scene;
    this.name = plan.name;
    this.datacenter = plan.datacenter;
    this.role = plan.role;
    this.wanName = plan.wanName;
    this.wanPort = plan.wanPort ?? GATEWAY_PORT;
    this.agentConfig = plan.agentConfig;
    this.blocks = plan.blocks;
    this.host = host;
    this.dataDir = `${host.home}/data`;
    if (plan.wanName !== undefined) scene.stage.name(plan.wanName, host);
  }

  get wanAddress(): string | undefined {
    return this.wanName && `${this.wanName}:${this.wanPort}`;
  }

  /** The flags that say where the node is, for its first start. */
  get place(): readonly string[] {
    const gateway = this.wanAddress === undefined ? [] : [`-wan-address=${this.wanAddress}`];
    return [`-node=${this.name}`, `-address=${this.host.address}`, ...gateway];
  }

  noteAnswer(caller: string, service: string): void {
    this.answered.push({ caller, service, atMs: this.#scene.stage.nowMs() });
  }

  writeSettings(): Promise<void> {
    const settings = { ...this.#scene.stage.settings, ...this.agentConfig, ...this.blocks };
    return this.host.files.write(`${this.host.home}/settings.json`, JSON.stringify(settings));
  }

  /**
   * Runs `start` with the flags of a setup, such as `-join`, and repeats that if a fault kills it.
   * Resolves when the node is ready, with the exit code 0, or when the command has refused.
   */
  async setUp(flags: readonly string[]): Promise<Outcome> {
    const written = this.writeSettings();
    const isWritten = await written.then(() => true).catch(() => false);
    if (!isWritten) return { exit: 1, stdout: '', stderr: 'the settings cannot be written' };
    for (let stdout = ''; ;) {
      const process = await this.#start(flags);
      if (await process?.ready) {
        void this.#keepRunning();
        return { exit: 0, stdout: stdout + process?.output(), stderr: '' };
      }
      const outcome = (await process?.ended) ?? { exit: 1, stdout, stderr: 'it is retired' };
      stdout += outcome.stdout;
      if (outcome.exit !== KILLED) return { ...outcome, stdout };
    }
  }

  async #start(flags: readonly string[]): Promise<Process | undefined> {
    while (this.#holds > 0 && !this.#isRetired) await this.#scene.stage.pause(SECOND_MS / 2);
    if (this.#isRetired) return undefined;
    const usual = [`-data-dir=${this.dataDir}`, `-config-file=${this.host.home}/settings.json`];
    const process = this.#launch([...usual, ...flags]);
    this.#process = process;
    void process.ready.then((isReady) => {
      this.isReady = isReady;
      if (isReady) this.refusal = undefined;
      if (isReady && flags === this.#nextFlags) this.#nextFlags = [];
    });
    void process.ended.then(() => {
      this.isReady = false;
    });
    return process;
  }

  #launch(flags: readonly string[]): Process {
    this.starts += 1;
    const how = this.datacenter.kind === 'site' ? 'supervised' : undefined;
    if (this.agentConfig === undefined) return this.host.start(flags, how);
    if (this.host.startByHand === undefined)
      throw new Error('This stage runs only "mobius start".');
    return this.host.startByHand(flags, this.wanAddress);
  }

  async #keepRunning(): Promise<void> {
    for (let process = this.#process; process; process = await this.#start(this.#nextFlags)) {
      const outcome = await process.ended;
      if ([0, KILLED, RESTART_EXIT_CODE].includes(outcome.exit)) continue;
      if (this.refusal === undefined) this.#scene.say(`${this.name} ends: ${outcome.stderr}`);
      this.refusal = outcome;
      await this.#scene.stage.pause(RESTART_MS);
    }
  }

  /** Kills the node, and starts it with these flags until it has been ready once. */
  restartWith(flags: readonly string[]): void {
    this.#nextFlags = flags;
    this.host.signal('SIGKILL');
  }

  /** Whether it has not been ready with the flags of `restartWith` yet, as when it was off then. */
  get awaitsFlags(): boolean {
    return this.#nextFlags.length > 0;
  }

  /** From now on the node is not started, until the result is called. */
  hold(): Undo {
    this.#holds += 1;
    return () => {
      this.#holds -= 1;
    };
  }

  /** Resolves with the outcome of the process that has got the signal. */
  async stop(): Promise<Outcome | undefined> {
    this.host.signal('SIGTERM');
    return this.#process?.ended;
  }

  /** Its host loses power, and the node is never started again. */
  retire(): void {
    this.#isRetired = true;
    this.host.cutPower();
    this.freshCopy?.retire();
  }
}
