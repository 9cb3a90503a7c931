/** Binds the demo machine to files, child processes, the agents' API and the terminal. */

import { type ActorRefFrom, createActor, type InspectionEvent } from 'xstate';
import { type DemoEnding, type DemoEvent, demoMachine } from '../../machines/demo/demo.ts';
import { textOf } from '../../src/base/errors/text.ts';
import {
  type Check,
  type CheckOutcome,
  demoChecks,
  type Milestone,
  milestonesOf,
} from '../../src/federation/demo/checks.ts';
import type { DemoFiles } from '../../src/federation/demo/files.ts';
import { LogFiles } from '../../src/federation/demo/log-files.ts';
import { type DemoPlan, demoService } from '../../src/federation/demo/plan.ts';
import { Children, type ChildSpec } from '../../src/federation/demo/processes.ts';
import { HttpClient } from '../../src/wire/http/client.ts';
import type { World } from '../../src/world/world.ts';

const CHECK_INTERVAL_MS = 100;
const CHECK_TIMEOUT_MS = 5_000;
const CONVERGE_TIMEOUT_MS = 120_000;

/** Receives the progress of the demo, to show it to the user. */
export interface DemoReporter {
  phase(text: string): void;
  check(check: Check, outcome: CheckOutcome): void;
  milestone(milestone: Milestone): void;
  verified(pids: ReadonlyMap<string, number>): void;
}

export interface DemoDeps {
  readonly world: World;
  readonly plan: DemoPlan;
  readonly files: DemoFiles;
  readonly mode: 'once' | 'stay';
  /** Path of the bundle. */
  readonly script: string;
  readonly reporter: DemoReporter;
  /** Receives the events of the demo's own actors. */
  readonly inspect?: (event: InspectionEvent) => void;
}

export interface RunningDemo {
  /** Resolves when all processes have stopped and the cleanup is done. */
  readonly ended: Promise<DemoEnding>;
  interrupt(): void;
  /** Kills the child processes at once; for use when this process exits. */
  kill(): void;
}

/** Starts the demo. */
export function startDemo(deps: DemoDeps): RunningDemo {
  const announce = milestoneAnnouncer(deps.reporter);
  const children = new Children(deps.script, deps.world.clock);
  const logs = new LogFiles(deps.world.disk, deps.plan.settings.folder);
  const checks = demoChecks(deps.plan);
  const start = (process: DemoProcess): void =>
    children.start({
      ...process,
      line: (text) => logs.append(process.id, text),
      exited: (text) => actor.send({ type: 'child.exited', id: process.id, text }),
    });
  const checker = new Checker(deps, checks, (event) => actor.send(event), start);
  const actor: ActorRefFrom<typeof demoMachine> = createActor(
    demoMachine.provide({
      actions: {
        prepare: () => {
          deps.reporter.phase('making certificates and configuration');
          deps.files.write(deps.plan).then(
            () => actor.send({ type: 'prepared' }),
            (error) => actor.send({ type: 'failed', text: textOf(error) }),
          );
        },
        startProcesses: () => {
          startAll(deps, start);
          queueMicrotask(() => actor.send({ type: 'started' }));
        },
        beginChecking: () => checker.begin(),
        stopChecking: () => checker.end(),
        announceVerified: () => {
          announce(milestonesOf(checks));
          deps.reporter.verified(children.pids());
        },
        stopProcesses: () => {
          void cleanUp(deps, children, logs).then(() => actor.send({ type: 'stopped' }));
        },
      },
    }),
    {
      clock: deps.world.clock,
      ...(deps.inspect ? { inspect: deps.inspect } : {}),
      id: 'demo',
      systemId: 'demo',
      input: { checks, mode: deps.mode, convergeTimeoutMs: CONVERGE_TIMEOUT_MS },
    },
  );
  const ended = new Promise<DemoEnding>((resolve, reject) => {
    actor.subscribe({
      next: ({ context }) => announce(context.reached),
      complete: () => resolve(actor.getSnapshot().output ?? { kind: 'interrupted' }),
      error: reject,
    });
  });
  actor.start();
  return {
    ended,
    interrupt: () => actor.send({ type: 'interrupted' }),
    kill: () => children.kill(),
  };
}

