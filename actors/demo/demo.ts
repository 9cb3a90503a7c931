/** Binds the demo machine to files, child processes, the agents' API and the terminal. */

import { type ActorRefFrom, createActor, type InspectionEvent } from 'xstate';
import { type DemoEnding, demoMachine } from '../../machines/demo/demo.ts';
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
import type { DemoPlan } from '../../src/federation/demo/plan.ts';
import { Children, type ChildSpec } from '../../src/federation/demo/processes.ts';
import type { World } from '../../src/world/world.ts';
import { Checker } from './checker.ts';
import { DemoServices } from './services.ts';

const CONVERGE_TIMEOUT_MS = 120_000;

/** Receives the progress of the demo, to show it to the user. */
export interface DemoReporter {
  phase(text: string): void;
  check(check: Check, outcome: CheckOutcome): void;
  milestone(milestone: Milestone): void;
  verified(pids: ReadonlyMap<string, number>): void;
  switched(id: string, state: 'stopped' | 'started'): void;
}

export interface DemoDeps {
  readonly world: World;
  readonly plan: DemoPlan;
  readonly files: DemoFiles;
  readonly mode: 'once' | 'stay';
  /** The arguments with which the executable of this process runs mobius. */
  readonly script: readonly string[];
  readonly reporter: DemoReporter;
  /** Receives the events of the demo's own actors. */
  readonly inspect?: (event: InspectionEvent) => void;
}

export interface RunningDemo {
  /** Resolves when all processes have stopped and the cleanup is done. */
  readonly ended: Promise<DemoEnding>;
  interrupt(): void;
  /** Stops a server or a gateway, or starts it again. Returns false unless the federation stands. */
  switchProcess(order: 'stop' | 'start', id: string): boolean;
  isStopped(id: string): boolean;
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
  const services = new DemoServices();
  const checker = new Checker({
    ...{ clock: deps.world.clock, plan: deps.plan, checks },
    send: (event) => actor.send(event),
    asked: (check, outcome) => deps.reporter.check(check, outcome),
    filled: (dc) => deps.plan.sidecars.filter((one) => one.dc === dc).forEach(start),
  });
  const switches = processSwitch(deps, children, start);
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
          services.open(deps.world, deps.plan).then(
            () => actor.send({ type: 'started' }),
            (error) => actor.send({ type: 'failed', text: textOf(error) }),
          );
        },
        beginChecking: () => checker.goOn([]),
        stopChecking: () => checker.end(),
        announceVerified: () => {
          announce(milestonesOf(checks));
          deps.reporter.verified(children.pids());
        },
        stopProcess: (_, { id }) => switches.stop(id),
        startProcess: (_, { id }) => switches.start(id),
        stopProcesses: () => {
          void cleanUp(deps, children, [services, logs]).then(() =>
            actor.send({ type: 'stopped' }),
          );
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
      next: (snapshot) => {
        announce(snapshot.context.reached);
        if (snapshot.matches('converging')) checker.goOn(snapshot.context.reached);
      },
      complete: () => resolve(actor.getSnapshot().output ?? { kind: 'interrupted' }),
      error: reject,
    });
  });
  actor.start();
  return {
    ended,
    interrupt: () => actor.send({ type: 'interrupted' }),
    switchProcess: (order, id) => {
      const isStanding = actor.getSnapshot().matches('standing');
      if (isStanding) actor.send({ type: `process.${order}`, id });
      return isStanding;
    },
    isStopped: (id) => actor.getSnapshot().context.stopped.includes(id),
    kill: () => children.kill(),
  };
}

/** Stops and starts processes in the order of the calls, because a new one needs the old ports. */
function processSwitch(
  { plan, reporter }: DemoDeps,
  children: Children,
  start: (process: DemoProcess) => void,
) {
  const isEnvoy = (id: string): boolean =>
    plan.settings.envoy !== undefined && plan.gateways.some((one) => one.id === id);
  let last = Promise.resolve();
  return {
    stop(id: string): void {
      last = last.then(async () => {
        // Killed as in a crash, it stays registered. An Envoy would outlive its killed parent.
        await children.stopOne(id, isEnvoy(id) ? 'SIGTERM' : 'SIGKILL');
        reporter.switched(id, 'stopped');
      });
    },
    start(id: string): void {
      last = last.then(() => {
        [...plan.servers, ...plan.gateways].filter((one) => one.id === id).forEach(start);
        reporter.switched(id, 'started');
      });
    },
  };
}

/** Stops the processes and removes their files. Never rejects: an error is shown to the user. */
async function cleanUp(
  { reporter, files }: DemoDeps,
  children: Children,
  opened: readonly { close(): Promise<void> }[],
): Promise<void> {
  reporter.phase('stopping');
  try {
    await children.stop();
    for (const one of opened) await one.close();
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