/** Stops the processes and removes their files. Never rejects: an error is shown to the user. */
async function cleanUp(
  { reporter, files }: DemoDeps,
  children: Children,
  logs: LogFiles,
): Promise<void> {
  reporter.phase('stopping');
  try {
    await children.stop();
    await logs.close();
    await files.end();
  } catch (error) {
    reporter.phase(`clean-up: ${textOf(error)}`);
  }
}

/** Announces each milestone once. */
function milestoneAnnouncer(reporter: DemoReporter): (reached: readonly Milestone[]) => void {
  let announced = 0;
  return (reached) => {
    for (const milestone of reached.slice(announced)) reporter.milestone(milestone);
    announced = Math.max(announced, reached.length);
  };
}

type DemoProcess = Pick<ChildSpec, 'id' | 'args'>;

function startAll({ plan, reporter }: DemoDeps, start: (process: DemoProcess) => void): void {
  reporter.phase(
    `starting ${plan.servers.length} servers and ${plan.gateways.length} gateways in ` +
      plan.datacenters.join(', '),
  );
  for (const { id, args } of [...plan.servers, ...plan.gateways]) start({ id, args });
}

/** Runs the checks that do not pass yet, each again after a pause, until stopped. */
class Checker {
  readonly #deps: DemoDeps;
  readonly #checks: readonly Check[];
  readonly #send: (event: DemoEvent) => void;
  readonly #start: (process: DemoProcess) => void;
  readonly #clients = new Map<string, HttpClient>();
  #active = false;

  constructor(
    deps: DemoDeps,
    checks: readonly Check[],
    send: (event: DemoEvent) => void,
    start: (process: DemoProcess) => void,
  ) {
    this.#deps = deps;
    this.#checks = checks;
    this.#send = send;
    this.#start = start;
  }

  begin(): void {
    this.#active = true;
    for (const check of this.#checks) this.#ask(check);
    for (const dc of this.#deps.plan.datacenters) this.#register(dc);
  }

  end(): void {
    this.#active = false;
    for (const client of this.#clients.values()) client.close();
  }

  #ask(check: Check): void {
    check
      .ask((base, path) => this.#json(base, path))
      .catch((error): CheckOutcome => ({ holds: false, why: textOf(error) }))
      .then((outcome) => {
        if (!this.#active) return;
        this.#deps.reporter.check(check, outcome);
        if (!outcome.holds) this.#again(() => this.#ask(check));
        this.#send({ type: 'check.asked', id: check.id, outcome });
      })
      .catch((error) => this.#send({ type: 'failed', text: textOf(error) }));
  }

  /**
   * Registers the datacenter's example service at its first server, as a user would, and then
   * starts its Envoy.
   */
  #register(dc: string): void {
    const { plan } = this.#deps;
    const server = plan.servers.find((candidate) => candidate.dc === dc);
    if (server === undefined || !this.#active) return;
    const body = JSON.stringify(demoService(plan, server));
    this.#client(server.http)
      .expectOk({
        method: 'PUT',
        path: '/v1/agent/service/register',
        body,
        timeoutMs: CHECK_TIMEOUT_MS,
      })
      .then(
        () => {
          const sidecar = plan.sidecars.find((candidate) => candidate.dc === dc);
          if (sidecar !== undefined && this.#active) this.#start(sidecar);
        },
        () => this.#again(() => this.#register(dc)),
      );
  }

  #again(work: () => void): void {
    this.#deps.world.clock.setTimeout(() => {
      if (this.#active) work();
    }, CHECK_INTERVAL_MS);
  }

  async #json(base: string, path: string): Promise<unknown> {
    const answer = await this.#client(base).expectOk({
      method: 'GET',
      path,
      timeoutMs: CHECK_TIMEOUT_MS,
    });
    return JSON.parse(answer.body.toString('utf8'));
  }

  #client(base: string): HttpClient {
    const existing = this.#clients.get(base);
    if (existing !== undefined) return existing;
    const client = new HttpClient({ url: base });
    this.#clients.set(base, client);
    return client;
  }
}
